//! Parses the output of `INFO` and compares replication offsets.

use std::collections::BTreeMap;
use std::sync::Mutex;

use crate::session::LogPosition;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::ignore_poison;
use labctl_core::model::store::{info_field, info_replicas};

/// The fields of `INFO server` and `INFO replication`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Info(pub(super) String);

/// A replica as reported by the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Replica {
    /// Whether the initial synchronization has finished.
    pub(super) is_online: bool,
    /// The acknowledged replication offset, in bytes.
    pub(super) offset: u64,
    /// Seconds since the last acknowledgement, if reported. Replicas send one per second.
    pub(super) lag_s: Option<u64>,
}

impl Replica {
    /// Whether the replica has the log up to `end`. The leader marks a replica online once the snapshot has been sent,
    /// but only the first acknowledgement proves that it has been loaded.
    pub(super) const fn has(&self, end: u64) -> bool {
        self.is_online && self.offset > 0 && self.offset >= end
    }
}

impl Info {
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        info_field(&self.0, name)
    }

    /// The product and its version, e.g. `Redis 7.0.15` or `Valkey 8.0.1`.
    pub(super) fn version(&self) -> Option<String> {
        match self.get("valkey_version") {
            Some(version) => Some(format!("Valkey {version}")),
            None => Some(format!("Redis {}", self.get("redis_version")?)),
        }
    }

    /// The leader's replication offset, in bytes.
    pub(super) fn log_end(&self) -> Option<u64> {
        self.get("master_repl_offset")?.parse().ok()
    }

    /// This replica's replication offset, in bytes.
    pub(super) fn replica_position(&self) -> Option<u64> {
        self.get("slave_repl_offset")?.parse().ok()
    }

    /// The replication ID, which a replica inherits from its leader.
    pub(super) fn log_id(&self) -> Option<&str> {
        self.get("master_replid")
    }

    /// Whether this replica has synchronized since it started. Until then it reports offset 1.
    pub(super) fn has_synchronized(&self) -> bool {
        self.replica_position() != Some(1)
    }

    /// Whether this replica is connected to its leader and has finished the initial synchronization.
    pub(super) fn is_linked(&self) -> bool {
        self.get("master_link_status") == Some("up")
    }

    /// Whether this replica has received anything after its snapshot. The leader may list it as online, with the offset
    /// of the snapshot, and still hold back the stream until its next acknowledgement, up to a second later.
    pub(super) fn is_streaming(&self) -> bool {
        self.get("repl_backlog_histlen") != Some("0")
    }

    /// The leader's replicas, by the names that they announce.
    pub(super) fn replicas(&self) -> BTreeMap<String, Replica> {
        info_replicas(&self.0).filter_map(|fields| replica(&fields)).collect_btree()
    }
}

fn replica(parts: &BTreeMap<&str, &str>) -> Option<(String, Replica)> {
    // Redis subtracts a precise clock from a coarse one, so the lag can be -1 just after an acknowledgement.
    let lag_s = parts.get("lag").and_then(|text| text.parse::<i64>().ok());
    let replica = Replica {
        is_online: parts.get("state") == Some(&"online"),
        offset: parts.get("offset")?.parse().ok()?,
        lag_s: lag_s.map(|lag_s| u64::try_from(lag_s).unwrap_or(0)),
    };
    Some(((*parts.get("ip")?).to_owned(), replica))
}

/// The leader's replication IDs, oldest first. A restarted leader gets a new ID and restarts its offsets, so offsets
/// are comparable only within one ID.
#[derive(Debug, Default)]
pub(super) struct LeaderLogs(Mutex<Vec<String>>);

impl LeaderLogs {
    /// Records a replication ID.
    pub(super) fn note(&self, id: &str) {
        let mut known = ignore_poison(self.0.lock());
        if !known.iter().any(|known_id| known_id == id) {
            known.push(id.to_owned());
        }
    }

    /// After a leader restart, records the earlier IDs that replicas still use.
    pub(super) fn note_earlier<'a>(&self, leader: &Info, replicas: impl Iterator<Item = &'a Info>) {
        let earlier = replicas.filter(|replica| replica.has_synchronized() && replica.log_id() != leader.log_id());
        earlier.filter_map(Info::log_id).for_each(|id| self.note(id));
    }

    /// A replica's position, which is zero if it has never synchronized. `None` if the fields are missing.
    pub(super) fn position(&self, replica: &Info) -> Option<LogPosition> {
        let (id, position) = (replica.log_id()?, replica.replica_position()?);
        if !replica.has_synchronized() {
            return Some(LogPosition::default());
        }
        let known = ignore_poison(self.0.lock());
        // An unknown ID belongs to the latest restart, because a leader changes its ID when the first replica connects.
        let log = known.iter().position(|known_id| known_id == id).unwrap_or(known.len());
        Some(LogPosition { log: u32::try_from(log).unwrap_or(u32::MAX), position })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: &str = "# Server\r\nredis_version:7.0.15\r\n\r\n# Replication\r\nrole:master\r\nconnected_slaves:2\r\n\
        slave0:ip=f1,port=40001,state=online,offset=123,lag=0\r\nslave1:ip=f2,port=40002,state=wait_bgsave,offset=0,lag=0\r\n\
        slave_read_only:1\r\nmaster_repl_offset:126\r\n";

    #[test]
    fn leader_offset_and_replicas_are_parsed() {
        let info = Info(LEADER.into());
        assert_eq!(info.version().as_deref(), Some("Redis 7.0.15"));
        assert_eq!(info.log_end(), Some(126));
        let replicas = info.replicas();
        assert_eq!(replicas.keys().collect::<Vec<_>>(), ["f1", "f2"]);
        assert_eq!(replicas.get("f1"), Some(&Replica { is_online: true, offset: 123, lag_s: Some(0) }));
        assert_eq!(replicas.get("f2"), Some(&Replica { is_online: false, offset: 0, lag_s: Some(0) }));
    }

    #[test]
    fn a_negative_lag_is_a_recent_acknowledgement() {
        let info = Info(LEADER.replacen("lag=0", "lag=-1", 1));
        assert_eq!(info.replicas()["f1"], Replica { is_online: true, offset: 123, lag_s: Some(0) });
    }

    #[test]
    fn a_replica_has_the_log_only_once_it_has_acknowledged_something() {
        let replica = |is_online, offset| Replica { is_online, offset, lag_s: Some(0) };
        assert!(replica(true, 7).has(7) && replica(true, 7).has(0));
        assert!(!replica(true, 6).has(7) && !replica(false, 7).has(7));
        // A restarted leader has an empty log.
        assert!(!replica(true, 0).has(0));
    }

    #[test]
    fn link_status_is_parsed() {
        assert!(Info("role:slave\r\nmaster_link_status:up\r\n".into()).is_linked());
        assert!(!Info("role:slave\r\nmaster_link_status:down\r\n".into()).is_linked());
    }

    #[test]
    fn the_offset_of_a_snapshot_is_no_evidence_of_the_stream() {
        assert!(!Info("slave_repl_offset:63\r\nrepl_backlog_histlen:0\r\n".into()).is_streaming());
        assert!(Info("slave_repl_offset:103\r\nrepl_backlog_histlen:40\r\n".into()).is_streaming());
    }

    #[test]
    fn the_valkey_version_takes_precedence() {
        assert_eq!(
            Info("redis_version:7.2.4\r\nvalkey_version:8.0.1\r\n".into()).version().as_deref(),
            Some("Valkey 8.0.1")
        );
        assert_eq!(Info("PONG".into()).version(), None);
    }

    #[test]
    fn a_newer_replication_id_outranks_a_higher_offset() {
        let replica =
            |id: &str, offset: u64| Info(format!("role:slave\r\nmaster_replid:{id}\r\nslave_repl_offset:{offset}\r\n"));
        let logs = LeaderLogs::default();
        logs.note("a");
        logs.note("a");
        let (cut_off, behind, synchronised) = (replica("a", 27_843), replica("a", 17_000), replica("b", 17_420));
        assert_eq!(logs.position(&cut_off), Some(LogPosition { log: 0, position: 27_843 }));
        assert_eq!(logs.position(&synchronised), Some(LogPosition { log: 1, position: 17_420 }));
        assert!(logs.position(&synchronised) > logs.position(&cut_off));
        assert!(logs.position(&cut_off) > logs.position(&behind));
        // The leader restarts again, and one replica reconnects.
        logs.note_earlier(&replica("c", 0), [replica("b", 17_420), replica("c", 0), replica("d", 1)].iter());
        assert!(logs.position(&replica("c", 0)) > logs.position(&synchronised));
        // A replica has its own ID until it first synchronizes.
        assert_eq!(logs.position(&replica("d", 1)), Some(LogPosition::default()));
        assert_eq!(logs.position(&Info("role:slave\r\nslave_repl_offset:5\r\n".into())), None);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &["redis_version:7.0.1\r\nmaster_repl_offset:4\r\nslave0:ip=a,port=1,state=online,offset=4,lag=0\r\n"],
            |text| {
                let info = Info(text.to_owned());
                (info.version(), info.log_end(), info.replicas())
            },
        );
    }
}
