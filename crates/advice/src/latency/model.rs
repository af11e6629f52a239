//! Write latency from configured delay distributions.

use labctl_core::config::{Experiment, FollowerNetwork, Timeout};
use labctl_core::model::{Followers, NodeId, Quorum};
use labctl_metrics::Prediction;

use super::estimate::{Estimate, WriteLatency};
use crate::replica::{Delay, Replica};

/// Predicts the latency of the experiment's workload when `replicas` are its only followers.
pub(crate) fn predict(experiment: &Experiment, replicas: &[&Replica], quorum: usize) -> WriteLatency {
    let prediction = prediction(experiment.clone(), replicas, quorum);
    WriteLatency::from_quantiles(|p| match &prediction {
        Ok(prediction) => Estimate::exact(prediction.quantile_ms(p)),
        Err(reason) => Estimate::unknown(reason.clone()),
    })
}

fn prediction(mut experiment: Experiment, replicas: &[&Replica], quorum: usize) -> Result<Prediction, String> {
    experiment.followers = Followers::try_from(replicas.len() as i64)?;
    let network = &mut experiment.network;
    // A timeout would remove the slowest writes from the prediction and make the quantiles look better.
    (network.replication_timeout_s, network.global_request_timeout_s) = (Timeout::MAX, Timeout::MAX);
    network.follower.clear();
    for (node, replica) in NodeId::followers(experiment.followers).zip(replicas) {
        let Delay::Link(link) = replica.delay.clone() else {
            return Err(format!("{} has no delay distribution", replica.label));
        };
        network.follower.insert(
            node,
            FollowerNetwork { delay: Some(link.write), ack_delay: link.ack, ..FollowerNetwork::default() },
        );
    }
    Prediction::new(&experiment, Quorum::try_from(quorum as i64)?).map_err(|reason| reason.to_string())
}
