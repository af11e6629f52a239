//! Reports of networks whose delays are not uniform.

use std::sync::LazyLock;

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::RunData;
use labctl_report::Rendered;
use labctl_run::sim::simulate;
use tokio_util::sync::CancellationToken;

use crate::schema::Schema;

/// Renders the report of a shortened built-in experiment.
pub(crate) fn rendered(name: &str) -> Rendered {
    crate::altered::render(&simulated(name).1, &[]).unwrap()
}

/// The report of `three-regions`, which two tests read.
static THREE_REGIONS: LazyLock<Rendered> = LazyLock::new(|| rendered("three-regions"));

/// Simulates a built-in experiment with 60 writes per run.
pub(crate) fn simulated(name: &str) -> (ExperimentName, Vec<RunData>) {
    let name: ExperimentName = name.parse().unwrap();
    let config = labctl_run::catalog::config().unwrap();
    let mut experiment: Experiment = config.experiments[&name].clone();
    experiment.workload.writes = 60.try_into().unwrap();
    let run = |quorum: &labctl_core::model::Quorum| simulate(&name, &experiment, *quorum, &CancellationToken::new());
    let runs = experiment.quorums.iter().map(run).collect::<Result<_, _>>().unwrap();
    (name, runs)
}

#[test]
#[ignore = "slow"]
fn simulated_predictions_are_labelled() {
    let disk = rendered("pbs-disk");
    for (rendered, delays) in [
        (&disk, "injected delay 38 % Pareto (from 1.05 ms, shape 1.51) or 62 % exponential (mean 5.4645 ms), ack"),
        (&*THREE_REGIONS, "sigma 0.2) each way; f5: log-normal (median 90 ms, sigma 0.1) each way; followers apply"),
    ] {
        let (markdown, json) = (crate::edge::markdown(rendered), &rendered.json);
        assert!(markdown.contains(delays), "{markdown:.2000}");
        assert!(
            markdown.contains("predicted from the injected delays and any timeouts, by simulation of 100,000 writes")
        );
        assert!(markdown.contains("A dashed line is an acknowledgement in transit."));
        let summary: serde_json::Value = serde_json::from_str(json).unwrap();
        assert_eq!(Schema::committed().problems(&summary), Vec::<String>::new(), "{delays}");
        let figures = &summary["runs"][0]["latency"]["predicted"];
        assert_eq!(figures["simulated"]["draws"], 100_000);
    }
}

#[test]
fn predictions_over_ordered_links_include_the_spread_between_runs() {
    let Rendered { markdown, json, .. } = rendered("lab-ordered-jitter");
    assert!(markdown.contains("by simulation of 30,000 writes in 500 runs over ordered links"), "{markdown:.3000}");
    let summary: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(Schema::committed().problems(&summary), Vec::<String>::new());
    let predicted = &summary["runs"][0]["latency"]["predicted"];
    assert_eq!((&predicted["method"], &predicted["run_spread"]["runs"]), (&"simulated".into(), &500.into()));
}

#[test]
#[ignore = "slow"]
fn injected_delays_do_not_count_as_overhead() {
    let summary: serde_json::Value = serde_json::from_str(&THREE_REGIONS.json).unwrap();
    for run in summary["runs"].as_array().unwrap() {
        // The injected delay includes the acknowledgement's delay, which no file records.
        let greatest_ms = run["overhead"]["max_ms"].as_f64().unwrap();
        assert!(greatest_ms.abs() < 0.01, "{greatest_ms}");
        assert_eq!(run["overhead"]["without_trace"], 0);
    }
}
