//! Finds import cycles between files.

use std::collections::{BTreeMap, BTreeSet};

/// The strongly connected components that contain more than one file, each sorted by name.
pub(crate) fn cycles(edges: &BTreeSet<(String, String)>) -> Vec<Vec<String>> {
    let mut next: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (from, to) in edges {
        next.entry(from).or_default().insert(to);
    }
    let reach = |start: &str| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![start.to_owned()]);
        while let Some(at) = open.pop() {
            for &to in next.get(at.as_str()).into_iter().flatten() {
                if seen.insert(to.to_owned()) {
                    open.push(to.to_owned());
                }
            }
        }
        seen
    };
    let reached: BTreeMap<&str, BTreeSet<String>> = next.keys().map(|from| (*from, reach(from))).collect();
    let mut found = BTreeSet::new();
    for (from, seen) in &reached {
        let cycle: Vec<String> = seen
            .iter()
            .filter(|to| reached.get(to.as_str()).is_some_and(|back| back.contains(*from)))
            .cloned()
            .collect();
        if cycle.len() > 1 {
            found.insert(cycle);
        }
    }
    found.into_iter().collect()
}

#[test]
fn finds_the_files_of_a_cycle() {
    let edge = |a: &str, b: &str| (a.to_owned(), b.to_owned());
    assert!(cycles(&BTreeSet::from([edge("a", "b"), edge("b", "c"), edge("a", "c")])).is_empty());
    let found = cycles(&BTreeSet::from([edge("a", "b"), edge("b", "c"), edge("c", "b"), edge("d", "d2")]));
    assert_eq!(found, [["b", "c"]]);
}
