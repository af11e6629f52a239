//! Bounds the arrival times recorded by followers on other machines.

use hashbrown::HashMap;

use labctl_core::data::{ReplicationRow, RunData, WriteRow};
use labctl_core::model::{Micros, TimeSpan, WriteId};

/// For each completed write, the time on the leader's clock of the last acknowledgement that it counted. Empty if all
/// nodes ran on one machine.
pub(super) struct CountedAcks(HashMap<WriteId, Micros>);

impl CountedAcks {
    pub(super) fn from_run(run: &RunData) -> Self {
        let mut counted = HashMap::new();
        if !run.manifest.clocks.is_empty() {
            let by_number = run.writes_by_number();
            run.for_each_traced_write(|write, copies| {
                let mut acks_us: Vec<Micros> = copies.iter().filter_map(|copy| copy.acked_us).collect();
                acks_us.sort_unstable();
                let last = by_number.get(write.get()).and_then(|index| run.writes[index].acks?.checked_sub(1));
                counted.extend(last.and_then(|last| Some((write, *acks_us.get(last as usize)?))));
            });
        }
        Self(counted)
    }

    /// The upper bound on a first arrival that the follower recorded at `at_us`, with a clock error of `error`.
    ///
    /// If the leader counted this follower's acknowledgement, the write arrived before the client's response. Without
    /// this causal bound, clock error would always hide whether the W-th follower had the write in time. The bound is
    /// ignored if the clocks contradict it.
    pub(super) fn latest_us(
        &self,
        write: &WriteRow,
        copy: Option<ReplicationRow>,
        at_us: Micros,
        error: TimeSpan,
    ) -> Micros {
        let acks_us = copy.and_then(|copy| copy.acked_us).zip(self.0.get(&write.write));
        let was_counted = acks_us.is_some_and(|(own_us, last_us)| own_us <= *last_us);
        if was_counted && at_us - error <= write.end() { write.end().min(at_us + error) } else { at_us + error }
    }
}
