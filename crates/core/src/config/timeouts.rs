//! The timeouts that are in force in an experiment, and how its delays compare with them.

use std::time::Duration;

use super::experiment::Experiment;
use super::network::{Timeout, round_trip_quantile_ms};
use super::setting::is_default;
use crate::model::{LinkDelays, NodeId, Quorum};

/// A long tail causes a warning if a run is expected to have at least this many delays above a timeout.
const NOTABLE_PER_RUN: f64 = 0.1;

/// How long labctl keeps waiting for a user's HTTP node after the request timeout has expired.
pub const RESPONSE_MARGIN: Duration = Duration::from_secs(2);

impl Experiment {
    /// Whether the nodes receive `replication_timeout_s`.
    pub fn passes_replication_timeout(&self) -> bool {
        self.passes("{replication_timeout_s}")
    }

    /// Whether the nodes receive `global_request_timeout_s`.
    pub fn passes_request_timeout(&self) -> bool {
        self.passes("{request_timeout_s}")
    }

    /// A user's HTTP node receives a setting only through a placeholder of its mapping.
    fn passes(&self, placeholder: &str) -> bool {
        self.system.kind.as_str() != "http" || self.system.settings.has_placeholder(placeholder)
    }

    /// The time after which a replication message is known to be abandoned.
    pub fn replication_timeout(&self) -> Timeout {
        if self.passes_replication_timeout() { self.network.replication_timeout_s } else { Timeout::MAX }
    }

    /// The time after which a write is known to end. If the nodes do not receive the timeout, labctl's own wait ends it.
    pub fn request_timeout(&self) -> Timeout {
        let configured = self.network.global_request_timeout_s;
        if self.passes_request_timeout() {
            return configured;
        }
        Timeout::try_from(configured.secs() + RESPONSE_MARGIN.as_secs_f64()).unwrap_or(Timeout::MAX)
    }
}

/// The links to the followers, and the timeouts that apply to them.
pub(super) struct Links<'a> {
    experiment: &'a Experiment,
    links: Vec<LinkDelays>,
    /// The minimum round-trip time to each follower.
    pub(super) min_ms: Vec<f64>,
    /// Infinite if replication never times out.
    replication_timeout_ms: f64,
    request_timeout_ms: f64,
}

impl<'a> Links<'a> {
    pub(super) fn new(experiment: &'a Experiment, can_time_out: bool) -> Self {
        let network = &experiment.network;
        let links = network.links(experiment.followers.get());
        Self {
            experiment,
            min_ms: links.iter().map(|link| round_trip_quantile_ms(link, 0.0)).collect(),
            links,
            replication_timeout_ms: if can_time_out && experiment.passes_replication_timeout() {
                network.replication_timeout_s.secs() * 1000.0
            } else {
                f64::INFINITY
            },
            request_timeout_ms: experiment.request_timeout().secs() * 1000.0,
        }
    }

    /// Whether every message with this minimum round-trip time exceeds the replication timeout.
    pub(super) fn always_times_out(&self, min_ms: f64) -> bool {
        min_ms >= self.replication_timeout_ms
    }

    pub(super) fn timeout_message(&self, follower: NodeId, min_ms: f64) -> String {
        format!(
            "every message to {follower} times out: the round trip takes at least {min_ms} ms, and \
             replication_timeout_s is {}",
            self.replication_timeout_ms / 1000.0
        )
    }

    /// The reason why no write can reach `quorum` in time, if any.
    pub(super) fn out_of_reach(&self, quorum: Quorum) -> Option<String> {
        let needed = (quorum.get() as usize).checked_sub(1)?;
        let mut in_time: Vec<f64> =
            self.min_ms.iter().copied().filter(|min_ms| *min_ms < self.replication_timeout_ms).collect();
        in_time.sort_by(f64::total_cmp);
        match in_time.get(needed) {
            // `check` reports a quorum that exceeds the follower count.
            None if needed < self.min_ms.len() => {
                Some(format!("only {} followers can respond within replication_timeout_s", in_time.len()))
            }
            Some(min_ms) if *min_ms >= self.request_timeout_ms => Some(format!(
                "reaching the quorum takes at least {min_ms} ms, and global_request_timeout_s is {}",
                self.experiment.network.global_request_timeout_s
            )),
            _ => None,
        }
    }

    /// The key and a warning for each timeout that some, but not all, of a link's delays exceed.
    pub(super) fn occasional_timeouts(&self) -> Vec<(&'static str, String)> {
        let network = &self.experiment.network;
        let mut warnings = Vec::new();
        if self.replication_timeout_ms.is_finite()
            && self.system_uses_replication_timeout()
            && let Some(share) = self.share_above(network.replication_timeout_s)
        {
            let message = format!(
                "{share} of the delays exceed replication_timeout_s ({} s), so followers will miss writes and writes \
                 can fail; raise it, or pass --replication-timeout-s",
                network.replication_timeout_s
            );
            warnings.push(("network.replication_timeout_s", message));
        }
        let waits_for_followers = self.experiment.quorums.iter().any(|quorum| quorum.get() > 0);
        let timeout = self.experiment.request_timeout();
        if waits_for_followers && let Some(share) = self.share_above(timeout) {
            let limit = if self.experiment.passes_request_timeout() { "" } else { "labctl's wait, which follows " };
            let message = format!(
                "{share} of the delays exceed {limit}global_request_timeout_s ({timeout} s), so writes can time out; raise it, or \
                 pass --request-timeout-s"
            );
            warnings.push(("network.global_request_timeout_s", message));
        }
        warnings
    }

    /// A user's node has the replication timeout only if its mapping passes the value on.
    fn system_uses_replication_timeout(&self) -> bool {
        let system = &self.experiment.system;
        is_default(system) || system.settings.has_placeholder("{replication_timeout_s}")
    }

    /// The share of all messages whose round trip exceeds `timeout`, in words, or `None` if it is negligible. Links on
    /// which no message is in time have their own warning.
    fn share_above(&self, timeout: Timeout) -> Option<String> {
        let timeout_ms = timeout.secs() * 1000.0;
        let mut per_write = 0.0;
        for (link, min_ms) in self.links.iter().zip(&self.min_ms) {
            if *min_ms < timeout_ms.min(self.replication_timeout_ms) {
                per_write += probability_above(link, timeout_ms);
            }
        }
        let per_run = per_write * f64::from(self.experiment.workload.writes.get());
        let percent = 100.0 * per_write / f64::from(self.experiment.followers.get());
        let words = if percent < 1.0 { "less than 1%".to_owned() } else { format!("about {percent:.0}%") };
        (per_run >= NOTABLE_PER_RUN).then_some(words)
    }
}

/// The probability that a round trip takes longer than `limit_ms`. The delay of the acknowledgement is averaged over
/// its quantiles.
fn probability_above(link: &LinkDelays, limit_ms: f64) -> f64 {
    const STEPS: u32 = 50;
    let Some(ack) = &link.ack else { return link.write.survival(limit_ms) };
    let middles = (0..STEPS).map(|step| (f64::from(step) + 0.5) / f64::from(STEPS));
    let mean = middles.map(|middle| link.write.survival(limit_ms - ack.quantile_ms(middle))).sum::<f64>();
    // The steps are too coarse for a rare long acknowledgement.
    (mean / f64::from(STEPS)).max(ack.survival(limit_ms))
}
