//! Property test: the typed findings on random experiments agree with the raw files.
//!
//! A wrong report has either a wrong finding or a wrong sentence for a right finding, and the two are tested separately.
//! `raw`, `losses` and `intervals` recompute the results without labctl's analysis, and `latency`, `consistency` and
//! `writes` compare them with the analysis as values. `wording` has the snapshot that ties the verdicts to their sentences,
//! so rewording a sentence changes no check.
//!
//! Predictions and simulated probabilities cannot be recomputed from the files, so only the conditions under which they
//! apply are checked. Each case also runs as a user's node, which has no trace.
//!
//! `LABCTL_REFEREE_CASES=0..2000` selects a range of cases.

mod cases;
mod consistency;
mod intervals;
mod latency;
mod losses;
mod raw;
mod wording;
mod writes;

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::catch_unwind;
use std::sync::{Arc, Mutex, OnceLock};

use labctl_metrics::{Claim, ClaimFinding, ClaimKind, ConvergenceState, Direction, ExperimentAnalysis, Sourced};

use self::cases::Case;
use self::raw::Results;
use self::wording::Wording;

/// In case 35, the leader fails before one follower has received anything.
const QUICK_CASES: Range<u64> = 24..40;
/// Rare situations: timeouts in a trace that is lost with the leader, an outlier among few writes, a restart without
/// delays, and a newest write that every follower has overwritten when the leader fails.
const RARE_CASES: [u64; 4] = [208, 816, 914, 1456];

fn selected_cases(default: impl Iterator<Item = u64>) -> Vec<u64> {
    let Ok(range) = std::env::var("LABCTL_REFEREE_CASES") else { return default.collect() };
    let (first, end) = range.split_once("..").expect("LABCTL_REFEREE_CASES must be a range such as 0..2000");
    (first.parse().unwrap()..end.parse().unwrap()).collect()
}

/// Simulates a case, and returns the results of its raw files with labctl's analysis of them.
fn run(case: &Case) -> (Results, ExperimentAnalysis) {
    let dir = tempfile::tempdir().unwrap();
    let analysis = case.analyze(dir.path());
    (Results::read(case, dir.path()), analysis)
}

/// Panics at the first finding that the raw files contradict.
fn check(results: &Results, analysis: &ExperimentAnalysis) {
    assert_eq!(analysis.rows.len(), results.levels.len());
    assert_eq!(analysis.is_nothing_written(), results.is_nothing_written());
    writes::check(results, analysis);
    latency::check(results, analysis);
    consistency::check(results, analysis);
    if results.is_nothing_written() {
        assert!(analysis.claims.iter().all(|claim| claim.finding == ClaimFinding::NotTestable));
    } else {
        latency::check_claims(results, analysis);
        consistency::check_verdicts(results, analysis);
    }
}

fn claim(analysis: &ExperimentAnalysis, kind: ClaimKind) -> &Claim {
    analysis.claims.iter().find(|claim| claim.kind == kind).unwrap()
}

/// Allows for the rounding of a time to a microsecond.
#[track_caller]
fn assert_close(found: f64, expected: f64) {
    assert!((found - expected).abs() <= 0.002 + 1e-9 * expected.abs(), "{found} should be {expected}");
}

/// Checks a case and its outputs. Two tests use the same cases, so each is simulated only once.
fn checked(case: &Case) -> Arc<Wording> {
    static CASES: Mutex<BTreeMap<String, Arc<OnceLock<Arc<Wording>>>>> = Mutex::new(BTreeMap::new());
    let slot = Arc::clone(CASES.lock().unwrap().entry(format!("{case:?}")).or_default());
    Arc::clone(slot.get_or_init(|| {
        let (results, analysis) = run(case);
        check(&results, &analysis);
        Arc::new(Wording::of(analysis))
    }))
}

fn check_cases(default: impl Iterator<Item = u64>, draw: fn(u64) -> Case) {
    let mut failures = Vec::new();
    for number in selected_cases(default) {
        let case = draw(number);
        if catch_unwind(|| checked(&case)).is_err() {
            eprintln!("case {number} failed, with --rounds {}:\n{}", case.rounds, case.toml());
            failures.push(number);
        }
    }
    assert!(failures.is_empty(), "the findings are wrong in cases {failures:?}");
}

#[test]
fn every_finding_agrees_with_the_raw_files() {
    check_cases(QUICK_CASES.chain(RARE_CASES), Case::draw);
}

#[test]
#[ignore = "slow"]
fn every_finding_on_a_users_node_agrees_with_the_raw_files() {
    check_cases(QUICK_CASES.chain(RARE_CASES), |number| Case::draw(number).on_users_node());
}

#[test]
#[ignore = "slow"]
fn every_edit_of_the_shipped_settings_gives_the_right_findings() {
    check_cases(0..6, Case::edit_shipped_settings);
}

/// Only a trace shows that a seed drew unusual delays, so case 200 runs on labnode here.
#[test]
#[ignore = "slow"]
fn unusual_drawn_delays_agree_with_the_theory() {
    for number in [78, 200] {
        let (results, analysis) =
            run(&Case { is_users_node: false, one_key: None, ..Case::edit_shipped_settings(number) });
        check(&results, &analysis);
    }
}

#[test]
fn the_referee_rejects_wrong_findings() {
    let (results, analysis) = run(&Case { rounds: 2, timeout_s: 0.7, ..Case::small_lab() });
    check(&results, &analysis);
    let mistakes: [fn(&mut ExperimentAnalysis); 10] = [
        |analysis| analysis.rows[0].failed_writes += 1,
        |analysis| analysis.rows[0].lost_writes = Sourced::Unavailable(String::new()),
        |analysis| analysis.rows[0].causes.reordered += 1,
        |analysis| analysis.convergence[0].state = ConvergenceState::Matched,
        |analysis| analysis.latencies[0].mean.value_ms += 1.0,
        |analysis| analysis.latencies[2].exclusion = None,
        |analysis| analysis.latency_trend.as_mut().unwrap().whole.direction = Direction::Equal,
        |analysis| analysis.claims[0].finding = ClaimFinding::Refuted,
        |analysis| analysis.claims[3].finding = ClaimFinding::NotTestable,
        |analysis| analysis.claims[4].finding = ClaimFinding::Confirmed,
    ];
    for (index, mistake) in mistakes.into_iter().enumerate() {
        let mut wrong = analysis.clone();
        mistake(&mut wrong);
        assert!(catch_unwind(std::panic::AssertUnwindSafe(|| check(&results, &wrong))).is_err(), "mistake {index}");
    }
}
