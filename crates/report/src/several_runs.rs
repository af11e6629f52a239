//! Several runs told together, each by its W.

use super::model::RunReport;
use super::number::listed;

/// The first and the last run that has a value, with it; fewer if there are fewer.
pub(super) fn first_and_last<T>(runs: &[RunReport], value: impl Fn(&RunReport) -> Option<T>) -> Vec<(u32, T)> {
    let mut values = runs.iter().filter_map(|run| Some((run.quorum, value(run)?)));
    values.next().into_iter().chain(values.next_back()).collect()
}

/// `W = 1 and W = 3`: the runs of which this is true; nothing if it is true of none.
pub(super) fn quorums_where(runs: &[RunReport], is_true: impl Fn(&RunReport) -> bool) -> String {
    listed(runs.iter().filter(|run| is_true(run)).map(|run| format!("W = {}", run.quorum)))
}

/// What is said of runs, in the order in which it first comes, each with all W of which it is said.
pub(super) fn said_once<T: PartialEq>(said: impl IntoIterator<Item = (u32, T)>) -> Vec<(T, Vec<u32>)> {
    let mut told: Vec<(T, Vec<u32>)> = Vec::new();
    for (quorum, what) in said {
        match told.iter_mut().find(|(known, _)| *known == what) {
            Some((_, quorums)) => quorums.push(quorum),
            None => told.push((what, vec![quorum])),
        }
    }
    told
}

/// At most `most` of them, the first and the last always among them.
pub(super) fn evenly<T>(all: &[T], most: usize) -> Vec<&T> {
    if all.len() <= most || most < 2 {
        return all.iter().take(most.max(1)).collect();
    }
    (0..most).filter_map(|i| all.get(i * (all.len() - 1) / (most - 1))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_choice_keeps_both_ends() {
        let all: Vec<u32> = (1..=99).collect();
        let chosen = evenly(&all, 6);
        assert_eq!(chosen.len(), 6);
        assert_eq!((chosen[0], chosen[5]), (&1, &99));
        assert_eq!(evenly(&all[..3], 6), [&1, &2, &3]);
        assert!(evenly::<u32>(&[], 6).is_empty());
    }
}
