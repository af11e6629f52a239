//! The help text, completions, and hints for common mistakes.

use labctl::commands::definition;

use crate::lab::{Lab, SMALL};

#[test]
fn the_help_lists_every_public_command_once_with_the_lab_first() {
    let help = Lab::new(SMALL).ok(&["--help"]);
    assert!(help.contains("\n\nDo the lab:\n  run "), "{help}");
    for command in definition().get_subcommands() {
        let listed = help.matches(&format!("\n  {} ", command.get_name())).count();
        assert_eq!(listed, usize::from(!command.is_hide_set()), "{}: {help}", command.get_name());
    }
    assert!(help.contains("--config <FILE>") && help.contains("Exit status:"), "{help}");
    assert!(help.contains("A failed integration test makes `run` exit with 1"), "{help}");
}

#[test]
fn bash_completes_public_commands_and_known_values() {
    let lab = Lab::new(SMALL);
    std::fs::write(lab.path("completion"), lab.ok(&["completions", "bash"])).unwrap();
    for (words, offered, omitted) in [
        ("", "check-consistency", "supervise"),
        ("run", "all", "experiments.toml"),
        ("run -e", "versioned", "experiments.toml"),
        ("advise --store", "postgres", "experiments.toml"),
        ("report --config", "experiments.toml", "versioned"),
    ] {
        let script = format!(
            r#". ./completion; COMP_WORDS=(labctl {words} ""); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1));
            _labctl labctl "" "${{COMP_WORDS[COMP_CWORD - 1]}}"; echo "${{COMPREPLY[@]}}""#
        );
        let printed = lab.shell(&format!("bash -c '{script}'")).stdout;
        let candidates: Vec<&str> = printed.split_whitespace().collect();
        assert!(candidates.contains(&offered) && !candidates.contains(&omitted), "{words}: {printed}");
    }
}

#[test]
fn an_experiment_in_place_of_the_quorums_gets_a_hint() {
    let ended = Lab::new(SMALL).run(&["run", "versioned"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("pass `-e versioned`"), "{}", ended.stderr);
}

#[test]
fn the_list_of_experiments_is_available_as_json() {
    let list: serde_json::Value =
        serde_json::from_str(&Lab::new(SMALL).ok(&["run", "--list", "--format", "json"])).unwrap();
    assert_eq!(
        (&list[0]["name"], &list[0]["default"], &list[1]["default"]),
        (&"small".into(), &true.into(), &false.into())
    );
}

#[test]
fn a_grade_needs_all_quorums_and_real_nodes() {
    let lab = Lab::new(SMALL);
    for (arguments, expected) in [("1 --grade", "pass `all`"), ("all --grade --backend sim", "is simulated")] {
        let ended = lab.shell(&format!("labctl run {arguments}"));
        assert!(ended.code == Some(2) && ended.stderr.contains(expected), "{ended:?}");
    }
    assert!(lab.ok(&["run", "all", "--grade", "--dry-run"]).contains("checks of `labctl conformance`"));
    assert!(!lab.path("data").exists());
}
