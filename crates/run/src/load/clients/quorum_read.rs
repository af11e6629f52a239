//! One client read: choose the nodes, query R of them, and optionally repair those that are behind.

use std::time::Duration;

use futures_util::future::join_all;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use crate::load::snapshot::Leftovers;
use labctl_core::config::{Experiment, ReadTarget};
use labctl_core::model::NodeId;
use labctl_systems::{ClientSession, Clock, Found, ReadRepair, SessionError};

type Response = (NodeId, Option<Found>);

/// Issues the reads of one session.
pub(super) struct QuorumReader<'a> {
    pub(super) session: u32,
    pub(super) connection: &'a dyn ClientSession,
    pub(super) repair: Option<&'a dyn ReadRepair>,
    pub(super) experiment: &'a Experiment,
    pub(super) clock: &'a Clock,
    pub(super) leftovers: &'a Leftovers<'a>,
}

impl QuorumReader<'_> {
    /// Returns the nodes that responded and the newest value among their responses.
    pub(super) async fn read(
        &self,
        key: &str,
        rng: &mut ChaCha8Rng,
    ) -> Result<(Vec<NodeId>, Option<Found>), SessionError> {
        let responses = self.gather(key, rng).await?;
        let newest = newest(&responses)?;
        if let (Some(repair), Some(newest)) = (self.repair, newest) {
            let behind = responses.iter().filter(|(_, found)| found.as_ref() != Some(newest));
            let repairs: Vec<_> = behind
                .map(|(node, _)| self.delayed(self.draw_delays(rng), repair.repair(*node, key, newest)))
                .collect();
            // The value may be returned only once R followers have it, so a failed repair fails the read.
            join_all(repairs).await.into_iter().collect::<Result<(), _>>()?;
        }
        Ok((responses.iter().map(|(node, _)| *node).collect(), newest.cloned()))
    }

    /// Queries R nodes in parallel. A node that fails is replaced by the next candidate, if there is one.
    async fn gather(&self, key: &str, rng: &mut ChaCha8Rng) -> Result<Vec<Response>, SessionError> {
        let quorum = self.experiment.clients.read_quorum(key).get() as usize;
        let mut candidates = self.candidates(rng).into_iter();
        let mut pending: Vec<NodeId> = candidates.by_ref().take(quorum).collect();
        let mut responses = Vec::with_capacity(quorum);
        while !pending.is_empty() {
            let requests = pending.drain(..).map(|node| self.delayed(self.draw_delays(rng), self.query(node, key)));
            for result in join_all(requests).await {
                match result {
                    Ok(response) => responses.push(response),
                    Err(error) => pending.push(candidates.next().ok_or(error)?),
                }
            }
        }
        Ok(responses)
    }

    fn candidates(&self, rng: &mut ChaCha8Rng) -> Vec<NodeId> {
        let followers = self.experiment.followers;
        match self.experiment.clients.read_from {
            ReadTarget::Leader => vec![NodeId::Leader],
            ReadTarget::Single => vec![NodeId::Follower(0)],
            ReadTarget::Sticky => vec![NodeId::Follower(self.session % followers.get())],
            ReadTarget::Random => {
                let mut nodes: Vec<NodeId> = NodeId::followers(followers).collect();
                nodes.shuffle(rng);
                nodes
            }
        }
    }

    /// Reads from one node. A value that predates the run is the key's initial state, which a history records as absent.
    async fn query(&self, node: NodeId, key: &str) -> Result<Response, SessionError> {
        let found = self.connection.read(node, key).await?;
        Ok((node, found.filter(|found| !self.leftovers.has(node, key, &found.value))))
    }

    /// Draws the delays of a request and of its response.
    fn draw_delays(&self, rng: &mut ChaCha8Rng) -> [Duration; 2] {
        let Some(delay) = &self.experiment.clients.read_delay else { return [Duration::ZERO; 2] };
        [rng.random(), rng.random()].map(|bits| Duration::from_micros(delay.pick_us(bits).into()))
    }

    async fn delayed<T>(&self, [outbound, inbound]: [Duration; 2], request: impl Future<Output = T>) -> T {
        self.clock.sleep(outbound).await;
        let response = request.await;
        self.clock.sleep(inbound).await;
        response
    }
}

/// Selects the value with the highest version. Fails if values differ and a version is missing, because an arbitrary
/// choice could be reported as a stale read.
fn newest(responses: &[Response]) -> Result<Option<&Found>, SessionError> {
    let values = || responses.iter().filter_map(|(node, found)| Some((*node, found.as_ref()?)));
    let Some((_, newest)) = values().max_by_key(|(_, found)| found.version) else { return Ok(None) };
    match values().find(|(_, found)| found.version.is_none() && found.value != newest.value) {
        Some((node, _)) => {
            Err(SessionError::new(node, "read", "the response has no version, which a quorum read requires"))
        }
        None => Ok(Some(newest)),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn different_values_without_versions_cannot_be_ordered() {
        let response = |value: &str| (NodeId::Follower(0), Some(Found { value: value.into(), version: None }));
        assert!(newest(&[response("v1"), response("v2")]).is_err());
        assert_matches!(newest(&[response("v1"), response("v1")]), Ok(Some(_)));
    }
}
