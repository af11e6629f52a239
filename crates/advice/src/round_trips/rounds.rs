//! Works out which probes to different hosts were sent in the same round.

use std::collections::{HashMap, HashSet};

use crate::replica::Probe;

/// A probe whose round is not yet known.
pub(super) struct RawProbe {
    pub(super) host: usize,
    /// A sequence number or timestamp.
    pub(super) tag: Option<u64>,
    pub(super) probe: Probe,
}

pub(super) struct Rounds {
    /// The round of each probe.
    pub(super) rounds: Vec<usize>,
    /// Whether the file shows that the probes of a round were sent together.
    pub(super) are_simultaneous: bool,
}

/// Tags are used if the hosts share them, and the order in the file otherwise.
pub(super) fn assign_rounds(probes: &[RawProbe], hosts: usize) -> Rounds {
    let mut counts = vec![0; hosts];
    let mut by_position = Vec::with_capacity(probes.len());
    for probe in probes {
        by_position.push(counts[probe.host]);
        counts[probe.host] += 1;
    }
    let longest = counts.iter().copied().max().unwrap_or(0);
    let is_in_turn = by_position.is_sorted() && counts.iter().all(|count| *count == longest);
    // A numbering with far more rounds than any host has probes has failed to line the hosts up.
    let lines_up = |rounds: &Vec<usize>| rounds.iter().all(|round| *round < longest + longest / 2);
    if let Some(rounds) = by_tag(probes).filter(lines_up) {
        return Rounds { rounds, are_simultaneous: true };
    }
    let rounds = by_sweep(probes);
    if !is_in_turn && lines_up(&rounds) {
        return Rounds { rounds, are_simultaneous: true };
    }
    Rounds { rounds: by_position, are_simultaneous: is_in_turn }
}

/// Returns `None` if a tag is missing, or repeats for one host.
fn by_tag(probes: &[RawProbe]) -> Option<Vec<usize>> {
    let (mut rounds, mut seen) = (HashMap::new(), HashSet::new());
    let round = |probe: &RawProbe| {
        let next = rounds.len();
        let round = *rounds.entry(probe.tag?).or_insert(next);
        seen.insert((probe.host, round)).then_some(round)
    };
    probes.iter().map(round).collect()
}

/// In a file that lists the hosts in turn, a new round starts whenever the order restarts.
fn by_sweep(probes: &[RawProbe]) -> Vec<usize> {
    let (mut round, mut previous) = (0, None);
    let round = |probe: &RawProbe| {
        round += usize::from(previous.replace(probe.host) >= Some(probe.host));
        round
    };
    probes.iter().map(round).collect()
}
