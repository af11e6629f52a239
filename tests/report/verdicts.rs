//! The answers under settings that a teacher might assign.

use std::io::ErrorKind;

use labctl_core::config::{self, Experiment, Pacing};
use labctl_core::data::{LoadCost, RunData, without_trace};
use labctl_core::model::{ReplicationOrder, TimeSpan, uniform_ms};
use labctl_report::{Notes, Presentation, Rendered};
use labctl_run::sim::simulate;
use tokio_util::sync::CancellationToken;

use crate::causes::assert_states;
use crate::edge;
use crate::markdown::section;

pub(crate) fn runs(seed: u64, change: impl FnOnce(&mut Experiment)) -> Vec<RunData> {
    let mut experiment = Experiment { seed, ..edge::with_quorums(&[1, 3, 5]) };
    change(&mut experiment);
    let name = "quorum".parse().unwrap();
    experiment.quorums.iter().map(|w| simulate(&name, &experiment, *w, &CancellationToken::new()).unwrap()).collect()
}

/// Checks that the summary, the conclusions and the table of hypotheses give this verdict and evidence.
#[track_caller]
pub(crate) fn assert_verdict(rendered: &Rendered, verdict: &str, evidence: &str) {
    let Rendered { markdown, details_markdown, .. } = rendered;
    assert_states(section(markdown, "Summary"), &["W = N does not by itself guarantee consistency", evidence], &[]);
    let conclusion = format!("consistency is {verdict}: {evidence}");
    assert_states(section(markdown, "Conclusions"), &[&conclusion], &["%", " ms", "estimate"]);
    assert_states(
        &details_markdown.to_lowercase(),
        &[&format!("consistency | {verdict} | {evidence}").to_lowercase()],
        &[],
    );
}

#[test]
fn version_checks_get_the_credit_for_convergence() {
    let rendered = edge::render(&runs(1_357_924, |config| config.network.order = ReplicationOrder::Version));
    assert_verdict(&rendered, "not supported", "version checks give convergence at every W");
    assert_states(&edge::markdown(&rendered), &[], &["W = N guarantees", "When W = N is enough"]);
}

#[test]
fn version_checks_are_the_cause_of_a_match_only_where_they_ignored_a_message() {
    let runs = runs(9_911, |config| {
        config.network.order = ReplicationOrder::Version;
        config.workload.keys = 30.try_into().unwrap();
    });
    let has_ignored: Vec<bool> = runs.iter().map(|run| run.arrivals.iter().any(|row| !row.applied)).collect();
    assert_eq!(has_ignored, [true, false, false]);
    let Rendered { markdown, json, .. } = edge::render(&runs);
    let expected = [
        "With version checks, every follower matched the leader at W = 1, 3 and 5.",
        "At W = 1, the followers matched because they ignore a write that is older than the stored one. This is guaranteed",
        "At W = 3 and 5, the followers matched because no message arrived after a newer write to its key. Version checks \
         would have ignored such a message. A match is guaranteed once",
        "Convergence was guaranteed at W = 1, 3 and 5, because",
    ];
    assert_states(&markdown, &expected, &["prevented"]);
    assert_eq!(json.matches("\"match_cause\": \"versions\"").count(), 3);

    let untraced = edge::render(&runs.into_iter().map(without_trace).collect::<Vec<_>>()).markdown;
    assert_states(
        &untraced,
        &["At W = 1, 3 and 5, the followers matched because they ignore"],
        &["would have ignored"],
    );
}

#[test]
fn catch_up_and_read_repair_count_only_if_their_messages_were_out_of_order() {
    let read_repair = "clients = { read_share = 0.8, read_repair = true, read_quorums = [3], \
        read_delay = { kind = 'uniform', min_ms = 0, max_ms = 200 } }";
    let catch_up = "network.catch_up = 'snapshot'\nnetwork.min_delay_ms = 990\n\
        fault = [{ at = 20, node = 'f5', kind = 'kill' }]";
    for (settings, cause) in [(read_repair, "they ignore a write"), (catch_up, "no message arrived after")] {
        let text = format!("default = 'x'\n[experiment.x]\nseed = 2\nnetwork.order = 'version'\n{settings}");
        let config = config::parse(&text, &|_| Err(ErrorKind::NotFound.into()), &labctl_run::systems::KINDS).unwrap();
        let experiment = &config.experiments[&config.default];
        let run = simulate(&config.default, experiment, experiment.quorums[0], &CancellationToken::new()).unwrap();
        assert_states(&edge::render(&[run]).markdown, &[&format!("matched because {cause}")], &[]);
    }
}

#[test]
fn only_a_race_that_is_not_very_unlikely_refutes_the_hypothesis() {
    let rendered = edge::render(&runs(830_417, |config| config.workload.keys = 90.try_into().unwrap()));
    let evidence = "the followers apply writes in order of arrival, so the race is possible at W = 5, although this \
        workload and these delays make it very unlikely";
    assert_verdict(&rendered, "not supported", evidence);
    let json: serde_json::Value = serde_json::from_str(&rendered.json).unwrap();
    assert_eq!(json["claims"][4]["finding"], "refuted");

    let likely = edge::render(&runs(42, |_| {})).markdown;
    assert_states(
        &likely,
        &["| 5 | 11 | 50 |", "consistency is refuted: at W = 5, older writes temporarily replaced"],
        &[],
    );
}

#[test]
fn a_tail_close_to_the_median_is_not_called_far() {
    let rendered = edge::render(&runs(582_013, |config| config.network.delay = uniform_ms(800, 1_000).unwrap()));
    assert_states(
        &rendered.markdown,
        &["92% of p95 at W = 1", "the tail is further from the typical write"],
        &["far from"],
    );
}

#[test]
fn divergent_values_of_failed_writes_are_not_presented_as_the_race() {
    let rendered = edge::render(&runs(192_837, |config| config.network.delay = uniform_ms(0, 3_000).unwrap()));
    assert_verdict(
        &rendered,
        "refuted",
        "even at W = 5, 18 of 50 values diverged, and all of them belong to failed writes",
    );
    assert_states(&rendered.markdown, &["A race between two successful writes caused none of these values"], &[]);
}

#[test]
fn the_caption_of_a_capped_prediction_names_the_timeouts() {
    let rendered = edge::render(&runs(627_453, |config| config.network.delay = uniform_ms(0, 3_000).unwrap()));
    // The delays alone predict 2,500 ms at W = 5.
    let expected = ["the mean predicted from the injected delays and any timeouts", "| 1667 |"];
    assert_states(&rendered.markdown, &expected, &["| 2500 |", "injected delays predict"]);
}

#[test]
fn without_a_successful_write_there_is_no_conclusion() {
    let runs = runs(5, |config| config.network.delay = uniform_ms(2_100, 3_000).unwrap());
    let Rendered { markdown, details_markdown, terminal, .. } = edge::render(&runs);
    for text in [&markdown, &terminal] {
        assert_states(text, &["allow no conclusion"], &["diverged", "guarantee", "converge"]);
    }
    assert_states(
        &details_markdown,
        &["| untested | No write succeeded. |"],
        &["| confirmed", "| refuted", "| observed"],
    );
}

#[test]
fn the_write_rate_counts_failed_writes() {
    let runs = runs(313_377, |config| config.network.global_request_timeout_s = 0.7.try_into().unwrap());
    let rendered = edge::render(&runs);
    assert_states(&rendered.markdown, &["| W | Completed writes/s |", "and 14 writes/s at W = 5"], &["sent/s"]);
    assert!(rendered.summary[2].writes_per_s < Some(2.0));
}

#[test]
fn batches_have_no_simulation_at_a_constant_rate() {
    let rendered = edge::render(&runs(246_813, |config| config.workload.pacing = Pacing::Batch));
    assert_verdict(&rendered, "not supported", "W = 5 gives convergence only together with batches");
    assert_states(&edge::markdown(&rendered), &["Divergent values fell"], &["constant write rate", "evenly spaced"]);
}

/// Makes simulated runs look like real ones with this overhead at each W, on a saturated machine.
pub(crate) fn on_busy_machine(mut runs: Vec<RunData>, overhead_ms: [u64; 3]) -> Rendered {
    for (run, overhead_ms) in runs.iter_mut().zip(overhead_ms) {
        "process".clone_into(&mut run.manifest.backend.name);
        run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::ZERO, machine_busy: Some(1.0) });
        run.writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(1_000 * overhead_ms));
    }
    edge::render(&runs)
}

#[test]
fn the_drawn_delays_explain_an_interval_that_excludes_the_prediction() {
    let Rendered { markdown, details_markdown, .. } = on_busy_machine(runs(271_828, |_| {}), [5; 3]);
    let reason = "At W = 3, the confidence interval excludes the predicted mean, but includes the prediction from the drawn \
         delays, which were shorter than average.";
    assert_states(&markdown, &["| 3 | 100 | 458 | 418 to 498 | 500 | 453 |", reason], &[]);
    assert_states(&details_markdown, &["the highest | confirmed", "(95% CI 618 to 691 ms)"], &["saturated"]);
}

#[test]
fn sampling_error_is_not_called_overhead() {
    let traced = runs(42, |config| config.quorums.truncate(1));
    let mut untraced = without_trace(traced[0].clone());
    untraced.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    for runs in [traced, vec![untraced]] {
        assert_states(&edge::render(&runs).markdown, &["| 1 | 100 | 187 | 154 to 221 | 167 |"], &["do not explain"]);
        let slow = on_busy_machine(runs, [40; 3]).markdown;
        assert_states(&slow, &["The mean was 60.4 ms above the prediction"], &[]);
    }
}

#[test]
fn overhead_is_named_without_a_confidence_interval() {
    let traced = runs(7, |config| config.network.delay = uniform_ms(0, 1).unwrap());
    let mut untraced: Vec<RunData> = traced.iter().cloned().map(without_trace).collect();
    untraced.iter_mut().for_each(|run| run.manifest.system.as_mut().unwrap().capabilities.own_delays = true);
    for runs in [traced, untraced] {
        let expected =
            ["no confidence interval at W = 1, 3 and 5", "The means were", "the configured delays do not explain"];
        assert_states(&on_busy_machine(runs, [3; 3]).markdown, &expected, &[]);
    }
}

#[test]
fn one_fact_decides_whether_overhead_mattered() {
    let small = ["The means agree with this theory", "explains the means", "explain most of the tail"];
    let large = [
        "The order of the means follows this theory, but overhead on the busy machine raised them",
        "explains the order of the means, and overhead raised them",
        "| n/a |",
        "CPUs were saturated, so there is no confidence interval at W = 1.",
        "latency and divergence may be distorted",
    ];
    for (overhead_ms, present, absent) in [([5; 3], &small[..], &large[..]), ([110, 55, 35], &large, &small)] {
        let markdown = on_busy_machine(runs(582_013, |_| {}), overhead_ms).markdown;
        assert_states(&markdown, present, absent);
    }
}

#[test]
fn a_trace_decides_whether_the_machine_distorted_the_results() {
    for (is_traced, machine_busy, overhead_ms, warning) in [
        (true, 1.0, 2, None),
        (true, 0.6, 20, Some("At W = 1, the mean overhead was 20.0 ms per write.")),
        (false, 1.0, 2, Some("At W = 1, CPU utilization on this machine was 100%")),
        (false, 0.6, 20, None),
    ] {
        let mut run = runs(42, |config| config.quorums.truncate(1)).remove(0);
        "process".clone_into(&mut run.manifest.backend.name);
        run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::ZERO, machine_busy: Some(machine_busy) });
        run.writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(1_000 * overhead_ms));
        let rendered = edge::render(&[if is_traced { run } else { without_trace(run) }]);
        assert_eq!(rendered.markdown.contains("may be distorted"), warning.is_some(), "{warning:?}");
        assert_states(&rendered.terminal.split_whitespace().collect::<Vec<_>>().join(" "), warning.as_slice(), &[]);
    }
}

#[test]
fn means_that_rise_without_an_interval_are_said_to_rise() {
    let ordered = |config: &mut Experiment| {
        config.network.link = Some(labctl_core::model::LinkOrder::Ordered);
        config.followers = 3.try_into().unwrap();
        config.quorums = [1, 2, 3].map(|w| w.try_into().unwrap()).into();
    };
    let Rendered { markdown, details_markdown, .. } = edge::render(&runs(8, ordered));
    let present =
        ["latency rose from 301 ms at W = 1 to 793 ms", "did rise, but these runs give no confidence interval"];
    assert_states(&markdown, &present, &["clear rise", "quorum increased latency"]);
    assert_states(&details_markdown, &["From W = 1 to W = 3, the mean rose by"], &[]);
}

#[test]
fn a_simulated_w_zero_has_no_write_rate() {
    let rendered = edge::render(&runs(693_081, |config| config.quorums.insert(0, 0.try_into().unwrap())));
    assert_eq!(rendered.summary[0].writes_per_s, None);
    assert_states(&edge::markdown(&rendered), &["| 0 | n/a | 50 |", "writes/s at W = 1 and"], &["000,000"]);
}

#[test]
fn overhead_explains_neither_a_rise_nor_a_match_by_chance() {
    let short = |config: &mut Experiment| {
        config.network.delay = uniform_ms(0, 1).unwrap();
        config.workload.keys = 20.try_into().unwrap();
        config.quorums = [3, 4, 5].map(|w| w.try_into().unwrap()).into();
    };
    let Rendered { markdown, .. } = on_busy_machine(runs(1, short), [3, 5, 8]);
    let present = [
        "Load on the machine could explain the rest",
        "do not establish that a larger",
        "because no message arrived after",
    ];
    assert_states(&markdown, &present, &["increased latency", "latency rose", "`--rounds`", "arrival predicts"]);
}

#[test]
fn notes_in_the_assignments_outline_join_the_report() {
    let outline = [
        ("Introduction", "### Introduction"),
        ("System Architecture", "### Architecture"),
        ("Replication Model", "### Replication model"),
        ("Integration Test", "## 3. Integration tests"),
        ("Performance Experiment Setup", "### Workload and delay"),
        ("Results", "## 4. Write latency"),
        ("Consistency Check", "## 5. Consistency"),
        ("Conclusions", "## 6. Conclusions"),
        ("Appendix", "## 8. Appendix"),
    ];
    let mut notes = "# My lab\n".to_owned();
    for (number, (heading, _)) in (1..).zip(outline) {
        notes += &format!("## {number}. {heading}\nOn {heading}.\n### {number}.1 Detail {number}\n");
    }
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join(Notes::FILE), notes).unwrap();
    let mut presentation = Presentation::default();
    presentation.notes = presentation.read_notes(dir.path()).unwrap();
    let runs = runs(1, |config| config.workload.writes = 20.try_into().unwrap());
    let markdown = crate::altered::with_presentation(&runs, &presentation).unwrap().markdown;
    for (number, (heading, place)) in (1..).zip(outline) {
        let (marks, _) = place.split_once(' ').unwrap();
        let (_, rest) = markdown.split_once(&format!("\n{place}\n")).expect(place);
        let body = rest.split(&format!("\n{marks} ")).next().unwrap().split("\n## ").next().unwrap();
        assert!(body.trim_end().ends_with(&format!("On {heading}.\n\n{marks}# Detail {number}")), "{place}: {body}");
    }
    assert_eq!(markdown.matches("\n## ").count(), 8);
}
