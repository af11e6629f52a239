//! Interprets the output of `INFO`.

use std::collections::BTreeMap;

use labctl_core::collections::CollectBTree as _;
use labctl_core::input::excerpt;
use labctl_core::model::store::{info_field, info_replicas};

use super::description::Description;
use crate::client::Positions;
use crate::configuration::Configuration;
use crate::error::Error;
use crate::measurement::{Cluster, Policy, Standby};

const WITHOUT_PORT: &str = "a backup or another client that accepts no connections";

pub(super) struct Info(pub(super) String);

/// A line such as `slave0:ip=10.0.0.2,port=6379,state=online,offset=42,lag=0`.
struct ReplicaLine {
    address: String,
    offset: u64,
    /// Why this client does not count as a replica.
    exclusion: Option<&'static str>,
}

impl Info {
    fn field(&self, name: &str) -> Option<&str> {
        info_field(&self.0, name)
    }

    fn mode(&self) -> Option<&str> {
        self.field("redis_mode").or(self.field("server_mode"))
    }

    pub(super) fn is_cluster(&self) -> bool {
        self.mode() == Some("cluster")
    }

    pub(super) fn refuse_sentinel(&self) -> Result<(), Error> {
        if self.mode() == Some("sentinel") {
            return Err(Error::invalid(
                "this server is a Sentinel; give the URL of the primary, which SENTINEL MASTERS lists",
            ));
        }
        Ok(())
    }

    /// The number of replicas that are in sync, if `min-replicas-to-write` is in effect. `INFO` does not give its value.
    pub(super) fn good_replicas(&self) -> Option<u32> {
        self.field("min_slaves_good_slaves")?.parse().ok()
    }

    pub(super) fn is_append_only(&self) -> bool {
        self.field("aof_enabled") == Some("1")
    }

    pub(super) fn offset(&self) -> Result<u64, Error> {
        let offset = self.field("master_repl_offset").and_then(|offset| offset.parse().ok());
        offset.ok_or_else(|| Error::invalid("INFO reports no replication offset; connect directly to the primary"))
    }

    pub(super) fn positions(&self) -> Positions {
        let online = self.replicas().into_iter().filter(|replica| replica.exclusion.is_none());
        online.map(|replica| (replica.address, replica.offset)).collect_btree()
    }

    /// The clients without a port that have acknowledged a write. The offset of a backup stays at 0.
    pub(super) fn acknowledging_clients(&self) -> Vec<String> {
        let clients = self.replicas().into_iter().filter(|client| client.exclusion == Some(WITHOUT_PORT));
        clients.filter(|client| client.offset > 0).map(|client| client.address).collect()
    }

    /// Replicas behind NAT can share an address. They are then numbered in the order in which they connected.
    fn replicas(&self) -> Vec<ReplicaLine> {
        let mut replicas: Vec<_> = info_replicas(&self.0).filter_map(|fields| parse_replica(&fields)).collect();
        for index in (0..replicas.len()).rev() {
            let earlier = replicas[..index].iter().filter(|other| other.address == replicas[index].address).count();
            if earlier > 0 {
                replicas[index].address += &format!("-{}", earlier + 1);
            }
        }
        replicas
    }
}

fn parse_replica(fields: &BTreeMap<&str, &str>) -> Option<ReplicaLine> {
    let field = |name: &str| fields.get(name).copied();
    // A replica can announce any text as its address.
    let host = field("ip")?.replace(|c: char| !c.is_ascii_alphanumeric() && !".:-".contains(c), "_");
    let exclusion = match (field("port")?, field("state")?) {
        ("0", _) => Some(WITHOUT_PORT),
        (_, "online") => None,
        _ => Some("still synchronizing"),
    };
    let address = format!("{}:{}", host.trim_start_matches('-'), field("port")?);
    Some(ReplicaLine { address, offset: field("offset")?.parse().ok()?, exclusion })
}

pub(super) fn cluster(
    address: String,
    server: &Info,
    replication: &Info,
    description: Description,
) -> Result<Cluster, Error> {
    let wait = description.wait;
    if let Some((host, port)) = replication.field("master_host").zip(replication.field("master_port")) {
        let primary = excerpt(&format!("{host}:{port}"));
        return Err(Error::Invalid(format!("this server is a replica of {primary}; give the URL of the primary")));
    }
    let (mut standbys, mut excluded) = (Vec::new(), Vec::new());
    for ReplicaLine { address, exclusion, .. } in replication.replicas() {
        match exclusion {
            Some(reason) => excluded.push(format!("{address} is not counted as a replica: it is {reason}.")),
            None => standbys.push(Standby { id: address.clone(), label: address, name: None }),
        }
    }
    let (setting, warning) = match wait {
        0 => (
            "asynchronous replication".to_owned(),
            "No server setting makes a write wait. If your application sends WAIT N, pass --wait N.",
        ),
        _ => {
            (format!("WAIT {wait} (from --wait)"), "WAIT is best effort: a failover or restart can still lose writes.")
        }
    };
    let candidates = standbys.iter().map(|standby| standby.label.clone()).collect();
    let valkey = server.field("valkey_version");
    Ok(Cluster {
        store: if valkey.is_some() { "valkey" } else { "redis" }.to_owned(),
        version: excerpt(valkey.or(server.field("redis_version")).unwrap_or_default()),
        address,
        standbys,
        excluded,
        policy: Policy { setting, quorum: wait, candidates, warnings: vec![warning.to_owned()], ..Policy::default() },
        notes: vec!["Lock waits in the application and the disk flush of WAITAOF are not included.".to_owned()],
        side_effects: Vec::new(),
        configuration: Some(Configuration::Redis(description)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_online_replicas_count_and_none_is_merged() {
        let lines = [
            "slave0:ip=::1,port=6379,state=online,offset=7,lag=0",
            "slave1:ip=::1,port=6379,state=online,offset=8,lag=0",
            "slave2:ip=192.0.2.1,port=0,state=online,offset=0,lag=9",
            "slave3:ip=192.0.2.2,port=6379,state=wait_bgsave,offset=0,lag=0",
            "slave4:ip==A1(),port=1,state=online,offset=9,lag=0",
        ];
        let expected = [("::1:6379", 7), ("::1:6379-2", 8), ("_A1__:1", 9)];
        assert_eq!(Info(lines.join("\r\n")).positions(), expected.map(|(id, offset)| (id.to_owned(), offset)).into());
    }

    #[test]
    fn a_client_without_a_port_acknowledges_only_if_its_offset_is_above_zero() {
        let lines = [
            "slave0:ip=192.0.2.1,port=6379,state=online,offset=7,lag=0",
            "slave1:ip=192.0.2.2,port=0,state=online,offset=0,lag=9",
            "slave2:ip=192.0.2.3,port=0,state=online,offset=7,lag=0",
        ];
        assert_eq!(Info(lines.join("\r\n")).acknowledging_clients(), ["192.0.2.3:0"]);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &["master_repl_offset:4\r\nslave0:ip=a,port=1,state=online,offset=4,lag=0\r\n"],
            |text| Info(text.to_owned()).positions(),
        );
    }
}
