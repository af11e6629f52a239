//! Running nodes, and what checks ask them.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

use super::verdict::CheckVerdict;
use labctl_core::config::Experiment;
use labctl_core::model::{Act, NodeId, Quorum, WriteId, WriteOutcome, named_stream};
use labctl_run::systems::{Clock, PlannedWrite, Session};

/// How much longer than the longest delay a copy may take to arrive.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(5);
/// How often followers are asked for it.
const ARRIVAL_POLL: Duration = Duration::from_millis(50);

/// Breaks nodes, and mends them.
pub trait NodePower: Sync {
    /// Does this to a node. One that is mended answers again afterwards. An error says why that cannot be done here.
    fn apply(&self, node: NodeId, act: Act) -> BoxFuture<'_, Result<(), String>>;
}

/// Running nodes at one W.
pub struct Bench<'a> {
    pub session: &'a dyn Session,
    pub experiment: &'a Experiment,
    pub quorum: Quorum,
    pub power: &'a dyn NodePower,
    /// Times what nodes do, and waits for them: also in virtual time.
    pub clock: Clock,
    /// Whether a follower may acknowledge a write before a read of it shows that.
    pub acks_unseen: bool,
    /// Values are drawn, so that no node can know them.
    pub seed: u64,
    /// How many writes were made.
    pub written: AtomicU64,
    /// Whether some follower has shown a key.
    pub has_shown: AtomicBool,
}

/// An acknowledged write.
pub(super) struct Acknowledged {
    pub(super) write: PlannedWrite,
    pub(super) took: Duration,
}

impl Bench<'_> {
    pub(super) fn now(&self) -> Duration {
        Duration::from_micros(self.clock.now_us())
    }

    pub(super) fn followers(&self) -> Vec<NodeId> {
        NodeId::followers(self.experiment.followers).collect()
    }

    /// A write of a new key and a random value.
    pub(super) fn new_write(&self) -> PlannedWrite {
        let number = self.written.fetch_add(1, Ordering::Relaxed);
        let mut rng: ChaCha8Rng = named_stream(self.seed, &format!("conformance: write {number}"));
        let (key, value): (u64, u64) = (rng.random(), rng.random());
        PlannedWrite { id: WriteId::new(number), key: format!("c{key:x}").into(), value: format!("v{value:x}") }
    }

    /// Has the leader acknowledge a write. If it does not, the check has failed.
    pub(super) async fn acknowledge(&self, write: PlannedWrite) -> Result<Acknowledged, CheckVerdict> {
        let begun = self.now();
        let answer = self.session.write(&write).await;
        match answer.outcome {
            WriteOutcome::Ok => Ok(Acknowledged { write, took: self.now() - begun }),
            WriteOutcome::Failed | WriteOutcome::Unknown => {
                let got = answer.error.unwrap_or_else(|| "a failure".to_owned());
                // One that hangs tells nothing.
                let holders = self.clock.timeout(ARRIVAL_MARGIN, self.holders(&write)).await;
                let holders = holders.ok().and_then(Result::ok).map_or(0, |holders| holders.len());
                let is_there = holders > 0 && holders as u64 >= u64::from(self.quorum.get());
                let usually = "the leader takes an answer of its followers for an error, or does not wait for it";
                Err(CheckVerdict::fails(
                    self.described(&write),
                    if is_there { format!("{got}, and {holders} followers have it") } else { got },
                    format!("while all nodes run, a write succeeds at W = {}", self.quorum),
                    is_there.then_some(usually),
                ))
            }
        }
    }

    /// `a write of c1 = v2 at W = 3`.
    pub(super) fn described(&self, write: &PlannedWrite) -> String {
        format!("a write of {} = {} at W = {}", write.key, shortened(&write.value), self.quorum)
    }

    /// The followers that hold a write, all asked at once. If one cannot be read, nothing is judged.
    pub(super) async fn holders(&self, write: &PlannedWrite) -> Result<Vec<NodeId>, CheckVerdict> {
        let nodes = self.followers();
        let asked = join_all(nodes.iter().map(|node| self.session.holds(*node, write))).await;
        let mut holders = Vec::new();
        for (node, holds) in nodes.into_iter().zip(asked) {
            let holds = holds.map_err(|error| CheckVerdict::not_judged(format!("{node} cannot be read: {error}")))?;
            holders.extend(holds.then_some(node));
        }
        if !holders.is_empty() {
            self.has_shown.store(true, Ordering::Relaxed);
        }
        Ok(holders)
    }

    /// Whether followers that show nothing can show anything: an unknown path is answered as an unknown key is.
    pub(super) async fn can_show(&self) -> Result<(), CheckVerdict> {
        if self.has_shown.load(Ordering::Relaxed) || self.session.dump(NodeId::Follower(0)).await.is_ok() {
            return Ok(());
        }
        Err(CheckVerdict::not_judged("no follower ever showed any key: have they a path for reads, and the right one?"))
    }

    /// Waits until all followers hold these writes. Returns how many each of the others lacks in the end.
    pub(super) async fn await_arrival(&self, writes: &[PlannedWrite]) -> Result<Vec<(NodeId, usize)>, CheckVerdict> {
        let deadline =
            self.now() + self.experiment.network.longest_delay(self.followers().len() as u32) + ARRIVAL_MARGIN;
        loop {
            let mut lacking: Vec<(NodeId, usize)> = self.followers().into_iter().map(|node| (node, 0)).collect();
            for write in writes {
                let holders = self.holders(write).await?;
                lacking.iter_mut().filter(|(node, _)| !holders.contains(node)).for_each(|(_, lacked)| *lacked += 1);
            }
            lacking.retain(|(_, lacked)| *lacked > 0);
            if lacking.is_empty() {
                return Ok(lacking);
            }
            if self.now() > deadline {
                return self.can_show().await.map(|()| lacking);
            }
            self.clock.sleep(ARRIVAL_POLL).await;
        }
    }
}

/// A value as messages show it.
pub(super) fn shortened(value: &str) -> String {
    const MOST: usize = 40;
    let quoted = value.escape_debug().to_string();
    match quoted.char_indices().nth(MOST) {
        Some((end, _)) => format!("{}... ({} bytes)", &quoted[..end], value.len()),
        None => quoted,
    }
}
