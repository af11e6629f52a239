//! Snapshots of `pg_stat_replication` from a busy, an idle and a stalled cluster.

use std::fmt::Write as _;

use super::bounds_tests::{verdicts, with_median, with_p99};
use super::{ProbeFile, from_probe_files};

/// When a standby acknowledges the write of a given millisecond.
type Standby = fn(u32) -> u32;

const NEVER: u32 = u32::MAX;
const NEAR: Standby = |at| at + 2;
const STALLED: Standby = |at| if (2_000..3_000).contains(&at) { 3_002 } else { at + 2 };
const DEAD: Standby = |at| if at < 2_000 { at + 2 } else { NEVER };

#[derive(Clone, Copy, PartialEq)]
enum Query {
    Timed,
    Untimed,
    OnlyLags,
}

/// The snapshots of a primary that writes at the given milliseconds.
fn capture(query: Query, writes: &[u32], standbys: [Standby; 2]) -> String {
    let (interval_ms, snapshots, columns) = match query {
        Query::Timed => (5, 1_200, ",flush_lsn,pg_current_wal_flush_lsn,epoch"),
        Query::Untimed => (200, 320, ",flush_lsn"),
        Query::OnlyLags => (200, 320, ""),
    };
    let mut text = String::new();
    for now in (0..snapshots).map(|snapshot| 1_000 + snapshot * interval_ms) {
        writeln!(text, "pid,application_name,flush_lag{columns}").unwrap();
        for (pid, acknowledged) in standbys.into_iter().enumerate() {
            let flushed = writes.partition_point(|at| acknowledged(*at) <= now);
            let last = writes[flushed - 1];
            // Real lags differ in their microseconds.
            let lag_s = f64::from(acknowledged(last) - last) / 1e3 - (flushed % 7) as f64 / 1e6;
            write!(text, "{pid},s{pid},0:0:{lag_s:.6}").unwrap();
            if query != Query::OnlyLags {
                write!(text, ",0/{flushed:X}").unwrap();
            }
            if query == Query::Timed {
                write!(text, ",0/{:X},{}", writes.partition_point(|at| *at <= now), f64::from(now) / 1e3).unwrap();
            }
            text.push('\n');
        }
    }
    text
}

fn every(interval_ms: usize) -> Vec<u32> {
    (0..70_000).step_by(interval_ms).collect()
}

fn p99_verdicts(capture: &str, limits_ms: [f64; 2]) -> [String; 2] {
    limits_ms.map(|ms| verdicts(&with_p99(&[capture], ms)))
}

#[test]
fn a_stall_that_ends_is_a_delay() {
    let short: Standby = |at| if at % 500 < 100 { at / 500 * 500 + 102 } else { at + 2 };
    let rare: Standby = |at| if (2_000..2_025).contains(&at) { 2_027 } else { at + 2 };
    for (case, standbys, at_20_ms) in [
        ("quiet", [NEAR, NEAR], "passes passes"),
        ("one rare stall", [rare, rare], "passes passes"),
        ("one standby stalls", [NEAR, STALLED], "passes fails"),
        ("both stall", [STALLED, STALLED], "fails fails"),
        ("short stalls", [short, short], "fails fails"),
        ("distant", [NEAR, |at| at + 800], "passes fails"),
    ] {
        for interval_ms in [1, 13] {
            let capture = capture(Query::Timed, &every(interval_ms), standbys);
            assert_eq!(p99_verdicts(&capture, [20.0, 1_100.0]), [at_20_ms, "passes passes"], "{case}");
            assert_eq!(with_p99(&[&capture], 20.0).followers[1].lost, Some(0), "{case}");
        }
    }
}

#[test]
fn the_primarys_position_tells_a_stall_from_idleness() {
    let mut writes = every(1);
    writes.retain(|at| !(2_001..3_002).contains(at));
    // The clients wait for their commits, so the primary writes nothing during the stall either.
    assert_eq!(verdicts(&with_p99(&[&capture(Query::Timed, &writes, [STALLED; 2])], 200.0)), "fails fails");
    assert_eq!(verdicts(&with_p99(&[&capture(Query::Timed, &writes, [NEAR; 2])], 200.0)), "passes passes");
    for standby in [NEAR, STALLED] {
        assert_eq!(verdicts(&with_p99(&[&capture(Query::Untimed, &writes, [standby; 2])], 210.0)), "open open");
    }
}

#[test]
fn an_idle_primary_gives_one_sample_per_write() {
    for (query, interval_ms) in [(Query::Timed, 900), (Query::Untimed, 10_000)] {
        let advice = with_p99(&[&capture(query, &every(interval_ms), [NEAR; 2])], 20_000.0);
        assert_eq!((verdicts(&advice).as_str(), advice.followers[0].samples), ("open open", Some(7)));
    }
}

#[test]
fn untimed_snapshots_confirm_no_limit_and_fail_one_only_by_their_lags() {
    for query in [Query::Untimed, Query::OnlyLags] {
        for standby in [NEAR, STALLED] {
            assert_eq!(p99_verdicts(&capture(query, &every(1), [standby; 2]), [20.0, 5e3]), ["open open"; 2]);
        }
        let distant = capture(query, &every(1), [NEAR, |at| at + 800]);
        assert_eq!(p99_verdicts(&distant, [500.0, 5e3]), ["open fails", "open open"]);
    }
}

#[test]
fn a_stall_that_never_ends_is_a_loss_of_unknown_length() {
    for query in [Query::Timed, Query::Untimed, Query::OnlyLags] {
        let capture = capture(query, &every(1), [NEAR, DEAD]);
        let expected = if query == Query::Timed { ["passes fails", "passes open"] } else { ["open open"; 2] };
        assert_eq!(p99_verdicts(&capture, [500.0, 100e3]), expected);
        let follower = &with_median(&capture, 500.0).followers[1];
        assert!(2 * follower.lost.unwrap() > follower.samples.unwrap(), "{follower:?}");
    }
}

#[test]
fn a_disconnected_standby_delays_the_writes_that_it_misses() {
    let capture = capture(Query::Timed, &every(1), [NEAR; 2]);
    let without = |prefixes: &[&str]| {
        let is_kept = |(index, line): &(usize, &str)| {
            !(600..1_200).contains(index) || !prefixes.iter().any(|prefix| line.starts_with(prefix))
        };
        capture.lines().enumerate().filter(is_kept).map(|(_, line)| format!("{line}\n")).collect::<String>()
    };
    assert_eq!(p99_verdicts(&without(&["1,"]), [20.0, 1_100.0]), ["passes fails", "passes passes"]);
    assert_eq!(verdicts(&with_p99(&[&without(&["0,", "1,"])], 20.0)), "open open");
}

#[test]
fn writes_in_flight_when_the_capture_ends_are_not_lost() {
    let timed: Standby = |at| if at < 6_900 { at + 2 } else { NEVER };
    let untimed: Standby = |at| if at < 63_000 { at + 2 } else { NEVER };
    for (query, standby) in [(Query::Timed, timed), (Query::Untimed, untimed)] {
        let advice = with_p99(&[&capture(query, &every(1), [NEAR, standby])], 500.0);
        assert_eq!(advice.followers[1].lost, Some(0));
        assert!(verdicts(&advice).ends_with("open"));
    }
}

/// Two connections with the same name and address. The first acknowledges WAL until `silent`, and is listed until `gone`.
fn two_connections(silent: i32, gone: i32, second_starts: i32) -> String {
    let mut text = String::new();
    for now in 0..100 {
        text += "pid,application_name,client_addr,flush_lag,flush_lsn,pg_current_wal_flush_lsn,epoch\n";
        for (pid, is_listed, flushed) in [(2, now >= second_starts, now), (1, now < gone, now.min(silent - 1))] {
            if is_listed {
                writeln!(text, "{pid},a,192.0.2.2,0:0:0.001,0/{:X},0/{:X},{now}", flushed + 9, now + 9).unwrap();
            }
        }
    }
    text
}

#[test]
fn a_standby_whose_old_connection_is_still_listed_is_one_follower() {
    for (silent, gone, second_starts, followers) in
        [(60, 60, 60, 1), (60, 80, 60, 1), (60, 100, 60, 1), (1, 50, 1, 1), (100, 100, 60, 2), (60, 100, 0, 2)]
    {
        let advice = with_median(&two_connections(silent, gone, second_starts), 5.0);
        assert_eq!(advice.followers.len(), followers, "{silent} {gone} {second_starts}");
        assert!(followers == 2 || verdicts(&advice) == "passes" && advice.followers[0].samples == Some(100));
    }
}

#[test]
fn a_stalled_standby_is_not_the_old_connection_of_another() {
    let file = ProbeFile { name: "in".to_owned(), content: two_connections(0, 100, 0).into() };
    let error = from_probe_files(&[file], &[], None).unwrap_err().to_string();
    assert!(error.starts_with("1 responded to none"), "{error}");
}
