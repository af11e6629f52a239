//! The environment variables through which labnode receives an experiment's settings.

use std::collections::BTreeMap;

use super::experiment::Experiment;
use crate::collections::CollectBTree as _;
use crate::model::{LinkDelays, NodeId, Quorum, as_uniform_ms};

/// The environment variables shared by all nodes of an experiment. Per-node variables (role, name, address and
/// followers) are not included.
pub fn labnode_environment(experiment: &Experiment, quorum: Quorum) -> BTreeMap<String, String> {
    let network = &experiment.network;
    let mut pairs = vec![
        ("WRITE_QUORUM", quorum.to_string()),
        ("REPLICATION_TIMEOUT_S", network.replication_timeout_s.secs().to_string()),
        ("GLOBAL_REQUEST_TIMEOUT_S", network.global_request_timeout_s.secs().to_string()),
        ("REPLICATION_ORDER", network.order.to_string()),
        ("REPLICATION_CATCH_UP", network.catch_up.to_string()),
        ("REPLICATION_LINK", experiment.link_order().to_string()),
        // labnode treats an empty variable as unset.
        ("REPLICATION_COHERENCE_MS", network.coherence_ms.map(|ms| ms.to_string()).unwrap_or_default()),
        ("DELAY_SEED", experiment.seed.to_string()),
        ("TRACE_CAPACITY", String::new()),
    ];
    pairs.extend(delays(experiment));
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_btree()
}

/// The environment variables for the delays. Unused variables are set to an empty string, so that nodes do not inherit
/// values from the user's shell.
fn delays(experiment: &Experiment) -> Vec<(&'static str, String)> {
    let network = &experiment.network;
    let (min, max, delay) = match as_uniform_ms(&network.delay) {
        Some((min, max)) => (min.to_string(), max.to_string(), String::new()),
        None => (String::new(), String::new(), network.delay.to_string()),
    };
    let common = network.common_link();
    let links = network.links(experiment.followers.get());
    let overrides = |text: &dyn Fn(&LinkDelays) -> Option<String>| {
        let named = NodeId::followers(experiment.followers)
            .zip(&links)
            .filter_map(|(follower, link)| Some(format!("{follower}={}", text(link)?)));
        named.collect::<Vec<_>>().join(";")
    };
    vec![
        ("MIN_DELAY_MS", min),
        ("MAX_DELAY_MS", max),
        ("DELAY", delay),
        ("ACK_DELAY", common.ack.as_ref().map(ToString::to_string).unwrap_or_default()),
        ("FOLLOWER_DELAYS", overrides(&|link| (link.write != common.write).then(|| link.write.to_string()))),
        (
            "FOLLOWER_ACK_DELAYS",
            overrides(&|link| (link.ack != common.ack).then(|| link.ack.as_ref().map(ToString::to_string))?),
        ),
    ]
}
