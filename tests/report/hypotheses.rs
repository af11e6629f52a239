//! The wording of the hypotheses whose grounds the referee's simulations never produce.

use labctl_core::data::{ReplicationOutcome, RunData};
use labctl_core::model::{LinkOrder, ReplicationOrder, uniform_ms};
use labctl_report::{Presentation, Rendered, Templates};

use crate::causes::assert_states;
use crate::markdown::{section, table};
use crate::{altered, edge, sample};

/// The verdict and the evidence of one hypothesis. `summary.json` must have the same evidence.
fn row(rendered: &Rendered, index: usize) -> String {
    let cells = &table(section(&rendered.details_markdown, "The lab's hypotheses"))[index];
    let json: serde_json::Value = serde_json::from_str(&rendered.json).unwrap();
    assert_eq!(json["claims"][index]["sentence"], cells[2]);
    format!("{}: {}", cells[1], cells[2])
}

fn runs(order: ReplicationOrder) -> Vec<RunData> {
    let mut experiment = edge::with_quorums(&[1, 5]);
    experiment.network.order = order;
    sample::runs(if order == ReplicationOrder::Version { "versioned" } else { "mine" }, &experiment)
}

#[test]
fn another_experiment_can_show_that_w_n_is_not_necessary() {
    let other = ("versioned".parse().unwrap(), runs(ReplicationOrder::Version));
    let rendered = altered::render(&runs(ReplicationOrder::Arrival), &[other]).unwrap();
    assert_states(
        &row(&rendered, 5),
        &["refuted: W = N is not necessary: in the experiment `versioned`, even W = 1"],
        &[],
    );
}

#[test]
fn ordered_links_are_refuted_by_divergence_and_untested_after_a_lost_message() {
    let mut unordered = runs(ReplicationOrder::Arrival);
    unordered.iter_mut().for_each(|run| run.manifest.config.network.link = Some(LinkOrder::Ordered));
    assert_states(&row(&edge::render(&unordered), 6), &["refuted: At W = 1", "although every message arrived."], &[]);

    let mut experiment = edge::with_quorums(&[1, 5]);
    experiment.network.link = Some(LinkOrder::Ordered);
    experiment.network.delay = uniform_ms(20, 20).unwrap();
    let mut lossy = sample::runs("mine", &experiment);
    lossy[0].replication.edit()[7].outcome = ReplicationOutcome::Timeout;
    let expected = ["inconclusive: At W = 5, every follower matched", "At W = 1, the claim could not be tested"];
    assert_states(&row(&edge::render(&lossy), 6), &expected, &[]);
}

#[test]
fn a_template_that_omits_a_claim_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("hypotheses.md"), "- a | b | c | d\n").unwrap();
    let mut presentation = Presentation::default();
    presentation.templates = Templates::load(dir.path()).unwrap();
    let error = altered::with_presentation(&runs(ReplicationOrder::Arrival), &presentation);
    assert_states(&error.unwrap_err().to_string(), &["hypotheses.md must give one list item"], &[]);
}
