//! The questions that `labctl init` asks. A question is skipped if a flag answers it.

use std::path::Path;

use anyhow::Context;
use labctl_core::config::ExperimentName;
use labctl_core::model::{Followers, Millis};
use labctl_run::discovery::nodes_in;
use labctl_run::mapping::{
    self, Api, Compose, Delays, Description, Dump, FollowerServices, NODE_VARIABLES, NodeEnvironment, QuorumSetting,
    Read, Start, Timeouts, concurrency_for,
};

use super::questions::{self, Questions};
use crate::cli::{DelayUnit, DelayedBy, Init, Interface, QuorumTold, millis};

/// Combines the flags with the user's answers.
pub(super) fn collect(args: &Init, questions: &mut Questions<'_>) -> anyhow::Result<Description> {
    let name = args.name.as_ref().map(ToString::to_string);
    let name =
        questions.text("--name", name.as_deref(), "Name of your system", "mine", str::parse::<ExperimentName>)?;
    let start = start(args, questions)?;
    let followers = match (&start, args.followers) {
        (_, Some(followers)) => followers,
        (Start::Running(urls), None) => Followers::try_from(urls.len() as i64 - 1)
            .map_err(anyhow::Error::msg)
            .context("--urls needs the address of the leader and of each follower")?,
        (Start::Started { .. }, None) => {
            questions.text("--followers", None, "Number of followers", "5", str::parse::<Followers>)?
        }
    };
    let given = args.interface.or_else(|| args.write.is_some().then_some(Interface::Paths));
    let interface = questions.choose(
        given,
        "Which interface does a node have?",
        &[
            (
                Interface::Lab,
                "the lab's: PUT and GET /kv/{key}, GET /debug/store, variables ROLE, FOLLOWERS, WRITE_QUORUM, ...",
            ),
            (Interface::Paths, "a custom API"),
        ],
    )?;
    let paths = match interface {
        Interface::Lab => None,
        Interface::Paths => Some(paths(args, questions)?),
    };
    let quorum = quorum(args, &start, paths.as_ref(), questions)?;
    let counts_leader = questions.confirm(args.counts_leader, "Does the system's quorum include the leader?")?;
    let delays = delays(args, &start, interface, questions)?;
    let mut bound = |flag, given: Option<Millis>, question, default| {
        let given = given.map(|millis| millis.to_string());
        let read = |text: &str| millis(text).map_err(|error| format!("it {error}"));
        questions.text(flag, given.as_deref(), question, default, read)
    };
    let shortest = bound("--min-delay-ms", args.min_delay_ms, "Minimum replication delay, in ms", "0")?;
    let longest = bound("--max-delay-ms", args.max_delay_ms, "Maximum replication delay, in ms", "1000")?;
    let node_environment = Some(node_environment(args)?);
    Ok(Description {
        name,
        followers,
        start,
        node_environment,
        paths,
        quorum,
        counts_leader,
        accepts_zero: false,
        variables: Vec::new(),
        delays,
        bounds_ms: (shortest, longest),
        concurrency: concurrency_for(longest),
        timeouts: Timeouts::default(),
    })
}

/// The nodes' startup variables. These rarely differ from the defaults, so only flags can set them.
fn node_environment(args: &Init) -> anyhow::Result<NodeEnvironment> {
    fn words<const N: usize>(flag: &str, given: &str) -> anyhow::Result<[String; N]> {
        let words: Vec<String> = given.split(',').map(|word| word.trim().to_owned()).collect();
        let words: Option<[String; N]> = words.try_into().ok();
        let words = words.filter(|words| words.iter().all(|word| !word.is_empty()));
        words.with_context(|| format!("{flag} {given}: must be {N} comma-separated words"))
    }
    let variables = args.node_variables.as_deref().map(|given| words("--node-variables", given)).transpose()?;
    Ok(NodeEnvironment {
        variables: variables.unwrap_or_else(|| NODE_VARIABLES.map(str::to_owned)),
        follower: args.follower_form.clone(),
        roles: args.roles.as_deref().map(|given| words("--roles", given)).transpose()?,
    })
}

/// Accepts any non-empty answer.
fn non_empty(text: &str) -> Result<String, String> {
    if text.is_empty() { Err("it must not be empty".to_owned()) } else { Ok(text.to_owned()) }
}

fn start(args: &Init, questions: &mut Questions<'_>) -> anyhow::Result<Start> {
    #[derive(Clone, Copy, PartialEq)]
    enum How {
        Command,
        Compose,
        Running,
    }
    let is_given = args.command.is_some() || args.compose.is_some();
    let given = if is_given { Some(How::Command) } else { (!args.urls.is_empty()).then_some(How::Running) };
    let how = questions.choose(
        given,
        "How do the system's nodes start?",
        &[
            (How::Command, "a command starts one node, as a local process"),
            (How::Compose, "they are services of a Docker Compose file"),
            (How::Running, "they are already running"),
        ],
    )?;
    if how == How::Running {
        let given = (!args.urls.is_empty()).then(|| args.urls.join(","));
        let default = "http://127.0.0.1:8080,http://127.0.0.1:8081";
        let urls = |text: &str| Ok(text.split(',').map(|url| url.trim().to_owned()).collect());
        return questions
            .text("--urls", given.as_deref(), "Node addresses, leader first", default, urls)
            .map(Start::Running);
    }
    let command = (args.command.is_some() || !is_given && how == How::Command).then(|| {
        let question = "Command that starts one node ({port} expands to the node's port)";
        questions.text("--command", args.command.as_deref(), question, "python3 node.py {port}", questions::command)
    });
    let command = command.transpose()?;
    let compose = (args.compose.is_some() || how == How::Compose).then(|| compose(args, questions)).transpose()?;
    Ok(Start::Started { command, compose })
}

fn compose(args: &Init, questions: &mut Questions<'_>) -> anyhow::Result<Compose> {
    let file =
        questions.text("--compose", args.compose.as_deref(), "The Compose file", "docker-compose.yml", non_empty)?;
    let found = nodes_in(Path::new(&file));
    let default = found.as_ref().map_or("leader", |found| &found.leader);
    let leader = questions.text(
        "--leader-service",
        args.leader_service.as_deref(),
        "The leader's service",
        default,
        non_empty,
    )?;
    let question = "The followers' services; {index} counts from 1";
    let default = found.as_ref().and_then(follower_pattern).unwrap_or_else(|| "follower{index}".to_owned());
    let followers =
        questions.text("--follower-services", args.follower_services.as_deref(), question, &default, str::parse)?;
    let given = args.container_port.map(|port| port.to_string());
    let port = |text: &str| text.parse().map_err(|_| "it must be a port from 1 to 65535".to_owned());
    let port = questions.text(
        "--container-port",
        given.as_deref(),
        "The port on which each node listens in its container",
        &found.map_or(8080, |found| found.port).to_string(),
        port,
    )?;
    Ok(Compose { file, leader, followers, port, follower_ports: Vec::new() })
}

/// The template for services that are numbered from 1.
fn follower_pattern(compose: &Compose) -> Option<String> {
    let FollowerServices::Names(names) = &compose.followers else { return None };
    Some(format!("{}{{index}}", names.first()?.strip_suffix('1')?))
}

/// Asks for the requests of a custom API.
fn paths(args: &Init, questions: &mut Questions<'_>) -> anyhow::Result<Api> {
    questions.print("Enter each request as a method, a path and an optional JSON body. Filters use jq syntax.")?;
    questions.print("To send W with each write, include {quorum}, or \"{quorum_number}\" for a JSON number.")?;
    let write = r#"PUT /kv/{key} {"value": "{value}"}"#;
    let write = questions.text("--write", args.write.as_deref(), "Write request", write, questions::request)?;
    let given: Vec<String> = args.status.iter().map(ToString::to_string).collect();
    let given = (!given.is_empty()).then(|| given.join(","));
    let statuses = |text: &str| {
        let read: Result<Vec<u16>, _> = text.split(',').map(|status| status.trim().parse()).collect();
        read.map_err(|_| "it must be a list of statuses, such as 200,201".to_owned())
    };
    let status = questions.text(
        "--status",
        given.as_deref(),
        "Status codes of a write that reached its quorum",
        "200",
        statuses,
    )?;
    let question =
        "Response filter that is true if the write reached its quorum (enter - to check only the status code)";
    let ok =
        questions.text("--ok", args.ok.as_deref(), question, "-", |text| Ok((text != "-").then(|| text.to_owned())))?;
    let unless_none = |text: &str| if text == "none" { Ok(None) } else { questions::request(text).map(Some) };
    let question = "Read request (`none` if unsupported)";
    let read = questions.text("--read", args.read.as_deref(), question, "GET /kv/{key}", unless_none)?;
    let read = read.map(|request| {
        let question = "Filter that extracts the value from the response";
        let value = questions.text("--value", args.value.as_deref(), question, ".value", non_empty)?;
        anyhow::Ok(Read { request, value, absent: None })
    });
    let read = read.transpose()?;
    let question = "Request for all of a node's data (`reads` to read each key, `none` if unsupported)";
    let default = if read.is_some() { "reads" } else { "none" };
    let parse_dump = |text: &str| if text == "reads" { Ok(None) } else { unless_none(text).map(Some) };
    let dump = match questions.text("--dump", args.dump.as_deref(), question, default, parse_dump)? {
        None => Dump::Reads,
        Some(None) => Dump::Nothing,
        Some(Some(request)) => {
            let question = "Filter that extracts the {key, value} entries";
            let entries = questions.text("--entries", args.entries.as_deref(), question, "to_entries[]", non_empty)?;
            Dump::Request(request, entries)
        }
    };
    Ok(Api { write, status, ok, read, dump })
}

fn quorum(
    args: &Init,
    start: &Start,
    paths: Option<&Api>,
    questions: &mut Questions<'_>,
) -> anyhow::Result<QuorumSetting> {
    let in_writes = paths.is_some_and(|paths| {
        let body = paths.write.json.as_ref().map(ToString::to_string).unwrap_or_default();
        ["{quorum}", "{quorum_number}"].iter().any(|name| paths.write.line.contains(name) || body.contains(name))
    });
    let given = args.quorum.or_else(|| match (&args.set_quorum, &args.quorum_variable) {
        (Some(_), _) => Some(QuorumTold::ByRequest),
        (None, Some(_)) => Some(QuorumTold::PerStart),
        (None, None) => in_writes.then_some(QuorumTold::PerWrite),
    });
    let by_request = (QuorumTold::ByRequest, "by a request to the leader");
    let per_start = match start {
        Start::Started { .. } => (QuorumTold::PerStart, "by a variable when a node starts"),
        Start::Running(_) => (QuorumTold::PerStart, "it was set when the nodes were started"),
    };
    // `PerWrite` is not offered, because it is detected from `{quorum}` in the write request.
    Ok(match questions.choose(given, "How is the write quorum W configured?", &[per_start, by_request])? {
        QuorumTold::PerStart => {
            let question = "Variable that sets W";
            let is_asked = matches!(start, Start::Started { .. }) && paths.is_some();
            let given = args.quorum_variable.as_deref().or((!is_asked).then_some("WRITE_QUORUM"));
            QuorumSetting::PerStart(questions.text("--quorum-variable", given, question, "WRITE_QUORUM", non_empty)?)
        }
        QuorumTold::ByRequest => {
            let default = r#"POST /config {"quorum": "{quorum_number}"}"#;
            QuorumSetting::ByRequest(questions.text(
                "--set-quorum",
                args.set_quorum.as_deref(),
                "Request that sets W",
                default,
                questions::request,
            )?)
        }
        QuorumTold::PerWrite => QuorumSetting::PerWrite,
    })
}

fn delays(args: &Init, start: &Start, interface: Interface, questions: &mut Questions<'_>) -> anyhow::Result<Delays> {
    let is_started = matches!(start, Start::Started { .. });
    let given = args.delays.or((!is_started).then_some(DelayedBy::Own));
    let by = questions.choose(
        given,
        "Which component delays replication messages?",
        &[
            (DelayedBy::Own, "the nodes, configured by environment variables"),
            (DelayedBy::Proxies, "labctl, using proxies between the nodes"),
        ],
    )?;
    if by == DelayedBy::Proxies {
        return Ok(Delays::Proxies);
    }
    let default = "MIN_DELAY_MS,MAX_DELAY_MS";
    // The lab's interface fixes these variables, and nodes that are already running receive none.
    let is_asked = is_started && interface == Interface::Paths;
    let given = args.delay_variables.as_deref().or((!is_asked).then_some(default));
    let variables = questions.text(
        "--delay-variables",
        given,
        "Variables for the minimum and maximum delay",
        default,
        delay_variables,
    )?;
    let unit = match args.delay_unit {
        Some(unit) => unit,
        None if !is_asked => DelayUnit::Ms,
        None => questions.choose(
            None,
            "Which unit do these variables use?",
            &[(DelayUnit::Ms, "milliseconds"), (DelayUnit::S, "seconds")],
        )?,
    };
    Ok(Delays::Own { variables, unit: delay_unit(unit) })
}

pub(super) fn delay_variables(text: &str) -> Result<(String, String), String> {
    match text.split_once(',') {
        Some((shortest, longest)) if !shortest.is_empty() && !longest.is_empty() => {
            Ok((shortest.trim().to_owned(), longest.trim().to_owned()))
        }
        _ => Err("it must be two variables, such as MIN_DELAY_MS,MAX_DELAY_MS".to_owned()),
    }
}

pub(super) fn delay_unit(unit: DelayUnit) -> mapping::DelayUnit {
    match unit {
        DelayUnit::Ms => mapping::DelayUnit::Ms,
        DelayUnit::S => mapping::DelayUnit::S,
    }
}
