//! Helpers for describing several runs in one sentence.

use std::fmt::Display;

use labctl_metrics::RunAnalysis;
use labctl_text::listed;

/// Lists the quorums of the matching runs, as in `W = 1 and W = 3`.
pub(crate) fn quorums_where(runs: &[RunAnalysis], matches: impl Fn(&RunAnalysis) -> bool) -> Option<String> {
    listed_if_any(runs.iter().filter(|run| matches(run)).map(|run| format!("W = {}", run.quorum)))
}

/// Like [`listed`], but returns `None` if there are no items, so that the caller omits its sentence.
pub(crate) fn listed_if_any(items: impl IntoIterator<Item = impl Display>) -> Option<String> {
    Some(listed(items)).filter(|list| !list.is_empty())
}

/// Groups quorums by equal values, in order of first appearance.
pub fn group_quorums<T: PartialEq>(values: impl IntoIterator<Item = (u32, T)>) -> Vec<(T, Vec<u32>)> {
    let mut groups: Vec<(T, Vec<u32>)> = Vec::new();
    for (quorum, value) in values {
        match groups.iter_mut().find(|(known, _)| *known == value) {
            Some((_, quorums)) => quorums.push(quorum),
            None => groups.push((value, vec![quorum])),
        }
    }
    groups
}

/// Selects up to `limit` evenly spaced items, including the first and the last.
pub(crate) fn evenly<T>(all: &[T], limit: usize) -> Vec<&T> {
    if all.len() <= limit || limit < 2 {
        return all.iter().take(limit.max(1)).collect();
    }
    (0..limit).filter_map(|i| all.get(i * (all.len() - 1) / (limit - 1))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selection_includes_the_first_and_last_item() {
        let all: Vec<u32> = (1..=99).collect();
        let chosen = evenly(&all, 6);
        assert_eq!(chosen.len(), 6);
        assert_eq!((chosen[0], chosen[5]), (&1, &99));
        assert_eq!(evenly(&all[..3], 6), [&1, &2, &3]);
        assert!(evenly::<u32>(&[], 6).is_empty());
    }
}
