//! PostgreSQL streaming replication. Each write is an upsert whose commit waits for a quorum of standbys.

mod connection;
mod pending;
mod programs;
mod server;
mod session;
mod settings;

use std::sync::Arc;

use self::server::{DATABASE, DATABASE_USER};
use self::session::PostgresSession;
use self::settings::{PostgresSettings, SynchronousCommit};
use crate::Clock;
use crate::reads::{ReadLevels, ReadPath};
use crate::server_program::{line_with, server_image};
use crate::settings::StorageMedium;
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Guarantee, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, NodeId, NodeSpec, Quorum,
    QuorumControl, RestartState, Settling,
};

const NAME: &str = "postgres";
/// The server's port inside a container.
const PORT: u16 = 5432;
/// The directory that the `postgres` user owns in PostgreSQL images.
const STORAGE: &str = "/var/lib/postgresql";

/// The `postgres` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PostgresKind;

impl SystemKind for PostgresKind {
    fn name(&self) -> &'static str {
        NAME
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&PostgresSettings::read_from(fields, PostgresSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: PostgresSettings = unsupported.settings_of(&experiment.system)?;
        settings.storage.check(experiment, unsupported);
        Some(Arc::new(Postgres { settings }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let advice = "install PostgreSQL (the postgresql package on Debian), or set programs in [system.postgres] to \
         the directory that contains postgres, initdb, pg_basebackup and pg_isready";
        Presence::new(programs::find(&settings.parse().unwrap_or_default()), advice)
    }
}

/// A primary and its standbys.
#[derive(Debug)]
struct Postgres {
    settings: PostgresSettings,
}

impl ReadLevels for Postgres {
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        path.local_guarantees(self.settings.synchronous_commit == SynchronousCommit::RemoteApply)
    }
}

impl System for Postgres {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            quorum: QuorumControl::PerStart,
            settles: Settling::Reported,
            restart: RestartState::Durable,
            ordered_log: true,
            acks_unseen: self.settings.synchronous_commit != SynchronousCommit::RemoteApply,
            ignores_quorum: !self.settings.synchronous_commit.waits_for_standbys(),
            ..Capabilities::BASIC
        }
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(self)
    }

    fn dialer(&self) -> Dialer {
        Dialer::Follower
    }

    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| server::spec(node, &self.settings, experiment, quorum)).collect()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        let image = server_image(&experiment.system.name, &self.settings.image, programs::SERVER, PORT, STORAGE);
        self.settings.storage.hosting(ContainerSpec::Image(image))
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, _: Clock) -> ConnectResult {
        Ok(Arc::new(PostgresSession::new(endpoints, experiment, quorum)))
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let psql = |address: &str, sql: &str| {
            let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
            format!("psql -h {host} -p {port} -U {DATABASE_USER} {DATABASE} -c \"{sql}\"")
        };
        let write = psql(&endpoints.leader, "INSERT INTO store VALUES ('a', 'b')");
        let read = endpoints.followers.first().map(|address| psql(address, "SELECT * FROM store"));
        std::iter::once(write).chain(read).collect()
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // The WAL stream, plus one connection while a standby reconnects.
        2
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        let limits = [
            "Too many open files",
            "No space left on device",
            "Cannot allocate memory",
            "out of memory",
            "could not fork",
            "Disk quota exceeded",
        ];
        line_with(log, &limits)
    }

    fn failover(&self) -> Option<FailoverFacts> {
        let waits = self.settings.synchronous_commit.waits_for_standbys();
        let documented = if waits {
            "PostgreSQL documents that a commit is not acknowledged before W standbys have received its WAL record \
             (Synchronous Replication). labctl promotes the standby with the most WAL, which has every commit that \
             any standby received."
        } else {
            "With this `synchronous_commit` a commit waits for no standby, whatever W is."
        };
        let none_lost_from = waits.then_some(1);
        Some(FailoverFacts { kind: FailoverKind::Promotion, none_lost_from, documented: documented.to_owned() })
    }

    fn remarks(&self) -> Vec<String> {
        let fsync = "With `fsync = false` commits are not flushed to disk. They survive a process crash but not a machine failure.";
        let commit = self.settings.synchronous_commit.sentence();
        let storage = match (self.settings.storage, self.settings.fsync) {
            (StorageMedium::Tmpfs, _) => Some(StorageMedium::IN_MEMORY),
            (StorageMedium::Disk, false) => Some(fsync),
            (StorageMedium::Disk, true) => None,
        };
        [Some(commit), storage].into_iter().flatten().map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::{BackendChoice, SystemConfig};
    use labctl_core::model::SystemName;

    fn postgres(settings: PostgresSettings) -> Postgres {
        Postgres { settings }
    }

    #[test]
    fn resource_exhaustion_is_found_in_the_log() {
        let postgres = postgres(PostgresSettings::default());
        assert_eq!(postgres.limit_met(b"LOG:  database system is ready to accept connections\n"), None);
        let line = "PANIC:  could not write to file \"pg_wal/xlogtemp.9\": No space left on device";
        assert_eq!(postgres.limit_met(format!("LOG:  works\n{line}\n").as_bytes()).as_deref(), Some(line));
    }

    #[test]
    fn remarks_describe_weakened_durability() {
        let strong = postgres(PostgresSettings::default()).remarks();
        assert!(strong.len() == 1 && strong[0].contains("flushed it to disk"), "{strong:?}");
        let weak = PostgresSettings {
            synchronous_commit: SynchronousCommit::Off,
            fsync: false,
            ..PostgresSettings::default()
        };
        let weak = postgres(weak).remarks();
        assert!(weak[0].ends_with("W has no effect.") && weak[1].starts_with("With `fsync = false`"), "{weak:?}");
    }

    #[test]
    fn in_memory_storage_requires_local_processes() {
        let settings = PostgresSettings { storage: StorageMedium::Tmpfs, ..PostgresSettings::default() };
        let kind = SystemName::try_from(NAME.to_owned()).unwrap();
        let system = SystemConfig { name: kind.clone(), kind, settings: SystemSettings::of(&settings) };
        let on = |backend| {
            let experiment = Experiment { system: system.clone(), backend, ..Experiment::default() };
            let mut unsupported = UnsupportedSettings::default();
            let hosting = PostgresKind.configure(&experiment, &mut unsupported).unwrap().hosting(&experiment);
            assert_eq!(hosting, Hosting::Started { processes: true, containers: None });
            unsupported.into_vec()
        };
        assert_eq!(on(BackendChoice::Process), []);
        assert_eq!(on(BackendChoice::Compose)[0].key, "system.storage");
    }
}
