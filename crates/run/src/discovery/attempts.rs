//! Repeats the search with a node's next port, for as long as a node does not serve its requests.

use labctl_clusters::{ClusterError, NodeFailure, Service};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;

use super::draft::Discovery;
use super::error::{DiscoveryError, Incomplete};
use super::found::{Discovered, Leftover, Scope};
use super::hints::Hints;
use super::http::Served;
use super::ports::Refuted;
use super::roles::unconfirmed;
use super::services::Nodes;
use crate::start::{OnOtherPort, StartTimeout};

type Attempt = anyhow::Result<(Discovered, Leftover)>;

impl Discovery<'_> {
    /// Returns the result of the attempt that got furthest, or of the earliest of several such attempts.
    pub(super) async fn try_ports(
        &self,
        scope: Scope,
        services: &[Service],
    ) -> Result<(Discovered, Leftover), DiscoveryError> {
        let first = Nodes::find(services, self.hints, &Refuted::new())?;
        let mut tried = vec![first.describe()];
        if self.hints.describes_store() {
            self.draft(&first, false).map_err(|error| self.refusal(error.into(), &first, &tried))?;
        }
        (self.notify)(&format!("starting the services of {} to discover their API", self.file.display()));
        let mut best = self.store_or_log(scope, &first).await;
        let was_impatient = ended_early(&best);
        let mut furthest = progress(&best, self.served);
        let mut refuted = refuted_by(&best, &first, self.served);
        let mut has_news = !refuted.is_empty();
        let with_images = if has_news { self.services(true).await.unwrap_or_default() } else { Vec::new() };
        while has_news && let Ok(nodes) = Nodes::find(&with_images, self.hints, &refuted) {
            retire(&mut best).await;
            (self.notify)(&format!("trying other ports: {}", nodes.addresses().join(", ")));
            tried.push(nodes.describe());
            let served = &Served::default();
            let mut latest = Discovery { served, ..*self }.store_or_log(scope, &nodes).await;
            let more = refuted_by(&latest, &nodes, served);
            has_news = !more.is_empty();
            refuted.extend(more);
            if progress(&latest, served) > furthest || self.cancel.is_cancelled() {
                furthest = progress(&latest, served);
                std::mem::swap(&mut best, &mut latest);
            }
            retire(&mut latest).await;
        }
        // A node may open its API long after another port, such as that of a debugger.
        if was_impatient && best.is_err() && !self.cancel.is_cancelled() {
            let mut only_first = first.clone();
            only_first.ports.iter_mut().for_each(|port| port.others.clear());
            best = Discovery { served: &Served::default(), ..*self }.store_or_log(scope, &only_first).await.or(best);
        }
        best.map_err(|error| self.refusal(error, &first, &tried))
    }

    /// Adds the nodes that were `tried`. A failed start counts against the nodes only if labctl did not guess them.
    fn refusal(&self, error: anyhow::Error, nodes: &Nodes<'_>, tried: &[String]) -> DiscoveryError {
        let mut source = match error.downcast::<Incomplete>() {
            Ok(mut incomplete) => {
                if *self.hints != Hints::default() && incomplete.flags.is_some() {
                    incomplete.remedy += ", in addition to your other flags";
                }
                return incomplete.after(tried).into();
            }
            Err(source) => source,
        };
        if nodes.has_guessed_followers && !self.must_stop(&source) {
            let followers = nodes.follower_names();
            let failed = failed_node(&source).and_then(|node| followers.get(node.follower_index()?)).cloned();
            let refusal = unconfirmed("the nodes did not start", &followers, failed.as_slice());
            return refusal.after(&[format!("{source:#}")]).after(tried).into();
        }
        if let Some(guess) = nodes.guessed_port() {
            source = guess.add_to(source);
        }
        if tried.len() > 1 {
            source = source.context(format!("labctl tried\n  {}\nwithout success", tried.join("\n  ")));
        }
        match self.draft(nodes, false).or_else(|_| self.draft(nodes, true)).and_then(|draft| self.experiment(&draft)) {
            Ok(experiment) => DiscoveryError::Start { source, experiment: Box::new(experiment) },
            Err(invalid) => invalid.into(),
        }
    }
}

async fn retire(attempt: &mut Attempt) {
    if let Ok((_, leftover)) = attempt {
        leftover.is_intact = false;
        // Whoever uses or drops the cluster stops it again, and reports a failure.
        let _ = leftover.cluster.stop().await;
    }
}

fn progress(attempt: &Attempt, served: &Served) -> (bool, usize, bool, bool) {
    let has_started = attempt.as_ref().is_err_and(anyhow::Error::is::<Incomplete>);
    (attempt.is_ok(), served.nodes().len(), has_started, !ended_early(attempt))
}

fn ended_early(attempt: &Attempt) -> bool {
    attempt.as_ref().is_err_and(anyhow::Error::is::<OnOtherPort>)
}

fn failed_node(error: &anyhow::Error) -> Option<NodeId> {
    match error.downcast_ref() {
        Some(ClusterError::Node { node, .. }) => node.parse().ok(),
        _ => error.downcast_ref::<OnOtherPort>().map(|other| other.0),
    }
}

/// The ports that an attempt rules out, which are those of the first node that did not serve its requests.
fn refuted_by(attempt: &Attempt, nodes: &Nodes<'_>, served: &Served) -> Refuted {
    let failed_start = attempt.as_ref().err().filter(|error| !error.is::<Incomplete>());
    let suspect = failed_start.map_or_else(|| nodes.ids().find(|node| !served.nodes().contains(node)), failed_node);
    let Some((node, port)) = nodes.ids().zip(&nodes.ports).find(|(node, _)| Some(*node) == suspect) else {
        return Refuted::new();
    };
    let others = match failed_start.map(|error| (error, error.downcast_ref::<StartTimeout>())) {
        // A node that responds on a port of its own is not worth trying on a port of the other role.
        None if !port.borrowed.contains(&port.number) => &port.borrowed[..],
        None => &[],
        Some((error, _)) if error.is::<OnOtherPort>() => &[],
        // The start would have ended early if another candidate had responded.
        Some((_, Some(timeout))) if timeout.failure != Some(NodeFailure::NotListening) => &port.others,
        Some(_) => return Refuted::new(),
    };
    others.iter().chain([&port.number]).map(|number| (node, *number)).collect_btree()
}
