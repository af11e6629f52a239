use clap::Parser;

use super::*;
use crate::cli::{Cli, Command};

/// The arguments after `labctl init`.
fn args(arguments: &[&str]) -> Init {
    match Cli::try_parse_from(["labctl", "init"].iter().chain(arguments)).unwrap().command {
        Command::Init(args) => *args,
        other => unreachable!("{other:?}"),
    }
}

/// The prompts and the generated file when the user types these lines.
fn dialogue(arguments: &[&str], typed: &str) -> (String, anyhow::Result<String>) {
    let (mut input, mut output) = (typed.as_bytes(), Vec::new());
    let answers = collect(&args(arguments), &mut Questions::on(&mut input, &mut output));
    let file = answers.map(|answers| render(&answers));
    file.iter().for_each(|file| super::check(file).unwrap());
    (String::from_utf8(output).unwrap(), file)
}

/// The file generated from flags alone.
fn file(arguments: &[&str]) -> String {
    let args = args(arguments);
    check_flags(&args).unwrap();
    let file = render(&collect(&args, &mut Questions::non_interactive()).unwrap());
    super::check(&file).unwrap();
    file
}

fn flag_error(arguments: &[&str]) -> String {
    check_flags(&args(arguments)).unwrap_err().to_string()
}

#[test]
fn default_answers_describe_a_local_lab_node() {
    let (asked, file) = dialogue(&[], &"\n".repeat(20));
    insta::assert_snapshot!(format!("{asked}\n\n{}", file.unwrap()));
}

#[test]
fn a_custom_api_prompts_for_each_request() {
    let typed = [
        "mine2",
        "2",
        "nodes.yml",
        "node",
        "node{index}",
        "x",
        "5000",
        "3",
        "2",
        "POST /set?key={key}&value={value}",
        "",
        ".success",
        "",
        ".",
        "GET /dump",
        "",
        "2",
        r#"POST /config {"writeQuorum": "{quorum_number}"}"#,
        "yes",
        "1",
        "MIN,MAX",
        "2",
        "",
        "200",
    ];
    let (asked, file) = dialogue(&[], &typed.map(|line| format!("{line}\n")).concat());
    insta::assert_snapshot!(format!("{asked}\n\n{}", file.unwrap()));
}

#[test]
fn input_that_ends_early_writes_nothing() {
    let (_, file) = dialogue(&[], "mine\n1\n");
    assert_eq!(file.unwrap_err().to_string(), "the input ended before the last question; nothing was written");
}

#[test]
fn flags_replace_all_prompts() {
    insta::assert_snapshot!(file(&[
        "--name=kv",
        "--command=go run . --port={port}",
        "--followers=3",
        "--write",
        r#"POST /write {"key": "{key}", "value": "{value}"}"#,
        "--status=200,201",
        "--ok",
        r#".status == "success""#,
        "--read=GET /read?key={key}",
        "--dump=reads",
        "--quorum-variable=W",
        "--counts-leader",
        "--delays=proxies",
        "--max-delay-ms=80",
    ]));
}

#[test]
fn urls_determine_the_follower_count() {
    let running = file(&["--urls=http://127.0.0.1:1,127.0.0.1:2,127.0.0.1:3", "--interface=lab", "--quorum=per_start"]);
    assert!(running.contains("followers = 2\n") && running.contains("quorums = [1] "), "{running}");
    assert!(running.contains("# the W that the running nodes were started with\n"), "{running}");
    assert!(running.contains("# Where the nodes run. labctl does not start or stop them.\n"), "{running}");
    assert!(!running.contains("fresh cluster") && !running.contains("How nodes start"), "{running}");
    assert!(
        running.contains(r#"urls = { leader = "http://127.0.0.1:1", followers = ["127.0.0.1:2", "127.0.0.1:3"] }"#)
    );
    let alone = collect(&args(&["--urls=http://127.0.0.1:1", "--interface=lab"]), &mut Questions::non_interactive());
    assert!(alone.unwrap_err().to_string().contains("the address of the leader and of each follower"));
}

#[test]
fn custom_api_flags_conflict_with_the_lab_interface() {
    let flag_error = |flags: &[&str]| check_interface(&args(flags)).map_err(|error| error.to_string());
    for flag in ["--write", "--status", "--ok", "--read", "--value", "--dump", "--entries"] {
        let given = format!("{flag}=200");
        let refusal = format!("{flag} conflicts with --interface lab; remove it, or use --interface paths");
        assert_eq!(flag_error(&["--interface=lab", &given]), Err(refusal));
        assert_eq!(flag_error(&["--interface=paths", &given]), Ok(()));
        assert_eq!(flag_error(&[&given]), Ok(()));
    }
    assert_eq!(flag_error(&["--interface=lab", "--quorum=per_start"]), Ok(()));
}

#[test]
fn flags_that_are_missing_are_named_in_one_line() {
    assert_eq!(
        flag_error(&[]),
        "cannot prompt without a terminal; specify how nodes start (--command, --compose or --urls) and their interface \
         (--interface lab, or --write and --read)"
    );
    assert_eq!(
        flag_error(&["--command=a", "--interface=paths"]),
        "cannot prompt without a terminal; specify a write (--write)"
    );
    assert_eq!(
        flag_error(&["--compose=a", "--write=PUT /"]),
        "cannot prompt without a terminal; specify a read (--read)"
    );
}

#[test]
fn flags_configure_custom_variables_and_a_node_without_reads() {
    let file = file(&[
        "--command",
        "flask --app node run --port {port}",
        "--write",
        "POST /write {\"k\": \"{key}\", \"v\": \"{value}\"}",
        "--read",
        "none",
        "--follower-form",
        "{host}:{port}",
        "--node-variables",
        "IS_LEADER,FOLLOWER_HOSTS,PORT",
        "--roles",
        "true,false",
    ]);
    for line in [
        "follower_list = { each = \"{host}:{port}\" }",
        "roles = { leader = \"true\", follower = \"false\" }",
        "IS_LEADER = \"{role}\"",
        "FOLLOWER_HOSTS = \"{followers}\"",
    ] {
        assert!(file.lines().any(|other| other == line), "{line} is not in {file}");
    }
    assert!(!file.contains(".read]") && !file.contains(".dump]"), "{file}");
    let wrong = collect(&args(&["--roles", "yes"]), &mut Questions::non_interactive()).unwrap_err().to_string();
    assert_eq!(wrong, "--roles yes: must be 2 comma-separated words");
}

#[test]
fn an_error_does_not_repeat_a_password() {
    let message = check("default = \"postgres://me:hunter2@127.0.0.1/app\" x").unwrap_err().to_string();
    assert!(message.contains("postgres://***@") && !message.contains("hunter2"), "{message}");
}

#[test]
fn the_file_has_the_report_lines_and_says_what_the_seed_determines() {
    let lab = ["--command", "node", "--interface", "lab"];
    let custom = ["--command", "node", "--write", "PUT /{key}/{value}", "--read", "GET /{key}"];
    for (interface, delays, expected) in [
        (&lab[..], "own", "only if your leader draws them from DELAY_SEED"),
        (&lab, "proxies", "it determines the delays of labctl's proxies"),
        (&custom, "own", "no need for a `seed`"),
    ] {
        let text = file(&[interface, &["--delays", delays]].concat());
        assert!(text.contains(expected) && text.contains("\n[report]\n# author = "), "{text}");
        assert_eq!(text.contains("\nseed = 42 "), !expected.contains("no need"), "{text}");
        super::check(&text.replace("# author", "author").replace("# title", "title")).unwrap();
    }
}
