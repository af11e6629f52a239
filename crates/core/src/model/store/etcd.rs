//! etcd, whose quorum is always a Raft majority. See <https://etcd.io/docs/latest/faq/> and <https://etcd.io/docs/latest/tuning/>.

use super::definition::Target::Leader;
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;

pub(super) const ETCD: StoreModel = StoreModel {
    remark: "a write always waits for a majority, so the number of members determines W",
    successor: "a majority elects a new leader, which has every committed write",
    supports: |quorum, followers| quorum == Rules::majority_quorum(followers),
    // labctl runs etcd only with one constant delay for all links.
    system: None,
    leader_placement: Some(
        "After each restart or election, find the leader with `etcdctl endpoint status --cluster -w table`, and move \
         it back with `etcdctl --endpoints LEADER_URL move-leader NEARBY_MEMBER_ID`.",
    ),
    ..StoreModel::new("etcd", "etcd", Rules::Election, instructions)
};

const DEFAULT_HEARTBEAT_MS: f64 = 100.0;
/// The election timeout is ten heartbeats, and etcd limits it to 50 s.
const MAX_HEARTBEAT_MS: f64 = 5000.0;

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let members = request.nodes();
    let mut conditions = Vec::new();
    if members.is_multiple_of(2) {
        conditions
            .push(format!("Use an odd number of members: {members} tolerate no more failures than {}.", members - 1));
    }
    if request.typical_ms > DEFAULT_HEARTBEAT_MS {
        let heartbeat_ms = request.typical_ms.ceil().min(MAX_HEARTBEAT_MS);
        conditions.push(format!(
            "Start every member with --heartbeat-interval={heartbeat_ms} --election-timeout={} for this network.",
            10.0 * heartbeat_ms
        ));
    }
    Instructions {
        setting: Some(format!("a cluster of {members} members")),
        conditions,
        prepare: vec![Leader.step("List the members. Learners do not count:", &["etcdctl member list"])],
        apply: vec![
            Leader.step("There is no quorum setting. If the count differs, add or remove one member at a time.", &[]),
        ],
        verify: vec![Leader.step("Every member must be healthy:", &["etcdctl endpoint health --cluster"])],
        undo: vec![Leader.step("Reverse any membership changes, one member at a time.", &[])],
    }
}
