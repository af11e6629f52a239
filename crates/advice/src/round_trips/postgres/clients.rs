//! Groups the rows of `pg_stat_replication` by replication client.

use std::collections::{BTreeMap, HashMap};

use labctl_core::config::saved_text::is_invisible;

use super::view::Record;
use crate::round_trips::host::{RoundTripsProblem, refuse};
use crate::round_trips::hosts::{canonical, check_size};

/// Prefixes of the default names of clients that receive WAL but cannot be promoted.
const TOOLS: [&str; 7] =
    ["pg_basebackup", "pg_receivewal", "pg_receivexlog", "pg_recvlogical", "barman_", "pghoard", "debezium"];

/// One replication connection. A field is empty if its column is NULL or was not selected.
#[derive(Default)]
pub(super) struct Client {
    pub(super) name: String,
    pub(super) host: String,
    pub(super) pid: String,
    pub(super) line: usize,
    pub(super) samples: Vec<Sample>,
    pub(super) reconnected: bool,
    is_tool: bool,
    may_replay: bool,
    first_snapshot: usize,
    /// The last snapshot in which the client had acknowledged more WAL than before.
    last_progress: usize,
}

pub(super) struct Sample {
    pub(super) lag_ms: Option<f64>,
    /// Grows whenever the client acknowledges WAL. It is `flush_lsn` as a number, or else the number of snapshots up to
    /// the latest new lag.
    pub(super) progress: u64,
    /// Whether `progress` is a position.
    pub(super) has_position: bool,
    /// The execution of the query that returned this row, counted from 0.
    pub(super) snapshot: usize,
    pub(super) primary: Option<Primary>,
    replayed: Option<u64>,
}

/// The primary's flush position at a time.
#[derive(Clone, Copy)]
pub(super) struct Primary {
    pub(super) position: u64,
    pub(super) time_ms: f64,
}

impl Client {
    /// Why this client is not a standby, if it is not.
    pub(super) fn exclusion(&self) -> Option<&'static str> {
        if self.is_tool {
            return Some("it is a backup, a WAL archiver or a logical subscriber");
        }
        // Without pg_read_all_stats, every position and lag is NULL, even for a standby.
        let has_lag = self.samples.iter().any(|sample| sample.lag_ms.is_some());
        (has_lag && !self.may_replay).then_some("it does not replay WAL, so it cannot be promoted")
    }

    /// Whether the client flushed WAL during the capture, but replayed none.
    pub(super) fn has_stopped_replay(&self) -> bool {
        let [first, .., last] = self.samples.as_slice() else { return false };
        last.has_position
            && last.progress > first.progress
            && last.replayed.is_some()
            && last.replayed == first.replayed
    }

    /// Whether the name is PostgreSQL's default, or a default of Debian's packages such as `15/main`.
    pub(super) fn has_default_name(&self) -> bool {
        matches!(self.name.as_str(), "" | "walreceiver") || self.name.ends_with("/main")
    }

    /// Whether two connections with one name and address belong to one standby. After a network fault, the old connection
    /// stays listed until it times out, but acknowledges nothing more. If both were listed from the start, the silent one may
    /// as well be another standby that has stalled.
    fn is_same_standby(&self, other: &Self) -> bool {
        let overlap = self.first_snapshot.max(other.first_snapshot);
        let working = [self, other].iter().filter(|client| client.last_progress > overlap).count();
        self.is_tool == other.is_tool
            && overlap > 0
            && (working == 1 || (working == 0 && self.first_snapshot != other.first_snapshot))
    }
}

#[derive(Default)]
pub(super) struct Clients {
    clients: Vec<Client>,
    indexes: HashMap<[String; 3], usize>,
    snapshot: usize,
    pub(super) has_flush_lag: bool,
    pub(super) has_slot_type: bool,
}

impl Clients {
    pub(super) fn add(&mut self, record: &Record<'_>) -> Result<(), RoundTripsProblem> {
        let line = record.line;
        self.snapshot += usize::from(record.starts_result && !self.clients.is_empty());
        let [name, hostname, address, pid] =
            ["application_name", "client_hostname", "client_addr", "pid"].map(|column| record.get(column));
        if name.or(hostname).or(address).or(pid).is_none() {
            return refuse(line, "one column must name the standby; select `application_name`, too");
        }
        let [name, host, pid] =
            [name, hostname.filter(|name| !name.is_empty()).or(address), pid].map(Option::unwrap_or_default);
        check_size(self.clients.len(), 0, line)?;

        let index = *self.indexes.entry([name, host, pid].map(canonical)).or_insert(self.clients.len());
        if index == self.clients.len() {
            let [name, host, pid] = [name, host, pid].map(|text| text.replace(is_invisible, ""));
            let is_tool = TOOLS.iter().any(|tool| name.to_lowercase().starts_with(tool));
            self.clients.push(Client { name, host, pid, line, is_tool, ..Client::default() });
        }
        self.has_flush_lag = record.get("flush_lag").is_some();
        self.has_slot_type = record.get("slot_type").is_some();
        self.add_sample(index, record)
    }

    fn add_sample(&mut self, index: usize, record: &Record<'_>) -> Result<(), RoundTripsProblem> {
        let client = &mut self.clients[index];
        client.is_tool |= record.get("state") == Some("backup") || record.get("slot_type") == Some("logical");
        client.may_replay |= record.get("replay_lsn") != Some("");

        let lag_ms = record.lag_ms()?;
        let previous = client.samples.last();
        self.snapshot += usize::from(previous.is_some_and(|previous| previous.snapshot == self.snapshot));
        let position = record.get("flush_lsn").and_then(wal_position);
        let progress = match position {
            Some(position) => position,
            None if lag_ms.is_some() && previous.is_none_or(|previous| previous.lag_ms != lag_ms) => {
                self.snapshot as u64 + 1
            }
            None => previous.map_or(0, |previous| previous.progress),
        };
        match previous {
            None => client.first_snapshot = self.snapshot,
            Some(previous) if progress > previous.progress => client.last_progress = self.snapshot,
            Some(_) => {}
        }
        let has_position = position.is_some();
        client.samples.push(Sample {
            lag_ms,
            progress,
            has_position,
            snapshot: self.snapshot,
            primary: primary(record),
            replayed: record.get("replay_lsn").and_then(wal_position),
        });
        Ok(())
    }

    /// Returns the clients. A standby that reconnects gets a new process ID, so its connections are joined.
    pub(super) fn finish(self) -> Vec<Client> {
        let mut clients: Vec<Client> = Vec::new();
        let mut indexes: BTreeMap<[String; 2], Vec<usize>> = BTreeMap::new();
        for client in self.clients {
            let same_origin = indexes.entry([canonical(&client.name), client.host.clone()]).or_default();
            match same_origin.iter().find(|index| clients[**index].is_same_standby(&client)) {
                Some(index) => {
                    let earlier = &mut clients[*index];
                    earlier.reconnected = true;
                    earlier.last_progress = earlier.last_progress.max(client.last_progress);
                    earlier.samples.extend(client.samples);
                }
                None => {
                    same_origin.push(clients.len());
                    clients.push(client);
                }
            }
        }
        for client in &mut clients {
            // Within a snapshot, the timeline uses the last sample.
            client.samples.sort_by_key(|sample| (sample.snapshot, sample.progress));
        }
        clients
    }
}

/// Returns `None` unless the query selected the standby's position, the primary's position and the time.
fn primary(record: &Record<'_>) -> Option<Primary> {
    record.get("flush_lsn")?;
    let position = wal_position(record.get("pg_current_wal_flush_lsn")?)?;
    let time_ms = record.get("epoch")?.replace(',', ".").parse::<f64>().ok()? * 1000.0;
    time_ms.is_finite().then_some(Primary { position, time_ms })
}

/// Parses a log sequence number such as `16/B374D848`.
fn wal_position(lsn: &str) -> Option<u64> {
    let (high, low) = lsn.split_once('/')?;
    let [high, low] = [high, low].map(|half| u32::from_str_radix(half, 16).ok());
    Some(u64::from(high?) << 32 | u64::from(low?))
}
