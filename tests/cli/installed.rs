//! labctl in a folder that has no experiments.toml.

use std::fs;

use crate::lab::Lab;

/// An empty folder.
fn empty() -> Lab {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    lab
}

#[test]
fn run_uses_the_built_in_experiments() {
    let lab = empty();
    let ended = lab.run(&["run", "1", "--backend", "sim", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    let expected = "using the built-in experiments; run `labctl init --lab`";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    assert_eq!(lab.read("data/W1/writes.csv").lines().count(), 101);
    assert!(!lab.path("experiments.toml").exists());
    // The built-in experiments must match those listed with a configuration file.
    let listed = lab.ok(&["run", "--list"]);
    assert!(listed.lines().any(|line| line.starts_with("quorum (default) ")), "{listed}");
    lab.ok(&["init", "--lab"]);
    assert_eq!(lab.read("experiments.toml"), labctl_run::catalog::LAB);
    assert_eq!(lab.ok(&["run", "--list"]), listed);
    let again = lab.run(&["run", "1", "--backend", "sim", "--resume", "--no-report"]);
    assert_eq!(again.code, Some(0), "{}", again.stderr);
    assert!(!again.stderr.contains("built-in experiments"), "{}", again.stderr);
}

#[test]
fn misnamed_or_existing_config_is_not_ignored() {
    let lab = empty();
    fs::write(lab.path("experiment.toml"), "").unwrap();
    let ended = lab.run(&["run", "all"]);
    assert_eq!(ended.code, Some(2), "{}", ended.stderr);
    let expected = "labctl: experiments.toml: no such file, but a similar file exists: rename experiment.toml to \
         experiments.toml, or pass --config experiment.toml\n";
    assert_eq!(ended.stderr, expected);
    let named = lab.run(&["--config", "mine.toml", "run", "all"]);
    assert_eq!(named.code, Some(2), "{}", named.stderr);
    lab.ok(&["init", "--lab"]);
    let again = lab.run(&["init", "--lab"]);
    assert!(again.stderr.contains("experiments.toml already exists"), "{}", again.stderr);
    let both = lab.run(&["init", "--lab", "--force", "--name", "other"]);
    assert!(both.stderr.contains("remove the flags that describe your own system"), "{}", both.stderr);
}
