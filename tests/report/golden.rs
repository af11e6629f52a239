//! Compares the reports on a small committed data set with their expected text.
//!
//! After an intended change, run these tests with `UPDATE_GOLDEN=1` and review the diff.

use std::fs;
use std::path::{Path, PathBuf};

use labctl::report;
use labctl_core::config::{Experiment, Workload};
use labctl_core::data::{DataFolder, RunData};

use crate::sample;

pub(crate) fn golden() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

fn is_update() -> bool {
    std::env::var_os("UPDATE_GOLDEN").is_some()
}

/// Twenty writes to four keys, three followers.
fn small() -> Experiment {
    let workload = Workload {
        writes: 20.try_into().unwrap(),
        concurrency: 4.try_into().unwrap(),
        keys: 4.try_into().unwrap(),
        ..Experiment::default().workload
    };
    Experiment {
        quorums: (1..=3).map(|w| w.try_into().unwrap()).collect(),
        followers: 3.try_into().unwrap(),
        workload,
        ..Experiment::default()
    }
}

fn runs() -> Vec<RunData> {
    let folder = DataFolder::at(golden().join("data"));
    if is_update() {
        for run in sample::runs("quorum", &small()) {
            run.save(&folder.run(run.manifest.quorum)).unwrap();
        }
    }
    let runs = folder.runs().unwrap();
    runs.iter().map(|(_, path)| RunData::load(path).unwrap()).collect()
}

#[test]
fn the_small_data_set_matches_the_golden_report() {
    compare("report", &report::render(&runs(), &[]).unwrap());
}

#[test]
fn untraced_runs_match_the_golden_report() {
    let runs: Vec<RunData> = runs().into_iter().map(sample::without_trace).collect();
    compare("report-without-trace", &report::render(&runs, &[]).unwrap());
}

#[test]
fn a_users_node_matches_the_golden_report() {
    compare_files("report-python-node", &[("report.md", &saved_report("python-node").markdown)]);
}

/// The runs of a real system that are saved in `tests/golden/saved`.
pub(crate) fn saved_runs(experiment: &str) -> Vec<RunData> {
    let folder = DataFolder::at(golden().join("saved").join(experiment));
    folder.runs().unwrap().iter().map(|(_, path)| RunData::load(path).unwrap()).collect()
}

/// The report on runs of a real system that are saved in `tests/golden/saved`.
pub(crate) fn saved_report(experiment: &str) -> report::Rendered {
    let folder = DataFolder::at(golden().join("saved").join(experiment));
    let name = folder.manifests()[0].experiment.clone();
    report::render(labctl_core::data::SavedExperiment::load(name, folder).unwrap(), &[]).unwrap()
}

/// Compares a report with the committed one in this folder.
fn compare(folder: &str, rendered: &report::Rendered) {
    let files = [
        ("report.md", &rendered.markdown),
        ("details.md", &rendered.details_markdown),
        ("summary.json", &rendered.json),
        ("summary.csv", &rendered.csv),
    ];
    compare_files(folder, &files);
}

fn compare_files(folder: &str, files: &[(&str, &String)]) {
    for &(name, text) in files {
        let path = golden().join(folder).join(name);
        if is_update() {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, text).unwrap();
        }
        let expected = fs::read_to_string(&path).unwrap();
        let different = text.lines().zip(expected.lines()).position(|(now, then)| now != then);
        assert!(
            *text == expected,
            "{} differs from line {} on; UPDATE_GOLDEN=1 accepts the new text",
            path.display(),
            different.map_or_else(|| "its end".to_owned(), |line| (line + 1).to_string())
        );
    }
}

#[test]
fn output_is_independent_of_run_order_and_directory() {
    let mut runs = runs();
    let first = tempfile::tempdir().unwrap();
    let second = tempfile::tempdir().unwrap();
    let written = report::render(&runs, &[]).unwrap().write(first.path()).unwrap();
    runs.reverse();
    let again = report::render(&runs, &[]).unwrap().write(&second.path().join("below")).unwrap();
    let files: Vec<_> = written.paths().zip(again.paths()).collect();
    assert!(files.len() > 8, "{files:?}");
    for (file, other) in files {
        assert_eq!(file.file_name(), other.file_name());
        assert!(fs::read(file).unwrap() == fs::read(other).unwrap(), "{} is not the same again", file.display());
    }
}

#[test]
#[ignore = "slow"]
fn a_new_report_replaces_all_previous_files_and_archives_the_edited_ones() {
    let folder = tempfile::tempdir().unwrap();
    let runs = runs();
    let written = report::render(&runs, &[]).unwrap().write(folder.path()).unwrap();
    fs::write(&written.html, "an edited report").unwrap();
    fs::write(folder.path().join("experiments.png"), "the user's figure").unwrap();
    let archive = report::render(&runs, &[]).unwrap().write(folder.path()).unwrap().set_aside.unwrap();
    assert!(fs::read_to_string(&written.html).unwrap().starts_with("<!DOCTYPE html>"));
    assert_eq!(fs::read_to_string(archive.join("report.html")).unwrap(), "an edited report");
    assert_eq!(fs::read_to_string(archive.join("experiments.png")).unwrap(), "the user's figure");
    // The other two entries are the archive and the checksums.
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), written.paths().count() + 2);
    assert!(written.figures[0].ends_with("answer.png") && written.figures[1].ends_with("quorum_vs_latency_full.png"));
    let png = fs::read(&written.figures[1]).unwrap();
    // The PNG header contains the width and the height, which are twice the logical size of 900 by 550.
    assert_eq!((&png[16..20], &png[20..24]), (&1800_u32.to_be_bytes()[..], &1100_u32.to_be_bytes()[..]));
}

#[test]
fn statistics_recomputed_from_writes_match_exactly() {
    let runs = runs();
    let csv = report::render(&runs, &[]).unwrap().csv;
    for (run, line) in runs.iter().zip(csv.lines().skip(1)) {
        let mut ms: Vec<f64> = run.writes.iter().map(|row| row.latency_us.as_ms()).collect();
        ms.sort_by(f64::total_cmp);
        let quantile = |p: f64| {
            let at = p * (ms.len() - 1) as f64;
            let (below, above) = (ms[at.floor() as usize], ms[at.ceil() as usize]);
            below + (above - below) * at.fract()
        };
        let mean = ms.iter().sum::<f64>() / ms.len() as f64;
        let expected = [mean, quantile(0.5), quantile(0.95), quantile(0.99)].map(|value| format!("{value:.5}"));
        assert_eq!(line.split(',').skip(4).take(4).collect::<Vec<_>>(), expected);
    }
}
