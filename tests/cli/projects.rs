//! The runs of a user's own node record its project, so that a report never depends on the present state of the project.

use std::fs;

use crate::lab::{Lab, copy, files};
use crate::program;

/// A project in `lab4/` whose node is a script. Like a code generator, the script writes a source file at each start.
fn project() -> Lab {
    let lab = Lab::new(&format!(
        r#"default = "mine"
        [experiment.mine]
        system = "mine"
        followers = 2
        quorums = [1, 2]
        backend = "process"
        workload.writes = 3
        network.max_delay_ms = 5
        [system.mine]
        kind = "http"
        preset = "lab"
        settle_quiet_s = 0.1
        start.command = ["sh", "node.sh", {}]"#,
        program::labctl_in_toml()
    ));
    lab.shell("mkdir lab4 && mv experiments.toml lab4");
    fs::write(lab.path("lab4/node.sh"), "echo $$ >>state.js\nexec \"$1\" node\n").unwrap();
    lab
}

/// Runs a script in the project, and returns all of its output. `$1` is the project's absolute path.
#[track_caller]
fn output(lab: &Lab, script: &str, code: i32) -> String {
    let ended = lab.shell_with_paths(&format!("cd lab4 && {script}"), &[&lab.path("lab4")]);
    assert_eq!(ended.code, Some(code), "{script}: {ended:?}");
    ended.stdout + &ended.stderr
}

#[test]
#[ignore = "slow"]
fn runs_of_different_code_are_never_combined_silently() {
    const WARNING: &str = "W = 1 measured an earlier version of `node.sh`. Repeat the experiment with the same options";
    const CHANGED: &str = "the node has changed since it was measured (`node.sh`)";
    let lab = project();
    output(&lab, "labctl run 1,2 --no-report", 0);
    output(&lab, "echo notes >report-notes.md && touch node.sh plot.py && labctl run 1,2 --resume --no-report", 0);
    assert!(!output(&lab, "labctl run 2 --no-report && labctl staleness", 0).contains("plot.py"));

    lab.edit("lab4/node.sh", |script| format!("# fixed\n{script}"));
    for options in ["--no-report", "--dry-run"] {
        let refusal = output(&lab, &format!("labctl run 1,2 --resume {options}"), 2);
        assert!(refusal.contains("W = 1, 2 measured another version of `node.sh`; use `labctl run all`"), "{refusal}");
    }
    assert!(output(&lab, "labctl run 1,2 --resume --rounds 2", 2).contains("use `labctl run all --rounds 2`"));
    for command in ["labctl report", "labctl check-consistency"] {
        let ended = lab.shell(&format!("cd lab4 && {command}"));
        let last = ended.stderr.lines().last().unwrap();
        assert!(ended.code == Some(0) && last.contains(CHANGED) && last.ends_with("run `labctl run all`"), "{ended:?}");
    }
    let earlier = files(&lab.path("lab4/data/W1"));
    let terminal = output(&lab, "labctl run 2 --no-report", 0);
    assert!(terminal.contains("(another version of `node.sh`) were archived in data/aside.2"), "{terminal}");
    assert!(files(&lab.path("lab4/data/aside.2/W1")) == earlier && !lab.path("lab4/data/W1").exists());
    assert!(lab.path("lab4/report/aside.1/report.md").exists() && !lab.path("lab4/report/report.md").exists());

    let repeated = output(&lab, "labctl run 1 --no-report && labctl staleness", 0);
    assert!(!repeated.contains("node.sh") && !lab.path("lab4/data/aside.3").exists(), "{repeated}");
    let archived = output(&lab, "labctl check-consistency --data data/aside.2", 0);
    assert!(!archived.contains("node.sh"), "{archived}");

    // Runs of different code meet only if the user copies them.
    let mixed = output(&lab, "rm -r data/W1 && cp -R data/aside.2/W1 data && labctl report", 0);
    assert!(mixed.contains(CHANGED) && lab.read("lab4/report/report.md").contains(WARNING), "{mixed}");

    // Earlier releases saved no fingerprint.
    for manifest in ["lab4/data/W1/manifest.json", "lab4/data/W2/manifest.json"] {
        lab.forge(manifest, |manifest| manifest.replace("\"project\"", "\"unknown\""));
    }
    assert!(!output(&lab, "echo >>node.sh && labctl run 1 --resume --no-report", 0).contains("node.sh"));
}

#[test]
#[ignore = "slow"]
fn an_edit_stops_the_command_and_the_finished_runs_stay() {
    let lab = project();
    // Through a link that leaves the project, the nodes at W = 2 make the edit while they start.
    output(&lab, "touch ../helper.py && ln -s ../helper.py", 0);
    lab.edit("lab4/node.sh", |script| format!("test $WRITE_QUORUM = 1 || echo edited >helper.py\n{script}"));
    let terminal = output(&lab, "labctl run 1,2 --no-report --resume --jobs 1", 2);
    assert!(terminal.contains("stopped, because `helper.py` changed") && !terminal.contains("{folder}"), "{terminal}");
    assert!(terminal.ends_with("run `labctl run 1,2 --no-report --jobs 1`\n"), "{terminal}");
    assert!(!lab.path("lab4/data/W2").exists());

    let earlier = files(&lab.path("lab4/data/W1"));
    let terminal = output(&lab, "labctl run 2 --no-report", 0);
    assert!(terminal.contains("another version of `helper.py`) were archived in data/aside.1"), "{terminal}");
    assert!(files(&lab.path("lab4/data/aside.1/W1")) == earlier);
}

#[test]
#[ignore = "slow"]
fn rounds_of_different_code_cause_one_warning() {
    let lab = project();
    for (script, warnings) in [
        ("labctl run 1,2 --rounds 2 --no-report && cp -r data earlier", 0),
        ("echo '# fixed' >>node.sh && labctl run 1 --no-report && cp -R earlier/W2 earlier/rounds data", 1),
        // Now only the second round is outdated.
        ("labctl run 2 --no-report && cp -R earlier/rounds data", 1),
        ("labctl run 1,2 --rounds 2 --no-report", 0),
    ] {
        output(&lab, script, 0);
        for command in [
            "labctl check-consistency",
            "labctl advise data",
            "labctl staleness",
            "labctl compare earlier data",
            "labctl compare earlier data --side-by-side",
        ] {
            let text = output(&lab, command, 0);
            for part in ["not made with the same code", "Pass `--rounds 2`"] {
                assert_eq!(text.matches(part).count(), warnings, "{script}; {command}: {text}");
            }
        }
    }
}

#[test]
fn the_nodes_output_is_no_change_and_no_run_is_replaced() {
    let lab = project();
    output(&lab, "labctl run 1,2 --no-report && test ! -e state.js", 0);
    let earlier = files(&lab.path("lab4/data/W2"));
    let repeated = output(&lab, "labctl run 2 --no-report", 0);
    assert!(!repeated.contains("state.js") && !repeated.contains("--before"), "{repeated}");
    assert!(files(&lab.path("lab4/data/aside.1/W2")) == earlier && lab.path("lab4/data/W1").exists());
    assert_eq!(output(&lab, "labctl run 1,2 --resume --no-report", 0).matches("(kept)").count(), 2);
}

#[test]
fn a_new_run_is_kept_if_the_earlier_results_cannot_be_moved() {
    let lab = project();
    output(&lab, "labctl run 1 --no-report", 0);
    let earlier = files(&lab.path("lab4/data/W1"));
    // The plan of the archiving cannot be written.
    let terminal = output(&lab, "mkdir data/.archiving.json && labctl run 1 --no-report", 2);
    assert!(terminal.contains("the new run is kept in data/aside.1"), "{terminal}");
    assert!(files(&lab.path("lab4/data/W1")) == earlier);
    assert!(output(&lab, "labctl check-consistency --data data/aside.1", 4).contains("consistent at W = 1"));
    assert!(output(&lab, "labctl aside", 0).contains("a new run"));
}

#[test]
fn a_declared_order_applies_to_the_saved_runs_of_the_present_sources() {
    let lab = project();
    let order = |script: &str| {
        let terminal = output(&lab, &format!("{script} && labctl report"), 0);
        assert!(!terminal.contains("differs from") && !lab.path("lab4/data/aside.1").exists(), "{terminal}");
        assert!(!lab.path("lab4/report/aside.1").exists());
        let recipe: toml::Table = lab.read("lab4/report/recipe.toml").parse().unwrap();
        let network = &recipe["experiment"]["mine"]["network"];
        format!("{} {}", network["order"].as_str().unwrap(), network["link"].as_str().unwrap())
    };
    assert_eq!(order("labctl run 1 --no-report && labctl run 2 --link ordered --no-report"), "arrival ordered");
    lab.edit("lab4/experiments.toml", |config| config.replace("network.", "network.order = 'version'\nnetwork."));
    assert_eq!(order("labctl run 1,2 --resume --no-report"), "version ordered");
    assert_eq!(order("echo '# fixed' >>node.sh"), "arrival ordered");
}

#[test]
#[ignore = "slow"]
fn a_report_is_the_same_in_any_directory_and_environment() {
    let lab = project();
    output(&lab, "labctl run 1,2", 0);
    let original = files(&lab.path("lab4/report"));
    assert!(lab.read("lab4/report/report.md").contains("Project `lab4`"));
    copy(&lab.path("lab4/data"), &lab.path("Downloads/data"));
    output(&lab, "cd ../Downloads && export TZ=Asia/Tokyo LANG=de_DE.UTF-8 COLUMNS=40 HOME=/ && labctl report", 0);
    assert!(files(&lab.path("Downloads/report")) == original);

    // With the same options, the working directory makes no difference either.
    let report = r#"labctl report --data "$1/data" --report "$1/again""#;
    output(&lab, report, 0);
    let from_the_project = files(&lab.path("lab4/again"));
    output(&lab, &format!("rm -r again && cd .. && {report}"), 0);
    assert!(files(&lab.path("lab4/again")) == from_the_project);
}

#[test]
fn a_node_in_a_subdirectory_keeps_the_projects_name_and_its_place_in_the_recipe() {
    let lab = project();
    lab.edit("lab4/experiments.toml", |config| format!("{config}\nrelative_to = 'app'"));
    output(
        &lab,
        "mkdir app && mv node.sh app && labctl run 1,2 --no-report && rm experiments.toml && labctl report",
        0,
    );
    assert!(lab.read("lab4/report/report.md").contains("Project `lab4`"));
    assert!(lab.read("lab4/report/recipe.toml").contains("relative_to = \"../app\""));
}

#[test]
fn an_edit_of_the_settings_is_noticed_only_where_the_runs_were_made() {
    let lab = project();
    output(&lab, "echo TOKEN=a >.env && touch unused.py && labctl run 1,2 --no-report && cp -R . ../clone", 0);
    let hash = labctl_core::model::sha256(b"TOKEN=a\n");
    assert_eq!(output(&lab, &format!("grep -rl {hash} . && cat .labctl/.gitignore"), 0), "./.labctl/record.json\n*\n");
    let refusal = output(&lab, "cd ../clone && rm -r .labctl && labctl run 1,2 --resume --dry-run", 2);
    assert!(refusal.contains("`.env`") && refusal.contains("not recorded in .labctl"), "{refusal}");
    let clone = output(&lab, "cd ../clone && rm .env unused.py && labctl check-consistency", 0);
    assert!(!clone.contains("changed"), "{clone}");

    let refusal = output(&lab, "echo TOKEN=b >.env && rm unused.py && labctl run 1,2 --resume --no-report", 2);
    assert!(refusal.contains("another version of `.env`, `unused.py`"), "{refusal}");
    assert!(output(&lab, "labctl check-consistency", 0).contains("since it was measured (`.env`, `unused.py`)"));
    assert!(output(&lab, "labctl run 1 --no-report", 0).contains("--before data/aside.1"));
    output(&lab, "rm -r .labctl && labctl report --before data/aside.1", 4);
    assert!(lab.read("lab4/report/report.md").contains("another version of `.env` and `unused.py`"));
}

#[test]
fn a_grade_is_of_the_built_in_node_only_if_the_user_chose_it() {
    let lab = Lab::new("default = 'lab'\n[experiment.lab]");
    for (command, code, text) in [
        ("labctl conformance", 0, "note: this is the grade of labctl's built-in node"),
        (
            "mv experiments.toml app.py && labctl conformance quorum",
            0,
            "note: this is the grade of labctl's built-in node",
        ),
        ("labctl conformance", 2, "labctl init --command"),
        ("labctl conformance --mapping typo.toml", 2, "--mapping typo.toml: no such file or system"),
    ] {
        let ended = lab.shell(&format!("{command} --backend process --only unknown-key 2>&1"));
        assert!(ended.code == Some(code) && ended.stdout.contains(text), "{ended:?}");
    }
}

#[test]
fn a_run_does_not_measure_the_built_in_node_beside_the_users_code() {
    const LAB: &str = "services: {leader: {build: .}, follower1: {build: .}}";
    for (files, advice) in [
        (
            &[("src/compose.yml", "services: {master: {image: kv}, replica1: {image: kv}}")][..],
            Some("there is compose.yml"),
        ),
        (&[("src/a/compose.yml", LAB), ("src/b/compose.yml", LAB)], Some("init --compose b/compose.yml`")),
        (&[("experiments.toml", "[system.mine]\nkind = 'http'")], Some("run labctl in ..")),
        (&[("src/compose.yml", "services: {web: {build: .}, db-primary: {image: postgres}}")], Some("init --lab`")),
        (&[("src/a/node.py", "")], Some("there is a/node.py")),
        (&[("node.py", ""), (".git", "")], Some("there is ../node.py")),
        (&[("node.py", ""), ("src/notes.md", "")], None),
        (&[], None),
    ] {
        let lab = Lab::new("default = 'lab'\n[experiment.lab]");
        lab.shell("mkdir -p src/a src/b");
        files.iter().for_each(|(name, text)| fs::write(lab.path(name), text).unwrap());
        let ended = lab.shell("cd src && labctl run all --dry-run");
        assert_eq!(ended.code, Some(if advice.is_some() { 2 } else { 0 }), "{ended:?}");
        assert!(
            advice.is_none_or(|advice| ended.stderr.contains(advice) && ended.stderr.contains("run all -e quorum`")),
            "{ended:?}"
        );
        for flags in ["-e quorum", "--backend sim"] {
            assert_eq!(lab.shell(&format!("cd src && labctl run all --dry-run {flags}")).code, Some(0), "{flags}");
        }
    }
}

#[test]
fn a_named_leader_selects_the_compose_file_that_has_it() {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    fs::create_dir(lab.path("old")).unwrap();
    fs::write(lab.path("compose.yml"), "services: {alpha: {build: .}, leader: {build: .}, beta1: {build: .}}").unwrap();
    fs::write(lab.path("old/compose.yml"), "services: {leader: {build: .}, follower1: {build: .}}").unwrap();
    for (leader, file) in [("alpha", " compose.yml"), ("leader", " old/compose.yml")] {
        let ended = lab.shell(&format!("DOCKER_HOST=unix://$PWD/no-engine labctl init --leader-service {leader}"));
        assert!(ended.stderr.contains(&format!("{file} needs Docker")), "{ended:?}");
    }
}
