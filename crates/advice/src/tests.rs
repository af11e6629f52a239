use labctl_core::config::{Successor, Survive};
use labctl_core::model::store::StoreModel;
use labctl_metrics::QuorumChoice;

use super::*;

/// Followers db2, db3 and so on, whose server names are known.
fn cluster(store: &str, delays: impl IntoIterator<Item = Delay>) -> Question {
    let replica = |(number, delay)| Replica {
        server_name: Some(format!("db{number}")),
        ..Replica::new(format!("db{number}"), delay)
    };
    Question {
        replicas: (2..).zip(delays).map(replica).collect(),
        store: StoreModel::named(store),
        ..Question::default()
    }
}

fn steady(ms: f64) -> Delay {
    Delay::from_rounds([Some(ms); 300])
}

fn with_p99(mut question: Question, limit_ms: f64) -> Advice {
    question.limits.p99_ms = Some(limit_ms.try_into().unwrap());
    advise(&question).unwrap()
}

fn passing(question: &Question) -> Vec<u32> {
    advise(question).unwrap().rows.iter().filter(|row| row.meets_limits()).map(|row| row.quorum).collect()
}

#[test]
fn each_store_survives_a_failure_by_its_own_rules() {
    for (store, best, any) in [
        ("postgres", &[1, 2, 3][..], &[][..]),
        ("mongodb", &[2, 3], &[2, 3]),
        ("kafka", &[1, 2, 3], &[1, 2, 3]),
        ("cassandra", &[2], &[2]),
        ("etcd", &[2], &[2]),
    ] {
        let mut question = cluster(store, [1.0, 2.0, 3.0, 4.0].map(steady));
        question.limits.survive = Some(Survive::Nodes(1));
        assert_eq!(passing(&question), best, "{store}");
        question.limits.successor = Successor::Any;
        assert_eq!(passing(&question), any, "{store}");
    }
}

#[test]
fn mongodb_prefers_a_majority_and_allows_two_round_trips() {
    let advice = |limit_ms| with_p99(cluster("mongodb", [10.0, 50.0, 60.0, 70.0].map(steady)), limit_ms);
    assert!(advice(105.0).setting().unwrap().contains("\"majority\""));
    assert!(!advice(55.0).rows[1].meets_limits(), "concurrent majority writes exceed one round trip");
    assert!(advice(25.0).recommendation().contains("roll back"));
    assert_eq!(advice(15.0).choice(), Some(QuorumChoice::NotJudged));
}

#[test]
fn redis_is_best_effort_and_its_timeout_fits_the_network() {
    let advice = with_p99(cluster("redis", [steady(1500.0)]), 2000.0);
    assert_eq!(advice.setting(), Some("WAIT 1 6000"));
    assert!(advice.sentence().contains("best effort"));
}

#[test]
fn kafka_waits_for_the_slowest_follower_and_is_marked_as_untested() {
    let advice = with_p99(cluster("kafka", [1.0, 9.0].map(steady)), 10.0);
    assert_eq!(advice.rows[0].latency.median.ms, Some(9.0));
    assert!(advice.recommendation().contains("follow the Kafka documentation"));
}

#[test]
fn only_remote_standbys_are_named_to_survive_a_zone() {
    let mut question = cluster("postgres", [1.0, 1.0, 70.0].map(steady));
    (question.limits.survive, question.limits.writes_may_pause) = (Some(Survive::Zone), true);
    question.assign_zones(&["leader=a", "db2=a", "db4=b"].map(str::to_owned)).unwrap();
    assert!(advise(&question).unwrap_err().to_string().starts_with("no zone is given for db3"));
    question.assign_zones(&["db3=a".to_owned()]).unwrap();
    let advice = advise(&question).unwrap();
    assert_eq!(advice.setting(), Some("synchronous_standby_names = 'ANY 1 (db4)'"));
    assert_eq!(advice.rows[0].latency.median.ms, Some(70.0));
}

#[test]
fn the_zone_of_a_stalled_follower_is_accepted() {
    let mut question = Question { stalled: vec!["db9".to_owned()], ..cluster("postgres", [steady(1.0)]) };
    question.assign_zones(&["db9=a", "db2=b"].map(str::to_owned)).unwrap();
    assert_eq!(question.replicas[0].zone.as_deref(), Some("b"));
    assert!(question.assign_zones(&["db8=a".to_owned()]).is_err());
}

#[test]
fn a_store_whose_leader_moves_must_survive_every_zone() {
    for store in ["etcd", "mongodb", "kafka", "cassandra"] {
        let mut question = cluster(store, [1.0, 1.0].map(steady));
        question.limits.survive = Some(Survive::Zone);
        question.assign_zones(&["leader=a", "db2=b", "db3=b"].map(str::to_owned)).unwrap();
        assert!(passing(&question).is_empty(), "{store}");
        question.assign_zones(&["db3=c".to_owned()]).unwrap();
        assert_eq!(passing(&question), [1], "{store}");
    }
}

#[test]
fn stalls_and_losses_reach_the_p99_only_if_they_coincide() {
    for (stall, expected_ms) in [(Some(200.0), 200.0), (None, f64::INFINITY)] {
        let delay = |rounds, phase| {
            Delay::from_rounds((0..rounds).map(|round| if round % 20 == phase { stall } else { Some(2.0) }))
        };
        let p99 = |other| advise(&cluster("", [delay(300, 0), other])).unwrap().rows[0].latency.p99.ms;
        assert_eq!(p99(delay(300, 0)), Some(expected_ms));
        assert_eq!(p99(delay(310, 0)), Some(expected_ms));
        assert_eq!(p99(delay(300, 7)), Some(2.0));
    }
}

#[test]
fn unanswered_probes_of_the_spare_follower_are_reported_as_a_risk() {
    use crate::gap::Gap;
    use crate::replica::Probe;
    // With most probes unanswered, db2 is not the nearest follower, although its replies are the fastest.
    for (gap, unanswered_of_five, ms) in
        [(Gap::LateReplies, 1, 3.0), (Gap::LateReplies, 3, 1.0), (Gap::InFlight, 1, 3.0)]
    {
        let probes = (0..300).map(|round| {
            let probe = if round % 5 < unanswered_of_five { Probe::unanswered(ms) } else { Probe::new(Some(ms)) };
            Probe { round, ..probe }
        });
        let mut question = cluster("", [Delay::Probes(probes.collect()), steady(2.0)]);
        question.replicas[0].gap = Some(gap);
        let conditions = with_p99(question, 20.0).conditions;
        assert!(conditions.contains(&"While db3 is down, the p99 may exceed your limit.".to_owned()), "{conditions:?}");
    }
}

#[test]
fn the_cost_of_losing_the_nearest_follower_is_reported() {
    let advice = with_p99(cluster("", [100.0, 1.0].map(steady)), 20.0);
    assert_eq!(advice.conditions, ["While db3 is down, the p99 (100 ms) exceeds your limit."]);
    assert_eq!(advice.rows[1].nearest_down, None);
}

#[test]
fn a_minimum_or_maximum_decides_a_limit() {
    let choice = |samples, lost, limit_ms| {
        let summary =
            Summary { quantiles: vec![(0.0, 100.0), (1.0, 130.0)], samples: Some(samples), lost, ..Summary::default() };
        with_p99(cluster("", [Delay::Summary(summary)]), limit_ms).choice().unwrap()
    };
    assert_eq!(choice(300, 0, 130.0), QuorumChoice::Passing { least: 1, most: 1 });
    assert_eq!([choice(300, 0, 50.0), choice(10, 0, 50.0), choice(300, 30, 500.0)], [QuorumChoice::AllFail; 3]);
    assert_eq!([choice(300, 0, 120.0), choice(10, 0, 500.0)], [QuorumChoice::NotJudged; 2]);
}

#[test]
fn summaries_give_bounds_that_hold_for_any_dependence() {
    let quantiles = (0..=100).map(|ms| (f64::from(ms) / 100.0, f64::from(ms))).collect();
    let uniform = Delay::Summary(Summary { quantiles, ..Summary::default() });
    let rows = advise(&cluster("", vec![uniform; 3])).unwrap().rows;
    let medians: Vec<_> =
        rows.iter().map(|row| &row.latency.median).map(|ms| (ms.lower_ms, ms.ms, ms.upper_ms)).collect();
    assert_eq!(medians, [(16.0, None, 50.0), (33.0, None, 67.0), (50.0, Some(67.0), 84.0)]);
}

#[test]
fn an_unresponsive_follower_does_not_help_to_survive_a_failure() {
    let mut question = cluster("postgres", [steady(1.0), Delay::from_rounds([None; 300])]);
    question.limits.survive = Some(Survive::Nodes(1));
    assert!(passing(&question).is_empty());
    question.limits.writes_may_pause = true;
    assert_eq!(passing(&question), [1]);
}

#[test]
fn mongodb_has_at_most_seven_voting_members() {
    assert_eq!(advise(&cluster("mongodb", [1.0; 6].map(steady))).unwrap().rows.len(), 6);
    let error = advise(&cluster("mongodb", [1.0; 7].map(steady))).unwrap_err();
    assert!(error.to_string().contains("at most 6 voting followers"), "{error}");
}

#[test]
fn one_slow_probe_does_not_set_the_etcd_heartbeat() {
    let spiky = Delay::from_rounds((0..300).map(|round| Some(if round == 7 { 3000.0 } else { 150.0 })));
    let text = with_p99(cluster("etcd", [steady(1.0), spiky]), 10.0).recommendation();
    assert!(text.contains("--heartbeat-interval=150 --election-timeout=1500 "), "{text}");
}

#[test]
fn cassandra_gets_only_levels_that_follow_the_replication_factor() {
    for followers in 1..=9 {
        for (failed, writes_may_pause) in (1..=followers).flat_map(|failed| [(failed, false), (failed, true)]) {
            let mut question = cluster("cassandra", (0..followers).map(|_| steady(1.0)));
            (question.limits.survive, question.limits.writes_may_pause) =
                (Some(Survive::Nodes(failed)), writes_may_pause);
            let advice = advise(&question).unwrap();
            let text = advice.recommendation() + &advice.steps();
            assert!(!text.contains("TWO") && !text.contains("THREE"), "{text}");
            assert_eq!(advice.quorum.is_some(), writes_may_pause || 2 * failed <= followers, "{text}");
        }
    }
}

#[test]
fn cassandra_in_two_data_centers_is_pointed_to_local_quorum() {
    let advice = with_p99(cluster("cassandra", [1.0, 1.0, 70.0, 70.0, 70.0].map(steady)), 10.0);
    assert_eq!((advice.quorum, advice.choice()), (None, Some(QuorumChoice::AllFail)));
    assert_eq!(advice.sentence(), "Neither QUORUM nor ALL meets your limits.");
    assert!(advice.conditions[1].contains("For LOCAL_QUORUM, pass only"));
    assert!(advice.rows[1].meets_limits() && advice.quorum_table().contains("THREE"));
}

#[test]
fn the_first_condition_is_the_replication_factor() {
    for (store, limit_ms) in [("cassandra", 9.0), ("kafka", 9.0), ("kafka", 0.5)] {
        let question = Question { warnings: vec!["A warning.".to_owned()], ..cluster(store, [1.0; 5].map(steady)) };
        let text = with_p99(question, limit_ms).recommendation();
        let first = text.lines().find(|line| line.starts_with("- ")).unwrap();
        assert!(first.contains("replication factor of 6") && first.contains("--exclude"), "{text}");
    }
}

fn leader_condition(store: &str, delays: impl IntoIterator<Item = Delay>, limit_ms: f64) -> Option<String> {
    let advice = with_p99(cluster(store, delays), limit_ms);
    assert!(advice.quorum.is_some(), "{}", advice.to_text());
    advice.conditions.into_iter().find(|condition| condition.contains("is elected leader"))
}

#[test]
fn a_member_that_would_be_a_slow_leader_is_named_with_the_remedy() {
    for (store, delays, members, remedy) in [
        ("etcd", &[1.0, 150.0][..], "db3 (estimated p99 299 ms)", "move-leader"),
        ("etcd", &[90.0, 1.0, 2.0, 50.0], "db2 (estimated p99 178 ms) or db5 (estimated p99 98.0 ms)", "move-leader"),
        ("mongodb", &[150.0, 1.0], "db2 (estimated p99 299 ms)", "lower priority"),
        ("kafka", &[1.0, 50.0], "db3 (estimated p99 99.0 ms)", "kafka-reassign-partitions.sh"),
    ] {
        let condition = leader_condition(store, delays.iter().copied().map(steady), 75.0).unwrap();
        assert!(condition.starts_with(&format!("If {members} is")) && condition.contains(remedy), "{condition}");
    }
}

#[test]
fn nearby_members_and_fixed_leaders_get_no_condition_on_elections() {
    assert_eq!(leader_condition("etcd", [1.0, 30.0].map(steady), 75.0), None);
    assert_eq!(leader_condition("postgres", [1.0, 150.0].map(steady), 75.0), None);
    // Most of each round trip is a disk flush.
    assert_eq!(leader_condition("etcd", [16.0, 17.0].map(steady), 20.0), None);
    // Any leader's quorum hides stalls that do not coincide.
    let stalling = |phase| Delay::from_rounds((0..300).map(|round| Some(if round % 20 == phase { 50.0 } else { 1.0 })));
    assert_eq!(leader_condition("etcd", [0, 7].map(stalling), 20.0), None);
}

#[test]
fn the_remedy_for_a_zone_that_is_too_large_is_one_that_works() {
    let remedy = |store, regions: &str| {
        let mut question = sources::from_regions(&regions.split(',').map(str::to_owned).collect::<Vec<_>>()).unwrap();
        (question.store, question.limits.survive) = (StoreModel::named(store), Some(Survive::Zone));
        question.shortage().unwrap_or_else(|| advise(&question).unwrap().recommendation())
    };
    for store in ["etcd", "mongodb", "kafka", "cassandra"] {
        for regions in ["us-east-1:2,us-east-2:2", "us-east-1:0,us-east-2:2", "us-east-1:1,us-east-2:2"] {
            assert!(remedy(store, regions).contains("use a third zone"), "{store} {regions}");
        }
        assert!(remedy(store, "us-east-1:2,us-east-2:1,eu-west-1:1").contains("to the other zones"));
        assert!(remedy(store, "us-east-1:1,us-east-2:2,eu-west-1:1").starts_with("Recommended"));
    }
    assert!(!remedy("etcd", "us-east-1:2,us-east-2:2").contains("--writes-may-pause"));
    assert!(remedy("mongodb", "us-east-1:2,us-east-2:2").contains("--writes-may-pause"));
    assert!(remedy("redis", "us-east-1:1,us-east-2:2").contains("add followers outside the leader's zone"));
    assert!(remedy("redis", "us-east-1:1,us-east-2:3").starts_with("Recommended"));
}

#[test]
fn mongodb_counts_only_members_that_vote_and_hold_data() {
    let advice = with_p99(cluster("mongodb", [1.0; 2].map(steady)), 10.0);
    assert!(advice.conditions[0].starts_with("All 3 counted members must vote and hold data"));
}

#[test]
fn a_setting_for_postgres_states_its_limit_on_updates_of_one_row() {
    for (store, ms, expected) in
        [("postgres", 25.0, Some("40")), ("postgres", 400.0, Some("2.5")), ("redis", 25.0, None)]
    {
        let text = with_p99(cluster(store, [steady(ms)]), 500.0).recommendation();
        let rest = text.split_once("one row accepts at most about ").map(|(_, rest)| rest);
        assert_eq!(rest.and_then(|rest| rest.split(' ').next()), expected, "{text}");
    }
}

fn with_regions(regions: &str, median_ms: f64) -> Advice {
    let mut question = sources::from_regions(&regions.split(',').map(str::to_owned).collect::<Vec<_>>()).unwrap();
    question.limits.median_ms = Some(median_ms.try_into().unwrap());
    advise(&question).unwrap()
}

#[test]
fn published_times_fail_only_a_limit_that_a_name_lookup_cannot_explain() {
    let passes = QuorumChoice::Passing { least: 1, most: 1 };
    for (regions, limit_ms, expected) in [
        ("us-east-1:1", 0.5, QuorumChoice::NotJudged),
        ("us-east-1:1", 6.0, passes),
        ("us-east-1:0,eu-west-1:1", 50.0, QuorumChoice::AllFail),
        ("us-east-1:0,eu-west-1:3", 50.0, QuorumChoice::AllFail),
        ("us-east-1:0,eu-west-1:1", 67.0, QuorumChoice::NotJudged),
        ("us-east-1:0,eu-west-1:1", 70.0, passes),
    ] {
        let advice = with_regions(regions, limit_ms);
        assert_eq!(advice.choice(), Some(expected), "{regions} {limit_ms}");
        assert!(!advice.to_text().contains("ping "), "{}", advice.to_text());
    }
}

#[test]
fn a_planned_fallback_that_is_or_may_be_too_slow_is_reported() {
    for (limit_ms, expected) in [(20.0, "ms) exceeds your limit."), (65.0, "may exceed your limit."), (90.0, "")] {
        let conditions = with_regions("us-east-1:1,eu-west-1:2", limit_ms).conditions.concat();
        assert!(conditions.ends_with(expected), "{conditions}");
        assert_eq!(conditions.contains("While us-east-1-1 is down"), !expected.is_empty(), "{conditions}");
    }
}
