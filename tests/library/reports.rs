//! The library's report has the same results as that of `labctl report`.

use labctl::config::{BackendChoice, Experiment};
use labctl::data::{DataFolder, RunData, SavedExperiment};
use labctl::report::{Rendered, render};
use labctl::{AssignmentTests, Plan, Schedule};
use labctl_test_support::lab::Lab;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

fn two_rounds(data: &DataFolder) -> Vec<RunData> {
    let mut experiment = Experiment { backend: BackendChoice::Sim, ..Experiment::default() };
    experiment.workload.writes = 20.try_into().unwrap();
    let mut plan = Plan::new("quorum".parse().unwrap(), experiment);
    (plan.rounds, plan.resume, plan.data) = (2, true, Some(data.clone()));
    plan.tests = Some(&AssignmentTests);
    let mut runs = Vec::new();
    let schedule = Schedule::new(&[plan]).unwrap();
    Runtime::new().unwrap().block_on(schedule.run(&mut runs, &CancellationToken::new())).unwrap();
    runs
}

fn rounds_by_quorum(report: &Rendered) -> Vec<(u32, usize)> {
    report.summary.iter().map(|row| (row.quorum, row.rounds)).collect()
}

#[test]
fn new_resumed_and_loaded_runs_give_the_results_of_the_command() {
    let lab = Lab::new("[experiment.quorum]");
    let data = DataFolder::at(lab.path("data"));
    let new = two_rounds(&data);
    let resumed = two_rounds(&data);
    let paths = [1, 2].into_iter().flat_map(|round| data.round(round).runs().unwrap());
    let loaded: Vec<RunData> = paths.map(|(_, path)| RunData::load(&path).unwrap()).collect();
    let saved = SavedExperiment::load("quorum".parse().unwrap(), data).unwrap();
    lab.ok(&["report"]);

    for report in [render(&new, &[]), render(&resumed, &[]), render(&loaded, &[]), render(saved, &[])] {
        let report = report.unwrap();
        assert_eq!(rounds_by_quorum(&report), [(1, 2), (2, 2), (3, 2), (4, 2), (5, 2)]);
        assert!(report.json.contains("\"integration_tests\""));
        assert!(report.json == lab.read("report/summary.json"));
    }
}

#[test]
fn runs_of_other_conditions_or_experiments_are_excluded_with_a_warning() {
    let lab = Lab::new("[experiment.quorum]");
    let mut runs = two_rounds(&DataFolder::at(lab.path("data")));
    runs[1].manifest.experiment = "other".parse().unwrap();
    runs[2].manifest.backend.name = "process".to_owned();
    runs[5..].iter_mut().for_each(|run| run.manifest.config.workload.keys = 3.try_into().unwrap());
    let report = render(&runs, &[]).unwrap();
    assert_eq!(rounds_by_quorum(&report), [(1, 1), (4, 1), (5, 1)]);
    for warning in ["W = 3 is excluded", "Round 2 is excluded", "The runs of experiment other are excluded"] {
        assert!(report.markdown.contains(warning), "{warning}");
    }
}
