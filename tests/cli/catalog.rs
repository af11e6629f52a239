//! The built-in experiments.

use labctl_core::config::Config;
use labctl_run::catalog::{self, LAB};
use labctl_run::systems::KINDS;

use crate::lab::{Lab, SMALL};

#[test]
fn the_list_has_one_short_line_per_experiment_with_the_default_first() {
    let list = Lab::new(&format!("{LAB}# My purpose.\n[experiment.a]\n[experiment.b]\n")).ok(&["run", "--list"]);
    let rows: Vec<_> = list.lines().map(|line| line.split_once("  ").unwrap()).map(|(a, b)| (a, b.trim())).collect();
    assert_eq!(rows[0].0, "quorum (default)");
    assert_eq!(rows[1..3], [("a", "My purpose."), ("b", "labnode, 5 followers, 100 writes")]);
    assert_eq!(rows.len(), catalog::config().unwrap().experiments.len() + 2);
    assert!(rows.iter().all(|(_, purpose)| !purpose.is_empty() && !purpose.ends_with("...")), "{list}");
    assert!(list.lines().all(|line| line.len() <= 120), "{list}");
}

#[test]
fn the_users_experiments_and_system_tables_take_precedence() {
    let lab = Lab::new(&format!("{SMALL}[system.redis]\nimage = 'my-redis'\n"));
    let plan = |name| lab.ok(&["run", "all", "--dry-run", "-e", name]);
    assert!(plan("versioned").contains("3 followers"));
    assert!(plan("redis-jitter").contains("my-redis"));
}

#[test]
fn every_built_in_experiment_runs_from_the_starter_file() {
    let names: Vec<String> = catalog::entries().map(|entry| entry.name.to_string()).collect();
    let plan = |config: &str| Lab::new(config).ok(&["run", "all", "--dry-run", "-e", &names.join(",")]);
    assert_eq!(plan(LAB), plan(&catalog::text()));
}

#[test]
fn init_appends_experiments_and_keeps_the_users_text() {
    let original = LAB.trim_end();
    let lab = Lab::new(original);
    assert_eq!(lab.run(&["init", "-e", "partition,qourum"]).code, Some(2));
    assert_eq!(lab.read("experiments.toml"), original);
    lab.ok(&["init", "-e", "partition"]);
    assert!(lab.ok(&["init", "-e", "all"]).contains("kept `partition`"));
    assert!(lab.read("experiments.toml").starts_with(original));
    let copied = Config::read(&lab.path("experiments.toml"), &KINDS).unwrap();
    assert_eq!(copied.experiments, catalog::config().unwrap().experiments);
}

#[test]
fn help_lists_the_commands_of_the_lab_first() {
    let help = Lab::new(LAB).ok(&["help"]);
    let lines = help.split_once("Do the lab:\n").unwrap().1.lines().filter(|line| !line.starts_with("   "));
    let commands: Vec<_> = lines.filter_map(|line| line.split_whitespace().next()).take(3).collect();
    assert_eq!(commands, ["run", "check-consistency", "report"]);
}
