use std::assert_matches;
use std::fs;

use labctl_core::config::{Pacing, *};
use labctl_core::model::ReplicationOrder;
use labctl_run::systems::KINDS;
use labctl_run::systems::fake::FAKES;

static CATALOG: std::sync::LazyLock<String> = std::sync::LazyLock::new(labctl_run::catalog::text);

/// Parses a configuration that refers to no other files.
fn parse_alone(input: &str) -> Result<Config, Vec<Problem>> {
    parse(input, &|_| Err(std::io::ErrorKind::NotFound.into()), &KINDS)
}

fn problems(input: &str) -> Vec<(usize, usize, String)> {
    parse_alone(input).unwrap_err().into_iter().map(|problem| (problem.line, problem.column, problem.message)).collect()
}

fn network(line: &str) -> String {
    format!("schema = 1\ndefault = \"a\"\n[experiment.a]\n[experiment.a.network]\n{line}\n")
}

#[test]
fn the_catalog_contains_the_lab_and_its_variants() {
    let config = parse_alone(&CATALOG).unwrap();
    assert_eq!(config.default.as_str(), "quorum");
    let get = |name: &str| &config.experiments[&name.parse::<ExperimentName>().unwrap()];
    assert_eq!(get("quorum"), &Experiment::default());
    assert_eq!(get("barrier").workload.pacing, Pacing::Batch);
    assert_eq!(get("barrier").expect.consistent_at.iter().map(|w| w.get()).collect::<Vec<_>>(), [5]);
    assert_eq!(get("versioned").network.order, ReplicationOrder::Version);
    assert_eq!(get("versioned").expect.consistent_at.len(), 5);
    assert_eq!(get("throughput").workload.writes.get(), 20_000);
    assert_eq!(get("throughput").workload.concurrency.get(), 64);
    assert!(!get("throughput").network.has_delays(5));
    assert_eq!(get("pbs-disk").network.common_delay(3), None);
    assert_eq!(get("pbs-disk").reads.replicas.len(), 1);
    assert_eq!(get("three-regions").network.follower.len(), 3);
}

#[test]
fn an_empty_experiment_has_the_lab_defaults() {
    let config = parse_alone("default = \"mine\"\n[experiment.mine]\n").unwrap();
    assert_eq!(config.experiments.values().next().unwrap(), &Experiment::default());
}

#[test]
fn all_problems_are_reported_with_their_locations() {
    let input = "schema = 1\n\
                 default = \"nobody\"\n\
                 [experiment.a]\n\
                 quorums = [1, 6, 1]\n\
                 folowers = 5\n\
                 [experiment.a.network]\n\
                 min_delay_ms = -5\n\
                 order = \"random\"\n\
                 [experiment.a.workload]\n\
                 writes = 0\n\
                 [experiment.Bad]\n";
    let found = problems(input);
    let places: Vec<(usize, usize)> = found.iter().map(|(line, column, _)| (*line, *column)).collect();
    assert_eq!(places, [(2, 11), (4, 15), (4, 18), (5, 1), (7, 16), (8, 9), (10, 10), (11, 13)], "{found:#?}");
    assert!(found[0].2.contains("default must be an experiment of this file (a), not `nobody`"), "{}", found[0].2);
    assert!(found[1].2.contains("a write quorum must be at most 5, the number of followers, not 6"), "{}", found[1].2);
    assert!(found[2].2.contains("quorums lists 1 twice"), "{}", found[2].2);
    assert!(found[3].2.contains("did you mean `followers`?"), "{}", found[3].2);
    assert!(found[5].2.ends_with("network.order must be \"arrival\" or \"version\", not \"random\""), "{}", found[5].2);
    assert!(found[6].2.contains("workload.writes must be a whole number from 1 to 10000000, not 0"), "{}", found[6].2);
}

#[test]
fn delays_and_limits_have_bounds() {
    assert!(
        problems(&network("min_delay_ms = 10\nmax_delay_ms = 5"))[0].2.contains("must not exceed max_delay_ms (5)")
    );
    assert!(
        problems(&network("max_delay_ms = 9999999"))[0]
            .2
            .contains("max_delay_ms must be a number of milliseconds from 0 to 3600000, not 9999999")
    );
    for limit in ["0", "-1.0", "nan", "inf", "1e9"] {
        let found = problems(&network(&format!("replication_timeout_s = {limit}")));
        assert!(found[0].2.contains("must be a number of seconds from 0.001 to 3600, not "), "{limit}: {found:?}");
    }
    assert!(
        problems(&network("replication_timeout_s = \"2\""))[0]
            .2
            .ends_with("must be a number of seconds from 0.001 to 3600, not \"2\"")
    );
}

#[test]
fn syntax_errors_duplicates_and_other_shapes_are_located() {
    assert_eq!(problems("schema = 1\nschema = 1\n")[0].0, 2);
    assert_eq!(problems("schema = = 1\n")[0].0, 1);
    assert!(problems("schema = 2\ndefault = \"a\"\n[experiment.a]\n")[0].2.contains("schema must be 1, not 2"));
    assert!(
        problems("default = \"a\"\nexperiment = 3\n")[0].2.contains("experiment must be a table, [experiment], not 3")
    );
    assert!(problems("")[0].2.contains("no experiment"));
    assert!(problems("default = \"a\"\n[experiment.a]\nquorums = []\n")[0].2.contains("must have at least one value"));
    assert!(problems("default = \"all\"\n[experiment.all]\n")[0].2.contains("(`all` is reserved), not \"all\""));
    let expect =
        problems("default = \"a\"\n[experiment.a]\nquorums = [1]\n[experiment.a.expect]\nconsistent_at = [5]\n");
    assert!(expect[0].2.contains("each value must be among quorums (1), not 5"));
}

#[test]
fn a_single_mistake_is_reported_once() {
    let fault = "[[experiment.a.fault]]\nkind = \"kill\"\nat = 400\nnode = \"f7\"\n";
    for (text, place) in [
        ("[experiment.a.workload]\npacing = \"open\"\nrate_per_s = 0\n", 5),
        ("[experiment.a.workload]\npacing = \"opne\"\nrate_per_s = 9\narrivals = \"constant\"\n", 4),
        ("[experiment.a.workload]\nkey_order = \"zip\"\nzipf_exponent = 1\n", 4),
        ("[experiment.a.network]\nlink = \"order\"\ncoherence_ms = 5\n", 4),
        ("quorums = [1, 7]\nfollowers = \"8\"\n[experiment.a.reads]\nreplicas = [7]\n", 4),
        ("quorums = [1, \"2\"]\n[experiment.a.expect]\nconsistent_at = [2]\n", 3),
        (&format!("followers = 100\n[experiment.a.workload]\nwrites = 500\n{fault}"), 3),
        (&format!("followers = 9\n[experiment.a.workload]\nwrites = \"500\"\n{fault}"), 5),
    ] {
        let found = problems(&format!("default = \"a\"\n[experiment.a]\n{text}"));
        assert_eq!(found.iter().map(|(line, _, _)| *line).collect::<Vec<_>>(), [place], "{found:?}");
    }
}

#[test]
fn a_seed_above_the_maximum_is_refused() {
    let file = |seed: u64| format!("default = \"a\"\n[experiment.a]\nseed = {seed}\n");
    assert_eq!(parse_alone(&file(MAX_SEED)).unwrap().experiments.values().next().unwrap().seed, MAX_SEED);
    for seed in [MAX_SEED + 1, u64::MAX] {
        let message = format!("experiment.a.seed must be a whole number from 0 to {MAX_SEED}, not {seed}");
        assert_eq!(problems(&file(seed)), [(3, 8, message)]);
    }
}

#[test]
fn lookalike_characters_are_named_and_located() {
    for (line, column, cause) in [
        ("seed = 3\u{200b}", 9, "U+200B: invisible character; remove it"),
        ("seed\u{a0}= 3", 5, "U+00A0: special space; replace it with an ordinary space"),
        ("backend = \u{201c}sim\u{201d}", 11, "U+201C: typographic quote; replace it with \""),
        ("backend = \"sim\u{200b}\"", 11, "(contains the invisible character U+200B)"),
        ("```toml", 1, "this line is a Markdown code fence; remove it"),
    ] {
        let found = problems(&format!("default = \"a\"\n[experiment.a]\n{line}\n"));
        assert_matches!(&found[..], [(3, at, message)] if *at == column && message.ends_with(cause));
    }
    // The same characters are accepted where they are harmless.
    parse_alone("default = \"a\" # \u{201c}mine\u{201d}\n[experiment.a]\n").unwrap();
}

#[test]
fn only_a_syntax_error_in_a_number_explains_numbers() {
    let is_explained = |line: &&str| {
        let found = problems(&format!("default = \"a\"\n[experiment.a]\n{line}\n"));
        matches!(&found[..], [(_, _, message)] if message.starts_with("write a number as 1000 or 2.5"))
    };
    for value in
        ["2,5", "1,000", "10 000", "1000ms", "1000 ms", "042", "1,2,3", "[1-5]", "[1 2]", "[ 1..5 ]", "[\n  1-5,\n]"]
    {
        assert!(is_explained(&format!("quorums = {value}").as_str()), "{value}");
    }
    assert!(is_explained(&"network = { min_delay_ms = 0,1, max_delay_ms = 5 }"));
    assert!(is_explained(&"network = { min_delay_ms = 1ms, max_delay_ms = 5 }"));
    let others = ["backend = sim", "a = \"--port=80\\q\"", "a = { b = 1, b = 2 }", "a = 1\r[b]", "a = 1\na = 2", "a ="];
    assert_eq!(others.into_iter().find(is_explained), None);
    assert_eq!(["a = { b = 10", "a = [1, 2", "1. Set the seed"].into_iter().find(is_explained), None);
}

#[test]
fn an_unquoted_word_that_resembles_a_keyword_asks_for_quotes() {
    const ADVICE: &str = "put text in quotes, and write true or false in lower case";
    let message = |value: &str| problems(&format!("[report]\nauthor = {value}\n[experiment.a]\n")).remove(0).2;
    for value in ["Ion", "Tudor", "Nicolae", "ion", "True", "FALSE", "[\"Your Name\", FAF-231]"] {
        assert_eq!(message(value), ADVICE, "{value}");
    }
    for value in ["Maria", "Ion Popescu", ".5", "1.e3", "true"] {
        assert_ne!(message(value), ADVICE, "{value}");
    }
}

#[test]
fn a_problem_shows_the_line_and_marks_the_text() {
    let problem = &parse_alone(&network("order = \"random\"")).unwrap_err()[0];
    let shown = problem.to_string();
    assert!(shown.ends_with("  5 | order = \"random\"\n    |         ^^^^^^^^"), "{shown}");
}

#[test]
fn corpus_files_are_accepted_or_rejected_as_named() {
    let mut messages = String::new();
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/corpus/experiments");
    let mut judged = 0;
    let mut paths: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    for path in paths {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        // Fake systems keep the messages stable when a real system is added.
        match Config::read(&path, &FAKES) {
            Ok(_) => assert!(name.starts_with("good-"), "{name} was accepted"),
            Err(error) => {
                assert!(name.starts_with("bad-"), "{name}: {error}");
                assert!(error.to_string().contains(&name), "{error}");
                messages += &error.to_string().replace(&format!("{folder}/"), "");
                messages += "\n\n";
            }
        }
        judged += 1;
    }
    assert!(judged > 20);
    // One snapshot contains all messages, for easy review.
    insta::assert_snapshot!("messages", messages);
}

/// The warnings of a file with one experiment, as `line: message`.
fn warnings(text: &str) -> Vec<String> {
    let config = parse_alone(&format!("default = \"a\"\n[experiment.a]\n{text}")).unwrap();
    config.warnings.iter().map(|warning| format!("{}: {}", warning.problem.line, warning.problem.message)).collect()
}

#[test]
fn ineffective_settings_cause_warnings() {
    assert_eq!(
        warnings("quorums = [2, 5]\n[experiment.a.network.follower.f3]\nextra_ms = 2500\n"),
        [
            "3: no write at W = 5 can be acknowledged: only 4 followers can respond within replication_timeout_s",
            "4: every message to f3 times out: the round trip takes at least 2500 ms, and replication_timeout_s is 2",
        ]
    );
    assert_eq!(
        warnings("quorums = [0, 1]\n[experiment.a.network]\nmin_delay_ms = 900\nglobal_request_timeout_s = 0.5\n"),
        ["3: no write at W = 1 can be acknowledged: reaching the quorum takes at least 900 ms, and \
             global_request_timeout_s is 0.5"]
    );
    let one_slow_follower = warnings("[experiment.a.network.follower.f3]\nextra_ms = 1999\n");
    assert!(one_slow_follower[0].contains("about 20% of the delays exceed replication_timeout_s (2 s)"));
    let fault = |lines: &str| format!("[[experiment.a.fault]]\nnode = \"f1\"\n{lines}\n");
    let quick = "[experiment.a.network]\nmax_delay_ms = 100\n";
    assert_eq!(
        warnings(&format!("{quick}{}", fault("kind = \"kill\"\nat = \"60s\""))),
        [
            "5: `kill f1 at 60s` does not begin before the workload finishes: 100 writes, 10 at a time, take at most 2.0 s"
        ]
    );
    assert_eq!(
        warnings(&fault("kind = \"pause\"\nat = 3\nuntil = \"60s\"")),
        [
            "3: `pause f1 at write 3 until 60s` does not end before the workload finishes: 100 writes, 10 at a time, take at most 21.0 s"
        ]
    );
    assert_eq!(
        warnings(&fault("kind = \"slow\"\nat = 3\ndelay_ms = 2000")),
        ["3: `slow f1 by 2000 ms at write 3`: during this fault, every message to f1 times out: the round trip \
             takes at least 2000 ms, and replication_timeout_s is 2"]
    );
}

#[test]
fn effective_settings_cause_no_warnings() {
    assert_eq!(parse_alone(&CATALOG).unwrap().warnings, []);
    let fault = |lines: &str| format!("[[experiment.a.fault]]\n{lines}\nuntil = \"15s\"\n");
    // A write to an unresponsive leader lasts until the client's timeout.
    assert!(warnings(&fault("node = \"leader\"\nkind = \"pause\"\nat = \"14s\"")).is_empty());
    assert!(warnings(&fault("node = \"f1\"\nkind = \"slow\"\ndelay_ms = 1999\nat = 3")).is_empty());
    assert!(warnings("[experiment.a.network.follower.f3]\nextra_ms = 1000\n").is_empty());
    assert!(warnings("[experiment.a.network]\ndelay = { kind = \"pareto\", min_ms = 1, shape = 2 }\n").is_empty());
}

proptest::proptest! {
    #[test]
    fn parsing_arbitrary_input_never_panics(input in ".{0,200}") {
        let _ = parse_alone(&input);
    }

    #[test]
    fn a_mutated_catalog_never_panics(at in 0..CATALOG.len(), junk in ".{0,5}") {
        let at = CATALOG.floor_char_boundary(at);
        let _ = parse_alone(&format!("{}{junk}{}", &CATALOG[..at], &CATALOG[at..]));
    }
}

#[test]
fn system_paths_are_relative_to_the_configuration_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("experiments.toml");
    let text = "default = \"a\"\n[experiment.a]\nsystem = \"mine\"\nquorums = [1]\n[system.mine]\nkind = \"redis\"\n";
    fs::write(&path, text).unwrap();
    let config = Config::read(&path, &KINDS).unwrap();
    let measured = &config.experiments.values().next().unwrap().system;
    assert_eq!(measured.settings.folder(), folder.path());
    assert_eq!(config.systems.values().next().unwrap().settings.folder(), folder.path());
    // Manifests omit the directory.
    assert!(!serde_json::to_string(measured).unwrap().contains(folder.path().to_str().unwrap()));
    // The default system compares equal regardless of the file's location.
    fs::write(&path, "default = \"a\"\n[experiment.a]\n").unwrap();
    let lab = Config::read(&path, &KINDS).unwrap();
    assert_eq!(lab.experiments.into_values().next().unwrap(), labctl_core::config::Experiment::default());
}

#[test]
fn released_experiments_keep_their_configuration_hashes() {
    let catalog = labctl_run::catalog::config().unwrap().experiments;
    let released = parse_alone(include_str!("../released/catalog.toml")).unwrap().experiments;
    assert_eq!(released.len(), 39);
    let hash = |experiment| labctl_core::data::config_sha256(experiment).unwrap();
    for (name, experiment) in &released {
        assert_eq!(hash(&catalog[name]), hash(experiment), "{name}");
    }
}

#[test]
fn a_misplaced_key_is_reported_with_the_right_table() {
    let found = problems("default = 'a'\n[experiment.a]\nwrites = 5\n[experiment.a.workload]\nfollowers = 3\n");
    let messages: Vec<&str> = found.iter().map(|(_, _, message)| message.as_str()).collect();
    assert_eq!(messages, ["`writes` belongs in [experiment.a.workload]", "`followers` belongs in [experiment.a]"]);
}

#[test]
#[ignore = "slow"]
fn errors_are_bounded_and_hide_passwords() {
    let printed = |line: &str| parse_alone(&network(line)).unwrap_err()[0].to_string();
    for line in [format!("{} = 1", "k".repeat(200_000)), format!("order = {}5", " ".repeat(200_000))] {
        assert!(printed(&line).len() < 2_000);
    }
    assert!(!printed("order = 'postgres://user:secret@localhost/db'").contains("secret"));
    let unknown_keys: String = (0..500).map(|index| format!("key{index} = 1\n")).collect();
    assert_eq!(problems(&network(&unknown_keys)).len(), 100);
}
