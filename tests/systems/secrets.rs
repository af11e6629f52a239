//! Masking hides every spelling of a value, and never changes a result. `LABCTL_SECRET_CASES` sets the number of cases.

use std::fs;

use labctl_core::model::named_stream;
use labctl_test_support::lab::{Ended, Lab, files};
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};
use rand::RngExt as _;

/// A value whose random words survive any escaping, so that a leak can be found without knowing its spelling.
struct Value {
    text: String,
    words: Vec<String>,
}

impl Value {
    fn draw(seed: u64, name: &str, awkward: &str) -> Self {
        let mut rng = named_stream(seed, name);
        let awkward: Vec<char> = awkward.chars().collect();
        let words: Vec<String> = (0..3).map(|_| format!("Q{:05X}", rng.random_range(0..1 << 20))).collect();
        let mut text = words[0].clone();
        for word in &words[1..] {
            for _ in 0..rng.random_range(1..4) {
                text.push(awkward[rng.random_range(0..awkward.len())]);
            }
            text.push_str(word);
        }
        Self { text, words }
    }

    fn assert_hidden(&self, lab: &Lab, ended: &Ended) {
        let mut outputs = files(&lab.path("out"));
        outputs.push(("the terminal".into(), format!("{}{}", ended.stdout, ended.stderr).into_bytes()));
        for (name, content) in outputs {
            let content = String::from_utf8_lossy(&content);
            let leak = content.lines().find(|line| self.words.iter().any(|word| line.contains(word)));
            assert_eq!(leak, None, "{:?} in {}", self.text, name.display());
        }
    }
}

/// The mapping uses the prefix in a URL, a variable and two filters.
fn lab(token: &str, prefix: &str, prefix_in_url: &str, padding: u64) -> Lab {
    let [token, header] = [token.to_owned(), format!("Bearer {token}")].map(serde_json::Value::from);
    let lab = Lab::new(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 1
quorums = [1]
seed = 1
backend = "process"
network = {{ max_delay_ms = 0, global_request_timeout_s = 60 }}
workload = {{ writes = 24, concurrency = 1, keys = 3 }}
[system.mine]
kind = "http"
preset = "lab"
settle_quiet_s = 0.1
start.command = ["python3", "node.py"]
start.start_limit_s = 120
environment = {{ API_TOKEN = {token}, PREFIX = "{prefix}", PADDING = "{padding}" }}
read.request = "GET /kv/{prefix_in_url}{{key}}"
dump.entries = "to_entries[] | .key |= ltrimstr(\"{prefix}\")"
[system.mine.write]
request = "PUT /kv/{prefix_in_url}{{key}}"
headers = {{ authorization = {header}, x-write-id = "{{write}}" }}
ok = ".status == \"{prefix}\""
"#
    ));
    fs::write(lab.path("node.py"), include_str!("echo_node.py")).unwrap();
    lab
}

fn run(lab: &Lab, variables: &[(&str, &str)], arguments: &str) -> Ended {
    let arguments: Vec<&str> = arguments.split(' ').collect();
    lab.command(&arguments).envs(variables.iter().copied()).output().unwrap().into()
}

/// Everything that a run has measured, apart from its times.
fn results(lab: &Lab) -> impl PartialEq + std::fmt::Debug {
    let writes = ["key", "outcome", "http_status"].map(|name| column(&lab.read("out/W1/writes.csv"), name));
    let run_token = json(lab, "out/W1/manifest.json")["run_token"].to_string();
    let dumps = ["leader", "f1"].map(|node| json(lab, &format!("out/W1/{node}.json"))["store"].to_string());
    (writes, dumps.map(|dump| dump.replace(run_token.trim_matches('"'), "")))
}

#[test]
#[ignore = "needs python"]
fn values_are_hidden_in_all_output_and_do_not_change_the_results() {
    require::python();
    for seed in 0..std::env::var("LABCTL_SECRET_CASES").map_or(2, |cases| cases.parse().unwrap()) {
        let token = Value::draw(seed, "token", "/+=\"'\\ &<>%$`{}#?,;:éß日😀");
        let prefix = Value::draw(seed, "prefix", "-_./+= &%'é日");
        let padding = named_stream(seed, "padding").random_range(150..200) * (seed % 2);

        let from_environment = lab("{env:API_TOKEN}", "{env:PREFIX}", "{env:PREFIX}", padding);
        let variables = [("API_TOKEN", token.text.as_str()), ("PREFIX", prefix.text.as_str())];
        for (arguments, code, masked) in [
            ("run 1 --data out --report out/report", 0, "12 ok"),
            ("conformance --only read-after-write --write markdown=out/a.md --write json=out/a.json", 1, "***"),
        ] {
            let ended = run(&from_environment, &variables, arguments);
            assert!(ended.code == Some(code) && ended.stdout.contains(masked), "seed {seed}: {ended:?}");
            token.assert_hidden(&from_environment, &ended);
            prefix.assert_hidden(&from_environment, &ended);
        }
        assert!(from_environment.read("out/W1/logs/leader.log").contains("***"));

        let encoded: String = prefix.text.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let written = lab(&token.text.replace('{', "{{").replace('}', "}}"), &prefix.text, &encoded, padding);
        let ended = run(&written, &[], "run 1 --data out --no-report");
        token.assert_hidden(&written, &ended);
        assert_eq!(results(&from_environment), results(&written), "seed {seed}");
    }
}

#[test]
#[ignore = "needs python"]
fn a_changed_variable_is_a_changed_experiment_unless_it_is_a_credential() {
    require::python();
    let lab = lab("{env:API_TOKEN}", "{env:PREFIX}", "{env:PREFIX}", 0);
    for (token, prefix, is_changed) in [("one", "alpha", false), ("two", "alpha", false), ("two", "beta", true)] {
        let ended = run(&lab, &[("API_TOKEN", token), ("PREFIX", prefix)], "run 1 --writes 2 --no-report");
        assert_eq!(ended.stderr.contains("another version of `{env:PREFIX}`"), is_changed, "{ended:?}");
    }
    assert!(final_values(&lab, 1, "leader").contains_key("k0"));
    assert!(!lab.read("data/W1/manifest.json").contains("beta"));
    lab.ok(&["report"]);
    lab.ok(&["validate", "--config", "report/recipe.toml"]);
}
