//! Works out which probes to different hosts were sent in the same round.

use std::collections::{HashMap, HashSet};

/// A probe whose round is not yet known.
pub(super) struct RawProbe {
    pub(super) host: usize,
    /// A sequence number or timestamp.
    pub(super) tag: Option<u64>,
    pub(super) ms: Option<f64>,
}

/// Returns the round of each probe. Tags are used if the hosts share them, and the order in the file otherwise.
pub(super) fn assign_rounds(probes: &[RawProbe], hosts: usize) -> Vec<usize> {
    let mut counts = vec![0; hosts];
    let mut by_position = Vec::with_capacity(probes.len());
    for probe in probes {
        by_position.push(counts[probe.host]);
        counts[probe.host] += 1;
    }
    let longest = counts.iter().copied().max().unwrap_or(0);
    let has_gaps = counts.iter().any(|count| *count != longest);
    // A numbering with far more rounds than any host has probes has failed to line the hosts up.
    let lines_up = |rounds: &Vec<usize>| rounds.iter().all(|round| *round < longest + longest / 2);
    by_tag(probes)
        .filter(lines_up)
        .or_else(|| has_gaps.then(|| by_sweep(probes)).filter(lines_up))
        .unwrap_or(by_position)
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
