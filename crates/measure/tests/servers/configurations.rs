//! Checks the advice for random configurations of one real cluster. `MEASURE_CONFIGURATIONS` sets their number,
//! and `MEASURE_SEED` the seed of the first.
//!
//! - Apply followed by Undo restores every setting for every role.
//! - If `--survive 1` passes, the failure of any one node neither stops writes nor loses an acknowledged one.

use std::process::{Child, Stdio};

use labctl_core::model::named_stream;
use labctl_metrics::LimitVerdict;
use labctl_test_support::servers::{Link, Postgres, Process, Site};
use labctl_test_support::wait::wait_until;
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, SliceRandom as _};

use crate::{commands, measure, survive_one, variable};

/// Together, these are affected by an override at each level.
const SESSIONS: [&str; 4] = ["-U app -d postgres", "-U app -d shop", "-U admin -d postgres", "-U admin -d shop"];
const OVERRIDES: [(&str, f64); 6] = [
    ("ROLE app", 0.25),
    ("DATABASE shop", 0.25),
    ("ROLE app IN DATABASE shop", 0.25),
    ("ROLE ALL", 0.15),
    ("DATABASE postgres", 0.05),
    ("ROLE probe", 0.05),
];
const LEVELS: [&str; 6] = ["off", "local", "FALSE", "on", "remote_write", "remote_apply"];

#[derive(Debug)]
struct Case {
    file: String,
    statements: Vec<String>,
    sees_files: bool,
}

fn draw(seed: u64) -> Case {
    let mut rng = named_stream(seed, "test: configurations");
    let mut case = Case { file: String::new(), statements: Vec::new(), sees_files: rng.random_bool(0.5) };
    for in_file in [true, false] {
        let mut names = ["a", "B", "\"c-3\"", "a", "b", "pg_receivewal", "gone", "*"];
        names.shuffle(&mut rng);
        let (list, quorum) = (names[..rng.random_range(1..=4)].join(", "), [1, 1, 2, 3].choose(&mut rng).unwrap());
        let any = format!("ANY {quorum} ({list})");
        let value = [any.clone(), any, format!("FIRST {quorum} ({list})"), list].choose(&mut rng).unwrap().clone();
        // The server reports its own level in the standard spelling, which Undo then writes.
        let level = LEVELS.choose(&mut rng).unwrap().replace("FALSE", "off");
        for (setting, chance) in
            [(format!("synchronous_standby_names = '{value}'"), 0.6), (format!("synchronous_commit = '{level}'"), 0.2)]
        {
            match (rng.random_bool(chance), in_file) {
                (true, true) => case.file += &format!("{setting}\n"),
                (true, false) => case.statements.push(format!("ALTER SYSTEM SET {setting}")),
                (false, _) => {}
            }
        }
    }
    for (target, chance) in OVERRIDES {
        if rng.random_bool(chance) {
            let level = LEVELS.choose(&mut rng).unwrap();
            case.statements.push(format!("ALTER {target} SET synchronous_commit = '{level}'"));
        }
    }
    if case.sees_files {
        case.statements.push("GRANT pg_read_all_settings TO probe".to_owned());
    }
    case
}

struct Cluster<'a> {
    site: &'a Site,
    primary: Postgres<'a>,
    standbys: [(Postgres<'a>, Link); 3],
    archiver: Option<Process>,
}

impl<'a> Cluster<'a> {
    fn start(site: &'a Site) -> Self {
        let primary = Postgres::primary(site);
        let table = "CREATE TABLE t (id serial); GRANT ALL ON t, t_id_seq TO app";
        primary.script(["CREATE ROLE app LOGIN", "CREATE DATABASE shop", table, "\\c shop", table]);
        let standbys = ["a", "b", "c-3"].map(|name| primary.add_standby(name, 0));
        let mut cluster = Self { site, primary, standbys, archiver: None };
        cluster.start_archiver();
        cluster
    }

    fn start_archiver(&mut self) {
        self.archiver = None;
        self.archiver =
            Some(self.site.spawn("archiver", &mut self.primary.client("pg_receivewal", "-D . --synchronous")));
        self.wait_for_senders();
    }

    fn wait_for_senders(&self) {
        let query =
            "SELECT count(replay_lsn), count(flush_lsn), count(*) FROM pg_stat_replication WHERE state = 'streaming'";
        wait_until("all replication clients", || self.primary.sql(query) == "3|4|4");
    }

    fn configure(&self, case: &Case) {
        self.site.write("primary/extra.conf", &case.file);
        let mut script =
            ["SET synchronous_commit = local", "ALTER SYSTEM RESET ALL", "REVOKE pg_read_all_settings FROM probe"]
                .map(String::from)
                .to_vec();
        script.extend(OVERRIDES.map(|(target, _)| format!("ALTER {target} RESET ALL")));
        self.primary
            .script(script.iter().chain(&case.statements).map(String::as_str).chain(["SELECT pg_reload_conf()"]));
    }

    /// The values that each session gets, and the places that they come from.
    fn settings(&self, with_files: bool) -> String {
        let values = "SELECT name, setting, source FROM pg_settings WHERE name LIKE 'synchronous%'";
        let mut script = vec!["SELECT * FROM pg_db_role_setting ORDER BY 1, 2"];
        if with_files {
            script.push("SELECT name, sourcefile, setting FROM pg_file_settings ORDER BY 1, 2");
        }
        script.extend([values, "\\c shop", values, "\\c shop app", values, "\\c postgres app", values]);
        self.primary.script(script)
    }

    fn start_writes(&self) -> [Child; 4] {
        SESSIONS.map(|session| {
            let mut psql = self.primary.client("psql", &format!("{session} -XAtqc"));
            psql.arg("INSERT INTO t DEFAULT VALUES RETURNING id").stdout(Stdio::piped()).stderr(Stdio::null());
            psql.spawn().unwrap()
        })
    }

    /// Writes in every session, and returns the acknowledged rows.
    fn write(&self) -> Vec<(&'static str, String)> {
        let mut writes = self.start_writes();
        wait_until("the writes", || writes.iter_mut().all(|write| write.try_wait().unwrap().is_some()));
        let rows = acknowledged(writes);
        assert_eq!(rows.len(), SESSIONS.len());
        rows
    }

    fn survive_each_failure(&mut self) {
        let mut rows = Vec::new();
        for index in 0..self.standbys.len() {
            let silence = self.standbys[index].1.stall();
            rows.extend(self.write());
            drop(silence);
            self.standbys[index].0.kill();
            rows.extend(self.write());
            self.standbys[index].0.restart();
            self.wait_for_senders();
        }

        // In the worst case, the primary fails while its latest writes are still in transit.
        let in_transit = self.standbys.each_ref().map(|(_, link)| link.withhold_data());
        let mut writes = self.start_writes();
        wait_until("each write to finish or block", || {
            let running = writes.iter_mut().map(|write| write.try_wait().unwrap()).filter(Option::is_none).count();
            self.primary
                .sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND usename IS NOT NULL")
                == running.to_string()
        });
        self.primary.kill();
        rows.extend(acknowledged(writes));
        wait_until("every acknowledged write on the standby to promote", || self.successor_has(&rows));
        drop(in_transit);
        self.primary.restart();
        self.start_archiver();
    }

    /// Applies the printed failover rule.
    fn successor_has(&self, rows: &[(&str, String)]) -> bool {
        let position = "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'";
        let standbys = self.standbys.iter().map(|(standby, _)| standby);
        let successor = standbys.max_by_key(|standby| standby.sql(position).parse::<u64>().unwrap()).unwrap();
        ["postgres", "shop"].into_iter().all(|database| {
            let stored = successor.script([&format!("\\c {database}"), "SELECT id FROM t"]);
            let mut expected = rows.iter().filter(|(session, _)| session.ends_with(database));
            expected.all(|(_, id)| stored.lines().any(|line| line == id))
        })
    }
}

fn acknowledged(writes: [Child; 4]) -> Vec<(&'static str, String)> {
    let outputs = SESSIONS.into_iter().zip(writes.map(|write| write.wait_with_output().unwrap()));
    let committed = outputs.filter(|(_, output)| output.status.success());
    committed.map(|(session, output)| (session, String::from_utf8(output.stdout).unwrap().trim().to_owned())).collect()
}

#[test]
#[ignore = "needs postgres"]
fn a_pass_survives_any_failure_and_undo_restores_everything() {
    let cases = variable("MEASURE_CONFIGURATIONS", 3);
    let first = variable("MEASURE_SEED", 0);
    let site = Site::default();
    let mut cluster = Cluster::start(&site);
    let (mut kept, mut repaired, mut blocked) = (0, 0, 0);
    for seed in first..first + cases {
        let case = draw(seed);
        println!("seed {seed}: {case:?}");
        cluster.configure(&case);
        let (before, measurement) = (cluster.settings(case.sees_files), measure(&cluster.primary.url()));
        let assessment = survive_one(&measurement);
        let steps = assessment.advice.instructions.clone().unwrap_or_default();
        match assessment.current.verdict().unwrap() {
            LimitVerdict::Passes => {
                assert!(steps.apply.is_empty());
                cluster.survive_each_failure();
                kept += 1;
            }
            LimitVerdict::Fails(_) if assessment.current.is_blocked => {
                assert!(steps.apply.is_empty());
                blocked += 1;
            }
            LimitVerdict::Fails(_) => {
                assert!(!steps.apply.is_empty(), "{}", assessment.to_text());
                cluster.primary.script(commands(&steps.apply));
                let measurement = measure(&cluster.primary.url());
                let after = survive_one(&measurement);
                if after.current.verdict() == Some(LimitVerdict::Passes) {
                    cluster.survive_each_failure();
                    repaired += 1;
                } else {
                    assert!(hides_server_value(&case), "{}", after.to_text());
                }
                cluster.primary.script(commands(&steps.undo));
            }
            LimitVerdict::NotJudged(reason) => assert!(hides_server_value(&case), "{reason}"),
        }
        assert_eq!(cluster.settings(case.sees_files), before);
    }
    println!("of {cases} configurations, {kept} passed, {repaired} passed after Apply, and {blocked} blocked writes");
    assert!(2 * (kept + repaired) > cases - blocked);
}

/// Whether an override applies to labctl's own session, which is the only excuse for a result other than a pass.
fn hides_server_value(case: &Case) -> bool {
    case.statements.iter().any(|statement| statement.contains("ROLE probe") || statement.contains("DATABASE postgres"))
}
