//! Removes finished clusters while the round continues.

use std::sync::Mutex;

use labctl_clusters::ClusterError;
use labctl_core::model::ignore_poison;
use tokio::task::JoinSet;

use crate::nodes::SharedCluster;
use crate::waits::Wait;

/// The removals in progress. They use much CPU time, so they must finish before the next measurement.
#[derive(Default)]
pub(super) struct Removals(Mutex<JoinSet<Result<(), ClusterError>>>);

impl Removals {
    pub(super) fn start(&self, cluster: SharedCluster) {
        ignore_poison(self.0.lock()).spawn(async move { cluster.stop().await });
    }

    /// Waits for every removal, and returns the first error.
    pub(super) async fn finish(&self) -> Result<(), ClusterError> {
        let removals = std::mem::take(&mut *ignore_poison(self.0.lock()));
        let _wait = Wait::listed("finished runs", "removing the nodes");
        removals.join_all().await.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::mpsc::{Receiver, channel};

    use labctl_clusters::Cluster;
    use labctl_core::model::{BackendFacts, Endpoints, NodeAction, NodeId};
    use tokio_util::sync::CancellationToken;

    use super::*;

    /// A cluster whose removal blocks until it receives its result.
    struct Stopping(Receiver<Result<(), ClusterError>>);

    impl Cluster for Stopping {
        fn down(&mut self) -> Result<(), ClusterError> {
            self.0.recv().unwrap()
        }

        fn up(&mut self, _: &CancellationToken) -> Result<Endpoints, ClusterError> {
            unreachable!()
        }

        fn inject(&mut self, _: NodeId, _: &[NodeAction], _: &CancellationToken) -> Result<Endpoints, ClusterError> {
            unreachable!()
        }

        fn start_epoch(&mut self) -> Result<(), ClusterError> {
            unreachable!()
        }

        fn check(&mut self, _: &CancellationToken) -> Result<(), ClusterError> {
            unreachable!()
        }

        fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
            unreachable!()
        }

        fn facts(&self) -> BackendFacts {
            unreachable!()
        }
    }

    #[tokio::test]
    async fn a_failed_removal_is_reported_after_the_others_have_finished() {
        let removals = Removals::default();
        let [failing, slow] = [channel(), channel()].map(|(sender, receiver)| {
            removals.start(SharedCluster::new(Box::new(Stopping(receiver))));
            sender
        });
        failing.send(Err(ClusterError::Setup("no".to_owned()))).unwrap();
        let mut finished = std::pin::pin!(removals.finish());
        assert!(tokio::time::timeout(std::time::Duration::from_millis(50), &mut finished).await.is_err());
        slow.send(Ok(())).unwrap();
        assert_eq!(finished.await.unwrap_err().to_string(), "no");
    }
}
