//! Recomputes lost writes from the raw files.

use std::collections::{BTreeMap, BTreeSet};

use super::raw::{Level, Run, mean};

impl Run {
    pub(super) fn has_leader_failed(&self) -> bool {
        self.faults.iter().any(|event| event.node == "leader")
    }

    /// The acknowledged writes that the follower with the newest write lacks at one instant.
    fn loss_at(&self, at_us: i64) -> usize {
        let (mut newest, mut successor) = (None, BTreeMap::new());
        for (name, _) in &self.followers {
            let arrived = self.arrivals.iter().filter(|row| row.follower == *name && row.at_us <= at_us);
            let own_newest = Some(arrived.clone().map(|row| row.version).max());
            if own_newest > newest {
                newest = own_newest;
                successor = arrived.filter(|row| row.applied).map(|row| (&row.key, row.version)).collect();
            }
        }
        let acknowledged = self.acknowledged().filter(|write| write.end_us() <= at_us);
        acknowledged.filter(|write| successor.get(&write.key).copied() < write.version).count()
    }

    /// The acknowledged writes that are missing from the leader's successor. A promotion chooses the follower that
    /// stores the highest version. Without one, the successor is the follower that received the newest write.
    fn final_loss(&self) -> usize {
        if !self.has_failover {
            return self.loss_at(i64::MAX);
        }
        let dumps = self.followers.iter().filter_map(|(_, dump)| dump.as_ref());
        let promoted = &dumps.rev().max_by_key(|dump| dump.versions.values().max()).unwrap().versions;
        self.acknowledged().filter(|write| promoted.get(&write.key).copied() < write.version).count()
    }

    /// The mean loss over every instant of the workload.
    fn estimated_loss(&self) -> f64 {
        let end_us = self.writes.iter().map(|write| write.end_us()).max().unwrap();
        if end_us == 0 {
            return self.loss_at(0) as f64;
        }
        let events = self.arrivals.iter().map(|row| row.at_us).chain(self.writes.iter().map(|write| write.end_us()));
        let instants: Vec<i64> = events.filter(|at_us| *at_us <= end_us).collect::<BTreeSet<_>>().into_iter().collect();
        let area: f64 = instants.windows(2).map(|pair| self.loss_at(pair[0]) as f64 * (pair[1] - pair[0]) as f64).sum();
        area / end_us as f64
    }
}

impl Level {
    /// The writes lost in the leader failures of all rounds. `None` if the leader did not fail.
    pub(super) fn measured_loss(&self) -> Option<usize> {
        self.runs.iter().map(|run| run.has_leader_failed().then(|| run.final_loss())).sum()
    }

    /// `None` if a follower was unreachable or lost its trace, which this computation does not model.
    pub(super) fn estimated_loss(&self) -> Option<f64> {
        let rounds = self.runs.iter().map(|run| run.faults.is_empty().then(|| run.estimated_loss()));
        Some(mean(&rounds.collect::<Option<Vec<f64>>>()?))
    }
}
