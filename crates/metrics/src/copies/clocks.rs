//! When a copy arrived on the clock of the load, if its follower runs on another machine.

use hashbrown::HashMap;

use labctl_core::data::{ReplicationRow, RunData, WriteRow};
use labctl_core::model::{Micros, TimeSpan, WriteId};

/// For each answered write: when the leader had the last acknowledgement that it counted, by its own clock. Empty on one machine.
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

    /// The latest moment of the first arrival of a copy, which its follower recorded at `at_us`, give or take `error`.
    ///
    /// A copy whose acknowledgement the leader counted arrived before the client had its answer. That needs no clock; without it
    /// the W-th follower would never be known to have a write at its acknowledgement. Clocks that rule it out take precedence.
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
