//! `[system.NAME]` of kind `http`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::filter::Filter;
use super::request::{COMMON_PLACEHOLDERS, Exchange, READ_PLACEHOLDERS, RequestLine, Status, WRITE_PLACEHOLDERS};
use crate::delays::DelaysBy;
use crate::start::{Environment, StartSettings};
use labctl_core::config::{Fields, Problems, Setting as _, Timeout, choice};
use labctl_core::model::{QuorumControl, RestartState};

/// How to start a system, send it requests and interpret its responses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct HttpSettings {
    /// Supplies defaults for omitted settings.
    pub(super) preset: Option<Preset>,
    /// How W is set.
    pub(super) quorum: QuorumControl,
    /// Whether the system's quorum includes the leader. If so, it is configured with W + 1.
    pub(super) counts_leader: bool,
    /// Who injects the delays of the network.
    pub(super) delays: DelaysBy,
    /// The data model.
    pub(super) state: State,
    /// The state of a node after it is killed and restarted.
    pub(super) restart: RestartState,
    /// How long dumps must stay unchanged before replication counts as finished. The default depends on the longest
    /// delay.
    pub(super) settle_quiet_s: Option<Timeout>,
    pub(super) start: StartSettings,
    /// The nodes' environment variables.
    pub(super) environment: Environment,
    pub(super) write: WriteRules,
    pub(super) read: Option<ReadRules>,
    pub(super) dump: Option<DumpRules>,
    /// The readiness check. By default, any response to `GET /` counts as ready.
    pub(super) ready: Option<Exchange>,
    /// Sets W before the load.
    pub(super) set_quorum: Option<Preparation>,
    /// Empties nodes before the load.
    pub(super) reset: Option<Preparation>,
}

/// A built-in mapping.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum Preset {
    /// The API specified in the lab assignment.
    Lab,
}
choice!(Preset);

/// A system's data model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum State {
    /// A key-value map.
    Keys,
    /// An append-only list of messages.
    Log,
}
choice!(State);

const OK: Status = Status::constant(200);
/// The default successful statuses for preparation requests.
const DONE: [Status; 4] = [OK, Status::constant(201), Status::constant(202), Status::constant(204)];

/// `[system.NAME.write]`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct WriteRules {
    #[serde(flatten)]
    pub(super) exchange: Exchange,
    /// A Boolean filter that decides whether a response with a successful status is an acknowledgement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ok: Option<Filter>,
    /// Extracts the version that the leader assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<Filter>,
}

/// `[system.NAME.read]`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct ReadRules {
    #[serde(flatten)]
    pub(super) exchange: Exchange,
    /// Extracts the value, or null if the key is absent.
    pub(super) value: Filter,
    /// Extracts the value's version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<Filter>,
    /// The statuses that mean the key is absent.
    pub(super) absent: Vec<Status>,
}

/// `[system.NAME.dump]`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct DumpRules {
    pub(super) by: DumpBy,
    /// The nodes that support the dump request. The others are read key by key.
    pub(super) of: DumpOf,
    /// `None` if every node is read key by key.
    #[serde(flatten)]
    pub(super) exchange: Option<Exchange>,
    /// The leader's method and path, if they differ from the followers'.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) leader_request: Option<RequestLine>,
    /// Produces one object per key, with `key`, `value` and an optional `version`, or one string per log message.
    pub(super) entries: Filter,
}

/// How a node is dumped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum DumpBy {
    /// With a single request.
    Request,
    /// With one read per key.
    Reads,
}
choice!(DumpBy);

/// Which nodes can be dumped by a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum DumpOf {
    /// The leader and the followers.
    All,
    /// Followers only.
    Followers,
}
choice!(DumpOf);

/// `[system.NAME.set_quorum]` and `[system.NAME.reset]`: a request before the load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Preparation {
    #[serde(flatten)]
    pub(super) exchange: Exchange,
    pub(super) to: Receivers,
}

/// The nodes that receive a preparation request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum Receivers {
    Leader,
    /// Every node, the followers first.
    All,
}
choice!(Receivers);

impl WriteRules {
    pub(super) fn read(fields: &mut Fields<'_>, default: Option<Self>, problems: &mut Problems<'_>) -> Option<Self> {
        let (exchange, ok, version) =
            default.map_or((None, None, None), |default| (Some(default.exchange), default.ok, default.version));
        let exchange = Exchange::read_from(fields, exchange, &WRITE_PLACEHOLDERS, &[OK], problems);
        let ok = Filter::read(fields, "ok", ok, problems);
        let version = Filter::read(fields, "version", version, problems);
        Some(Self { exchange: exchange?, ok, version })
    }
}

impl ReadRules {
    pub(super) fn read(fields: &mut Fields<'_>, default: Option<Self>, problems: &mut Problems<'_>) -> Option<Self> {
        let default = default.map(|default| (Some(default.exchange), default.value, default.version, default.absent));
        let (exchange, value, version, absent) =
            default.unwrap_or_else(|| (None, Filter::constant("."), None, vec![Status::constant(404)]));
        let exchange = Exchange::read_from(fields, exchange, &READ_PLACEHOLDERS, &[OK], problems);
        let value = Filter::read(fields, "value", Some(value), problems);
        let version = Filter::read(fields, "version", version, problems);
        let absent = Vec::read(fields, "absent", absent, problems);
        Some(Self { exchange: exchange?, value: value?, version, absent })
    }
}

impl DumpRules {
    pub(super) fn read(fields: &mut Fields<'_>, default: Option<Self>, problems: &mut Problems<'_>) -> Option<Self> {
        let default = default.unwrap_or_else(|| Self {
            by: DumpBy::Request,
            of: DumpOf::All,
            exchange: None,
            leader_request: None,
            entries: Filter::constant("to_entries[]"),
        });
        let by = DumpBy::read(fields, "by", default.by, problems);
        let of = DumpOf::read(fields, "of", default.of, problems);
        let exchange = Exchange::read_from(fields, default.exchange, &COMMON_PLACEHOLDERS, &[OK], problems);
        let leader_request =
            RequestLine::read(fields, "leader_request", &COMMON_PLACEHOLDERS, problems).and_then(Result::ok);
        let entries = Filter::read(fields, "entries", Some(default.entries), problems);
        let exchange = exchange.filter(|_| by == DumpBy::Request);
        if exchange.is_none() && by == DumpBy::Request {
            return None;
        }
        Some(Self { by, of, exchange, leader_request, entries: entries? })
    }
}

impl Preparation {
    /// Reads a preparation request. `to` is the default set of receivers.
    pub(super) fn read(fields: &mut Fields<'_>, to: Receivers, problems: &mut Problems<'_>) -> Option<Self> {
        let exchange = Exchange::read_from(fields, None, &COMMON_PLACEHOLDERS, &DONE, problems);
        let to = Receivers::read(fields, "to", to, problems);
        Some(Self { exchange: exchange?, to })
    }
}
