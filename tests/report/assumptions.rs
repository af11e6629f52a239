//! A report withholds an explanation if a fault or a setting breaks its assumption.

use std::io::ErrorKind;

use labctl_core::config;
use labctl_core::data::RunData;
use labctl_core::model::{TimeSpan, uniform_ms};

use crate::causes::assert_states;
use crate::{edge, verdicts};

const NARROW_DELAYS: &str = "network.min_delay_ms = 40\nnetwork.max_delay_ms = 60";

/// The runs of a simulated lab with these lines of TOML.
pub(crate) fn simulated_lab(quorums: &[u32], settings: &[&str]) -> Vec<RunData> {
    let text = format!("default = 'x'\n[experiment.x]\nquorums = {quorums:?}\n{}", settings.join("\n"));
    let mut file = config::parse(&text, &|_| Err(ErrorKind::NotFound.into()), &labctl_run::systems::KINDS).unwrap();
    let (_, experiment) = file.experiments.pop_first().unwrap();
    verdicts::runs(experiment.seed, |config| *config = experiment)
}

/// Both pages of the report on such a lab.
pub(crate) fn pages(quorums: &[u32], settings: &[&str]) -> String {
    edge::markdown(&edge::render(&simulated_lab(quorums, settings)))
}

fn fault_on_f2(kind: &str) -> String {
    format!("[[experiment.x.fault]]\nnode = 'f2'\nat = 30\nuntil = 70\nkind = '{kind}'")
}

#[test]
fn a_message_that_arrived_is_not_lost() {
    let late = "network.follower.f5.ack_delay = { kind = 'constant', ms = 2500 }";
    for setting in [late, &fault_on_f2("mute")] {
        assert_states(&pages(&[1], &[NARROW_DELAYS, setting]), &["the followers matched"], &["did not resend"]);
    }
    assert_states(&pages(&[1], &[NARROW_DELAYS, &fault_on_f2("kill")]), &["lost messages; later writes"], &[]);
}

#[test]
fn a_lost_trace_does_not_show_that_a_message_was_lost() {
    let mute = "[[experiment.x.fault]]\nnode = 'f2'\nat = 0\nuntil = 20\nkind = 'mute'";
    assert_states(
        &pages(&[5], &[NARROW_DELAYS, mute, &fault_on_f2("kill")]),
        &["did not resend at least 37 lost messages"],
        &[],
    );
    let partition = "fault = [{ node = 'f2', kind = 'partition', from = 'leader', at = 5, until = 50 }]";
    assert_states(&pages(&[5], &[NARROW_DELAYS, partition]), &["did not resend"], &["resend at least"]);
}

#[test]
fn reordering_under_a_fault_is_not_explained_by_the_gaps() {
    let explanation = ["Divergence fell because", "The race depends", "slows it down", "With a longer gap"];
    assert_states(&pages(&[1, 5], &[]), &explanation, &["not counting the faults"]);

    let text = pages(&[1, 5], &[NARROW_DELAYS, &fault_on_f2("slow"), "delay_ms = 1000"]);
    assert_states(&text, &["For example, at W = 1", "mean time between the last two writes"], &explanation);
    assert_states(&text, &["a fault can also cause them"], &["not attributed", "without faults", "more than a fifth"]);

    let text = pages(&[1], &[NARROW_DELAYS, &fault_on_f2("slow"), "delay_ms = 100"]);
    assert_states(&text, &["ms, not counting the faults. A message is overtaken only if"], &[]);
}

#[test]
fn a_recovery_does_not_imply_that_writes_were_missed() {
    let text = pages(&[1], &[NARROW_DELAYS, "workload.keys = 100", &fault_on_f2("pause")]);
    assert_states(&text, &["the newest write to every key reached"], &["later writes to the same keys"]);

    let versions = "network.order = 'version'\nnetwork.catch_up = 'snapshot'";
    let text = pages(&[1], &[NARROW_DELAYS, versions, &fault_on_f2("slow"), "delay_ms = 1000"]);
    let cause = "matched because the leader brings followers up to date, and no older write can replace a newer one.";
    assert_states(&text, &[cause, "caught up on any writes"], &["the writes that they"]);
}

#[test]
fn catch_up_is_part_of_the_cause_of_a_match_after_a_fault() {
    let snapshot = "network.catch_up = 'snapshot'";
    let text = pages(&[1], &[NARROW_DELAYS, snapshot, "workload.keys = 50", &fault_on_f2("kill")]);
    assert_states(&text, &["to its key, and the leader resends any missed writes."], &[]);

    let text = pages(&[1], &[NARROW_DELAYS, snapshot, &fault_on_f2("slow"), "delay_ms = 100"]);
    assert_states(&text, &["of 500 messages arrived out of order"], &["resent writes", "resends any"]);

    let ordered = "network.link = 'ordered'";
    let text = pages(&[2], &[ordered, snapshot, &fault_on_f2("kill")]);
    assert_states(&text, &["later or resent writes replaced"], &["by chance: 0 of", "overtaken only if"]);
    assert_states(&pages(&[2], &[ordered, snapshot]), &["because they receive writes in the leader's order."], &[]);
}

#[test]
fn a_paused_leader_is_a_failure_and_a_cause_of_latency() {
    let without_faults =
        ["failure was not tested", "did not fail", "the quorum alone", "it waited for f", "happen to be slow together"];
    assert_states(&pages(&[1, 4, 5], &[]), &without_faults, &[]);
    let pause = "fault = [{ node = 'leader', kind = 'pause', at = '1s', until = '2s' }]";
    let present =
        ["crash was not tested", "did not crash", "at every W, not counting the faults", "The slowest write, at"];
    assert_states(&pages(&[1, 4, 5], &[pause]), &present, &without_faults);
}

#[test]
fn the_title_of_the_staleness_curves_gives_the_reads_that_miss_the_write() {
    assert_states(&pages(&[1, 5], &[]), &["that miss the write: 80% at W = 1, 0% at W = 5"], &["that are stale"]);
    assert_states(&pages(&[1], &[]), &["that miss the write: 80% at W = 1 (stale: "], &[]);
}

#[test]
fn the_estimate_of_stale_reads_ignores_overwrites_with_a_read_delay() {
    let instant = "reads.at_ms = [100]";
    let delay = "reads.request_delay = { kind = 'constant', ms = 1 }";
    let caveats = ["0% at W = 5. This estimate ignores", "acknowledgement. The estimate ignores", "ignores overwrites"];
    assert_states(&pages(&[5], &[instant, delay]), &caveats, &[]);
    for settings in [&[instant][..], &[instant, delay, "network.order = 'version'"]] {
        assert_states(&pages(&[5], settings), &["local state was stale"], &["estimate ignores"]);
    }
}

#[test]
fn a_queue_in_the_client_is_neither_sampling_error_nor_processing() {
    let reason = "because the predicted rise is too small";
    let text = pages(&[1, 2, 3, 4, 5], &["workload = { pacing = 'open', rate_per_s = 30, concurrency = 10 }"]);
    let present =
        ["do not confirm this theory. At W", "queueing, scheduling and processing added", "The write rate was"];
    assert_states(&text, &present, &[reason]);

    let mut runs = verdicts::runs(42, |config| config.network.delay = uniform_ms(0, 2).unwrap());
    runs.iter_mut().flat_map(|run| &mut run.writes).for_each(|write| write.latency_us = TimeSpan::new(5_000));
    assert_states(&edge::render(&runs).markdown, &[reason], &[]);
}

#[test]
fn a_fall_from_w_zero_is_not_denied() {
    let denial = "do not show a fall";
    let text = pages(&[0, 1, 5], &["workload.concurrency = 1"]);
    assert_states(&text, &["Divergent values fell", "less often still in transit."], &[denial]);
    assert_states(&pages(&[2, 3], &["seed = 3", "workload = { writes = 30, keys = 2 }"]), &[denial], &[]);
}

#[test]
fn an_open_loop_on_schedule_has_one_write_rate() {
    let text = pages(&[1, 5], &["workload = { pacing = 'open', rate_per_s = 500 }"]);
    let present =
        ["The mean time between the last two writes", "At a constant write rate", "not grow by more than a fifth"];
    assert_states(&text, &present, &["The write rate was", "did not space", "did not make the race"]);
}

#[test]
fn no_delay_causes_the_race_if_no_key_was_written_twice() {
    let explanation = ["so far apart", "One unusually slow message"];
    let text = pages(&[5], &["workload = { key_order = 'random', keys = 10000 }"]);
    assert_states(&text, &["no key was written twice"], &explanation);
    assert_states(&pages(&[5], &["workload.keys = 50"]), &explanation, &[]);
}

#[test]
fn only_a_simulation_attributes_a_paired_difference_to_the_quorum_alone() {
    let mut runs = simulated_lab(&[1, 2], &[]);
    assert_states(&edge::render(&runs).details_markdown, &["due to the quorum alone"], &[]);
    runs.iter_mut().for_each(|run| "process".clone_into(&mut run.manifest.backend.name));
    assert_states(&edge::render(&runs).details_markdown, &["the same injected delays at every W"], &["quorum alone"]);
}
