//! Compares the verdict on random Patroni clusters with the effect of killing a standby and then the primary.
//! `MEASURE_PATRONI_CASES` sets their number, and `MEASURE_SEED` the seed of the first.

use std::process::{Child, Stdio};
use std::thread;

use labctl_core::config::{Expect, Survive};
use labctl_core::model::named_stream;
use labctl_core::model::store::Step;
use labctl_measure::{Assessment, ConnectOptions, Measurement};
use labctl_metrics::LimitVerdict;
use labctl_test_support::servers::{Patroni, Site};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use serde_json::{Value, json};

use crate::{commands, measure, measure_declared, passes, survive_one, variable};

/// A failover, a rewind or the replacement of a standby takes far fewer of Patroni's cycles than this.
const PATIENCE: usize = 30;
/// The two default cases are a cluster that needs a repair and one that passes.
const FIRST_SEED: u64 = 6;

#[derive(Debug, Clone, Copy)]
enum Interference {
    None,
    /// `ALTER SYSTEM` fixes the names that Patroni chose.
    PinnedNames,
    PinnedWildcard,
    AsynchronousRole,
    Pause,
}

struct Case {
    config: Value,
    tags: Vec<Value>,
    interference: Interference,
}

fn draw(seed: u64) -> Case {
    let mut rng = named_stream(seed, "test: patroni");
    let modes = [json!(false), json!(true), json!(true), json!("quorum"), json!("quorum")];
    let mode = modes.choose(&mut rng).unwrap();
    let mut config = json!({
        "synchronous_mode": mode,
        "synchronous_mode_strict": rng.random_bool(0.4),
        "synchronous_node_count": if rng.random_bool(0.3) { 2 } else { 1 },
    });
    if rng.random_bool(if *mode == false { 0.75 } else { 0.1 }) {
        let names = ["pg2", "ANY 1 (pg2, pg3)", "ANY 1 (*)"].choose(&mut rng);
        config["postgresql"] = json!({ "parameters": { "synchronous_standby_names": names } });
    }
    let choices = [
        json!({ "nosync": true }),
        json!({ "nofailover": true }),
        json!({ "failover_priority": 0 }),
        json!({ "nosync": true, "nofailover": true }),
    ];
    let mut tags = Vec::new();
    for _ in 0..if rng.random_bool(0.25) { 1 } else { 2 } {
        tags.push(if rng.random_bool(0.35) { choices.choose(&mut rng).unwrap().clone() } else { json!({}) });
    }
    let interference = match rng.random_range(0..12) {
        0 | 1 => Interference::PinnedNames,
        2 if *mode != false => Interference::PinnedWildcard,
        3 => Interference::AsynchronousRole,
        4 => Interference::Pause,
        _ => Interference::None,
    };
    config["postgresql"]["use_pg_rewind"] = rng.random_bool(0.8).into();
    Case { config, tags, interference }
}

/// A member's own file can enable `use_pg_rewind` too, which is the only excuse for an inconclusive verdict.
fn depends_on_rewind(measurement: &Measurement, case: &Case) -> bool {
    let verdict = survive_one(measurement).current.verdict();
    case.config["synchronous_mode_strict"] == true
        && case.config["postgresql"]["use_pg_rewind"] == false
        && matches!(verdict, Some(LimitVerdict::NotJudged(_)))
}

/// Patroni 4.1 lets a `nosync` member confirm commits in strict mode. Its successors do not, so labctl does not rely on it.
fn depends_on_nosync_spare(case: &Case) -> bool {
    case.config["synchronous_mode"] != false
        && case.config["synchronous_mode_strict"] == true
        && case.tags.iter().any(|tags| tags["nosync"] == true)
}

fn start<'a>(site: &'a Site, case: &Case) -> Patroni<'a> {
    let cluster = Patroni::start(site, &case.config, &case.tags);
    cluster.sql(
        0,
        "CREATE ROLE probe LOGIN IN ROLE pg_monitor; CREATE ROLE limited LOGIN IN ROLE pg_read_all_stats; \
         CREATE ROLE app LOGIN; CREATE TABLE t (id int); GRANT ALL ON t TO app",
    );
    match case.interference {
        Interference::None => return cluster,
        Interference::PinnedNames => pin(&cluster, &cluster.sql(0, "SHOW synchronous_standby_names")),
        Interference::PinnedWildcard => pin(&cluster, "*"),
        Interference::AsynchronousRole => drop(cluster.sql(0, "ALTER ROLE app SET synchronous_commit = local")),
        Interference::Pause => cluster.shell("patronictl pause"),
    }
    cluster.settle();
    cluster
}

fn pin(cluster: &Patroni<'_>, names: &str) {
    cluster.sql(0, &format!("ALTER SYSTEM SET synchronous_standby_names = '{names}'"));
    cluster.sql(0, "SELECT pg_reload_conf()");
}

fn follow(cluster: &Patroni<'_>, steps: &[Step]) {
    for command in commands(steps) {
        if command.starts_with("patronictl ") {
            cluster.shell(command);
        } else {
            cluster.sql(0, command);
        }
    }
    cluster.settle();
}

/// Returns whether there were steps.
fn apply_and_undo(cluster: &Patroni<'_>, case: &Case, measurement: &Measurement) -> bool {
    let steps = survive_one(measurement).advice.instructions.unwrap_or_default();
    if steps.apply.is_empty() {
        return false;
    }
    let before = configuration(cluster);
    follow(cluster, &steps.apply);
    let changed = measure(&cluster.url("probe"));
    assert!(
        passes(&changed) || depends_on_rewind(&changed, case),
        "after {:?}:\n{}",
        steps.apply,
        survive_one(&changed).to_text()
    );
    follow(cluster, &steps.undo);
    assert_eq!(configuration(cluster), before);
    true
}

fn configuration(cluster: &Patroni<'_>) -> (Value, String) {
    let query = "SELECT setting FROM pg_file_settings WHERE sourcefile LIKE '%auto.conf' \
                 UNION ALL SELECT setconfig::text FROM pg_db_role_setting";
    (cluster.get(0, "config"), cluster.sql(0, query))
}

fn start_write(cluster: &Patroni<'_>, member: usize, id: u32) -> Child {
    cluster.psql(member, "app", &format!("INSERT INTO t VALUES ({id})")).stderr(Stdio::null()).spawn().unwrap()
}

fn can_write(cluster: &Patroni<'_>, member: usize) -> bool {
    let mut write = start_write(cluster, member, 0);
    cluster.happens_within(PATIENCE, || write.try_wait().unwrap().is_some());
    let _ = write.kill();
    write.wait().unwrap().success()
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Survived,
    WritesStopped,
    NoPromotion,
    WriteLost,
}

/// Kills the standby on which commits depend most, and then restores it.
fn kill_standby(cluster: &mut Patroni<'_>) -> Outcome {
    let query = "SELECT right(application_name, 1)::int - 1 FROM pg_stat_replication \
                 ORDER BY sync_state IN ('sync', 'quorum') DESC, 1 LIMIT 1";
    let standby = cluster.sql(0, query).parse().unwrap();
    cluster.crash(standby);
    let outcome = if can_write(cluster, 0) { Outcome::Survived } else { Outcome::WritesStopped };
    // A paused Patroni does not start PostgreSQL.
    let is_paused = cluster.get(0, "config")["pause"] == true;
    if is_paused {
        cluster.shell("patronictl resume");
    }
    cluster.restart(standby);
    cluster.settle();
    if is_paused {
        cluster.shell("patronictl pause");
        cluster.settle();
    }
    outcome
}

/// In the worst case, the latest write has reached only the standbys that may not be promoted.
fn kill_primary(cluster: &mut Patroni<'_>, case: &Case) -> Outcome {
    let standbys = 1..=case.tags.len();
    let members = &cluster.get(0, "cluster")["members"];
    for (standby, tags) in standbys.clone().zip(&case.tags) {
        let is_candidate = case.config["synchronous_mode"] != true || members[standby]["role"] == "sync_standby";
        if is_candidate && tags["nofailover"] != true && tags["failover_priority"] != 0 {
            cluster.withhold_data(standby);
        }
    }
    let mut write = start_write(cluster, 0, 1);
    cluster.happens_within(3, || write.try_wait().unwrap().is_some());
    cluster.crash(0);
    let is_acknowledged = write.wait().unwrap().success();

    let mut successor = None;
    cluster.happens_within(PATIENCE, || {
        successor = standbys.clone().find(|standby| cluster.is_primary(*standby));
        successor.is_some()
    });
    match successor {
        None => Outcome::NoPromotion,
        Some(member) if is_acknowledged && cluster.sql(member, "SELECT id FROM t WHERE id = 1").is_empty() => {
            Outcome::WriteLost
        }
        Some(member) if can_write(cluster, member) => Outcome::Survived,
        Some(_) => Outcome::WritesStopped,
    }
}

fn check(seed: u64) {
    let case = draw(seed);
    let description = format!("seed {seed}: {} tags {} {:?}", case.config, json!(case.tags), case.interference);
    println!("{description}");
    let site = Site::default();
    let mut cluster = start(&site, &case);
    let mut measurement = measure(&cluster.url("probe"));
    let was_repaired = apply_and_undo(&cluster, &case, &measurement);
    if was_repaired {
        measurement = measure(&cluster.url("probe"));
    }
    let declared = ConnectOptions { patroni: Some(cluster.api_url(1)), ..ConnectOptions::default() };
    let through_standby = measure_declared(&cluster.url("probe"), None, &declared);
    let limited = measure(&cluster.url("limited"));
    let may_pause = Expect { survive: Some(Survive::Nodes(1)), writes_may_pause: true, ..Expect::default() };
    let lenient = Assessment::new(&measurement, &may_pause, &[], &[]).unwrap().current.verdict().unwrap();

    let outcomes = [kill_standby(&mut cluster), kill_primary(&mut cluster, &case)];
    let assessment = survive_one(&measurement);
    let verdict = assessment.current.verdict().unwrap();
    println!(
        "result of {description}: {verdict:?}; repaired: {was_repaired}; standby and primary killed: {outcomes:?}"
    );
    let is_sound = outcomes == [Outcome::Survived, Outcome::Survived];
    let is_right = match verdict {
        LimitVerdict::Passes => is_sound,
        LimitVerdict::Fails(_) => !is_sound || depends_on_nosync_spare(&case),
        LimitVerdict::NotJudged(_) => depends_on_rewind(&measurement, &case),
    };
    assert!(is_right, "{description}\n{}", assessment.to_text());
    assert_eq!(passes(&through_standby), passes(&measurement), "{description}");
    assert!(passes(&measurement) || !passes(&limited), "less privilege gave a better verdict: {description}");
    let is_durable = matches!(outcomes[1], Outcome::Survived | Outcome::WritesStopped);
    assert!(is_durable || lenient != LimitVerdict::Passes, "--writes-may-pause passed: {description}");
}

#[test]
#[ignore = "needs patroni, postgres and etcd"]
fn the_verdict_predicts_the_effect_of_a_failure() {
    let first = variable("MEASURE_SEED", FIRST_SEED);
    let seeds: Vec<u64> = (first..first + variable("MEASURE_PATRONI_CASES", 2)).collect();
    // A case mostly waits for Patroni.
    for pair in seeds.chunks(2) {
        thread::scope(|scope| {
            for seed in pair {
                scope.spawn(|| check(*seed));
            }
        });
    }
}
