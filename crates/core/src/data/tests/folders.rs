//! Tests for saving, replacing, archiving, finding and locking run directories.

use std::assert_matches;

use super::*;
use crate::model::{Fingerprint, NodeVersion, Project};

#[test]
fn saving_again_replaces_the_run_without_leftovers() {
    let (folder, path) = saved();
    fs::remove_file(path.join("logs/leader.log")).unwrap();
    for clutter in [".DS_Store", "logs/.DS_Store", "._writes.csv", "at-last-ack/Thumbs.db"] {
        fs::write(path.join(clutter), "").unwrap();
    }
    assert_eq!(run().save(&path).unwrap(), None);
    assert!(path.join("logs/leader.log").exists());
    assert_eq!(names_in(&folder.path().join("data")), ["W3"]);
}

#[test]
fn a_run_with_user_files_is_archived() {
    let (folder, path) = saved();
    let data = folder.path().join("data");
    for (note, kept) in [("note.txt", "aside.1"), ("logs/notes.log", "aside.2"), ("at-last-ack/a", "aside.3")] {
        fs::write(path.join(note), "mine").unwrap();
        assert_eq!(run().save(&path).unwrap(), Some(data.join(kept).join("W3")));
        assert!(!path.join(note).exists());
        assert_eq!(fs::read_to_string(data.join(kept).join("W3").join(note)).unwrap(), "mine");
        let listed = Archive::list(&data).unwrap().pop().unwrap();
        assert_eq!((listed.path, listed.foreign_files), (data.join(kept), vec![format!("W3/{note}")]));
    }
    // Without a manifest, there is no proof that labctl created the run.
    fs::remove_file(path.join("manifest.json")).unwrap();
    assert_eq!(run().save(&path).unwrap(), Some(data.join("aside.4/W3")));
    assert_eq!(names_in(&data), ["W3", "aside.1", "aside.2", "aside.3", "aside.4"]);
    assert_eq!(DataFolder::at(&data).runs().unwrap(), [(quorum(3), path)], "archives are not listed as runs");
    assert_eq!(DataFolder::experiments(&data).unwrap().len(), 1);
}

#[test]
fn an_edited_run_is_archived_and_listed_as_the_users() {
    for (name, from, to) in
        [("writes.csv", ",5000,", ",4000,"), ("at-last-ack/f1.json", "v99", "v98"), ("logs/leader.log", "line", "note")]
    {
        let (folder, path) = saved();
        edit(&path.join(name), |text| text.replacen(from, to, 1));
        let archived = run().save(&path).unwrap().unwrap();
        assert!(fs::read_to_string(archived.join(name)).unwrap().contains(to), "{name}");
        let listed = Archive::list(&folder.path().join("data")).unwrap().pop().unwrap();
        assert_eq!(
            (listed.what, listed.foreign_files),
            (format!("W3 has edits in {name}"), vec![format!("W3/{name}")])
        );
    }
}

#[test]
fn converted_line_endings_are_no_edit() {
    let (_folder, path) = saved();
    let run = RunData { logs: [("leader".to_owned(), b"mixed\r\nendings\n".to_vec())].into(), ..run() };
    run.save(&path).unwrap();
    for ending in ["\n", "\r\n"] {
        for name in ["writes.csv", "manifest.json", "logs/leader.log", "logs/.index", ".checksums"] {
            edit(&path.join(name), |text| text.replace("\r\n", "\n").replace('\n', ending));
        }
        assert_eq!(run.save(&path).unwrap(), None);
    }
}

#[test]
fn a_run_without_checksums_is_archived_if_it_was_reformatted() {
    let (_folder, path) = saved();
    fs::remove_file(path.join(Checksums::FILE)).unwrap();
    assert_eq!(run().save(&path).unwrap(), None);
    fs::remove_file(path.join(Checksums::FILE)).unwrap();
    edit(&path.join("arrivals.csv"), |text| text.replace('\n', ",mine\n"));
    assert!(run().save(&path).unwrap().is_some());
}

#[test]
fn integration_tests_apply_only_to_the_code_that_they_tested() {
    let of_code = |code: &str| {
        let mut run = run();
        let fingerprint = Some(Fingerprint::new([("node.py".to_owned(), code.to_owned())].into()));
        run.manifest.project =
            Some(Project { version: NodeVersion { fingerprint, revisions: None }, ..Project::default() });
        run
    };
    let folder = tempfile::tempdir().unwrap();
    let data = DataFolder::at(folder.path());
    of_code("a").save(&data.run(quorum(3))).unwrap();
    ExperimentTests::save(&data, quorum(3), &IntegrationTests::default()).unwrap();
    let tests = ExperimentTests::read(&data).unwrap().unwrap();
    assert_eq!([of_code("a"), of_code("b"), run()].map(|run| tests.apply_to_run(&run.manifest)), [true, false, true]);
    let mut with_script = of_code("a").manifest;
    let files = [("node.py", "a"), ("plot.py", "b")].map(|(name, sum)| (name.to_owned(), sum.to_owned()));
    with_script.project.as_mut().unwrap().version.fingerprint = Some(Fingerprint::new(files.into()));
    assert!(tests.apply_to_run(&with_script));
    // Adding the results to the manifest keeps the fingerprint, and is no edit.
    assert_eq!(Manifest::load(&data.run(quorum(3))).unwrap().project, of_code("a").manifest.project);
    assert_eq!(run().save(&data.run(quorum(3))).unwrap(), None);
}

#[test]
fn a_folder_of_another_program_is_never_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("W3");
    // The other program happens to use some of labctl's file names.
    fs::create_dir_all(path.join("logs")).unwrap();
    fs::write(path.join("logs/train.log"), "mine").unwrap();
    fs::write(path.join("manifest.json"), "{\"manifest_version\": 3}").unwrap();
    let error = run().save(&path).unwrap_err();
    assert!(
        error.to_string().contains("cannot save a run here because the folder contains unrelated files"),
        "{error}"
    );
    assert_eq!(names_in(&path), ["logs", "manifest.json"]);
    // The other program's lock file is also preserved.
    fs::write(folder.path().join(".lock"), "mine").unwrap();
    assert_matches!(DataFolder::lock(folder.path()), Err(DataError::ForeignLock { .. }));
    assert_eq!(fs::read_to_string(folder.path().join(".lock")).unwrap(), "mine");
}

#[test]
fn files_and_symlinks_are_not_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("W3");
    for link in [false, true] {
        if link {
            std::os::unix::fs::symlink("nowhere", &path).unwrap();
        } else {
            fs::write(&path, "mine").unwrap();
        }
        let conditions = Conditions::of(&run().manifest);
        let new = NewRuns {
            name: &run().manifest.experiment,
            conditions: &conditions,
            version: &NodeVersion::default(),
            is_users_node: false,
        };
        let survey = Placement::survey(&DataFolder::at(folder.path()), &[quorum(3)], new, false);
        for error in [survey.unwrap_err(), run().save(&path).unwrap_err()] {
            assert_matches!(error, DataError::Occupied { .. });
        }
        assert_eq!(names_in(folder.path()), ["W3"]);
        fs::remove_file(&path).unwrap();
    }
}

#[test]
fn runs_with_different_conditions_are_archived() {
    let folder = tempfile::tempdir().unwrap();
    let at = |w: &str| folder.path().join(w);
    for (w, change) in [
        ("W1", (|_| {}) as fn(&mut Manifest)),
        ("W2", |manifest| manifest.config.seed = 7),
        ("W4", |manifest| manifest.config.workload.writes = 50.try_into().unwrap()),
        ("W5", |manifest| manifest.node_sha256 = Some("ab".to_owned())),
        // The list of quorums does not affect a run's results.
        ("W6", |manifest| manifest.config.quorums.clear()),
        ("rounds/2/W1", |manifest| manifest.config.seed = 8),
        // Each round has its own seed.
        ("rounds/3/W1", |manifest| manifest.config.seed = 44),
    ] {
        let mut run = run();
        change(&mut run.manifest);
        run.save(&at(w)).unwrap();
    }
    let (conditions, name) = (Conditions::of(&run().manifest), run().manifest.experiment);
    let new = NewRuns { name: &name, conditions: &conditions, version: &NodeVersion::default(), is_users_node: false };
    let survey = |quorums: &[Quorum]| Placement::survey(&DataFolder::at(folder.path()), quorums, new, false).unwrap();
    let mut placement = survey(&[quorum(1), quorum(2), quorum(3)]);
    let notes = placement.notes().join("\n").replace(&format!("{}/", folder.path().display()), "");
    assert_eq!(notes, "W1 will be replaced as each new run finishes");
    assert_eq!(
        placement.difference(),
        "another node binary; seed 7 instead of 42; workload.writes = 50 instead of 100"
    );
    let to = placement.archive(None).unwrap().data;
    assert_eq!(to, folder.path().join("aside.1"));
    assert_eq!(names_in(folder.path()), ["W1", "W6", "aside.1", "rounds"]);
    assert!(at("rounds/3/W1").is_dir());
    assert!(placement.runs_to_archive().is_none(), "once");
    assert!(survey(&[quorum(1)]).runs_to_archive().is_none(), "nothing is left that differs");
    // The archive is an ordinary data directory, and removing it leaves nothing behind.
    let runs = DataFolder::at(&to).runs().unwrap().len() + DataFolder::at(&to).rounds().unwrap().len();
    assert_eq!(runs, 4);
    let listed = Archive::list(folder.path()).unwrap();
    assert_eq!((listed.len(), listed[0].path == to, listed[0].foreign_files.len()), (1, true, 0));
    assert!(
        listed[0].bytes > 10_000 && listed[0].what.contains("W2, ") && listed[0].what.contains("seed 7 instead of 42")
    );
    listed[0].remove().unwrap();
    assert_eq!(names_in(folder.path()), ["W1", "W6", "rounds"]);
}

#[test]
fn lists_only_archives_created_by_labctl() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::create_dir_all(at("aside.1")).unwrap();
    fs::write(at("aside.1/mine"), "").unwrap();
    std::os::unix::fs::symlink(at("aside.1"), at("aside.2")).unwrap();
    assert!(Archive::list(folder.path()).unwrap().is_empty());
    // The archive format of labctl 0.1.
    run().save(&at("versioned/W3")).unwrap();
    fs::rename(at("versioned/W3"), at("versioned/W3.aside-1")).unwrap();
    fs::create_dir(at("versioned/W4.aside-1")).unwrap();
    let listed = Archive::list(folder.path()).unwrap();
    assert_eq!((listed.len(), listed[0].what.as_str()), (1, "W = 3 of quorum"));
    // Files added to an archive later belong to the user.
    let names = [PathBuf::from("mine")];
    fs::write(at("mine"), "").unwrap();
    let to = ArchiveRequest { folder: folder.path(), names: &names, is_own: true, what: "x" }.set_aside().unwrap();
    fs::write(to.join("later"), "").unwrap();
    assert_eq!(Archive::list(folder.path()).unwrap()[0].foreign_files, ["later"]);
}

#[test]
fn failed_archiving_is_rolled_back() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("a"), "").unwrap();
    let names = ["a", "gone"].map(PathBuf::from);
    ArchiveRequest { folder: folder.path(), names: &names, is_own: true, what: "x" }.set_aside().unwrap_err();
    assert_eq!(names_in(folder.path()), ["a"]);
}

#[test]
fn copied_runs_are_ignored_with_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let data = DataFolder::at(folder.path());
    for copy in ["W3", "W03", "W3 copy", "W3 (1)", "w1", "quorum/W3", "copy/W3"] {
        run().save(&folder.path().join(copy)).unwrap();
    }
    assert_eq!(data.runs().unwrap(), [(quorum(3), folder.path().join("W3"))]);
    assert_eq!(DataFolder::experiments(folder.path()).unwrap(), [("quorum".parse().unwrap(), data.clone())]);
    let warnings = data.misnamed();
    assert_eq!(warnings.len(), 4, "{warnings:?}");
    assert!(warnings[1].ends_with("W3 (1) is ignored: the run at W = 3 is in the folder W3"), "{warnings:?}");
}

#[test]
fn suggests_the_location_of_misplaced_runs() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| DataFolder::at(folder.path().join(name));
    run().save(&folder.path().join("deep/data/data/W3")).unwrap();
    run().save(&folder.path().join("lower/w3")).unwrap();
    run().save(&folder.path().join("other/quorum/W3")).unwrap();
    for (name, expected) in [
        ("deep/data", "deep/data/data` to read them"),
        ("deep", "deep/data/data` to read them"),
        ("deep/data/data/W3", "this folder contains a single run; pass its parent folder instead: `--data "),
        ("lower", "w3 is ignored: the run at W = 3 must be in the folder W3"),
        ("other", "the runs are in the subfolder "),
        ("other", "`-e quorum` to read them"),
    ] {
        let found = at(name).elsewhere(true).unwrap();
        assert!(found.contains(expected), "{name}: {found}");
    }
    assert_eq!(at("nowhere").elsewhere(true), None);
}

#[test]
fn a_lock_excludes_parent_and_child_directories() {
    let folder = tempfile::tempdir().unwrap();
    let (data, redis) = (folder.path().join("data"), folder.path().join("data/redis"));
    std::fs::create_dir_all(&redis).unwrap();
    for (held, refused) in [(&data, &redis), (&redis, &data)] {
        let _held = DataFolder::lock(held).unwrap();
        let error = DataFolder::lock(refused).unwrap_err();
        let expected = format!("another labctl is running in this folder: process {};", std::process::id());
        assert!(error.to_string().contains(&expected), "{error}");
    }
    drop(DataFolder::lock(&data).unwrap());
}

#[test]
fn inspecting_a_lock_does_not_prevent_taking_it() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    drop(Lock::take(root, "lock").unwrap());
    let done = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !done.load(std::sync::atomic::Ordering::Relaxed) {
                    // A thread that only inspects the lock must never be mistaken for its owner.
                    assert!(Lock::holder(root, "lock").is_none_or(|pid| pid == std::process::id()));
                    std::thread::sleep(std::time::Duration::from_micros(50));
                }
            });
        }
        for _ in 0..300 {
            drop(Lock::take(root, "lock").unwrap());
        }
        done.store(true, std::sync::atomic::Ordering::Relaxed);
    });
    assert_eq!(Lock::holder(root, "lock"), None);
    let _held = Lock::take(root, "lock").unwrap();
    assert_eq!(Lock::holder(root, "lock"), Some(std::process::id()));
}

#[test]
fn folders_are_synced() {
    let folder = tempfile::tempdir().unwrap();
    crate::output::sync_folder(folder.path()).unwrap();
    assert!(crate::output::sync_folder(&folder.path().join("gone")).is_err());
}

#[test]
fn a_failed_save_preserves_the_previous_run() {
    let (folder, path) = saved();
    let mut broken = run();
    // This invalid file name makes the save fail partway through.
    broken.logs.insert("no/such/folder".to_owned(), Vec::new());
    assert!(broken.save(&path).is_err());
    assert!(RunData::load(&path).is_ok());
    assert_eq!(fs::read_dir(folder.path().join("data")).unwrap().count(), 1);
}

#[test]
fn experiments_are_found_by_their_manifests() {
    let folder = tempfile::tempdir().unwrap();
    run().save(&folder.path().join("W3")).unwrap();
    let mut other = run();
    other.manifest.experiment = "barrier".parse().unwrap();
    other.save(&folder.path().join("barrier/W1")).unwrap();
    other.save(&folder.path().join("barrier/W10")).unwrap();
    fs::create_dir(folder.path().join("empty")).unwrap();
    let found = DataFolder::experiments(folder.path()).unwrap();
    let names: Vec<String> = found.iter().map(|(name, _)| name.to_string()).collect();
    assert_eq!(names, ["quorum", "barrier"]);
    let runs: Vec<_> = found[1].1.runs().unwrap().into_iter().map(|(w, _)| w).collect();
    assert_eq!(runs, [quorum(1), quorum(10)]);
}

#[test]
fn the_lock_error_names_the_owner() {
    let folder = tempfile::tempdir().unwrap();
    let lock = DataFolder::lock(folder.path()).unwrap();
    let message = DataFolder::lock(folder.path()).unwrap_err().to_string();
    assert!(message.contains(&format!("process {}", std::process::id())), "{message}");
    drop(lock);
    DataFolder::lock(folder.path()).unwrap();
}

#[test]
fn a_run_of_a_users_node_is_archived_although_nothing_differs() {
    let mut users = run();
    users.manifest.config.system.kind = "http".to_owned().try_into().unwrap();
    let (conditions, name) = (Conditions::of(&users.manifest), &users.manifest.experiment);
    let new = NewRuns { name, conditions: &conditions, version: &NodeVersion::default(), is_users_node: true };
    for (is_whole, left) in [
        (false, &["W2", "aside.1", "before.json", "grade.json", "integration-tests.json"][..]),
        (true, &["aside.1", "before.json"]),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let data = DataFolder::at(folder.path());
        for w in [1, 2] {
            users.save(&data.run(quorum(w))).unwrap();
        }
        ExperimentTests::save(&data, quorum(2), &IntegrationTests::default()).unwrap();
        for file in ["before.json", "grade.json"] {
            fs::write(folder.path().join(file), "{}").unwrap();
        }
        let mut placement = Placement::survey(&data, &[quorum(1)], new, false).unwrap();
        if is_whole {
            placement.add_whole_experiment(&users.manifest.config, false).unwrap();
        }
        assert!(placement.archive(None).unwrap().data.join("W1/writes.csv").is_file());
        assert_eq!(names_in(folder.path()), left);
    }
}
