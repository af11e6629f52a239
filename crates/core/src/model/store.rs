//! How the stores that people run are told to wait for W followers: each counts in its own way.

use std::str::FromStr;

use super::accepted::{Accepted, either};

/// A store, and its words for a write quorum. The list is [`STORES`].
#[derive(Debug)]
pub struct StoreWords {
    /// Its name on the command line. A system of that kind is measured with these words.
    pub name: &'static str,
    pub title: &'static str,
    /// What W is in its settings, in a few words.
    pub words: &'static str,
    /// The setting to paste. `None` if the store cannot wait for this number.
    setting: fn(&AskedQuorum<'_>) -> Option<String>,
    /// What must be known beside it.
    pub remark: &'static str,
    /// Who takes the place of a dead leader.
    pub successor: &'static str,
    /// Whether one node takes all writes. Without a leader a reader has to ask enough nodes to find the newest write.
    pub has_leader: bool,
    /// Whether a write waits for every follower that keeps up, whatever W is.
    pub waits_for_all: bool,
}

/// The followers that a write is to wait for.
#[derive(Debug, Clone, Copy)]
pub struct AskedQuorum<'a> {
    pub quorum: u32,
    /// The followers' names.
    pub followers: &'a [String],
}

const ELECTION: &str = "a majority elects the next one, and nobody votes for a node that lacks a write it has itself";

const REDIS: StoreWords = StoreWords {
    name: "redis",
    title: "Redis",
    words: "WAIT W",
    setting: |asked| Some(format!("WAIT {} 1000", asked.quorum)),
    remark: "it goes after each write, gives up after 1000 ms, and answers how many replicas have the write: compare that with W",
    successor: "Sentinel goes by `replica-priority`, and takes the replica with the newest write only among equals",
    has_leader: true,
    waits_for_all: false,
};

/// Every store. A new one is an entry here.
pub const STORES: &[StoreWords] = &[
    StoreWords {
        name: "postgres",
        title: "PostgreSQL",
        words: "ANY W (...)",
        setting: |asked| {
            let names: Vec<String> = asked.followers.iter().map(|name| sql_name(name)).collect();
            Some(format!("synchronous_standby_names = 'ANY {} ({})'", asked.quorum, names.join(", ")))
        },
        remark: "the names are those that the standbys give as `application_name`",
        successor: "Patroni promotes the standby with the newest write among those it reaches; by hand, compare `pg_last_wal_receive_lsn()`",
        has_leader: true,
        waits_for_all: false,
    },
    REDIS,
    StoreWords { name: "valkey", title: "Valkey", ..REDIS },
    StoreWords {
        name: "mongodb",
        title: "MongoDB",
        words: "w: W + 1",
        setting: |asked| Some(format!("{{ writeConcern: {{ w: {}, j: true }} }}", asked.quorum + 1)),
        remark: "it counts the primary as well",
        successor: ELECTION,
        has_leader: true,
        waits_for_all: false,
    },
    StoreWords {
        name: "mysql",
        title: "MySQL",
        words: "rpl_semi_sync_source_wait_for_replica_count = W",
        setting: |asked| Some(format!("rpl_semi_sync_source_wait_for_replica_count = {}", asked.quorum)),
        remark: "after `rpl_semi_sync_source_timeout` it no longer waits: set that high enough",
        successor: "whoever promotes a replica compares their `gtid_executed`, and takes the one that has most",
        has_leader: true,
        waits_for_all: false,
    },
    StoreWords {
        name: "kafka",
        title: "Kafka",
        words: "min.insync.replicas = W + 1",
        setting: |asked| Some(format!("acks=all, min.insync.replicas={}", asked.quorum + 1)),
        remark: "a write waits for every replica in sync, so the slowest of them decides, whatever W is",
        successor: "only a replica in sync takes over, unless `unclean.leader.election.enable` is on",
        has_leader: true,
        waits_for_all: true,
    },
    StoreWords {
        name: "cassandra",
        title: "Cassandra",
        words: "the level of W + 1 replicas",
        setting: |asked| {
            let (replicas, all) = (asked.quorum as usize + 1, asked.followers.len() + 1);
            let level = match replicas {
                replicas if replicas == all => "ALL",
                replicas if replicas == all / 2 + 1 => "QUORUM",
                1 => "ONE",
                2 => "TWO",
                3 => "THREE",
                _ => return None,
            };
            Some(format!("CONSISTENCY {level}"))
        },
        remark: "it counts any replicas, also without the node that was asked",
        successor: "it has no leader: any node takes the next write",
        has_leader: false,
        waits_for_all: false,
    },
    StoreWords {
        name: "etcd",
        title: "etcd",
        words: "a majority of 2 W + 1 members",
        setting: |asked| {
            let followers = asked.followers.len();
            // A majority of its members, one of which leads.
            (asked.quorum as usize == followers.div_ceil(2)).then(|| format!("a cluster of {} members", followers + 1))
        },
        remark: "it always waits for a majority: another W takes another number of members",
        successor: ELECTION,
        has_leader: true,
        waits_for_all: false,
    },
];

/// A name as PostgreSQL reads it: plain if it is an identifier, or else in quotes.
fn sql_name(name: &str) -> String {
    let is_plain = name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    if is_plain { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

impl StoreWords {
    /// The store of a name.
    pub fn named(name: &str) -> Option<&'static Self> {
        STORES.iter().find(|store| store.name == name)
    }

    /// The setting to paste. `None` if the store cannot wait for this number.
    pub fn setting(&self, asked: &AskedQuorum<'_>) -> Option<String> {
        (self.setting)(asked)
    }
}

/// A store, by its name on the command line.
#[derive(Debug, Clone, Copy)]
pub struct Store(pub &'static StoreWords);

impl Accepted for Store {
    fn accepted() -> String {
        either(&STORES.iter().map(|store| store.name).collect::<Vec<_>>())
    }
}

impl FromStr for Store {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        StoreWords::named(name).map(Self).ok_or_else(|| format!("a store must be {}", Self::accepted()))
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn each_store_is_told_in_its_own_words() {
        let names = ["db2", "db-3", "db4", "db5"].map(str::to_owned);
        let setting = |store: &str, quorum, followers| {
            let asked = AskedQuorum { quorum, followers: &names[..followers] };
            StoreWords::named(store).unwrap().setting(&asked)
        };
        for (store, expected) in [
            ("postgres", "synchronous_standby_names = 'ANY 2 (db2, \"db-3\", db4)'"),
            ("redis", "WAIT 2 1000"),
            ("mongodb", "{ writeConcern: { w: 3, j: true } }"),
            ("kafka", "acks=all, min.insync.replicas=3"),
            ("cassandra", "CONSISTENCY QUORUM"),
        ] {
            assert_eq!(setting(store, 2, 3).as_deref(), Some(expected));
        }
        assert_eq!(setting("cassandra", 4, 4).as_deref(), Some("CONSISTENCY ALL"));
        assert_eq!(setting("etcd", 2, 4).as_deref(), Some("a cluster of 5 members"));
        assert_eq!(setting("etcd", 1, 4), None);
        assert!("oracle".parse::<Store>().unwrap_err().contains("\"postgres\""));
    }
}
