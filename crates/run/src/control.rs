//! The control experiment. If labnode fails on a Docker engine too, a failure there proves nothing about other nodes.
//! Messages state only the observation, because in a checkout labnode itself may have been edited.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use tokio::sync::OnceCell;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::load::unmeasured::UnmeasuredWrites;
use crate::nodes::choose_backend;
use crate::probe::observe::variant;
use crate::probe::{PriorStarts, Trial};
use crate::start::formation::RETRY_PAUSE;
use crate::waits::Wait;
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::model::{Followers, NodeId, WriteOutcome};
use labctl_systems::labnode::LabNode;

/// A failed write is repeated for this long.
const WRITE_LIMIT: Duration = Duration::from_secs(3);

/// The context of the control's error.
#[derive(Debug, thiserror::Error)]
#[error("labnode did not work on Compose")]
pub struct MachineFault;

/// Runs the control at most once, and remembers why it failed.
#[derive(Debug, Default)]
pub struct Control(OnceCell<Option<String>>);

impl Control {
    /// Call this if the nodes of `experiment` did not start or replicate on `backend`. It fails with [`MachineFault`] if
    /// labnode does not work there either, and on cancellation. It passes if the control cannot run at all.
    pub async fn check(
        &self,
        experiment: &Experiment,
        backend: &Arc<dyn Backend>,
        cancel: &CancellationToken,
    ) -> anyhow::Result<()> {
        // On other platforms, labnode would first have to be compiled for Linux.
        if backend.name() != BackendChoice::Compose.to_string() || !cfg!(target_os = "linux") {
            return Ok(());
        }
        match self.0.get_or_init(|| find_fault(experiment, backend, cancel)).await {
            _ if cancel.is_cancelled() => Err(ClusterError::Interrupted.into()),
            Some(cause) => Err(ClusterError::Setup(cause.clone())).context(MachineFault),
            None => Ok(()),
        }
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.0.get(), Some(Some(_)))
    }
}

async fn find_fault(experiment: &Experiment, backend: &Arc<dyn Backend>, cancel: &CancellationToken) -> Option<String> {
    let _wait = Wait::listed("control", "checking that labnode works on Compose");
    let backend = if experiment.system.is_built_in() {
        Arc::clone(backend)
    } else {
        let lab = Experiment { backend: BackendChoice::Compose, ..Experiment::default() };
        choose_backend(&LabNode, &lab, &[], None, |_| {}, cancel).await.ok()?
    };
    let error = replicate_once(backend.as_ref(), cancel).await.err()?;
    Some(format!("{error:#}"))
}

/// Starts a leader and a follower on a backend that was prepared for labnode, replicates a write, and removes them.
pub async fn replicate_once(backend: &dyn Backend, cancel: &CancellationToken) -> anyhow::Result<()> {
    let experiment = variant(&Experiment { followers: Followers::constant(1), ..Experiment::default() }, 1, Some(0))?;
    let name = "control".parse().map_err(anyhow::Error::msg)?;
    let trial = Trial::start(&PriorStarts::default(), backend, &name, &experiment, cancel).await?;
    trial.finish(write(&trial)).await?
}

async fn write(trial: &Trial) -> anyhow::Result<()> {
    let (write, start) = (UnmeasuredWrites::new().attempt(0), Instant::now());
    while trial.session.write(&write).await.outcome != WriteOutcome::Ok {
        if start.elapsed() > WRITE_LIMIT {
            let log = trial.cluster.end_of_log(NodeId::Leader).await.unwrap_or_default();
            bail!(
                "no write succeeded; check that no firewall blocks traffic between containers, and review any edits to \
                 labnode\n{log}"
            );
        }
        sleep(RETRY_PAUSE).await;
    }
    Ok(())
}
