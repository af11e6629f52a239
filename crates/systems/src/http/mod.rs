//! Any system with an HTTP interface. A mapping in experiments.toml defines the write, read and dump requests and how
//! to interpret their responses.

mod client;
#[cfg(test)]
mod client_tests;
mod failure;
mod filter;
mod filter_process;
mod judge;
mod listings;
mod request;
mod send;
mod session;
mod settings;
mod table;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use self::client::{HttpClient, Limits, NoResponse};
pub use self::filter::shortened;
pub use self::filter_process::run_worker;
pub use self::request::{Exchange, RequestValues};
use self::send::HttpSession;
pub use self::send::SMALL;
use self::settings::{HttpSettings, Preset, State};
use self::table::{FOLLOWERS, read_table};
use crate::Clock;
use crate::delays::DelaysBy;
use crate::server_program::line_with;
use crate::start::Replication;
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{Capabilities, Dialer, Endpoints, Hosting, NodeSpec, Quorum, Settling, Text};

/// The assumed maximum number of connections from a leader to one follower.
const MAX_KNOWN_CONNECTIONS: u64 = 64;

/// The `http` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HttpKind;

impl SystemKind for HttpKind {
    fn name(&self) -> &'static str {
        "http"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        read_table(fields, problems).map_or_else(SystemSettings::default, |settings| SystemSettings::of(&settings))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: HttpSettings = unsupported.settings_of(&experiment.system)?;
        let replication = Replication { dialer: Dialer::Leader, proxied: settings.delays == DelaysBy::Proxies };
        settings.start.check(&settings.environment, experiment, replication, unsupported);
        let lacks_read_version =
            settings.write.version.is_some() && settings.read.as_ref().is_some_and(|read| read.version.is_none());
        if lacks_read_version && experiment.clients.read_quorums.iter().any(|quorum| quorum.get() > 1) {
            let message = "a read with R above 1 needs versions to choose the newest response; set read.version in \
                the system's table";
            unsupported.add("clients.read_quorums", message);
        }
        Some(Arc::new(Http { settings }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        match settings.parse::<HttpSettings>() {
            Ok(parsed) => parsed.start.presence(settings.folder()),
            Err(error) => Presence::Missing { what: error.to_string(), advice: "fix the system's table".to_owned() },
        }
    }
}

/// A leader and its followers with an HTTP interface.
#[derive(Debug)]
struct Http {
    settings: HttpSettings,
}

impl System for Http {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            versions: self.settings.write.version.is_some(),
            reads: match self.settings.state {
                State::Keys => self.settings.read.is_some(),
                State::Log => self.settings.dump.is_some(),
            },
            own_delays: self.settings.delays == DelaysBy::Own,
            quorum: self.settings.quorum,
            counts_leader: self.settings.counts_leader,
            settles: Settling::Quiet,
            restart: self.settings.restart,
            append_log: self.settings.state == State::Log,
            ..Capabilities::BASIC
        }
    }

    fn dialer(&self) -> Dialer {
        Dialer::Leader
    }

    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec> {
        let HttpSettings { preset, start, environment, counts_leader, .. } = &self.settings;
        let mut nodes = start.nodes(environment, experiment, quorum.as_counted(*counts_leader));
        // By default the preset passes the follower list only to the leader, because some implementations treat any
        // node with followers as a leader.
        let list = environment.get(FOLLOWERS).map(ToString::to_string);
        if *preset == Some(Preset::Lab) && list.as_deref() == Some("{followers}") {
            for node in nodes.iter_mut().filter(|spec| !spec.node.is_leader()) {
                node.environment.insert(FOLLOWERS.to_owned(), Text::new());
            }
        }
        nodes
    }

    fn isolates_project(&self) -> bool {
        self.settings.start.isolates_project()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        self.settings.start.hosting(experiment)
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, clock: Clock) -> ConnectResult {
        Ok(Arc::new(HttpSession::new(endpoints, experiment, &self.settings, quorum, clock)?))
    }

    fn url(&self, address: &str) -> String {
        format!("http://{address}")
    }

    fn connections_to_a_follower(&self, writes: u64) -> u64 {
        // This is an estimate. If a node runs out of file descriptors, `limit_met` finds that in its log.
        writes.min(MAX_KNOWN_CONNECTIONS)
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        // The messages of common language runtimes.
        line_with(log, &["Too many open files", "too many open files", "EMFILE", "No space left on device"])
    }
}
