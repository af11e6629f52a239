use std::assert_matches;

use super::*;
use crate::statistics::descriptive::{Interval, Quantile};
use labctl_core::config::{Expect, Successor, Survive};
use labctl_core::model::Zones;
use labctl_core::model::store::Rules;

#[test]
fn times_have_three_digits() {
    assert_eq!(
        [0.304, 9.994, 9.996, 99.94, 99.96, 1000.2].map(in_three_digits),
        ["0.30 ms", "9.99 ms", "10.0 ms", "99.9 ms", "100 ms", "1000 ms"]
    );
}

fn round(p: f64, value_ms: f64, ends: (Option<f64>, Option<f64>), writes: u64) -> RoundTime {
    let interval_ms = Interval { lower: ends.0, upper: ends.1 };
    RoundTime { quantile: Quantile { p, value_ms, interval_ms }, writes: Some(writes), uncertainty: None }
}

/// Ordered links, three followers.
fn facts(quorum: u32) -> LimitFacts {
    LimitFacts {
        quorum,
        followers: 3,
        median: Ok(Vec::new()),
        p99: Ok(Vec::new()),
        unanswered: 0.0,
        none_lost_from: Some(1),
        lost: None,
        beside_leader: Some(1),
        leader: LimitVerdict::Passes,
    }
}

fn passing(expect: &Expect) -> Vec<u32> {
    (0..=3).filter(|w| decisive(&judge_promotion(expect, &facts(*w))).is_none()).collect()
}

#[test]
fn bounds_decide_only_a_limit_outside_them() {
    let verdict = |upper_ms, limit_ms| {
        let bounds = RoundTime::between(0.99, 10.0, upper_ms, Some("open".to_owned()));
        latency::check(0.99, limit_ms, &Ok(vec![bounds]), 0.0)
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

#[test]
fn one_run_is_judged_by_its_interval_and_several_by_their_spread() {
    let expect = Expect { p99_ms: Some(60.0.try_into().unwrap()), ..Expect::default() };
    let verdict = |rounds: &[RoundTime]| {
        let mut judged = judge_promotion(&expect, &LimitFacts { p99: Ok(rounds.to_vec()), ..facts(1) });
        judged.pop().unwrap().verdict
    };
    let p99 = |value_ms, lower, upper| round(0.99, value_ms, (lower, upper), 100);
    assert_eq!(verdict(&[p99(40.0, Some(30.0), Some(59.0))]), LimitVerdict::Passes);
    let unbounded = verdict(&[p99(40.0, Some(30.0), None)]);
    assert_matches!(unbounded, LimitVerdict::NotJudged(why) if why.contains("--rounds 3"));
    let fails = verdict(&[p99(80.0, Some(64.3), None)]);
    assert_eq!(fails, LimitVerdict::Fails("the latency is 80.0 ms, at least 20.0 ms over the limit".to_owned()));
    let plain = |value_ms| p99(value_ms, None, None);
    assert_eq!(verdict(&[plain(40.0), plain(45.0), plain(59.0)]), LimitVerdict::Passes);
    assert_matches!(verdict(&[plain(70.0), plain(61.0), plain(90.0)]), LimitVerdict::Fails(_));
    let mixed = verdict(&[plain(23.0), plain(69.0), plain(40.0), plain(30.0)]);
    let reason = "the latency is 23.0 ms to 69.0 ms, and 1 of 4 rounds exceeded";
    assert_matches!(mixed, LimitVerdict::NotJudged(why) if why.starts_with(reason));
}

#[test]
fn writes_that_were_not_acknowledged_count_as_slow() {
    let expect = Expect { p99_ms: Some(60.0.try_into().unwrap()), ..Expect::default() };
    let p99 = Ok(vec![round(0.99, 1.0, (Some(1.0), Some(1.0)), 1_000)]);
    let judged = judge_promotion(&expect, &LimitFacts { p99, unanswered: 0.2, ..facts(1) });
    assert_eq!(judged[0].verdict, LimitVerdict::Fails("20% of writes were not acknowledged".to_owned()));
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

#[test]
fn a_latency_limit_fails_if_every_write_failed() {
    let expect = Expect { median_ms: Some(60.0.try_into().unwrap()), ..Expect::default() };
    let judged = judge_promotion(&expect, &LimitFacts { unanswered: 1.0, ..LimitFacts::unknown(1, 3) });
    assert_matches!(judged[0].verdict, LimitVerdict::Fails(_));
}

fn judge_promotion(expect: &Expect, facts: &LimitFacts) -> Vec<JudgedLimit> {
    judge(expect, facts, &FailureContext { rules: Rules::Promotion, zones: &Zones::default(), measured_loss: None })
}
