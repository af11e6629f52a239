//! `WAIT` in Redis and Valkey. See <https://redis.io/docs/latest/commands/wait/>.

use std::collections::BTreeMap;

use super::definition::Target::{AllNodes, Leader};
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;
use crate::collections::CollectBTree as _;

pub(super) const REDIS: StoreModel = StoreModel {
    remark: "`WAIT` returns when W replicas have the write in memory, or when it times out",
    successor: "Sentinel promotes by `replica-priority`, and prefers the most up-to-date replica only if priorities are equal",
    best_effort: true,
    tested: true,
    term: |quorum, _| Some(format!("WAIT {quorum}")),
    ..StoreModel::new("redis", "Redis", Rules::Promotion, instructions)
};

pub(super) const VALKEY: StoreModel = StoreModel { name: "valkey", title: "Valkey", tested: false, ..REDIS };

/// The value of a `name:value` line in the output of `INFO`.
pub fn info_field<'a>(info: &'a str, name: &str) -> Option<&'a str> {
    info.lines().find_map(|line| line.trim_end().strip_prefix(name)?.strip_prefix(':'))
}

/// The fields of each line such as `slave0:ip=f1,port=6379,state=online,offset=42,lag=0`. Other lines that start with
/// `slave` give no fields.
pub fn info_replicas(info: &str) -> impl Iterator<Item = BTreeMap<&str, &str>> {
    let lines = info.lines().filter_map(|line| line.trim_end().strip_prefix("slave")?.split_once(':'));
    lines.map(|(_, fields)| fields.split(',').filter_map(|field| field.split_once('=')).collect_btree())
}

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let SettingRequest { quorum, followers, .. } = request;
    let wait = format!("WAIT {quorum} {}", request.timeout_ms());
    Instructions {
        conditions: vec![
            format!("A timeout is not an error. Treat a write as unconfirmed if WAIT returns less than {quorum}."),
            "If the primary restarts without its latest writes, the replicas discard them too.".to_owned(),
            "To prevent that, disable automatic restarts, or use appendonly yes with appendfsync always, which slows writes.".to_owned(),
            "Enable appendonly with CONFIG SET first. If you enable it only in the configuration file and then restart, Redis can lose all data.".to_owned(),
        ],
        prepare: vec![
            Leader.step(format!("On the primary, check that connected_slaves is {followers}:"), &["INFO replication"]),
            AllNodes.step(
                "On every node, check the persistence settings and that the priorities are equal and not 0:",
                &["CONFIG GET append*", "CONFIG GET replica-priority"],
            ),
        ],
        apply: vec![Leader.step("Send this after each write, on the same connection and outside MULTI:", &[&wait])],
        verify: vec![Leader.step(format!("WAIT must return at least {quorum}:"), &["SET labctl:check 1 EX 60", &wait])],
        undo: vec![Leader.step("Stop sending WAIT. It changes nothing on the server.", &[])],
        setting: Some(wait),
    }
}
