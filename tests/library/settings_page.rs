//! docs/settings.md: every setting of an experiment, from the code.

#![expect(clippy::expect_used, reason = "a test may panic")]

use std::path::Path;

use serde::Serialize;
use serde_json::Value;

use labctl::config::parse;
use labctl::config::{Expect, Experiment, FollowerNetwork, Network, Reads, Workload};
use labctl::systems::KINDS;

const HEAD: &str = "# Settings

Every key of an experiment, what it must be, and what it is if you leave it out. What an experiment says is checked as a whole: `labctl
validate` names each mistake with its line. [The lab](lab.md) has an example, [faults](faults.md) those of `[[experiment.NAME.fault]]`.
Settings of a system stand on its page.
";

/// What is said of a value that is wrong for every setting. `None` of what follows from other keys.
fn accepted(table: &str, key: &str) -> Option<String> {
    let input = format!("schema = 1\ndefault = \"a\"\n[experiment.a{table}]\n{key} = -0.5\n");
    let problems = parse(&input, &|_| Err(std::io::ErrorKind::NotFound.into()), &KINDS).expect_err(&input);
    let told = problems.iter().find_map(|problem| problem.message.split_once(&format!("{key} must be ")));
    let (_, rest) = told?;
    Some(rest.split(", not -0.5").next().unwrap_or(rest).to_owned())
}

/// A default that the code names, such as `CatchUp::Off`, as a file has it.
fn in_toml(code: &str) -> String {
    match code.rsplit("::").next().unwrap_or(code) {
        "None" | "default()" | "new()" => String::new(),
        "ZERO" => "`0`".to_owned(),
        "false" => "`false`".to_owned(),
        name if name.chars().all(char::is_alphanumeric) => format!("`\"{}\"`", name.to_lowercase()),
        _ => String::new(),
    }
}

fn section<T: Default + Serialize>(table: &str, help: Vec<(&'static str, String, &'static str)>) -> String {
    let defaults = serde_json::to_value(T::default()).expect("settings are JSON");
    let mut text =
        format!("\n## `[experiment.NAME{table}]`\n\n| key | meaning | must be | default |\n|---|---|---|---|\n");
    for (key, help, code) in help {
        let Some(accepted) = accepted(&table.replace(".fI", ".f1"), key) else { continue };
        let default = match defaults.get(key) {
            // A table has its own section.
            Some(Value::Object(_) | Value::Null) => String::new(),
            Some(value) => format!("`{value}`"),
            // Manifests leave it out.
            None => in_toml(code),
        };
        let help = help.trim().trim_end_matches('.').replace("`None`:", "Left out:").replace('|', "\\|");
        let accepted = accepted.replace("experiment.a", "experiment.NAME");
        text += &format!("| `{key}` | {help} | {} | {default} |\n", accepted.replace('|', "\\|"));
    }
    text
}

#[test]
fn the_page_of_settings_is_that_of_the_code() {
    let page = [
        HEAD.to_owned(),
        section::<Experiment>("", Experiment::help()),
        section::<Network>(".network", Network::help()),
        section::<FollowerNetwork>(".network.follower.fI", FollowerNetwork::help()),
        section::<Workload>(".workload", Workload::help()),
        section::<Reads>(".reads", Reads::help()),
        section::<Expect>(".expect", Expect::help()),
    ]
    .concat();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/settings.md");
    if std::env::var_os("UPDATE_SETTINGS").is_some() {
        std::fs::write(&path, &page).expect("docs/settings.md can be written");
    }
    let committed = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(committed == page, "docs/settings.md is stale: run this with UPDATE_SETTINGS=1 and read the difference");
}
