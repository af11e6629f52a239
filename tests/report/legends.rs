//! Plots call only real runs "measured".

use labctl_advice::{MeasuredRun, advise, sources};
use labctl_core::data::RunData;

use crate::assumptions::simulated_lab;
use crate::causes::assert_states;
use crate::golden::saved_runs;

const MEASURED: [&str; 7] = [
    "lines are measured",
    "Solid: measured",
    "line is measured. Dashed lines are simulated",
    "acknowledgements were measured",
    "the measured latencies",
    "| W | measured |",
    "Dashed: simulated mean",
];

fn runs(name: &str, backend: &str) -> Vec<RunData> {
    let mut runs = simulated_lab(&[1, 5], &[]);
    for run in &mut runs {
        run.manifest.experiment = name.parse().unwrap();
        backend.clone_into(&mut run.manifest.backend.name);
    }
    runs
}

/// The text of a report's pages and PNG files.
fn text_beside(runs: &[RunData], other: Vec<RunData>) -> String {
    format!("{:?}", crate::altered::render(runs, &[(other[0].manifest.experiment.clone(), other)]).unwrap())
}

#[test]
fn real_runs_are_called_measured() {
    assert_states(&text_beside(&runs("a", "process"), runs("b", "process")), &MEASURED, &["Solid: simulated"]);
}

#[test]
fn a_simulation_is_distinguished_from_a_measurement_and_from_the_model() {
    let legends = ["line is simulated. Dashed lines are predicted", "Solid: simulated. Dashed: predicted mean"];
    assert_states(&text_beside(&runs("a", "sim"), runs("b", "sim")), &legends, &MEASURED);
}

#[test]
fn a_comparison_with_real_runs_names_the_simulation() {
    let mut other = saved_runs("etcd");
    for run in &mut other {
        "sim".clone_into(&mut run.manifest.backend.name);
    }
    let legends = [
        "Solid lines are measured.",
        "Solid: real or simulated. Dashed: predicted mean",
        "one real or simulated run per W",
        "The runs of etcd were simulated.",
    ];
    assert_states(&text_beside(&saved_runs("redis"), other), &legends, &[]);
}

#[test]
fn the_plot_of_advice_names_the_origin_of_its_runs() {
    for (backend, subtitle) in [("process", "Measured in saved runs."), ("sim", "From simulated runs.")] {
        let runs = runs("a", backend);
        let question = sources::from_runs(&runs[0].manifest.config, runs.iter().map(MeasuredRun::new).collect());
        assert_states(&format!("{:?}", advise(&question).unwrap().plot()), &[subtitle], &[]);
    }
}
