//! Tests of the start settings and the node specifications built from them.

use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Environment, Replication, StartSettings};
use crate::Clock;
use crate::session::{Session, SessionError};
use crate::traits::{Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings, parse, settings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, Hosting, NodeId, NodeProgram, NodeSpec, Place, Quorum, Text,
};

settings! {
    /// The settings of a test kind that has no session.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(crate) struct Settings {
        /// How its nodes start.
        start: StartSettings = StartSettings::default(), read_by StartSettings::required;
        /// The nodes' environment variables.
        environment: Environment = Environment::default(), read_by crate::start::read_environment;
        /// Whether it delays messages itself.
        own_delays: bool = true;
    }
}

#[derive(Debug)]
struct Kind;

impl SystemKind for Kind {
    fn name(&self) -> &'static str {
        "started"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&Settings::read_from(fields, Settings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: Settings = unsupported.settings_of(&experiment.system)?;
        let replication = Replication { dialer: Dialer::Leader, proxied: !settings.own_delays };
        settings.start.check(&settings.environment, experiment, replication, unsupported);
        Some(Arc::new(Started(settings)))
    }

    fn presence(&self, _: &SystemSettings) -> Presence {
        Presence::Found(String::new())
    }
}

#[derive(Debug)]
struct Started(Settings);

impl System for Started {
    fn capabilities(&self) -> Capabilities {
        Capabilities { trace: false, versions: false, own_delays: self.0.own_delays, ..Capabilities::LABNODE }
    }

    fn dialer(&self) -> Dialer {
        Dialer::Leader
    }

    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec> {
        self.0.start.nodes(&self.0.environment, experiment, quorum.get() + 1)
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        self.0.start.hosting(experiment)
    }

    fn connect(&self, _: &Endpoints, _: &Experiment, _: Quorum, _: Clock) -> Result<Arc<dyn Session>, SessionError> {
        unreachable!("nothing is started")
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        1
    }

    fn limit_met(&self, _: &[u8]) -> Option<String> {
        None
    }
}

static KINDS: &[&dyn SystemKind] = &[&Kind];

/// Parses a file with the given system and experiment settings. On failure, returns all problems.
fn read(system: &str, experiment: &str) -> Result<Experiment, String> {
    let quorums = if experiment.starts_with("quorums") { "" } else { "quorums = [2]" };
    let text = format!(
        "default = \"a\"\n[experiment.a]\nsystem = \"mine\"\nfollowers = 2\n{quorums}\n{experiment}\n[system.mine]\nkind \
         = \"started\"\n{system}\n"
    );
    let config = parse(&text, &|_| Err(std::io::ErrorKind::NotFound.into()), &KINDS);
    let actual = config.map_err(|problems| {
        problems
            .iter()
            .map(|problem| format!("{}:{}: {}", problem.line, problem.column, problem.message))
            .collect::<Vec<_>>()
            .join("\n")
    });
    actual.map(|config| config.experiments.into_values().next().unwrap())
}

fn problems(system: &str, experiment: &str) -> String {
    read(system, experiment).unwrap_err()
}

fn system(experiment: &Experiment) -> Started {
    Started(experiment.system.settings.parse().unwrap())
}

/// Formats a node's command and environment with symbolic addresses.
fn shown(spec: &NodeSpec) -> String {
    let fill = |place| match place {
        Place::Host => "HOST".to_owned(),
        Place::Port => "PORT".to_owned(),
        Place::PeerPort => "PEER-PORT".to_owned(),
        Place::Folder => "FOLDER".to_owned(),
        Place::HostOf(node) => format!("HOST-OF-{node}"),
        Place::PortOf(node) => format!("PORT-OF-{node}"),
        Place::Storage | Place::DirectHostOf(_) | Place::DirectPortOf(_) => "not of a command".to_owned(),
    };
    let NodeProgram::Executable(program) = &spec.program else { unreachable!("a program of the user's") };
    let arguments = spec.arguments.iter().map(|text| text.fill(fill));
    let words: Vec<String> = std::iter::once(program.display().to_string()).chain(arguments).collect();
    let given = spec.environment.iter().filter(|(name, _)| *name != "PYTHONUNBUFFERED");
    let variables = given.map(|(name, text)| format!("\n  {name}={}", text.fill(fill)));
    format!("{}: {}{}", spec.node, words.join(" "), variables.collect::<String>())
}

#[test]
fn every_placeholder_is_filled_in_for_the_leader_and_for_a_follower() {
    let experiment = read(
        r#"
        start.command = ["./{role}", "--listen", "{host}:{port}", "{{{index}}}"]
        start.folder = "app"
        start.start_limit_s = 60
        start.follower_list = { each = "{name}={host}:{port}#{index}", separator = ";" }
        [system.mine.environment]
        FOLLOWERS = "{followers}"
        LEADER = "{leader} {leader_url}"
        W = "{quorum} of {follower_count}"
        NAME = "{name} in {folder}"
        DELAYS = "{min_delay_ms} {max_delay_ms} {min_delay_s} {max_delay_s}"
        LIMITS = "{replication_timeout_s} {request_timeout_s}"
        SEED = "{seed}"
        "#,
        "network.min_delay_ms = 5\nnetwork.max_delay_ms = 1500",
    );
    let experiment = experiment.unwrap();
    let nodes = system(&experiment).nodes(&experiment, Quorum::constant(2));
    assert_eq!(nodes.iter().map(|spec| spec.node.to_string()).collect::<Vec<_>>(), ["f1", "f2", "leader"]);
    assert!(nodes.iter().all(|spec| spec.start_in.as_deref() == Some(Path::new("./app"))));
    assert!(nodes.iter().all(|spec| spec.lifecycle.copied_folder.as_deref() == Some(Path::new("."))));
    assert!(nodes.iter().all(|spec| spec.start_limit.as_secs() == 60));
    insta::assert_snapshot!(format!("{}\n{}", shown(&nodes[2]), shown(&nodes[1])), @r##"
    leader: ./leader --listen HOST:PORT {0}
      DELAYS=5 1500 0.005 1.5
      FOLLOWERS=f1=HOST-OF-f1:PORT-OF-f1#1;f2=HOST-OF-f2:PORT-OF-f2#2
      LEADER=HOST-OF-leader:PORT-OF-leader http://HOST-OF-leader:PORT-OF-leader
      LIMITS=2 5
      NAME=leader in FOLDER
      SEED=42
      W=3 of 2
    f2: ./follower --listen HOST:PORT {2}
      DELAYS=5 1500 0.005 1.5
      FOLLOWERS=f1=HOST-OF-f1:PORT-OF-f1#1;f2=HOST-OF-f2:PORT-OF-f2#2
      LEADER=HOST-OF-leader:PORT-OF-leader http://HOST-OF-leader:PORT-OF-leader
      LIMITS=2 5
      NAME=f2 in FOLDER
      SEED=42
      W=3 of 2
    "##);
}

#[test]
fn role_names_and_output_buffering_are_configurable() {
    let environment = "environment = { IS_LEADER = \"{role}\" }";
    let roles = "start.roles = { leader = \"true\", follower = \"false\" }";
    let experiment = read(&format!("start.command = [\"a\", \"{{role}}\"]\n{roles}\n{environment}"), "").unwrap();
    let nodes = system(&experiment).nodes(&experiment, Quorum::constant(2));
    assert_eq!(shown(&nodes[2]), "leader: a true\n  IS_LEADER=true");
    assert_eq!(shown(&nodes[0]), "f1: a false\n  IS_LEADER=false");
    assert_eq!(nodes[0].environment["PYTHONUNBUFFERED"], Text::from("1".to_owned()));
    let own = read("start.command = [\"a\"]\nenvironment.PYTHONUNBUFFERED = \"\"", "").unwrap();
    let nodes = system(&own).nodes(&own, Quorum::constant(2));
    assert_eq!(nodes[0].environment["PYTHONUNBUFFERED"].fill(|_| String::new()), "", "the user's own value stays");
}

#[test]
fn the_follower_list_defaults_to_urls() {
    let experiment = read("start.command = [\"a\", \"{followers}\"]", "").unwrap();
    let nodes = system(&experiment).nodes(&experiment, Quorum::constant(2));
    assert_eq!(shown(&nodes[2]), "leader: a http://HOST-OF-f1:PORT-OF-f1,http://HOST-OF-f2:PORT-OF-f2");
    let hosts = read("start.command = [\"a\", \"{followers}\"]\nstart.follower_list.each = \"{host}\"", "").unwrap();
    assert_eq!(shown(&system(&hosts).nodes(&hosts, Quorum::constant(2))[2]), "leader: a HOST-OF-f1,HOST-OF-f2");
}

#[test]
fn start_settings_determine_the_hosting() {
    let hosting = |start: &str| {
        let experiment = read(start, "").unwrap();
        system(&experiment).hosting(&experiment)
    };
    let command = hosting("start.command = [\"a\"]");
    assert_eq!(command, Hosting::Started { processes: true, containers: None });
    let Hosting::Started { processes: false, containers: Some(ContainerSpec::Project(project)) } = hosting(
        "start.compose = { file = \"lab/compose.yml\", leader = \"main\", followers = \"copy-{index}\", port = 80, leader_port = 81 }",
    ) else {
        panic!("containers alone")
    };
    let services: Vec<String> = project.services.iter().map(|(node, service)| format!("{node}={service}")).collect();
    assert_eq!(services, ["leader=main", "f1=copy-1", "f2=copy-2"]);
    assert_eq!((project.port(NodeId::Leader), project.port(NodeId::Follower(1))), (81, 80));
    assert_eq!(
        (project.file.as_path(), project.setting.as_str()),
        (Path::new("./lab/compose.yml"), "[system.mine.start] compose")
    );
    let ports = |setting: &str| match hosting(&format!("start.compose = {{ {setting} }}")) {
        Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } => {
            NodeId::all(2.try_into().unwrap()).map(|node| project.port(node)).collect::<Vec<_>>()
        }
        other => panic!("{other:?}"),
    };
    assert_eq!(ports("port = \"800{index}\""), [8000, 8001, 8002]);
    assert_eq!(ports("port = \"{index}\", leader_port = 9"), [9, 1, 2]);
    assert_eq!(ports("port = [5, 5, 7], leader_port = 4"), [4, 5, 5]);
    let by_name = hosting("start.command = [\"a\"]\nstart.compose = { followers = [\"x\", \"y\", \"z\"], port = 80 }");
    let Hosting::Started { processes: true, containers: Some(ContainerSpec::Project(project)) } = by_name else {
        panic!("both")
    };
    assert_eq!(project.services.values().collect::<Vec<_>>(), ["leader", "x", "y"]);
    let urls = "start.urls = { leader = \"http://a:1\", followers = [\"b:2\", \"http://[::1]:3/\", \"c\"] }";
    let endpoints = Endpoints { leader: "a:1".to_owned(), followers: vec!["b:2".to_owned(), "[::1]:3".to_owned()] };
    assert_eq!(hosting(urls), Hosting::Running(endpoints));
}

#[test]
fn errors_give_the_location_and_accepted_values() {
    let wrong = [
        "",
        "start.folder = \"x\"",
        "start = 3",
        "start.command = \"python3 app.py\"",
        "start.command = []",
        "start.command = [\"\"]",
        "start.command = [\"a\", 5]",
        "start.command = [\"{port}\", \"{quorom}\"]",
        "start.command = [\"a\"]\nenvironment.X = \"{followrs}\"\nenvironment.\"\" = \"\"\nenvironment.Y = 3",
        "start.command = [\"a\"]\nstart.follower_list.each = \"{ip}\"",
        "start.command = [\"a\"]\nstart.start_limit_s = 0",
        "start.compose = { }",
        "start.compose = { port = 0, folowers = [] }",
        "start.compose = { port = \"8000\" }",
        "start.compose = { port = \"800{name}\" }",
        "start.compose = { port = [80, 0] }",
        "start.compose = { port = 80, keep_volumes = \"data\" }",
        "start.compose = { port = 80, followers = \"follower\" }",
        "start.compose = { port = 80, followers = [\"a\", \"a\", 3] }",
        "start.urls = { leader = \"http://a/b\" }",
        "start.urls = { leader = \"https://a\", followers = [\"a:0\", \"\"] }",
        "start.command = [\"a\"]\nstart.urls = { leader = \"a:1\", followers = [\"b:1\", \"c:1\"] }",
    ];
    let actual: Vec<String> =
        wrong.iter().map(|system| format!("{system}\n    {}", problems(system, "").replace('\n', "\n    "))).collect();
    insta::assert_snapshot!(actual.join("\n"), @r##"

        7:1: system.mine.start is missing; it must be a table that has command (starts one node), dockerfile (defines that command), compose (a Compose file whose services are the nodes), or urls (for nodes that are already running)
    start.folder = "x"
        9:1: system.mine.start must have command (starts one node), dockerfile (defines that command), compose (a Compose file whose services are the nodes), or urls (for nodes that are already running)
        9:7: system.mine.start.folder sets the working directory of `command`, but `command` is not set
    start = 3
        9:9: system.mine.start must be a table, [system.mine.start], not 3
    start.command = "python3 app.py"
        9:17: system.mine.start.command must be a list of strings that starts with the program, not "python3 app.py"
    start.command = []
        9:17: system.mine.start.command must be a list of strings that starts with the program, not []
    start.command = [""]
        9:18: system.mine.start.command: the program must not be empty
    start.command = ["a", 5]
        9:23: system.mine.start.command[1] must be a string in quotes, not 5
    start.command = ["{port}", "{quorom}"]
        9:18: system.mine.start.command[0]: unknown placeholder {port}; the placeholders here are {role}, {name}, {index}; write {{ and }} for braces
        9:28: system.mine.start.command[1]: unknown placeholder {quorom}; did you mean {quorum}?
    start.command = ["a"]
    environment.X = "{followrs}"
    environment."" = ""
    environment.Y = 3
        10:17: system.mine.environment.X: unknown placeholder {followrs}; did you mean {followers}?
        11:13: "" is not a valid variable name: it is empty or contains =
        12:17: system.mine.environment.Y must be a string in quotes, not 3
    start.command = ["a"]
    start.follower_list.each = "{ip}"
        10:28: system.mine.start.follower_list.each: unknown placeholder {ip}; the placeholders here are {host}, {port}, {name}, {index}; write {{ and }} for braces
    start.command = ["a"]
    start.start_limit_s = 0
        10:23: system.mine.start.start_limit_s must be a number of seconds from 0.001 to 3600, not 0
    start.compose = { }
        9:17: system.mine.start.compose.port is missing; it must be a whole number from 1 to 65535
    start.compose = { port = 0, folowers = [] }
        9:26: system.mine.start.compose.port must be a whole number from 1 to 65535, not 0
        9:29: unknown key `system.mine.start.compose.folowers`; did you mean `followers`?
    start.compose = { port = "8000" }
        9:26: system.mine.start.compose.port must be a whole number from 1 to 65535, or a string that contains {index}, not "8000"
    start.compose = { port = "800{name}" }
        9:26: system.mine.start.compose.port: unknown placeholder {name}; the placeholders here are {index}; write {{ and }} for braces
    start.compose = { port = [80, 0] }
        9:26: system.mine.start.compose.port lists the followers' ports; set leader_port too
        9:31: system.mine.start.compose.port: each value must be a whole number from 1 to 65535, not 0
    start.compose = { port = 80, keep_volumes = "data" }
        9:45: system.mine.start.compose.keep_volumes must be a list in brackets, each value a string in quotes, not "data"
    start.compose = { port = 80, followers = "follower" }
        9:42: system.mine.start.compose.followers: all followers would be one service; add {index} to the name
    start.compose = { port = 80, followers = ["a", "a", 3] }
        9:48: system.mine.start.compose.followers lists a twice
        9:53: system.mine.start.compose.followers: each value must be a string in quotes, not 3
    start.urls = { leader = "http://a/b" }
        9:14: system.mine.start.urls.followers is missing; it must be a list in brackets, each value the address of a node without a path, such as "http://127.0.0.1:8000"
        9:25: system.mine.start.urls.leader must be the address of a node without a path, such as "http://127.0.0.1:8000", not "http://a/b"
    start.urls = { leader = "https://a", followers = ["a:0", ""] }
        9:25: system.mine.start.urls.leader must be the address of a node without a path, such as "http://127.0.0.1:8000", not "https://a"
        9:51: system.mine.start.urls.followers: each value must be the address of a node without a path, such as "http://127.0.0.1:8000", not "a:0"
        9:58: system.mine.start.urls.followers: each value must be the address of a node without a path, such as "http://127.0.0.1:8000", not ""
    start.command = ["a"]
    start.urls = { leader = "a:1", followers = ["b:1", "c:1"] }
        10:7: system.mine.start.urls is for nodes that are already running; remove either urls or command
    "##);
}

#[test]
fn unsupported_settings_are_rejected_with_advice() {
    let (command, compose) = ("start.command = [\"a\"]", "start.compose.port = 80");
    let urls = "start.urls = { leader = \"a:1\", followers = [\"b:1\", \"c:1\"] }";
    let cases = [
        (command.to_owned(), "backend = \"compose\"".to_owned()),
        (compose.to_owned(), "backend = \"process\"".to_owned()),
        (format!("{command}\nown_delays = false"), String::new()),
        (
            format!("{command}\nenvironment.MAX = \"{{max_delay_ms}}\""),
            "network.delay = { kind = \"exponential\", mean_ms = 5 }".to_owned(),
        ),
        (
            format!("{command}\nenvironment.MAX = \"{{max_delay_s}}\""),
            "network.ack_delay = { kind = \"constant\", ms = 5 }".to_owned(),
        ),
        ("start.compose = { followers = [\"x\"], port = 80 }".to_owned(), String::new()),
        ("start.compose = { port = [80], leader_port = 81 }".to_owned(), String::new()),
        ("start.compose = { port = \"{index}\" }".to_owned(), String::new()),
        (urls.replace(", \"c:1\"", ""), String::new()),
        (urls.to_owned(), "backend = \"process\"".to_owned()),
        (urls.to_owned(), "quorums = [1, 2]".to_owned()),
        (format!("{urls}\nown_delays = false"), String::new()),
        (urls.to_owned(), "[[experiment.a.fault]]\nkind = \"kill\"\nnode = \"f1\"\nat = 3".to_owned()),
    ];
    let actual = cases.iter().map(|(system, experiment)| {
        let problems = problems(system, experiment).replace('\n', "\n    ");
        format!("{}\n    {problems}", [system.as_str(), experiment].join(" | ").replace('\n', " "))
    });
    insta::assert_snapshot!(actual.collect::<Vec<_>>().join("\n"), @r##"
    start.command = ["a"] | backend = "compose"
        6:11: experiment.a.backend: mine has no settings for running in containers; add compose = { file = ..., port = ... } to [system.mine.start], or remove the `backend` setting
    start.compose.port = 80 | backend = "process"
        6:11: experiment.a.backend: mine has no settings for running as local processes; add command = [...], which runs one node, to [system.mine.start], or remove the `backend` setting
    start.command = ["a"] own_delays = false | 
        9:1: system.mine.start: the nodes must connect through labctl's proxies, but are not given the proxies' addresses; {followers} expands to the addresses at which the leader reaches its followers, so use this placeholder in `environment` or `command`
    start.command = ["a"] environment.MAX = "{max_delay_ms}" | network.delay = { kind = "exponential", mean_ms = 5 }
        6:1: experiment.a.network: {max_delay_ms} in [system.mine] environment.MAX needs one uniform or constant delay for all followers, and no acknowledgement delay
    start.command = ["a"] environment.MAX = "{max_delay_s}" | network.ack_delay = { kind = "constant", ms = 5 }
        6:1: experiment.a.network: {max_delay_s} in [system.mine] environment.MAX needs one uniform or constant delay for all followers, and no acknowledgement delay
    start.compose = { followers = ["x"], port = 80 } | 
        9:31: system.mine.start.compose.followers: the experiment has 2 followers, but this list has 1; add the missing entries, or set followers = 1 in the experiment
    start.compose = { port = [80], leader_port = 81 } | 
        9:26: system.mine.start.compose.port: the experiment has 2 followers, but this list has 1; add the missing entries, or set followers = 1 in the experiment
    start.compose = { port = "{index}" } | 
        9:26: system.mine.start.compose.port: "{index}" is not a whole number from 1 to 65535 for leader
    start.urls = { leader = "a:1", followers = ["b:1"] } | 
        9:44: system.mine.start.urls.followers: the experiment has 2 followers, but this list has 1; add the missing entries, or set followers = 1 in the experiment
    start.urls = { leader = "a:1", followers = ["b:1", "c:1"] } | backend = "process"
        6:11: experiment.a.backend: labctl does not start the nodes of mine; backend must be "auto" or omitted, not "process"
    start.urls = { leader = "a:1", followers = ["b:1", "c:1"] } | quorums = [1, 2]
        6:11: experiment.a.quorums: the nodes of mine are already running with a fixed quorum; quorums must have one value, not 2
    start.urls = { leader = "a:1", followers = ["b:1", "c:1"] } own_delays = false | 
        2:1: experiment.a.network: labctl has no proxies between the nodes of mine, which it does not start; set min_delay_ms = 0 and max_delay_ms = 0, or have the nodes delay messages themselves
    start.urls = { leader = "a:1", followers = ["b:1", "c:1"] } | [[experiment.a.fault]] kind = "kill" node = "f1" at = 3
        6:1: experiment.a.fault: labctl does not start the nodes of mine, so it cannot inject faults; remove the fault on f1
    "##);
    assert!(read(urls, "").is_ok());
    assert!(read(&format!("{urls}\nown_delays = false"), "network.max_delay_ms = 0").is_ok());
}
