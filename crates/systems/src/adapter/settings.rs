//! `[system.NAME]` of kind `adapter`.

use serde::{Deserialize, Serialize};

use crate::delays::DelaysBy;
use crate::start::{Environment, StartSettings};
use labctl_core::config::{Fields, Problems, Timeout, is_default, settings};
use labctl_core::model::{Dialer, QuorumControl, RestartState, Settling, accepts, refusal, yes};

settings! {
    /// The adapter's command and the capabilities of its store.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct AdapterSettings {
        /// The adapter and its arguments; it starts in the folder of experiments.toml.
        session: CommandLine = CommandLine::default(), read_by CommandLine::read_required;
        /// How W is set.
        quorum: QuorumControl = QuorumControl::PerWrite;
        /// Whether the store's quorum includes the leader. If so, it is configured with W + 1.
        counts_leader: bool = false;
        /// Whether reads and dumps report the version of each value.
        versions: bool = false;
        /// Whether the adapter supports `read`.
        #[serde(default = "yes", skip_serializing_if = "bool::clone")]
        reads: bool = true;
        /// Who injects the delays of the network.
        delays: DelaysBy = DelaysBy::Proxies;
        /// Whether the store replicates a single ordered log.
        ordered_log: bool = false;
        /// How labctl detects that replication has finished.
        settles: Settling = Settling::Quiet;
        /// How long dumps must stay unchanged before replication counts as finished. The default depends on the longest
        /// delay.
        settle_quiet_s: Option<Timeout> = None;
        /// Whether a single process handles concurrent requests.
        overlap: bool = false;
        /// How to start the nodes. If omitted, labctl starts none.
        #[serde(default, skip_serializing_if = "is_default")]
        start: StartSettings = StartSettings::default(), read_by StartSettings::optional;
        /// Environment variables for the nodes that labctl starts.
        #[serde(default, skip_serializing_if = "is_default")]
        environment: Environment = Environment::default(), read_by crate::start::read_environment;
        /// Who opens the connections between nodes that labctl starts.
        dialer: Dialer = Dialer::Leader;
        /// The state of a node after it is killed and restarted.
        restart: RestartState = RestartState::Empty;
    }
}

/// A program and its arguments.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub(super) struct CommandLine(Vec<String>);

impl CommandLine {
    pub(super) fn words(&self) -> &[String] {
        &self.0
    }

    fn read_required(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        fields.required(key, problems).unwrap_or(default)
    }
}

accepts!(CommandLine: "a list of strings with a program and its arguments: [\"python3\", \"adapter.py\"]");

impl TryFrom<Vec<String>> for CommandLine {
    type Error = String;

    fn try_from(words: Vec<String>) -> Result<Self, String> {
        let is_valid = |word: &String| !word.contains('\0');
        match words.first() {
            Some(program) if !program.is_empty() && words.iter().all(is_valid) => Ok(Self(words)),
            _ => Err(refusal::<Self>("a command", format_args!("{words:?}"))),
        }
    }
}
