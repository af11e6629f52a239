//! Fake system kinds whose capabilities differ from labnode's, for testing code that is generic over systems.

use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::Clock;
use crate::list::KINDS;
use crate::session::{Session, SessionError};
use crate::traits::{Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings, settings};
use labctl_core::model::{
    Capabilities, Dialer, Endpoints, Followers, Hosting, NodeId, NodeSpec, Quorum, QuorumControl, RestartState,
    Settling,
};

/// labnode and the fake kinds.
pub static FAKES: &[&dyn SystemKind] = &[KINDS[0], &ChainKind, &RemoteKind];

settings! {
    /// `[system.NAME]` of kind `chain`.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(crate) struct ChainSettings {
        /// The server program.
        program: PathBuf = PathBuf::from("chain-server");
        /// Whether each write waits for a majority, instead of W.
        majority: bool = false;
        /// The maximum number of followers.
        most_followers: Followers = Followers::constant(9);
    }
}

/// A store that replicates one ordered log and whose followers catch up automatically.
#[derive(Debug)]
pub(crate) struct ChainKind;

impl SystemKind for ChainKind {
    fn name(&self) -> &'static str {
        "chain"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&ChainSettings::read_from(fields, ChainSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: ChainSettings = unsupported.settings_of(&experiment.system)?;
        let (most, followers) = (settings.most_followers, experiment.followers);
        if followers > most {
            unsupported
                .add("system.most_followers", format!("the experiment has {followers} followers, more than {most}"));
        }
        for (index, _) in experiment.quorums.iter().enumerate().filter(|(_, quorum)| quorum.get() == 0) {
            unsupported
                .add(format!("quorums[{index}]"), "a chain acknowledges no write by itself; W must be at least 1");
        }
        let quorum = if settings.majority { QuorumControl::Majority } else { QuorumControl::PerWrite };
        Some(Arc::new(Fake { capabilities: capabilities(quorum, true) }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        match settings.parse::<ChainSettings>() {
            Ok(settings) if settings.program.is_file() => Presence::Found(settings.program.display().to_string()),
            Ok(settings) => Presence::Missing {
                what: format!("there is no {}", settings.program.display()),
                advice: "install it".to_owned(),
            },
            Err(error) => Presence::Missing { what: error.to_string(), advice: "fix the table".to_owned() },
        }
    }
}

/// An external store, which requires a table with its URL.
#[derive(Debug)]
pub(crate) struct RemoteKind;

impl SystemKind for RemoteKind {
    fn name(&self) -> &'static str {
        "remote"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        let url: Option<String> = fields.required("url", problems);
        SystemSettings::of(&serde_json::json!({ "url": url }))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        for (index, fault) in experiment.faults.iter().enumerate() {
            unsupported
                .add(format!("fault[{index}]"), format!("`{fault}`: labctl cannot reach the nodes of a remote store"));
        }
        Some(Arc::new(Fake { capabilities: capabilities(QuorumControl::ByRequest, false) }))
    }

    fn presence(&self, _: &SystemSettings) -> Presence {
        Presence::Found("somewhere".to_owned())
    }
}

fn capabilities(quorum: QuorumControl, ordered_log: bool) -> Capabilities {
    Capabilities {
        trace: false,
        versions: false,
        reads: true,
        own_delays: false,
        quorum,
        counts_leader: true,
        settles: Settling::Quiet,
        restart: if ordered_log { RestartState::Resync } else { RestartState::Empty },
        ordered_log,
        append_log: false,
        acks_unseen: false,
        ignores_quorum: false,
    }
}

#[derive(Debug)]
struct Fake {
    capabilities: Capabilities,
}

impl System for Fake {
    fn capabilities(&self) -> Capabilities {
        self.capabilities
    }

    fn dialer(&self) -> Dialer {
        Dialer::Follower
    }

    fn nodes(&self, _: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        Vec::new()
    }

    fn hosting(&self, _: &Experiment) -> Hosting {
        Hosting::Started { processes: true, containers: None }
    }

    fn connect(
        &self,
        _: &Endpoints,
        _: &Experiment,
        quorum: Quorum,
        _: Clock,
    ) -> Result<Arc<dyn Session>, SessionError> {
        Err(SessionError::new(NodeId::Leader, format!("W = {quorum}"), "nothing runs in a test"))
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        1
    }

    fn limit_met(&self, _: &[u8]) -> Option<String> {
        None
    }
}
