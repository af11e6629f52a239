//! Kafka's in-sync replicas. See <https://kafka.apache.org/documentation/#replication>.

use super::definition::Target::Leader;
use super::definition::{
    Instructions, SettingRequest, StoreModel, replication_factor_premise, with_replication_factor,
};
use super::rules::Rules;

pub(super) const KAFKA: StoreModel = StoreModel {
    remark: "a write waits for every in-sync replica, so the slowest one determines the latency at any W",
    successor: "the controller chooses an in-sync replica or, since Kafka 4, an eligible leader replica. Both have every \
                acknowledged write, but the last known leader, which is the last resort, may not",
    system: None,
    premises: |nodes| vec![replication_factor_premise(nodes)],
    leader_placement: Some(
        "List a nearby broker first in each partition's replicas (kafka-reassign-partitions.sh), and keep \
         auto.leader.rebalance.enable on, so that leadership returns to it.",
    ),
    ..StoreModel::new("kafka", "Kafka", Rules::InSyncSet, instructions)
};

const TOPICS: &str = r#"kafka-topics.sh --bootstrap-server "$BROKER" --topic "$TOPIC""#;
const CONFIGS: &str = r#"kafka-configs.sh --bootstrap-server "$BROKER" --entity-type topics --entity-name "$TOPIC""#;

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let nodes = request.nodes();
    let minimum = format!("min.insync.replicas={}", request.quorum + 1);
    Instructions {
        setting: Some(with_replication_factor(&format!("acks=all, {minimum}"), nodes)),
        conditions: vec![
            "Every producer must use acks=all, and unclean.leader.election.enable must be false.".to_owned(),
            "The controller quorum must survive the same failures as the brokers.".to_owned(),
            "Brokers acknowledge before they flush, so a power failure on all replicas can lose writes.".to_owned(),
            "Writes stall until a failed follower leaves the in-sync set: after broker.session.timeout.ms if it \
             crashed, or after replica.lag.time.max.ms if it lags."
                .to_owned(),
        ],
        prepare: vec![Leader.step(
            format!(
                "Set BROKER and TOPIC. Note the configuration, and continue only if ReplicationFactor is {nodes} and \
                 each Isr lists {nodes} brokers:"
            ),
            &[&format!("{TOPICS} --describe")],
        )],
        apply: vec![Leader.step(
            "Set acks=all in the producers, then configure the topic:",
            &[&format!("{CONFIGS} --alter --add-config {minimum}")],
        )],
        verify: vec![Leader.step(format!("The output must contain {minimum}:"), &[&format!("{CONFIGS} --describe")])],
        undo: vec![Leader.step(
            "Set the value that you noted, or revert to the broker's default:",
            &[&format!("{CONFIGS} --alter --delete-config min.insync.replicas")],
        )],
    }
}
