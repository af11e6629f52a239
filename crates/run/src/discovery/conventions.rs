//! The names that discovery recognizes. To support another convention, add it here. Earlier entries are preferred.

/// The name of the discovered system and of its experiment.
pub const NAME: &str = "mine";

/// Directories that are not searched for a lab.
pub(super) const IGNORED_FOLDERS: &[&str] = &["node_modules", "venv", "target", "vendor", "__MACOSX", "__pycache__"];

/// Parts of a service name or a role. The first of each list is the assignment's own term.
pub(super) const LEADERS: &[&str] = &["leader", "master", "primary"];
pub(super) const FOLLOWERS: &[&str] = &["follower", "replica", "slave", "secondary"];
/// Abbreviations that mean a follower if a number follows, as in `f1`.
pub(super) const NUMBERED_FOLLOWERS: &[&str] = &["f"];
/// Words of services that accompany a node, such as `leader-db`.
pub(super) const HELPERS: &[&str] = &["db", "test", "tests", "tester", "client", "proxy", "ui", "exporter"];
/// Words of a service that is a database server, unless it has a quorum variable.
pub(super) const DATABASES: &[&str] = &["db", "database", "pg", "postgres", "mysql", "mariadb", "mongo", "redis"];
/// Variables whose value is a role, and variables that are true on the leader.
pub(super) const ROLE_VARIABLES: &[&str] = &["ROLE", "NODE_ROLE", "NODE_TYPE", "SERVER_ROLE", "SERVER_TYPE", "MODE"];
pub(super) const LEADER_FLAGS: &[&str] = &["IS_LEADER", "LEADER"];
pub(super) const PORT_VARIABLES: &[&str] = &["PORT", "HTTP_PORT", "APP_PORT", "SERVER_PORT", "NODE_PORT"];

/// Words of variable names, in lowercase. A quorum variable has one of `QUORUM` and none of `NOT_QUORUM`.
pub(super) const QUORUM: &[&str] = &["quorum", "w", "acks", "confirmations", "concern"];
pub(super) const NOT_QUORUM: &[&str] = &["read", "timeout", "ms", "url", "test", "values"];
/// A delay variable has one of `DELAY`, none of `NOT_DELAY`, and one of `MINIMUM` or `MAXIMUM`.
pub(super) const DELAY: &[&str] = &["delay", "lag", "latency"];
pub(super) const NOT_DELAY: &[&str] = &["retry", "backoff", "startup", "us", "micros", "microseconds"];
/// A timeout variable has one of `TIMEOUT`, and one of `REPLICATION` or `WHOLE_WRITE`. A plain `REQUEST_TIMEOUT` can be either.
pub(super) const TIMEOUT: &[&str] = &["timeout"];
pub(super) const REPLICATION: &[&str] = &["replication", "replicate", "repl"];
pub(super) const WHOLE_WRITE: &[&str] = &["global", "quorum"];
/// If its name has no unit, a timeout up to this value is in seconds.
pub(super) const MAX_TIMEOUT_SECONDS: f64 = 60.0;
pub(super) const MINIMUM: &[&str] = &["min", "minimum", "low"];
pub(super) const MAXIMUM: &[&str] = &["max", "maximum", "high"];
pub(super) const MILLISECONDS: &[&str] = &["ms", "millis", "milliseconds"];
pub(super) const SECONDS: &[&str] = &["s", "sec", "secs", "seconds"];
/// If a name has no unit, a maximum delay up to this value is first assumed to be in seconds.
pub(super) const MAX_SECONDS: f64 = 10.0;

/// Every path is tried with each prefix.
pub(super) const PREFIXES: &[&str] = &["", "/api"];
/// Each form of request is tried with each of its names in place of `NAME`. A write may have a JSON body.
pub(super) const WRITE_NAMES: &[&str] = &["kv", "set", "write", "put", "keys", "key", "store", "data"];
pub(super) const WRITE_METHODS: &[&str] = &["POST", "PUT"];
pub(super) const WRITE_FORMS: &[(&str, &[&str])] = &[
    ("/NAME", &["key", "value"]),
    ("/NAME/{key}", &["value"]),
    ("/NAME?key={key}&value={value}", &[]),
    ("/NAME/{key}?value={value}", &[]),
    ("/NAME/{key}/{value}", &[]),
    ("/{key}/{value}", &[]),
];
pub(super) const READ_NAMES: &[&str] = &["kv", "get", "read", "keys", "key", "store", "data", "value"];
pub(super) const READ_FORMS: &[&str] = &["/NAME/{key}", "/NAME?key={key}", "/{key}"];
pub(super) const DUMP_PATHS: &[&str] = &[
    "/debug/store",
    "/dump",
    "/all",
    "/data",
    "/store",
    "/state",
    "/kv",
    "/keys",
    "/read_all",
    "/read-all",
    "/get_all",
    "/get-all",
    "/getall",
    "/all_data",
    "/snapshot",
    "/debug",
    "/debug/dump",
    "/debug/state",
    "/status",
];

/// The paths to which a log's messages are posted, and from which they are listed.
pub(super) const APPEND_PATHS: &[&str] = &[
    "/messages",
    "/message",
    "/append",
    "/log",
    "/logs",
    "/msg",
    "/add",
    "/add_message",
    "/add-message",
    "/append_message",
    "/append-message",
    "/append_msg",
    "/append-msg",
    "/send",
    "/send_message",
    "/post",
    "/messages/new",
    "/messages/append",
    "/log/append",
    "/",
];
pub(super) const LIST_PATHS: &[&str] = &[
    "/messages",
    "/message",
    "/list",
    "/log",
    "/logs",
    "/msg",
    "/get",
    "/list_messages",
    "/list-messages",
    "/get_messages",
    "/get-messages",
    "/list_msg",
    "/list-msg",
    "/messages/list",
    "/log/list",
    "/",
];
/// Words of a path in the project's code that is never requested, because it may disable a node.
pub(super) const CONTROLS: &[&str] = &[
    "clear", "crash", "delay", "delete", "exit", "fail", "flush", "freeze", "kill", "pause", "remove", "reset",
    "shutdown", "sleep", "stop", "suspend",
];
/// The JSON fields and query parameters that carry a log's message, and its W.
pub(super) const TEXT_FIELDS: &[&str] = &["message", "msg", "text", "content", "value", "data", "body", "log"];
pub(super) const CONCERN_FIELDS: &[&str] = &["w", "write_concern", "writeConcern", "concern", "W", "wc", "w_c"];
/// A variable with which a log's follower simulates trouble has one of `SLEEP`, or one each of `ERROR` and `RATE`.
pub(super) const SLEEP: &[&str] = &["delay", "lag", "latency", "sleep"];
/// Words of a variable that sets the pace of a background task, and must not be 0.
pub(super) const PERIODIC: &[&str] = &["heartbeat", "health", "poll", "interval", "sync"];
pub(super) const ERROR: &[&str] = &["error", "fail", "failure", "fault"];
pub(super) const RATE: &[&str] = &["rate", "probability", "prob", "chance"];

/// Words in the name of a response field that reports whether a write reached its quorum.
pub(super) const OUTCOME_FIELDS: &[&str] =
    &["success", "ok", "status", "result", "quorum", "committed", "error", "replicated", "acknowledged", "message"];
/// Boolean fields that are true after every successful write.
pub(super) const SUCCESS_FLAGS: &[&str] = &["success", "ok"];
/// Parts of a status text that reports a failure.
pub(super) const FAILURES: &[&str] = &["fail", "error", "partial", "timeout", "not"];

/// Splits a name into lowercase words and numbers: `kv-Follower1` and `KV_FOLLOWER_1` both give `kv`, `follower`, `1`.
pub(super) fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for c in name.chars() {
        if c.is_ascii_digit() != previous.is_ascii_digit() || c.is_uppercase() && previous.is_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

/// Whether one of the words of `name` is in `list`.
pub(super) fn has_word(name: &str, list: &[&str]) -> bool {
    words(name).iter().any(|word| list.contains(&word.as_str()))
}
