//! Cassandra's consistency levels. See <https://cassandra.apache.org/doc/latest/cassandra/architecture/dynamo.html>.

use super::definition::Target::Leader;
use super::definition::{
    Instructions, SettingRequest, StoreModel, replication_factor_premise, with_replication_factor,
};
use super::rules::Rules;

pub(super) const CASSANDRA: StoreModel = StoreModel {
    remark: "a write waits for any W + 1 replicas, and the coordinator is assumed to be one of them",
    successor: "any other node can coordinate the next write",
    tested: true,
    supports: |quorum, followers| level(quorum + 1, followers + 1).is_some(),
    term: |quorum, followers| level(quorum + 1, followers + 1).map(str::to_owned),
    premises: |nodes| vec![replication_factor_premise(nodes), LOCAL_QUORUM.to_owned()],
    ..StoreModel::new("cassandra", "Cassandra", Rules::Leaderless, instructions)
};

const DEFAULT_WRITE_TIMEOUT_MS: u64 = 2000;

const LOCAL_QUORUM: &str = "These levels count replicas in all data centers. For LOCAL_QUORUM, pass only the replicas in \
    the coordinator's data center, and use LOCAL_QUORUM wherever the answer says QUORUM. That level can lose \
    acknowledged writes if the data center fails, and reads in other data centers can be stale.";

/// The consistency level that waits for exactly this number of replicas.
fn level(replicas: u32, replication_factor: u32) -> Option<&'static str> {
    match replicas {
        _ if replicas == replication_factor => Some("ALL"),
        _ if replicas == replication_factor / 2 + 1 => Some("QUORUM"),
        1 => Some("ONE"),
        2 => Some("TWO"),
        3 => Some("THREE"),
        _ => None,
    }
}

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let nodes = request.nodes();
    let write = level(request.quorum + 1, nodes).unwrap_or("ALL");
    // Reads at TWO or THREE would stop overlapping the writes if the replication factor were raised.
    let read = match Rules::Leaderless.nodes_per_read(request.quorum, request.followers) {
        1 => "ONE",
        replicas if replicas <= nodes / 2 + 1 => "QUORUM",
        _ => "ALL",
    };
    let setting = format!("CONSISTENCY {write}");

    let mut conditions = vec![
        format!("Read at consistency level {read} to see every acknowledged write."),
        "By default, the commit log is flushed every 10 s, so a power failure on all replicas can lose writes."
            .to_owned(),
    ];
    if request.timeout_ms() > DEFAULT_WRITE_TIMEOUT_MS {
        conditions.push(format!(
            "Raise write_request_timeout in cassandra.yaml to {}ms for this network.",
            request.timeout_ms()
        ));
    }
    Instructions {
        conditions,
        prepare: vec![Leader.step(
            format!("In cqlsh, note the current level, and continue only if the keyspace's total replication factor is {nodes}:"),
            &["CONSISTENCY", "SELECT keyspace_name, replication FROM system_schema.keyspaces;"],
        )],
        apply: vec![Leader.step(
            format!("Configure the driver to write at {write} and read at {read}. To write from cqlsh:"),
            &[&setting],
        )],
        verify: vec![Leader.step(format!("The level must be {write}, and a write must succeed:"), &["CONSISTENCY"])],
        undo: vec![Leader.step("Restore the driver's previous levels. The default in cqlsh is:", &["CONSISTENCY ONE"])],
        setting: Some(with_replication_factor(&setting, nodes)),
    }
}
