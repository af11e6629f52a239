//! Parses and validates `[system.NAME]` of kind `http`, applying the preset's defaults.

use std::collections::BTreeMap;

use serde_json::json;

use super::filter::Filter;
use super::request::{COMMON_PLACEHOLDERS, Exchange, REQUEST, Status};
use super::settings::{
    DumpBy, DumpOf, DumpRules, HttpSettings, Preparation, Preset, ReadRules, Receivers, State, WriteRules,
};
use crate::delays::DelaysBy;
use crate::start::{Environment, StartSettings, Template};
use labctl_core::config::{Fields, Problems, Setting};
use labctl_core::model::{QuorumControl, RestartState, one_of};

/// The environment variable that lists a leader's followers.
pub(super) const FOLLOWERS: &str = "FOLLOWERS";
/// The variables of the lab assignment, plus labnode's `LISTEN_ADDR`, `NODE_NAME` and `DELAY_SEED`.
const LAB_ENVIRONMENT: [(&str, &str); 11] = [
    ("ROLE", "{role}"),
    (FOLLOWERS, "{followers}"),
    ("WRITE_QUORUM", "{quorum}"),
    ("MIN_DELAY_MS", "{min_delay_ms}"),
    ("MAX_DELAY_MS", "{max_delay_ms}"),
    ("REPLICATION_TIMEOUT_S", "{replication_timeout_s}"),
    ("GLOBAL_REQUEST_TIMEOUT_S", "{request_timeout_s}"),
    ("PORT", "{port}"),
    ("LISTEN_ADDR", "{host}:{port}"),
    ("NODE_NAME", "{name}"),
    ("DELAY_SEED", "{seed}"),
];

/// The preset's `dump.entries`. Saved runs record it among their conditions, so it cannot change.
const LAB_ENTRIES: &str = ".store | to_entries[]";
/// The filter that runs in its place. It also accepts a plain dictionary, because the assignment specifies no format.
const LENIENT_ENTRIES: &str = r#"(objects | select(all(.[]; type == "string"))) // .store | to_entries[]"#;

impl HttpSettings {
    /// The filter that replaces `dump.entries`, if that setting has the preset's value.
    pub(super) fn lenient_entries(&self) -> Option<Filter> {
        let is_default = self.preset == Some(Preset::Lab) && self.dump.as_ref()?.entries.as_str() == LAB_ENTRIES;
        if is_default { Some(Filter::constant(LENIENT_ENTRIES)) } else { None }
    }
}

/// The defaults that a preset supplies.
struct PresetDefaults {
    delays: DelaysBy,
    environment: Environment,
    write: Option<WriteRules>,
    read: Option<ReadRules>,
    dump: Option<DumpRules>,
}

impl PresetDefaults {
    fn new(preset: Option<Preset>) -> Self {
        match preset {
            None => {
                Self { delays: DelaysBy::Proxies, environment: Environment::new(), write: None, read: None, dump: None }
            }
            Some(Preset::Lab) => Self::lab(),
        }
    }

    fn lab() -> Self {
        let mut write = Exchange::constant("PUT /kv/{key}", Some(json!({ "value": "{value}" })));
        // A node can seed its delays with this ID to draw the same delays as labnode.
        write.headers = BTreeMap::from([("x-write-id".to_owned(), Template::constant("{write}"))]);
        Self {
            delays: DelaysBy::Own,
            environment: LAB_ENVIRONMENT.map(|(name, text)| (name.to_owned(), Template::constant(text))).into(),
            write: Some(WriteRules { exchange: write, ok: None, version: None }),
            read: Some(ReadRules {
                exchange: Exchange::constant("GET /kv/{key}", None),
                value: Filter::constant(".value"),
                version: None,
                absent: vec![Status::constant(404)],
            }),
            dump: Some(DumpRules {
                by: DumpBy::Request,
                of: DumpOf::All,
                exchange: Some(Exchange::constant("GET /debug/store", None)),
                leader_request: None,
                entries: Filter::constant(LAB_ENTRIES),
            }),
        }
    }
}

/// Parses the table. Returns `None` after reporting a missing required setting.
pub(super) fn read_table(fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> Option<HttpSettings> {
    let preset = fields.optional("preset", problems).value;
    let defaults = PresetDefaults::new(preset);
    let quorum = read_quorum(fields, problems);
    let counts_leader = bool::read(fields, "counts_leader", false, problems);
    let delays = DelaysBy::read(fields, "delays", defaults.delays, problems);
    let state = State::read(fields, "state", State::Keys, problems);
    let restart = RestartState::read(fields, "restart", RestartState::Empty, problems);
    let settle_quiet_s = fields.optional("settle_quiet_s", problems).value;
    let start = StartSettings::required(fields, "start", StartSettings::default(), problems);
    let environment = crate::start::read_environment(fields, "environment", defaults.environment, problems);
    if defaults.write.is_none() {
        fields.require("write", "a table that defines the write request, unless preset = \"lab\" is set", problems);
    }
    let write = read_rules(fields, "write", defaults.write, problems, WriteRules::read);
    let read = read_rules(fields, "read", defaults.read, problems, ReadRules::read);
    let dump = read_rules(fields, "dump", defaults.dump, problems, DumpRules::read);
    let ready = read_rules(fields, "ready", None, problems, |fields, default, problems| {
        Exchange::read_from(fields, default, &COMMON_PLACEHOLDERS, &[Status::constant(200)], problems)
    });
    let set_quorum = read_rules(fields, "set_quorum", None, problems, |fields, _, problems| {
        Preparation::read(fields, Receivers::Leader, problems)
    });
    let reset = read_rules(fields, "reset", None, problems, |fields, _, problems| {
        Preparation::read(fields, Receivers::All, problems)
    });
    let settings = HttpSettings {
        preset,
        quorum,
        counts_leader,
        delays,
        state,
        restart,
        settle_quiet_s,
        start,
        environment,
        write: write?,
        read,
        dump,
        ready,
        set_quorum,
        reset,
    };
    check(&settings, &fields.path, problems);
    Some(settings)
}

/// Reads an optional request table, falling back to the preset's `default`.
fn read_rules<T>(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<T>,
    problems: &mut Problems<'_>,
    read: impl FnOnce(&mut Fields<'_>, Option<T>, &mut Problems<'_>) -> Option<T>,
) -> Option<T> {
    if !fields.table.contains_key(key) {
        // Register the key, so that it can be suggested for a misspelling.
        drop(fields.take(key));
        return default;
    }
    let mut table = fields.table(key, problems);
    let is_given = table.table.contains_key("request");
    let value = read(&mut table, default, problems);
    if value.is_none() && !is_given {
        problems.add(table.span.clone(), format!("{}request is missing; it must be {REQUEST}", table.path));
    }
    table.finish(problems);
    value
}

/// Reads how W is set. `majority` is not supported for `http` systems.
fn read_quorum(fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> QuorumControl {
    let read = fields.located("quorum", QuorumControl::PerStart, problems);
    if read.value == QuorumControl::Majority {
        let accepted = one_of(&["per_start", "by_request", "per_write"]);
        problems.add(read.span, format!("{}quorum must be {accepted}, not \"majority\"", fields.path));
        return QuorumControl::PerStart;
    }
    read.value
}

/// Checks that the settings are consistent with each other. `path` is the key prefix of the table.
fn check(settings: &HttpSettings, path: &str, problems: &mut Problems<'_>) {
    let write = &settings.write.exchange;
    let mut add =
        |key: &str, message: &str| problems.add_at(&format!("{path}{key}"), format!("{path}{key}: {message}"));
    let missing = |placeholder: &str| {
        format!("the placeholder {{{placeholder}}} must appear in `request`, the headers or the body")
    };
    if !write.has("value") {
        add("write", &missing("value"));
    }
    let has_keys = settings.state == State::Keys;
    if has_keys && !write.has("key") {
        add("write", &format!("{}, or state must be \"log\"", missing("key")));
    }
    if has_keys && settings.read.as_ref().is_some_and(|read| !read.exchange.has("key")) {
        add("read", &missing("key"));
    }
    match (settings.quorum, &settings.set_quorum) {
        (QuorumControl::PerWrite, _) if !write.has("quorum") => {
            add("write", &format!("{}, since quorum is \"per_write\"", missing("quorum")));
        }
        (QuorumControl::PerStart, _) if !settings.start.mentions(&settings.environment, "quorum") => {
            add(
                "start",
                "the placeholder {quorum} must appear in `command` or `environment`, since quorum is \"per_start\"",
            );
        }
        (QuorumControl::ByRequest, None) => {
            add("set_quorum", "add this table with the request that sets W, since quorum is \"by_request\"");
        }
        (QuorumControl::ByRequest, Some(set)) if !set.exchange.has("quorum") => add("set_quorum", &missing("quorum")),
        (QuorumControl::PerStart | QuorumControl::PerWrite, Some(_)) => {
            add("set_quorum", "this request is sent only if quorum is \"by_request\"");
        }
        _ => {}
    }
    let Some(dump) = &settings.dump else { return };
    if dump.by == DumpBy::Reads && settings.read.is_none() {
        add("dump.by", "dumping a node with one read per key requires a `read` table");
    }
    if dump.by == DumpBy::Reads && !has_keys {
        add("dump.by", "a log has no keys to read one by one; define a dump request instead");
    }
    let reads_some = dump.by == DumpBy::Reads || dump.of == DumpOf::Followers;
    if reads_some && dump.leader_request.is_some() {
        add("dump.leader_request", "the leader is read key by key; remove this setting, or `by` and `of`");
    }
    let has_read_version = settings.read.as_ref().is_none_or(|read| read.version.is_some());
    if settings.write.version.is_some() && reads_some && !has_read_version {
        add(
            "read.version",
            "this setting is required because `write.version` is set and some nodes are dumped with one read per key",
        );
    }
}
