use super::run;
use crate::data::{DataFolder, Manifest, SavedGrade};
use crate::model::{Fingerprint, NodeVersion, Project};

/// A run that began in the given year. `files` are `name=content` words, or empty for a run without a fingerprint.
fn measured(year: u32, files: &str) -> Manifest {
    let mut manifest = Manifest { started: Some(format!("{year}-01-01T00:00:00Z")), ..run().manifest };
    if !files.is_empty() {
        let pairs = files.split(' ').map(|word| word.split_once('=').unwrap());
        let fingerprint = Fingerprint::new(pairs.map(|(name, sum)| (name.to_owned(), sum.to_owned())).collect());
        manifest.project = Some(Project {
            version: NodeVersion { fingerprint: Some(fingerprint), revisions: None },
            ..Project::default()
        });
    }
    manifest
}

fn is_shown(graded: &Manifest, runs: &[&Manifest]) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let data = DataFolder::at(folder.path());
    SavedGrade { score: None, checks: Vec::new(), notes: Vec::new() }.save(&data, &[graded]).unwrap();
    SavedGrade::read(&data, runs).unwrap().is_some()
}

#[test]
fn a_grade_applies_only_if_every_run_measured_its_code() {
    let graded = measured(2020, "node=1");
    for (files, expected) in [("node=1", true), ("node=1 plot=1", true), ("node=2", false), ("other=1", false)] {
        assert_eq!(is_shown(&graded, &[&graded, &measured(2021, files)]), expected, "{files}");
    }
    let mut other = graded.clone();
    other.config.network.replication_timeout_s = crate::config::Timeout::constant(9.0);
    assert!(!is_shown(&graded, &[&other]));
}

#[test]
fn without_a_fingerprint_a_grade_applies_only_to_earlier_runs() {
    let graded = measured(2020, "");
    assert!(is_shown(&graded, &[&measured(2019, ""), &graded]));
    assert!(!is_shown(&graded, &[&graded, &measured(2021, "")]));
    assert!(!is_shown(&graded, &[&Manifest { started: None, ..graded.clone() }]));
}
