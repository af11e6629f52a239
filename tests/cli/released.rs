//! Compatibility with earlier releases. `tests/released` contains the commands and data of 4139a31, and its
//! subdirectories that are named after a commit contain the additions of that release: `d888df5c` is 0.2.0, `9f5a7c8d` is
//! 0.3.0, `d230210e` is 0.4.0, `eaa73efe` is 0.5.0, `fda93041` is 0.5.1, `4815bd4b` is 0.5.2, `d3793ed3` is 0.5.3,
//! `8d39a5a8` is 0.5.4, `3ca2e2cc` is 0.5.5, `5e4ea658` is 0.5.6, `796527b4` is 0.5.7, `35cb2215` is 0.5.8,
//! `fb77d306` is 0.5.9, `1a40e94c` is 0.5.10, `8e7dab1a` is 0.5.11, `6533f8b0` is 0.5.12, `a7671dea` is 0.5.13,
//! `b9f4bca7` is 0.5.14, `bba31373` is 0.5.15, `0271917d` is 0.5.16, `4e3eed62` is 0.5.17, `dcf6fddd` is 0.5.18,
//! `b5459a63` is 0.5.19, and `28954c00` is 0.6.0. These files are never regenerated.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use labctl::commands::definition;
use labctl_core::config::{Config, Marking};
use labctl_core::data::{DataFolder, config_sha256};
use labctl_core::model::sha256;
use labctl_run::systems::KINDS;
use serde_json::Value;

use crate::lab::{Lab, copy, files};

fn released(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}

/// The lines of a list to which each release since ea6f5abe has added.
fn recorded(list: &str) -> String {
    ["ea6f5abe", "d888df5c", "9f5a7c8d", "28954c00"]
        .map(|release| fs::read_to_string(released(release).join(list)).unwrap())
        .concat()
}

#[test]
fn every_command_and_flag_is_accepted() {
    let commands = ["commands", "3f7e86c0/commands"].map(|file| fs::read_to_string(released(file)).unwrap());
    for line in commands.concat().lines() {
        // Arguments that contain a space are quoted.
        let words = line.split('"').enumerate().flat_map(|(at, part)| match at % 2 {
            0 => part.split_whitespace().collect(),
            _ => vec![part],
        });
        assert_eq!(
            definition().try_get_matches_from(words).map(drop).map_err(|error| error.to_string()),
            Ok(()),
            "{line}"
        );
    }
}

#[test]
fn configuration_hashes_are_unchanged() {
    let config = Config::read(&released("experiments.toml"), &KINDS).unwrap();
    let known = fs::read_to_string(released("configurations")).unwrap();
    for line in known.lines() {
        let (experiment, sha256) = line.rsplit_once(' ').unwrap();
        let (name, backend) = experiment.split_once(' ').unwrap();
        let mut experiment = config.experiments[&name.parse().unwrap()].clone();
        experiment.backend = serde_json::from_value(backend.into()).unwrap();
        assert_eq!(config_sha256(&experiment).unwrap(), sha256, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn data_of_every_release_is_checked_reported_and_compared() {
    for (schema, config, codes) in [
        ("schema-1", "experiments.toml", [0, 1]),
        ("schema-2", "experiments.toml", [0, 1]),
        // This is one of an experiment's five runs, so the data is incomplete.
        ("d888df5c/data", "experiments.toml", [0, 4]),
        ("9f5a7c8d/data", "9f5a7c8d/experiments.toml", [0, 1]),
        ("d230210e/data", "d230210e/experiments.toml", [0, 1]),
        ("eaa73efe/subs/anna/lab4/data", "eaa73efe/subs/anna/lab4/experiments.toml", [0, 1]),
        ("fda93041/subs/anna/lab4/data", "fda93041/subs/anna/lab4/experiments.toml", [0, 1]),
        ("4815bd4b/lab/data", "4815bd4b/lab/experiments.toml", [0, 1]),
        ("d3793ed3/lab/data", "d3793ed3/lab/experiments.toml", [0, 1]),
        ("8d39a5a8/lab/data", "8d39a5a8/lab/experiments.toml", [0, 1]),
        ("3ca2e2cc/lab/data", "3ca2e2cc/lab/experiments.toml", [0, 1]),
        ("5e4ea658/lab/data", "5e4ea658/lab/experiments.toml", [0, 1]),
        ("796527b4/lab/data", "796527b4/lab/experiments.toml", [0, 1]),
        ("35cb2215/lab/data", "35cb2215/lab/experiments.toml", [0, 1]),
        ("fb77d306/lab/data", "fb77d306/lab/experiments.toml", [0, 1]),
        ("1a40e94c/lab/data", "1a40e94c/lab/experiments.toml", [0, 1]),
        ("8e7dab1a/lab/data", "8e7dab1a/lab/experiments.toml", [0, 1]),
        ("6533f8b0/lab/data", "6533f8b0/lab/experiments.toml", [0, 1]),
        ("a7671dea/lab/data", "a7671dea/lab/experiments.toml", [0, 1]),
        ("b9f4bca7/lab/data", "b9f4bca7/lab/experiments.toml", [0, 1]),
        ("bba31373/lab/data", "bba31373/lab/experiments.toml", [0, 1]),
        ("0271917d/lab/data", "0271917d/lab/experiments.toml", [0, 1]),
        ("4e3eed62/lab/data", "4e3eed62/lab/experiments.toml", [0, 1]),
        ("dcf6fddd/lab/data", "dcf6fddd/lab/experiments.toml", [0, 1]),
        ("b5459a63/lab/data", "b5459a63/lab/experiments.toml", [0, 1]),
        ("28954c00/lab/data", "28954c00/lab/experiments.toml", [0, 1]),
        ("28954c00/subs/anna/lab4/data", "28954c00/subs/anna/lab4/experiments.toml", [0, 1]),
    ] {
        let lab = Lab::new(&fs::read_to_string(released(config)).unwrap());
        copy(&released(schema), &lab.path("data"));
        let before = files(&lab.path("data"));
        for command in [&["check-consistency"][..], &["report"], &["staleness"], &["compare", "data", "data"]] {
            let ended = lab.run(command);
            assert!(codes.map(Some).contains(&ended.code), "{schema}: {command:?}: {}", ended.stderr);
        }
        for file in ["report.html", "report.md", "summary.csv", "summary.json", "quorum_vs_latency_full.png"] {
            assert!(lab.path(&format!("report/{file}")).is_file(), "{schema}: {file}");
        }
        assert_eq!(files(&lab.path("data")), before, "{schema}");
    }
}

#[test]
fn data_of_every_release_is_unchanged_even_in_another_format() {
    let lab = Lab::new("");
    let mut checked = 0;
    for release in fs::read_dir(released("")).unwrap().map(|entry| entry.unwrap().path()) {
        for data in
            ["lab/data", "subs/anna/lab4/data"].map(|name| release.join(name)).iter().filter(|data| data.exists())
        {
            let folder = DataFolder::at(lab.path(&checked.to_string()));
            copy(data, folder.path());
            assert_eq!(folder.changed_files(), Vec::<PathBuf>::new(), "{data:?}");
            for (name, bytes) in files(data).iter().filter(|(name, _)| !name.ends_with(".checksums")) {
                let json = serde_json::from_slice::<Value>(bytes).map(|value| value.to_string().into_bytes());
                fs::write(folder.path().join(name), json.unwrap_or(["\u{feff}".as_bytes(), bytes].concat())).unwrap();
            }
            assert_eq!(folder.changed_files(), Vec::<PathBuf>::new(), "{data:?}");
            checked += 1;
        }
    }
    assert!(checked >= 20);
}

#[test]
fn a_lab_of_4815bd4b_keeps_its_backend_and_its_flags() {
    let lab = Lab::new("");
    copy(&released("4815bd4b/lab"), &lab.path(""));
    let continued = lab.run(&["run", "2", "--seed", "8", "--no-report"]);
    assert!(continued.code == Some(0) && continued.stderr.contains("backend process"), "{continued:?}");
    assert!(continued.stderr.ends_with("run `labctl run all --seed 8`\n"), "{continued:?}");
}

#[test]
fn a_lab_of_28954c00_resumes_and_keeps_its_comparison_and_its_grade() {
    let lab = Lab::new("");
    copy(&released("28954c00/lab"), &lab.path(""));
    let before = files(&lab.path("data"));
    lab.ok(&["run", "all", "--resume"]);
    assert_eq!(files(&lab.path("data")), before);
    assert!(lab.read("report/report.md").contains("Before and after"));

    let own = Lab::new("");
    copy(&released("28954c00/subs/anna/lab4"), &own.path(""));
    own.ok(&["report"]);
    assert!(own.read("report/report.md").contains("92 of 100"));
}

#[test]
fn columns_and_fields_of_4139a31_are_kept() {
    let lab = Lab::new(&fs::read_to_string(released("experiments.toml")).unwrap());
    lab.ok(&["run", "1,3", "--backend", "sim"]);
    let header = |text: &str| text.lines().next().unwrap().to_owned();
    for file in ["writes.csv", "replication.csv", "arrivals.csv"] {
        let then = header(&fs::read_to_string(released("schema-2/W1").join(file)).unwrap());
        let now = header(&lab.read(&format!("data/W1/{file}")));
        assert!(now.starts_with(&then), "{file}: {now}, then {then}");
    }
    let summary = header(&lab.read("report/summary.csv"));
    let columns = "quorum,n,failed,unknown,mean_ms,median_ms,p95_ms,p99_ms,predicted_mean_ms,predicted_median_ms,predicted_p95_ms,\
                   predicted_p99_ms,overhead_p50_ms,overhead_p99_ms,behind_at_last_ack,diverged,wall_s,writes_in_gaps";
    assert!(summary.starts_with(columns), "{summary}");
    let json: Value = serde_json::from_str(&lab.read("report/summary.json")).unwrap();
    assert!(json["schema"].is_number() && json["warnings"].is_array());
    for run in json["runs"].as_array().unwrap() {
        for column in columns.split(',') {
            assert!(run["summary"].get(column).is_some(), "summary.{column}");
        }
        for field in ["n", "failed", "unknown", "mean", "median", "p95", "p99", "min_ms", "max_ms", "predicted"] {
            assert!(run["latency"].get(field).is_some(), "latency.{field}");
        }
        for field in ["verdict", "at_last_ack", "settled"] {
            assert!(run["consistency"].get(field).is_some(), "consistency.{field}");
        }
        assert!(run["manifest"]["config_sha256"].is_string());
    }
}

/// Collects the path of every field under `value`, such as `$.runs[].quorum`.
fn collect_fields(value: &Value, path: &str, fields: &mut BTreeSet<String>) {
    fields.insert(path.to_owned());
    match value {
        Value::Object(object) => {
            object.iter().for_each(|(key, child)| collect_fields(child, &format!("{path}.{key}"), fields))
        }
        Value::Array(items) => items.iter().for_each(|item| collect_fields(item, &format!("{path}[]"), fields)),
        _ => {}
    }
}

/// Each paragraph of `fields` starts with a command or a file name. Its other lines give the path of a JSON object and
/// that object's fields, or `$` and the columns of a CSV file.
fn assert_fields_are_kept(release: &str) {
    let lab = Lab::new(&fs::read_to_string(released(release).join("experiments.toml")).unwrap());
    let mut missing = Vec::new();
    for paragraph in fs::read_to_string(released(release).join("fields")).unwrap().split("\n\n") {
        let (source, expected) = paragraph.split_once('\n').unwrap();
        let output = match source.strip_prefix("labctl ") {
            Some(args) => lab.run(&args.split(' ').collect::<Vec<_>>()).stdout,
            None => lab.read(source),
        };
        if source.ends_with(".csv") {
            let columns = expected.trim_start_matches("$ ").trim_end().replace(' ', ",");
            let header = output.lines().next().unwrap();
            assert!(format!("{header},").starts_with(&format!("{columns},")), "{source}: {header}");
            continue;
        }
        let mut fields = BTreeSet::new();
        collect_fields(&serde_json::from_str(&output).unwrap(), "$", &mut fields);
        for (object, names) in expected.lines().map(|line| line.split_once(' ').unwrap()) {
            let paths = names.split(' ').map(|name| format!("{object}.{name}"));
            missing.extend(paths.filter(|path| !fields.contains(path)).map(|path| format!("{source}: {path}")));
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
#[ignore = "slow"]
fn columns_and_fields_of_3f7e86c0_are_kept() {
    assert_fields_are_kept("3f7e86c0");
}

#[test]
fn columns_and_fields_of_ea6f5abe_are_kept() {
    assert_fields_are_kept("ea6f5abe");
}

#[test]
fn columns_and_fields_of_9f5a7c8d_are_kept() {
    assert_fields_are_kept("9f5a7c8d");
}

#[test]
fn columns_and_fields_of_d230210e_are_kept() {
    assert_fields_are_kept("d230210e");
}

#[test]
fn a_measurement_of_patroni_by_9f5a7c8d_is_assessed() {
    let printed = Lab::new("").ok(&["advise", released("9f5a7c8d/patroni").to_str().unwrap(), "--survive", "1"]);
    assert!(printed.starts_with("The current setting (W=1) meets your limits."), "{printed}");
}

/// Each line of `options` has a command, an option, and the option's short form, default and accepted values.
#[test]
fn options_keep_their_defaults_and_values() {
    let mut labctl = definition();
    labctl.build();
    for line in recorded("options").lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let mut options = labctl.find_subcommand(words[0]).unwrap().get_arguments();
        let option = options.find(|option| option.get_long() == Some(words[1])).ok_or(line).unwrap();
        let mut facts: Vec<String> = option.get_short().iter().map(|short| format!("short={short}")).collect();
        facts.extend(option.get_default_values().iter().map(|value| format!("default={}", value.display())));
        facts.extend(option.get_possible_values().iter().map(|value| format!("value={}", value.get_name())));
        assert!(words[2..].iter().all(|word| facts.iter().any(|fact| fact == word)), "{line}, but now {facts:?}");
    }
}

/// The recorded hash covers every default of an experiment and of its system, and also its credentials.
#[test]
fn settings_keep_their_defaults() {
    let config = Config::read(&released("ea6f5abe/defaults.toml"), &KINDS).unwrap();
    let hashes = config
        .experiments
        .iter()
        .map(|(name, settings)| format!("{name} {}\n", sha256(&serde_json::to_vec(settings).unwrap())));
    assert_eq!(hashes.collect::<String>(), fs::read_to_string(released("ea6f5abe/configurations")).unwrap());
}

#[test]
fn checks_keep_their_default_points() {
    for line in fs::read_to_string(released("ea6f5abe/points")).unwrap().lines() {
        let (check, points) = line.split_once(' ').unwrap();
        let check = serde_json::from_value(check.into()).unwrap();
        assert_eq!(Marking::default().points(check, true).to_string(), points, "{line}");
    }
}

/// Collects each string that the schema enumerates, as `PATH VALUE`.
fn collect_values(schema: &Value, node: &Value, path: &str, values: &mut BTreeSet<String>) {
    let Some(node) = node.as_object() else { return };
    for (keyword, child) in node {
        let items = child.as_array().map_or(std::slice::from_ref(child), Vec::as_slice);
        match keyword.as_str() {
            "enum" | "const" => {
                values.extend(items.iter().filter_map(Value::as_str).map(|value| format!("{path} {value}")))
            }
            "$ref" => collect_values(schema, schema.pointer(&child.as_str().unwrap()[1..]).unwrap(), path, values),
            "oneOf" | "anyOf" | "allOf" => items.iter().for_each(|item| collect_values(schema, item, path, values)),
            "items" => collect_values(schema, child, &format!("{path}[]"), values),
            "additionalProperties" => collect_values(schema, child, &format!("{path}.*"), values),
            "properties" => {
                for (name, property) in child.as_object().unwrap() {
                    collect_values(schema, property, &format!("{path}.{name}"), values);
                }
            }
            _ => {}
        }
    }
}

/// Each line of `values` has the path of a field in `summary.json`, and the field's values.
#[test]
fn enumerated_values_of_the_summary_are_kept() {
    let schema = fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("schema/summary.schema.json")).unwrap();
    let (schema, mut current) = (serde_json::from_slice(&schema).unwrap(), BTreeSet::new());
    collect_values(&schema, &schema, "$", &mut current);
    for line in recorded("values").lines() {
        let (path, values) = line.split_once(' ').unwrap();
        for value in values.split(' ') {
            assert!(current.contains(&format!("{path} {value}")), "{path} lost the value {value}");
        }
    }
}
