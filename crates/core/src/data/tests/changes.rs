//! Which edits of saved files count as changes.

use serde_json::Value;

use super::*;

fn changed(run: &Path) -> Vec<PathBuf> {
    DataFolder::at(run.parent().unwrap()).changed_files()
}

/// Sorts the keys, and writes whole numbers as JavaScript does.
fn reformatted(json: String) -> String {
    let mut value: Value = serde_json::from_str(&json).unwrap();
    value.sort_all_objects();
    value.to_string().replace(".0,", ",").replace(".0}", "}")
}

#[test]
fn a_changed_value_names_its_file_but_another_format_does_not() {
    for (name, from, to) in [
        ("writes.csv", "v4", "v5"),
        ("arrivals.csv", "true", "false"),
        ("reads.csv", "250", "251"),
        ("manifest.json", "\"settled\":true", "\"settled\":false"),
        ("f2.json", "v99", "v98"),
        ("at-last-ack/f2.json", "v99", "v98"),
    ] {
        let (_folder, path) = saved();
        let file = path.join(name);
        edit(&file, |text| if name.ends_with(".csv") { format!("\u{feff}{text}") } else { reformatted(text) });
        assert_eq!((changed(&path), RunData::load(&path).is_ok()), (Vec::new(), true), "{name}");
        edit(&file, |text| text.replacen(from, to, 1));
        assert_matches!(RunData::load(&path), Err(DataError::Changed { files }) if files == [file.clone()], "{name}");
        assert_eq!(changed(&path), [file]);
    }
}

#[test]
fn a_manifest_keeps_its_settings_if_a_formatter_drops_their_fractions() {
    let (_folder, path) = saved();
    let mut run = RunData::load(&path).unwrap();
    let settings = r#"{"settle_quiet_s": 2.0, "start": {"start_limit_s": 30.0, "port": 80}, "write": {"ttl_s": 5}}"#;
    run.manifest.config.system.settings = serde_json::from_str(settings).unwrap();
    run.save(&path).unwrap();
    edit(&path.join("manifest.json"), reformatted);
    assert_eq!(RunData::load(&path).unwrap().manifest.config, run.manifest.config);
    assert!(serde_json::to_string(&run.manifest).unwrap().contains(r#""ttl_s":5}"#));
    edit(&path.join("manifest.json"), |text| text.replace("\"start_limit_s\":30", "\"start_limit_s\":31"));
    assert_eq!(changed(&path), [path.join("manifest.json")]);
}

#[test]
fn a_removed_added_or_malformed_file_is_a_change_but_a_log_is_not() {
    let (_folder, path) = saved();
    fs::remove_dir_all(path.join("logs")).unwrap();
    assert!(changed(&path).is_empty());
    fs::remove_file(path.join("reads.csv")).unwrap();
    fs::write(path.join("faults.csv"), "begun_us,ended_us,node,kind,detail\n").unwrap();
    assert_eq!(changed(&path), ["faults.csv", "reads.csv"].map(|name| path.join(name)));
    fs::write(path.join("f1.json"), "{").unwrap();
    assert!(changed(&path).contains(&path.join("f1.json")));
}

#[test]
fn a_run_without_checksums_opens_unchecked() {
    let (_folder, path) = saved();
    let data = DataFolder::at(path.parent().unwrap());
    assert!(data.without_checksums().is_empty());
    fs::remove_file(path.join(Checksums::FILE)).unwrap();
    edit(&path.join("f2.json"), |text| text.replace("v99", "v98"));
    assert!(RunData::load(&path).is_ok());
    assert_eq!(data.without_checksums(), [path]);
}

#[test]
fn a_changed_grade_is_withheld_and_a_new_measurement_archives_it() {
    let (_folder, path) = saved();
    let data = DataFolder::at(path.parent().unwrap());
    let manifest = run().manifest;
    let grade = SavedGrade { score: Some(Points { earned: 80, possible: 100 }), checks: Vec::new(), notes: Vec::new() };
    grade.save(&data, &[&manifest]).unwrap();
    ExperimentTests::save(&data, quorum(3), &IntegrationTests::default()).unwrap();
    let file = data.path().join("grade.json");
    for file in [&file, &data.path().join("integration-tests.json")] {
        edit(file, reformatted);
    }
    let saved = SavedExperiment::load(manifest.experiment.clone(), data.clone()).unwrap();
    assert!(saved.check_sound().is_ok() && data.without_checksums().is_empty());

    edit(&file, |text| text.replace("\"earned\":80", "\"earned\":100"));
    assert_eq!((saved.changed_files(), saved.grade().unwrap()), (vec![file.clone()], None));
    let (conditions, version) = (&Conditions::of(&manifest), manifest.node_version());
    let new = NewRuns { name: &manifest.experiment, conditions, version, is_users_node: false };
    assert_matches!(Placement::survey(&data, &[quorum(3)], new, true), Err(DataError::Changed { .. }));
    Placement::survey(&data, &[quorum(3)], new, false).unwrap().archive(None).unwrap();
    assert!(!file.exists() && path.exists() && ExperimentTests::read(&data).unwrap().is_some());
    assert_eq!(Archive::list(data.path()).unwrap()[0].foreign_files, ["grade.json"]);
}

#[test]
fn an_edit_that_excludes_a_run_is_still_a_change() {
    let (_folder, path) = saved();
    let data = DataFolder::at(path.parent().unwrap());
    for w in [1, 2] {
        RunData { manifest: Manifest { quorum: quorum(w), ..run().manifest }, ..run() }
            .save(&data.run(quorum(w)))
            .unwrap();
    }
    edit(&path.join("manifest.json"), |text| text.replace("\"seed\": 42", "\"seed\": 7"));
    let saved = SavedExperiment::load(run().manifest.experiment, data).unwrap();
    assert_eq!((saved.first_round.len(), saved.changed_files()), (2, vec![path.join("manifest.json")]));
}

#[test]
fn listings_need_no_logs_unless_an_earlier_release_saved_them() {
    let (_folder, path) = saved();
    let logs = BTreeMap::from([(EXAMPLE_WRITE_LOG.to_owned(), b"> PUT /kv/k0\n".to_vec())]);
    fs::write(path.join("logs/example-write.log"), &logs[EXAMPLE_WRITE_LOG]).unwrap();
    assert_eq!(RunData::load(&path).unwrap().logs, logs);
    RunData { logs: logs.clone(), ..run() }.save(&path).unwrap();
    fs::remove_dir_all(path.join("logs")).unwrap();
    assert_eq!(RunData::load(&path).unwrap().logs, logs);
    edit(&path.join(LISTINGS_FILE), |text| text.replace("PUT", "POST"));
    assert_eq!(changed(&path), [path.join(LISTINGS_FILE)]);
}

#[test]
fn only_an_earlier_lab_that_labctl_saved_is_replaced_or_removed() {
    let folder = tempfile::tempdir().unwrap();
    let (data, file) = (DataFolder::at(folder.path()), folder.path().join("before.json"));
    let lab = LabSample::new(&run().manifest, Vec::new(), Vec::new(), Marks::default());
    lab.save_as_earlier(&data).unwrap();
    fs::write(&file, format!("<<<<<<< HEAD\n{}", fs::read_to_string(&file).unwrap())).unwrap();
    LabSample::remove_earlier(&data).unwrap();
    assert!(!file.exists());

    fs::write(&file, "[1]").unwrap();
    assert!(LabSample::remove_earlier(&data).is_err() && lab.save_as_earlier(&data).is_err());
    assert_eq!(fs::read_to_string(&file).unwrap(), "[1]");
}
