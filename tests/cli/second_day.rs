//! Sequences of commands with which a student returns to a lab, and hands it in.

use std::fs;

use labctl_run::catalog::LAB;

use crate::lab::{Lab, files};

/// The starter file with a small simulated workload, the student's seed and their name.
fn lab() -> Lab {
    let config = LAB.replace("backend = \"auto\"", "backend = \"sim\"").replace("followers = 5", "followers = 2");
    Lab::new(
        &config.replace("writes = 100", "writes = 10").replace("seed = 42", "seed = 7").replace("# author", "author"),
    )
}

/// Runs a command without a report, and returns its messages.
#[track_caller]
fn messages(lab: &Lab, command: &str) -> String {
    let ended = lab.shell(&format!("{command} --no-report"));
    assert_eq!(ended.code, Some(0), "{command}: {ended:?}");
    ended.stderr
}

/// The command that ends the messages.
#[track_caller]
fn last_command(messages: &str) -> &str {
    messages.strip_suffix("`\n").ok_or(messages).unwrap().rsplit('`').next().unwrap()
}

fn seed(lab: &Lab) -> u64 {
    labctl_core::data::Manifest::load(&lab.path("data/W2")).unwrap().seed
}

#[test]
fn a_drawn_seed_is_reused_by_commands_that_add_to_its_runs() {
    let lab = lab();
    messages(&lab, "labctl run all --seed random");
    let drawn = seed(&lab);
    for command in ["run 1,2", "run 2", "run all --resume", "run all --resume --seed=random"] {
        messages(&lab, &format!("labctl {command}"));
        assert!(seed(&lab) == drawn && !lab.path("data/aside.1").exists(), "{command}");
    }
    let replaced = messages(&lab, "labctl run all");
    let notice = format!("labctl: the earlier results (seed {drawn} instead of 7) were archived in data/aside.1\n");
    assert!(seed(&lab) == 7 && replaced.ends_with(&notice), "{replaced}");
}

fn writes(lab: &Lab) -> usize {
    lab.read("data/W2/writes.csv").lines().count() - 1
}

#[test]
fn a_lab_continues_with_its_own_flags() {
    let lab = lab();
    messages(&lab, "labctl run all --seed 8 --writes 6");
    for (command, inherited) in [
        ("run 2", "--seed 8 --writes 6"),
        ("run all --resume", "--seed 8 --writes 6"),
        ("run 2 -e quorum --seed 8", "--writes 6"),
    ] {
        let printed = messages(&lab, &format!("labctl {command}"));
        assert!(printed.starts_with(&format!("labctl: using the flags of the saved runs: {inherited}\n")), "{printed}");
        assert_eq!((seed(&lab), writes(&lab), lab.path("data/aside.1").exists()), (8, 6, false), "{command}");
    }
    // Neither of these edits archives the runs that stay.
    lab.edit("experiments.toml", |text| text.replace("# quorums = [1, 2, 3, 4, 5]", "quorums = [2]"));
    lab.edit("experiments.toml", |text| text + "[experiment.quorum.reads]\nat_ms = [5]\n");
    messages(&lab, "labctl run 2");
    assert!(seed(&lab) == 8 && !lab.path("data/aside.1").exists());

    messages(&lab, "labctl run 2 --seed 9");
    assert_eq!((seed(&lab), writes(&lab), lab.path("data/aside.1").exists()), (9, 6, true));
}

#[test]
fn a_command_that_starts_a_new_lab_inherits_nothing() {
    for script in [
        "labctl run all",
        "sed -i.old 's/keys = 10/keys = 3/' experiments.toml; labctl run 2",
        "printf '[experiment.quorum.network.follower.f1]\\nextra_ms = 5' >>experiments.toml; labctl run 2",
        "sed -i.old 's/quorum\\([].\"]\\)/other\\1/' experiments.toml; labctl run 2",
    ] {
        let lab = lab();
        messages(&lab, "labctl run all --seed 8 --writes 6");
        assert!(!messages(&lab, script).contains("using the flags"), "{script}");
        assert_eq!((seed(&lab), writes(&lab)), (7, 10), "{script}");
    }
}

#[test]
fn resuming_refuses_to_archive_a_run_at_another_quorum() {
    let lab = lab();
    messages(&lab, "labctl run 1 --seed 8");
    for flag in ["--no-report", "--dry-run"] {
        let refused = lab.run(&["run", "2", "--resume", "--seed", "7", flag]);
        assert!(refused.code == Some(2) && refused.stderr.contains("pass `--seed 8` to keep it"), "{refused:?}");
    }
    messages(&lab, "labctl run 2 --resume");
    assert!(!lab.path("data/aside.1").exists());
}

#[test]
fn the_last_command_completes_the_lab() {
    for (script, expected) in [
        ("labctl run 1", "labctl run all --resume"),
        ("labctl run 1,2 --seed 8", "labctl run all --seed 8 --resume"),
        ("labctl run 1 --no-report; labctl run 2 --order version", "labctl run all --order version --resume"),
        ("labctl run all --no-report; labctl run 2 --order version", "labctl run all"),
        ("labctl run all --rounds 2 --no-report; labctl run 2 --seed 8", "labctl run all --rounds 2"),
        (
            "labctl run 1 --rounds 2 --keys 2 --no-report; labctl run 2 --seed 8",
            "labctl run all --seed 8 --keys 2 --resume",
        ),
        ("labctl run all --keys 2 --no-report; labctl run 2 --order version", "labctl run all --keys 2"),
        (
            "labctl run all --no-report; sed -i.old 's/seed = 7/seed = 9/' experiments.toml; labctl run 2",
            "labctl run all",
        ),
        (
            "labctl run 1 --no-report; printf '[experiment.quorum.reads]\\nat_ms = [5]' >>experiments.toml; labctl run 2",
            "labctl run all",
        ),
    ] {
        let lab = lab();
        assert_eq!(last_command(&messages(&lab, script)), expected, "{script}");
        let completed = messages(&lab, expected);
        assert!(!completed.contains("lacks") && lab.path("data/integration-tests.json").exists(), "{completed}");
        assert!(!messages(&lab, &expected.replace("all", "2")).contains("lacks"), "{script}");
    }
}

#[test]
fn other_experiments_get_no_advice() {
    assert!(!messages(&lab(), "labctl run 1 -e versioned --backend sim --writes 10").contains("labctl run"));
}

#[test]
fn ignored_edits_are_pointed_out() {
    let lab = lab();
    lab.edit("experiments.toml", |text| text + "[experiment.quorom.workload]\nwrites = 500\n");
    fs::create_dir(lab.path("templates")).unwrap();
    fs::write(lab.path("templates/outline.md"), include_str!("../../templates/outline.md")).unwrap();
    let misspelled = "`experiment.quorom` do not apply to experiment `quorum`";
    assert!(lab.run(&["validate"]).stderr.contains(misspelled));
    let unedited = messages(&lab, "labctl run --dry-run --keys 2");
    assert!(unedited.contains(misspelled) && !unedited.contains("templates"), "{unedited}");
    assert!(!unedited.contains("labctl init"), "{unedited}");

    lab.edit("templates/outline.md", |text| text + "My text");
    fs::write(lab.path("compose.yml"), include_str!("../../examples/python-node/docker-compose.yml")).unwrap();
    let edited = messages(&lab, "labctl run --dry-run");
    assert!(edited.contains("pass `--templates templates`") && edited.contains("`labctl init --force"), "{edited}");
}

#[test]
fn an_edit_is_pointed_out_until_a_run_uses_it() {
    let lab = lab();
    messages(&lab, "labctl run all");
    lab.edit("experiments.toml", |text| text.replace("seed = 7", "seed = 9"));
    for command in ["check-consistency", "report"] {
        let ended = lab.run(&[command]);
        assert!(ended.code == Some(0) && ended.stderr.contains("the runs have seed 7 instead of 9"), "{ended:?}");
        assert_eq!(last_command(&ended.stderr), "labctl run all");
    }
    let ended = lab.run(&["run", "all"]);
    let expected = "labctl: experiments.toml was edited, so the earlier results (seed 7 instead of 9) were archived in \
                    data/aside.1";
    assert_eq!(ended.stderr.lines().skip(1).collect::<Vec<_>>(), [expected]);
    assert_eq!(lab.run(&["check-consistency"]).stderr, "");
}

#[test]
fn a_simulation_differs_from_a_file_that_names_real_nodes() {
    let lab = lab();
    messages(&lab, "labctl run all");
    lab.edit("experiments.toml", |text| text.replace("backend = \"sim\"", "backend = \"compose\""));
    for script in ["", "rm -r data/W2; "] {
        let ended = lab.shell(&format!("{script}labctl check-consistency"));
        assert!(ended.stderr.contains("the runs have backend sim instead of compose"), "{ended:?}");
        assert_eq!(last_command(&ended.stderr), "labctl run all");
    }
}

#[test]
fn a_removed_quorum_is_archived_but_one_from_the_command_line_stays() {
    let lab = lab();
    messages(&lab, "labctl run all --rounds 2 --no-report; labctl run 0");
    lab.edit("experiments.toml", |text| text.replace("# quorums = [1, 2, 3, 4, 5]", "quorums = [2]"));
    let difference = "quorums = [1, 2] instead of [2]";
    for ended in ["check-consistency", "run 2 --no-report"].map(|command| lab.shell(&format!("labctl {command}"))) {
        assert!(ended.code == Some(0) && ended.stderr.contains(difference), "{ended:?}");
        assert_eq!(last_command(&ended.stderr), "labctl run all");
    }
    let notice = format!("was edited, so the earlier results ({difference}) were archived in data/aside.1\n");
    assert!(messages(&lab, "labctl run all").ends_with(&notice));
    for (run, is_archived) in [("W0", false), ("W1", true), ("W2", false), ("rounds/2/W1", true)] {
        let places = ["data", "data/aside.1"].map(|folder| lab.path(folder).join(run).exists());
        assert_eq!(places, [!is_archived, is_archived], "{run}");
    }
}

#[test]
fn a_run_that_the_last_round_lacks_is_named() {
    let lab = lab();
    messages(&lab, "labctl run all --rounds 2");
    let ended = lab.shell("rm -r data/rounds/2/W2; labctl check-consistency");
    assert!(ended.code == Some(0) && ended.stderr.contains("lacks runs of round 2"), "{ended:?}");
    assert_eq!(last_command(&ended.stderr), "labctl run all --rounds 2 --resume");
    assert_eq!(last_command(&messages(&lab, "labctl run 1 --seed 9")), "labctl run all --rounds 2");

    // The file's lab has no second round here.
    messages(&lab, "labctl run all");
    assert!(!messages(&lab, "labctl run 0 --rounds 2").contains("lacks"));
}

#[test]
fn more_than_five_followers_get_the_setting_for_every_quorum() {
    let lab = lab();
    assert_eq!(messages(&lab, "labctl run --dry-run --followers 7"), "");
    lab.edit("experiments.toml", |text| text.replace("followers = 2", "followers = 7"));
    for command in ["labctl run --dry-run", "labctl run --dry-run --keys 2"] {
        assert!(messages(&lab, command).contains("set `quorums = [1, 2, 3, 4, 5, 6, 7]`"), "{command}");
    }
    lab.edit("experiments.toml", |text| text.replace("# quorums", "quorums"));
    assert_eq!(messages(&lab, "labctl run --dry-run"), "");
}

#[test]
fn an_error_in_the_file_comes_last_and_keeps_the_author() {
    let lab = lab();
    lab.ok(&["run", "all"]);
    let page = lab.read("report/report.md");
    lab.edit("experiments.toml", |text| text.replace("\"Your Name\"", "“Your Name”"));
    let ended = lab.shell("labctl report 2>&1");
    let (_, last) = ended.stdout.rsplit_once("\nlabctl: ").unwrap();
    assert!(ended.code == Some(0) && last.contains("because of an error: experiments.toml:"), "{ended:?}");
    assert!(!last.contains("report.html"), "{last}");
    assert!(page.contains("Your Name") && lab.read("report/report.md") == page);

    lab.edit("experiments.toml", |text| text.replace("author = [“", "# author = [“"));
    assert!(lab.ok(&["report"]).contains("The report has no author."));
}

#[test]
fn a_subdirectory_names_the_file_of_its_lab() {
    let lab = lab();
    fs::create_dir_all(lab.path("report/figures")).unwrap();
    for command in ["report", "check-consistency", "run all --backend sim --writes 5 --no-report"] {
        let ended = lab.shell(&format!("cd report/figures && labctl {command}"));
        let named = ended.stderr.ends_with("../../experiments.toml was not used; to use it, run labctl in ../..\n");
        assert!(named && !ended.stderr.contains('`'), "{ended:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_notes_show_the_figures_of_their_own_report() {
    let lab = lab();
    let notes = "![a](./report/quorum_vs_latency_full.png)\n\n![b](report/overtaking.png)\n\n![c](quorum_vs_latency_full.png)\n";
    fs::write(lab.path("report-notes.md"), notes).unwrap();
    fs::write(lab.path("quorum_vs_latency_full.png"), "GIF89a").unwrap();
    for (folder, options) in [("report", "--keys 1"), ("report", "--order version"), ("ci/report", "--seed 9")] {
        let ended = lab.shell(&format!("labctl run all {options} --report {folder}"));
        let first = files(&lab.path(folder));
        let page = lab.read(&format!("{folder}/report.md"));
        assert!(page.contains("![a](quorum_vs_latency_full.png)") && page.contains("![c](../"), "{page}");
        let has_race = lab.path(folder).join("overtaking.png").exists();
        assert_eq!(page.contains("![b](overtaking.png)"), has_race, "{options}");
        assert_eq!(ended.stderr.contains("report-notes.md:3: "), !has_race, "{ended:?}");
        lab.ok(&["report", "--report", folder]);
        assert!(files(&lab.path(folder)) == first, "{options}: a second rendering differs");
    }
}

#[test]
#[ignore = "needs git"]
fn a_commit_has_the_lab_without_archives_or_locks() {
    let shipped = include_str!("../../.gitignore");
    for ignored in [shipped.replace("\n/data/\n/report/*\n", "\n"), String::new()] {
        let lab = lab();
        fs::write(lab.path(".gitignore"), ignored).unwrap();
        let script = "labctl run all --seed 1 && labctl run all && git init -q && git add -A && git ls-files >files \
                      && git checkout-index -a --prefix clone/";
        assert_eq!(lab.shell(script).code, Some(0));
        let listed = lab.read("files");
        assert!(
            lab.path("report/aside.1").exists() && !listed.contains("aside") && !listed.contains("lock"),
            "{listed}"
        );
        let page = lab.read("clone/report/report.md");
        assert!(page.contains("Your Name") && page.contains("](../data/W"));
        for link in page.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next()) {
            assert!(link.contains("://") || lab.path("clone/report").join(link).exists(), "{link}");
        }
    }
}

#[test]
fn a_simulation_beside_a_users_node_is_pointed_to_the_built_in_experiment() {
    let lab = Lab::new("");
    lab.ok(&["init", "--force", "--command", "./node", "--interface", "lab"]);
    let refused = lab.run(&["run", "all", "--backend", "sim"]);
    let command = last_command(&refused.stderr);
    assert_eq!((refused.code, command), (Some(2), "labctl run all -e quorum --backend sim"));
    messages(&lab, command);
    assert!(lab.path("data/quorum/W5").exists() && !lab.path("data/W5").exists());
}
