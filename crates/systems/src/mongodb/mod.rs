//! MongoDB replica sets. Secondaries fetch the primary's oplog, and each write is an upsert with a write concern.
//!
//! `server` builds the command lines, `setup` forms the replica set, and `session` runs the workload through `client`.
//! The member list contains proxy addresses; see [`Dialer::Mesh`].

mod bson;
mod client;
mod collection;
mod error;
mod reads;
mod server;
mod session;
mod settings;
mod setup;
mod status;

use std::sync::Arc;

use self::collection::{COLLECTION, DATABASE, WriteConcern};
use self::reads::ReadLevel;
use self::session::MongoSession;
use self::settings::{MongoSettings, WriteMode};
use crate::Clock;
use crate::reads::ReadLevels;
use crate::server_program::{line_with, server_image};
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::config::{Experiment, FaultKind, Fields, Problems, ReadTarget, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Followers, Hosting, NodeId, NodeSpec,
    Quorum, QuorumControl, RestartState, Settling, SystemName,
};

/// A replica set has at most seven voting members.
const MAX_FOLLOWERS: u32 = 6;
/// The server's port inside a container.
const PORT: u16 = 27017;
/// The directory that the `mongodb` user owns in MongoDB images.
const STORAGE: &str = "/data/db";

/// The `mongodb` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MongoKind;

impl SystemKind for MongoKind {
    fn name(&self) -> &'static str {
        "mongodb"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&MongoSettings::read_from(fields, MongoSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: MongoSettings = unsupported.settings_of(&experiment.system)?;
        settings.storage.check(experiment, unsupported);
        check_members(experiment, unsupported);
        check_partitions(experiment, unsupported);
        if ReadLevel::configured(experiment) == ReadLevel::Linearizable
            && experiment.clients.read_from != ReadTarget::Leader
        {
            unsupported
                .add("clients.read_level", "only the primary serves linearizable reads; set read_from = \"leader\"");
        }
        Some(Arc::new(Mongo {
            name: experiment.system.name.clone(),
            followers: experiment.followers,
            has_faults: !experiment.faults.is_empty(),
            example_concern: settings
                .write_concern(experiment, experiment.quorums.first().copied().unwrap_or(Quorum::ZERO)),
            settings,
        }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: MongoSettings = settings.parse().unwrap_or_default();
        let advice = "install MongoDB, or set program in [system.mongodb] to the path of mongod";
        Presence::new(server::find(settings.program.as_str()), advice)
    }
}

fn check_members(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let followers = experiment.followers.get();
    if followers > MAX_FOLLOWERS {
        let why = "a replica set has at most seven voting members";
        unsupported.add("followers", format!("{why}; followers must be at most {MAX_FOLLOWERS}, not {followers}"));
    }
    // MongoDB would apply such a write and only then report that its concern cannot be met.
    for (index, quorum) in experiment.quorums.iter().enumerate().filter(|(_, quorum)| quorum.get() > followers) {
        let why = format!("w: {} exceeds the {} members of the replica set", quorum.get() + 1, followers + 1);
        unsupported.add(format!("quorums[{index}]"), format!("{why}; W must be at most {followers}"));
    }
    if experiment.backend.spans_machines() {
        unsupported.add("backend", "labctl cannot run MongoDB on a swarm; use \"process\" or \"compose\"");
    }
}

/// Rejects partitions that the proxies cannot model. They split the set into two sides, and clients bypass them.
fn check_partitions(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let partitions =
        experiment.faults.iter().enumerate().filter(|(_, fault)| matches!(fault.kind, FaultKind::Partition { .. }));
    for (index, fault) in partitions.clone().filter(|(_, fault)| fault.kind.hides_the_node()) {
        let problem = if fault.node.is_leader() {
            "clients cannot be cut off from a MongoDB primary; partition each follower from the leader instead"
        } else if partitions.clone().any(|(_, other)| other.node != fault.node) {
            "partitioned MongoDB members can still reach each other; set from = \"leader\""
        } else {
            continue;
        };
        unsupported.add(format!("fault[{index}]"), format!("`{fault}`: {problem}"));
    }
}

#[derive(Debug)]
struct Mongo {
    name: SystemName,
    settings: MongoSettings,
    followers: Followers,
    has_faults: bool,
    /// The write concern in the command that `labctl up` prints.
    example_concern: WriteConcern,
}

impl System for Mongo {
    fn capabilities(&self) -> Capabilities {
        let is_majority = self.settings.w == WriteMode::Majority;
        Capabilities {
            quorum: if is_majority { QuorumControl::Majority } else { QuorumControl::PerWrite },
            counts_leader: true,
            settles: Settling::Reported,
            restart: RestartState::Durable,
            ordered_log: true,
            acks_unseen: is_majority,
            ..Capabilities::BASIC
        }
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(&self.settings)
    }

    fn dialer(&self) -> Dialer {
        Dialer::Mesh
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| server::spec(node, &self.settings)).collect()
    }

    fn hosting(&self, _: &Experiment) -> Hosting {
        let image = server_image(&self.name, &self.settings.image, "mongod", PORT, STORAGE);
        self.settings.storage.hosting(ContainerSpec::Image(image))
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, clock: Clock) -> ConnectResult {
        Ok(Arc::new(MongoSession::new(endpoints, experiment, &self.settings, quorum, clock)))
    }

    fn url(&self, address: &str) -> String {
        format!("mongodb://{address}/{DATABASE}?directConnection=true")
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let mongosh =
            |address: &str, call: &str| format!("mongosh '{}' --eval 'db.{COLLECTION}.{call}'", self.url(address));
        let insert =
            format!(r#"insertOne({{"_id":"a","value":"b"}},{{"writeConcern":{}}})"#, self.example_concern.document());
        let read = endpoints.followers.first().map(|address| mongosh(address, "findOne()"));
        std::iter::once(mongosh(&endpoints.leader, &insert)).chain(read).collect()
    }

    fn platform_warning(&self) -> Option<String> {
        let kernel = rustix::system::uname().release().to_string_lossy().into_owned();
        (cfg!(target_os = "linux") && server::breaks_version_8(&kernel)).then(|| {
            format!(
                "MongoDB 8 crashes or refuses to start on this kernel (Linux {kernel}; SERVER-121912). If the nodes \
                 fail, set image = \"mongo:7.0\" in [system.{}], or set program to the mongod of version 7.0",
                self.name
            )
        })
    }

    fn shares_nodes(&self) -> bool {
        // A fault may leave another primary or a diverged oplog behind.
        !self.has_faults
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // The oplog stream, position reports, and pooled heartbeat and monitoring connections in both directions.
        16
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        const LIMITS: [&str; 5] = [
            "No space left on device",
            "Disk quota exceeded",
            "Too many open files",
            "Cannot allocate memory",
            "out of memory",
        ];
        // The log line itself is a long JSON object.
        let line = line_with(log, &LIMITS)?;
        LIMITS.into_iter().find(|limit| line.contains(limit)).map(str::to_owned)
    }

    fn failover(&self) -> Option<FailoverFacts> {
        Some(FailoverFacts {
            kind: FailoverKind::Election,
            none_lost_from: Some(self.followers.get().div_ceil(2)),
            documented:
                "MongoDB documents that a write can be rolled back unless a majority of the voting members has \
                         acknowledged it (Rollbacks During Replica Set Failover). Below a majority, the new primary \
                         catches up from the members that it can reach, but only as a best effort."
                    .to_owned(),
        })
    }

    fn remarks(&self) -> Vec<String> {
        self.settings.remarks()
    }
}
