//! Statements about real nodes whose overhead rivals the delays. The runs are simulated, and the overhead is added to them.

use labctl_core::config::{Experiment, FollowerNetwork};
use labctl_core::data::RunData;
use labctl_core::model::{NodeId, ReplicationOrder, TimeSpan, uniform_ms};
use labctl_metrics::{RunConsistency, Spacing, Verdict};
use labctl_report::Rendered;
use serde_json::Value;

use crate::causes::assert_states;
use crate::edge;
use crate::verdicts::{assert_verdict, runs};

const POSSIBLE: &str = "the followers apply writes in order of arrival, so the race is possible at W = 5.";
const SIMULATION: [&str; 3] = ["arrival predicts", "simulated runs diverged", "labctl simulated"];

fn with_overhead(runs: &[RunData], overhead_us: u64) -> Rendered {
    let mut runs = runs.to_vec();
    for run in &mut runs {
        "process".clone_into(&mut run.manifest.backend.name);
        run.writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(overhead_us));
    }
    edge::render(&runs)
}

/// A run at W = 5, with delays of 0 to 10 ms, in which no message is overtaken although some simulated runs diverge.
fn run_in_order(change: impl Fn(&mut Experiment)) -> Vec<RunData> {
    let settings = |config: &mut Experiment| {
        config.quorums.drain(..2);
        config.network.delay = uniform_ms(0, 10).unwrap();
        config.workload.writes = 20.try_into().unwrap();
        change(config);
    };
    let mut all = (0..100).map(|seed| runs(seed, settings));
    all.find(|runs| Spacing::of(&runs[0]).overtaken == 0).unwrap()
}

#[test]
fn the_simulation_is_cited_only_if_the_overhead_is_at_most_a_tenth_of_the_range() {
    let runs = run_in_order(|_| {});
    // The range from the 1st to the 99th percentile is 9.8 ms.
    let small = with_overhead(&runs, 970);
    assert_states(&small.markdown, &[&SIMULATION[..], &["matched by chance", "consistency is refuted"]].concat(), &[]);

    let large = with_overhead(&runs, 990);
    let observed = [
        "matched because no message arrived after a newer write to its key",
        "the injected delays on a link differed",
        "only if its delay, including any overhead, exceeds",
    ];
    assert_states(&large.markdown, &observed, &[&SIMULATION[..], &["by chance"]].concat());
    assert_states(&large.details_markdown, &["simulated runs without overhead"], &[]);
}

#[test]
fn the_link_with_the_widest_range_decides() {
    let wide = FollowerNetwork { delay: Some(uniform_ms(0, 30).unwrap()), ..FollowerNetwork::default() };
    let runs = run_in_order(|config| drop(config.network.follower.insert(NodeId::Follower(2), wide.clone())));
    assert_states(&with_overhead(&runs, 2_900).markdown, &["labctl simulated"], &[]);
    assert_states(&with_overhead(&runs, 3_000).markdown, &[], &SIMULATION);
}

#[test]
fn with_a_trace_only_a_counterexample_refutes_the_hypothesis() {
    let rendered = with_overhead(&run_in_order(|_| {}), 2_000);
    assert_verdict(&rendered, "not supported", POSSIBLE);
    let json: Value = serde_json::from_str(&rendered.json).unwrap();
    assert_eq!(json["claims"][4]["finding"], "refuted");

    let overwritten = with_overhead(&runs(42, |_| {}), 200_000);
    assert_verdict(&overwritten, "refuted", "at W = 5, older writes temporarily replaced");
    assert_states(&overwritten.markdown, &[], &SIMULATION);
}

#[test]
fn the_race_is_not_the_reason_if_only_simulated_timeouts_diverged() {
    let settings = |config: &mut Experiment| {
        config.quorums.drain(..2);
        config.network.order = ReplicationOrder::Version;
        config.network.delay = uniform_ms(0, 2_020).unwrap();
    };
    let has_matched = |runs: &Vec<RunData>| RunConsistency::of(&runs[0]).verdict == Verdict::Consistent;
    let runs = (0..100).map(|seed| runs(seed, settings)).find(has_matched).unwrap();
    assert_states(&with_overhead(&runs, 0).markdown, &["consistency is refuted: at W = 5", "runs diverged"], &[]);
    let rendered = with_overhead(&runs, 300_000);
    assert_verdict(&rendered, "not supported", "no value diverged at W = 5, but no confirmed mechanism");
}

#[test]
fn a_fixed_delay_makes_the_race_unlikely_although_the_writes_are_close() {
    let runs = runs(481_516, |config| {
        config.network.delay = uniform_ms(100, 100).unwrap();
        config.network.ack_delay = Some(uniform_ms(0, 1).unwrap());
        config.workload.keys = 1.try_into().unwrap();
    });
    let fixed = "the delay does not vary, so this race is very unlikely";
    assert_states(&edge::render(&runs).markdown, &[fixed], &["far apart"]);
    // A fixed delay has no range, so on real nodes the overhead alone decides the order of arrival.
    assert_states(&with_overhead(&runs, 100).markdown, &[POSSIBLE], &["very unlikely"]);
}

#[test]
fn a_dominant_tail_is_suggested_only_by_a_rise_of_five_points() {
    let suggestion = "These runs suggest, but do not establish, that the tail dominates";
    for (min_ms, is_suggested) in [(950, false), (800, true)] {
        let runs = runs(7, |config| {
            config.network.delay = uniform_ms(min_ms, 1_000).unwrap();
            config.workload.writes = 20.try_into().unwrap();
        });
        let Rendered { markdown, details_markdown, .. } = edge::render(&runs);
        assert_eq!(markdown.contains(suggestion), is_suggested, "{markdown}");
        assert_eq!(markdown.contains("These runs do not show a dominant tail"), !is_suggested, "{markdown}");
        assert_eq!(details_markdown.contains("followers | observed but inconclusive"), is_suggested);
    }
}

#[test]
fn unusual_drawn_delays_are_no_departure_from_the_theory() {
    let runs = runs(227_804, |config| {
        config.quorums = Experiment::default().quorums;
        config.workload.writes = 50.try_into().unwrap();
    });
    let expected = ["The means agree with this theory", "the drawn delays, which were shorter than average"];
    assert_states(&edge::render(&runs).markdown, &expected, &["departs"]);

    let mut early = runs;
    early[4].writes.iter_mut().for_each(|write| write.latency_us = TimeSpan::new(write.latency_us.get() / 2));
    assert_states(&edge::render(&early).markdown, &["Latency departs from the theory"], &[]);
}
