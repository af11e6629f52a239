use std::collections::BTreeSet;

use labctl_history::{Guarantee, Kind, Outcome, check};
use tokio_util::sync::CancellationToken;

use crate::sim::simulate;
use labctl_core::config::{Experiment, Problem, parse};
use labctl_core::data::RunData;
use labctl_core::model::Quorum;
use labctl_systems::KINDS;

const VERSIONED: &str = "network.order = 'version'";
/// Many quick reads per write, so that reads often overlap a write that is still being replicated.
const BUSY: &str = "workload = { writes = 40, keys = 1, concurrency = 5 }; clients.read_share = 0.7; \
    clients.read_back = true; clients.read_again = true; \
    clients.read_delay = { kind = 'uniform', min_ms = 0, max_ms = 20 }";

/// Parses settings that are separated by semicolons. The first setting is on line 3.
fn experiment(settings: &str) -> Result<Experiment, Vec<Problem>> {
    let text = format!("default = 'e'\n[experiment.e]\n{}", settings.replace("; ", "\n"));
    Ok(parse(&text, &|_| Ok(Vec::new()), &KINDS)?.experiments.into_values().next().unwrap())
}

fn run(settings: &str, w: u32) -> RunData {
    simulate(&"e".parse().unwrap(), &experiment(settings).unwrap(), Quorum::constant(w), &CancellationToken::new())
        .unwrap()
}

fn violated(run: &RunData) -> Vec<Guarantee> {
    let results = check(&run.history.select(|_| true).unwrap()).guarantees;
    results.iter().filter(|result| result.violations > 0).map(|result| result.guarantee).collect()
}

/// Asserts that exactly the expected guarantees are documented and hold, and that some seed violates each of the others.
fn assert_guarantees(settings: &str, w: u32, [linearizable, fresh, monotonic]: [bool; 3]) {
    let holds = [linearizable, fresh, fresh, monotonic];
    let expected: Vec<_> = Guarantee::ALL.into_iter().filter(|guarantee| holds[*guarantee as usize]).collect();
    let mut unrefuted = Guarantee::ALL.to_vec();
    for seed in 0..200 {
        let run = run(&format!("{BUSY}; {settings}; seed = {seed}"), w);
        assert_eq!(run.history.documented[0].guarantees, expected, "{settings}, W={w}");
        let violated = violated(&run);
        unrefuted.retain(|guarantee| !violated.contains(guarantee));
        if unrefuted.len() <= expected.len() {
            break;
        }
    }
    assert_eq!(unrefuted, expected, "{settings}, W={w}");
}

#[test]
fn quorum_reads_match_the_truth_table() {
    for (r, repair) in (1..=5).map(|r| (r, false)).chain((2..=5).map(|r| (r, true))) {
        for w in 1..=5 {
            let (fresh, monotonic) = (r + w > 5, if repair { 2 * r > 5 } else { r == 5 });
            let settings = format!("{VERSIONED}; clients.read_quorums = [{r}]; clients.read_repair = {repair}");
            assert_guarantees(&settings, w, [fresh && monotonic, fresh, monotonic]);
        }
    }
}

#[test]
fn ordered_links_give_quorum_reads_the_same_guarantees_as_versions() {
    for (r, w) in [(2, 3), (3, 3), (4, 1), (5, 1)] {
        let settings = format!("network.link = 'ordered'; clients.read_quorums = [{r}]");
        assert_guarantees(&settings, w, [r == 5, r + w > 5, r == 5]);
    }
}

#[test]
fn single_node_reads_match_the_truth_table() {
    assert_guarantees("clients.read_from = 'leader'", 1, [true; 3]);
    for network in [VERSIONED, "network.link = 'ordered'"] {
        for w in [1, 4, 5] {
            assert_guarantees(&format!("{network}; clients.read_from = 'sticky'"), w, [false, w == 5, true]);
            assert_guarantees(&format!("{network}; clients.read_from = 'single'"), w, [w == 5, w == 5, true]);
        }
    }
}

#[test]
fn reordering_voids_every_guarantee_of_follower_reads() {
    assert_guarantees("clients.read_quorums = [5]", 1, [false; 3]);
    assert_guarantees("clients.read_quorums = [3]", 3, [false; 3]);
}

#[test]
fn history_is_reproducible_and_survives_saving() {
    let settings = format!(
        "{VERSIONED}; clients = {{ read_back = true, read_again = true, read_quorums = [1, 3], read_repair = true }}"
    );
    let (first, folder) = (run(&settings, 2), tempfile::tempdir().unwrap());
    assert_eq!(first, run(&settings, 2));
    assert_eq!(first.history.rows.len(), 300);
    assert!(first.writes.is_sorted_by_key(|row| row.start_us));
    assert_eq!(first.writes.iter().map(|row| row.end()).max(), Some(first.manifest.last_ack_us()));
    let nodes_read = |key| {
        let reads = first.history.rows.iter().filter(|row| row.op == Kind::Read && row.key == key);
        reads.map(|row| row.nodes.split(' ').count()).collect::<BTreeSet<_>>()
    };
    assert_eq!((nodes_read("k0"), nodes_read("k1")), ([1].into(), [3].into()));

    let path = folder.path().join("W2");
    first.save(&path).unwrap();
    assert_eq!(RunData::load(&path).unwrap().history, first.history);
    let csv = std::fs::read_to_string(path.join("history.csv")).unwrap();
    std::fs::write(path.join("history.csv"), csv.lines().take(100).collect::<Vec<_>>().join("\n")).unwrap();
    assert!(RunData::load(&path).unwrap_err().to_string().contains("may be truncated"));
}

#[test]
fn writes_that_miss_their_quorum_cause_no_false_violation() {
    let fault = "fault = [{ at = 10, node = 'f2', kind = 'kill' }]";
    let run = run(&format!("{BUSY}; {VERSIONED}; {fault}; clients.read_quorums = [3]; clients.read_repair = true"), 5);
    assert!(run.history.rows.iter().any(|row| row.outcome == Outcome::Unknown));
    assert_eq!(violated(&run), []);
    let last_reads = run.history.rows.iter().rev().filter(|row| row.op == Kind::Read).take(20);
    assert!(last_reads.into_iter().all(|row| row.outcome == Outcome::Ok && !row.nodes.contains("f2")));
}

#[test]
fn reads_from_a_dead_leader_fail() {
    let run = run(
        &format!("{BUSY}; clients.read_from = 'leader'; fault = [{{ at = 10, node = 'leader', kind = 'kill' }}]"),
        1,
    );
    assert_eq!(run.history.rows.last().unwrap().outcome, Outcome::Fail);
    assert_eq!(violated(&run), []);
}

#[test]
fn invalid_settings_name_the_line_and_the_cause() {
    for (settings, cause) in [
        ("clients.read_quorums = [6]", "at most 5"),
        ("clients.read_quorums = [2]; clients.read_from = 'sticky'", "queries one node"),
        ("clients.read_quorums = [1, 2]; workload.keys = 1", "a separate key"),
        ("clients.read_quorums = [2]; system = 'redis'", "no versions"),
        ("clients.read_repair = true; clients.read_quorums = [3]", "network.order"),
        ("clients.read_level = 'strong'", "no read levels"),
        ("clients.read_share = 50", "from 0 to 0.99"),
        ("workload.pacing = 'batch'", "sequential sessions"),
    ] {
        let problems = experiment(&format!("{settings}; clients.read_back = true")).unwrap_err();
        assert!(problems[0].line == 3 && problems[0].message.contains(cause), "{settings}: {problems:?}");
    }
    assert!(experiment("expect.guarantees = ['linearizable']").unwrap_err()[0].message.contains("no reads"));
}
