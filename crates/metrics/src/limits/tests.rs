use std::assert_matches;

use super::*;
use labctl_core::config::{Expect, Successor, Survive};
use labctl_core::model::store::Rules;
use labctl_core::model::{Micros, Zones};

#[test]
fn times_have_three_digits() {
    assert_eq!(
        [0.304, 9.994, 9.996, 99.94, 99.96, 1000.2].map(in_three_digits),
        ["0.30 ms", "9.99 ms", "10.0 ms", "99.9 ms", "100 ms", "1000 ms"]
    );
}

/// Ordered links, three followers.
fn facts(quorum: u32) -> LimitFacts {
    LimitFacts { none_lost_from: Some(1), beside_leader: Some(1), ..LimitFacts::unknown(quorum, 3) }
}

fn passing(expect: &Expect) -> Vec<u32> {
    (0..=3).filter(|w| decisive(&judge_promotion(expect, &facts(*w))).is_none()).collect()
}

#[test]
fn bounds_decide_only_a_limit_outside_them() {
    let verdict = |upper_ms, limit_ms| {
        let bounds = LatencyBounds { lower_ms: 10.0, upper_ms, uncertainty: Some("open".to_owned()) };
        latency::check_p99(&LatencyEvidence::Estimated { median: bounds.clone(), p99: bounds }, limit_ms)
    };
    assert_eq!(verdict(20.0, 9.0), LimitVerdict::Fails("the latency is at least 10.0 ms".to_owned()));
    assert_eq!(verdict(20.0, 20.0), LimitVerdict::Passes);
    for (upper_ms, limit_ms) in [(20.0, 10.0), (20.0, 19.0), (f64::INFINITY, 1e6)] {
        assert_eq!(verdict(upper_ms, limit_ms), LimitVerdict::NotJudged("open".to_owned()));
    }
}

#[test]
fn a_quorum_of_w_survives_w_failures() {
    let survive = |survive| Expect { survive: Some(survive), ..Expect::default() };
    assert_eq!(passing(&survive(Survive::Nodes(1))), [1, 2]);
    assert_eq!(passing(&survive(Survive::Nodes(2))), [0; 0]);
    assert_eq!(passing(&Expect { writes_may_pause: true, ..survive(Survive::Nodes(2)) }), [2, 3]);
    assert_eq!(passing(&Expect { writes_may_pause: true, ..survive(Survive::Zone) }), [2, 3]);
    let any = Expect { successor: Successor::Any, writes_may_pause: true, ..survive(Survive::Nodes(1)) };
    assert_eq!(passing(&any), [3]);
}

#[test]
fn unordered_links_guarantee_nothing() {
    let expect = Expect { survive: Some(Survive::Nodes(1)), ..Expect::default() };
    let verdict =
        |lost| judge_promotion(&expect, &LimitFacts { none_lost_from: None, lost, ..facts(2) })[0].verdict.clone();
    let lossy = verdict(Some(crate::Bounds::exactly(2.5)));
    assert_matches!(lossy, LimitVerdict::Fails(why) if why.starts_with("2.5 acknowledged"));
    assert_matches!(verdict(Some(crate::Bounds::exactly(0.0))), LimitVerdict::NotJudged(_));
    assert_matches!(verdict(None), LimitVerdict::NotJudged(_));
}

#[test]
fn a_missing_guarantee_removes_every_pass_and_no_failure() {
    for rules in [Rules::Promotion, Rules::Election, Rules::InSyncSet, Rules::Leaderless] {
        let context = FailureContext { rules, zones: &Zones::default(), measured_loss: None };
        for (failed, writes_may_pause) in [(1, false), (1, true), (2, false), (2, true)] {
            let expect = Expect { survive: Some(Survive::Nodes(failed)), writes_may_pause, ..Expect::default() };
            for quorum in 0..=3 {
                let unguaranteed = LimitFacts { none_lost_from: None, ..facts(quorum) };
                let verdict = judge(&expect, &unguaranteed, &context).remove(0).verdict;
                match judge(&expect, &facts(quorum), &context).remove(0).verdict {
                    LimitVerdict::Passes => assert_matches!(verdict, LimitVerdict::NotJudged(_)),
                    failure => assert_eq!(verdict, failure),
                }
            }
        }
    }
}

/// Rounds of `size` writes, of which the given numbers take 90 ms and the others 1 ms.
fn writes(size: usize, slow_per_round: &[usize]) -> MeasuredWrites {
    let mut rounds = Vec::new();
    for slow in slow_per_round {
        let times = (0..size).map(|write| Micros::new(if write < *slow { 90_000 } else { 1_000 }));
        rounds.push(RoundWrites { acknowledged: times.collect(), failed: 0 });
    }
    MeasuredWrites { rounds, ..MeasuredWrites::default() }
}

fn correlated(size: usize, slow_per_round: &[usize]) -> MeasuredWrites {
    MeasuredWrites { are_correlated: true, ..writes(size, slow_per_round) }
}

/// The verdict on a limit of 20 ms, or the remedy if it is inconclusive.
fn outcome(writes: &MeasuredWrites, p: f64) -> String {
    match writes.check(p, 20.0) {
        LimitVerdict::NotJudged(reason) => reason.rsplit([';', ',']).next().unwrap().trim().to_owned(),
        verdict => verdict.name().to_owned(),
    }
}

#[test]
fn the_writes_of_all_rounds_have_the_bound_of_probes() {
    for (p, size, most, fewest) in [(0.99, 299, 0, 7), (0.99, 1200, 6, 19), (0.5, 100, 41, 59)] {
        let verdicts = [most, most + 1, fewest - 1, fewest].map(|slow| writes(size, &[slow]).check(p, 20.0).name());
        assert_eq!(verdicts, ["passes", "not judged", "not judged", "fails"], "{p} of {size}");
    }
    assert_eq!(outcome(&writes(400, &[0, 6, 0]), 0.99), "passes");
    assert_matches!(writes(100, &[1, 1, 1]).check(0.99, 20.0), LimitVerdict::NotJudged(_));
    assert_eq!(writes(100, &[100]).check(0.5, 90.0), LimitVerdict::Passes);
}

#[test]
fn writes_that_were_not_acknowledged_count_as_slow() {
    let mut measured = writes(150, &[60]);
    assert_eq!(outcome(&measured, 0.5), "passes");
    measured.rounds[0].failed = 60;
    let reason =
        "120 of 210 writes (57.1%) exceeded the limit, including 60 without an acknowledgement, but at most 50% may";
    assert_eq!(measured.check(0.5, 20.0), LimitVerdict::Fails(reason.to_owned()));
    measured.rounds[0].acknowledged = crate::Sample::default();
    assert_eq!(outcome(&measured, 0.5), "fails");
}

#[test]
fn correlated_writes_need_three_rounds_that_agree() {
    for (slow, independent, expected) in [
        (&[10][..], "passes", "run again with `--rounds 3`"),
        (&[90, 90], "fails", "run again with `--rounds 4`"),
        (&[10, 12, 14], "passes", "passes"),
        (&[90, 92, 94], "fails", "fails"),
        (&[0, 10, 80], "passes", "run again with `--rounds 21`"),
        (&[100, 90, 20], "fails", "run again with `--rounds 21`"),
    ] {
        assert_eq!([writes(100, slow), correlated(100, slow)].map(|all| outcome(&all, 0.5)), [independent, expected]);
    }
}

#[test]
fn writes_that_wait_for_each_other_are_one_sample() {
    let in_bursts = |burst, slow: &[usize]| MeasuredWrites { burst: Some(burst), ..correlated(100, slow) };
    assert_eq!(outcome(&in_bursts(0.2, &[0; 3]), 0.99), "passes");
    assert_eq!(outcome(&in_bursts(10.0, &[0; 3]), 0.99), "run again with `--rounds 30`");
    assert_eq!(outcome(&in_bursts(10.0, &[0; 30]), 0.99), "passes");
    assert_eq!(outcome(&in_bursts(10.0, &[0; 3]), 0.5), "passes");
    assert_eq!(outcome(&in_bursts(10.0, &[20; 3]), 0.99), "fails");
}

#[test]
fn the_remedy_decides_the_observed_share() {
    for (measured, p, expected) in [
        (writes(100, &[0]), 0.99, "run again with `--rounds 3`"),
        (writes(100, &[0, 0]), 0.99, "run again with `--rounds 4`"),
        (MeasuredWrites { repeated_rounds: 2, ..writes(100, &[0]) }, 0.99, "run again with `--rounds 6`"),
        (writes(100, &[47; 3]), 0.5, "run again with `--rounds 8`"),
        (writes(100, &[1; 3]), 0.99, "the latency is too close to the limit for more rounds to decide"),
        (writes(2, &[0]), 0.99, "run again with more `--writes`"),
    ] {
        assert_eq!(outcome(&measured, p), expected);
    }
    assert_eq!([7, 8].map(|rounds| writes(100, &vec![47; rounds]).check(0.5, 20.0).name()), ["not judged", "passes"]);
}

#[test]
fn interrupted_writes_prevent_a_pass_but_not_a_failure() {
    let verdicts = [0, 100].map(|slow| MeasuredWrites { are_cut_off: true, ..writes(100, &[slow]) }.check(0.5, 20.0));
    assert_matches!(verdicts, [LimitVerdict::NotJudged(_), LimitVerdict::Fails(_)]);
}

#[test]
fn a_measured_loss_or_failure_overrides_the_guarantee() {
    let expect = Expect { survive: Some(Survive::Nodes(1)), ..Expect::default() };
    let verdict = |facts, measured_loss| {
        let context = FailureContext { rules: Rules::Promotion, zones: &Zones::default(), measured_loss };
        judge(&expect, &facts, &context).remove(0).verdict
    };
    assert_eq!(verdict(facts(1), Some(crate::Bounds::exactly(0))), LimitVerdict::Passes);
    for (upper, bound) in [(7, ""), (9, "at least ")] {
        let lost = crate::Bounds { lower: 7, upper };
        assert_eq!(
            verdict(facts(1), Some(lost)),
            LimitVerdict::Fails(format!("{bound}7 acknowledged writes were lost"))
        );
        let estimated = LimitFacts { lost: Some(lost.map(|writes| writes as f64)), ..facts(1) };
        let reason = format!("{bound}7.0 acknowledged writes are lost per leader failure, on average");
        assert_eq!(verdict(estimated, None), LimitVerdict::Fails(reason));
    }
    assert_matches!(verdict(LimitFacts { unanswered: 0.4, ..facts(1) }, None), LimitVerdict::Fails(_));
}

fn judge_promotion(expect: &Expect, facts: &LimitFacts) -> Vec<JudgedLimit> {
    judge(expect, facts, &FailureContext { rules: Rules::Promotion, zones: &Zones::default(), measured_loss: None })
}
