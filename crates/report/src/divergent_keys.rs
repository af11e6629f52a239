//! The divergent keys of one W with their values, as `labctl check-consistency` lists them.

use std::collections::BTreeMap;

use labctl_core::data::RunData;
use labctl_core::model::{NodeId, WriteId};
use labctl_metrics::{Cell, RunConsistency, Verdict};
use labctl_text::{count, truncated, wrap};

use crate::prose::labels::{place, value_label};

const MAX_KEYS: usize = 10;
/// The length to which a key, or a value that no client wrote, is shortened.
const MAX_CHARACTERS: usize = 20;
/// Stands for a space at which a line must not be broken.
const GLUE: &str = "\0";

/// The first divergent keys of all rounds, and the number of the others.
#[derive(Debug, Clone, Default)]
pub struct DivergentKeys {
    listed: Vec<Key>,
    total: usize,
    has_rounds: bool,
    is_log: bool,
}

#[derive(Debug, Clone)]
struct Key {
    round: u32,
    name: String,
    leader: Value,
    followers: Vec<(NodeId, Value)>,
}

#[derive(Debug, Clone)]
enum Value {
    Written(WriteId),
    /// A value that no client wrote.
    Foreign(String),
    Missing,
}

impl DivergentKeys {
    /// A run without a verdict has no divergent keys, because its differences may be temporary.
    pub fn of(run: &RunData, consistency: &RunConsistency) -> Self {
        if consistency.verdict != Verdict::Inconsistent {
            return Self::default();
        }
        // Sorting by length first puts k2 before k10.
        let mut by_key: BTreeMap<(usize, &str), Vec<&Cell>> = BTreeMap::new();
        for cell in consistency.settled.differing() {
            by_key.entry((cell.key.len(), &cell.key)).or_default().push(cell);
        }
        let mut listed = Vec::new();
        for (&(_, key), cells) in by_key.iter().take(MAX_KEYS) {
            let followers =
                cells.iter().map(|cell| (cell.follower, value(run, cell.follower, key, cell.follower_write)));
            listed.push(Key {
                round: run.round,
                name: key.to_owned(),
                leader: value(run, NodeId::Leader, key, cells.first().and_then(|cell| cell.leader_write)),
                followers: followers.collect(),
            });
        }
        Self { listed, total: by_key.len(), has_rounds: false, is_log: run.manifest.capabilities().append_log }
    }

    /// Adds the keys of a later round.
    pub fn extend(&mut self, later: &Self) {
        self.listed.extend(later.listed.iter().take(MAX_KEYS - self.listed.len()).cloned());
        self.total += later.total;
        self.has_rounds = true;
        self.is_log |= later.is_log;
    }

    /// `key`, or `position` for a log.
    pub fn term(&self) -> &'static str {
        place(self.is_log)
    }

    pub fn is_empty(&self) -> bool {
        self.total == 0
    }

    /// One row per key, such as `k4  leader v94  f1 v84, f2 missing`. A row continues on further lines to fit `width`.
    pub fn lines(&self, width: usize) -> Vec<String> {
        let names: Vec<String> = self.listed.iter().map(|key| key.label(self.has_rounds)).collect();
        let leaders: Vec<String> = self.listed.iter().map(|key| key.leader.label()).collect();
        let [name_width, leader_width] =
            [&names, &leaders].map(|column| column.iter().map(String::len).max().unwrap_or(0));
        let mut lines = Vec::new();
        for ((key, name), leader) in self.listed.iter().zip(&names).zip(&leaders) {
            let mut start = format!("  {name:name_width$}  leader {leader:leader_width$}  ");
            let followers =
                key.followers.iter().map(|(node, value)| format!("{node} {}", value.label()).replace(' ', GLUE));
            for part in wrap(&followers.collect::<Vec<_>>().join(", "), width.saturating_sub(start.len())) {
                lines.push(format!("{start}{}", part.replace(GLUE, " ")));
                start = " ".repeat(start.len());
            }
        }
        if self.total > self.listed.len() {
            lines.push(format!(
                "  and {}",
                count((self.total - self.listed.len()) as u64, &format!("more {}", self.term()))
            ));
        }
        lines
    }
}

impl Key {
    fn label(&self, with_round: bool) -> String {
        let name = printable(&self.name);
        if with_round { format!("round {}: {name}", self.round) } else { name }
    }
}

impl Value {
    fn label(&self) -> String {
        match self {
            Self::Written(write) => value_label(None, Some(*write)),
            Self::Foreign(text) => format!("\"{}\"", printable(text)),
            Self::Missing => "missing".to_owned(),
        }
    }
}

fn value(run: &RunData, node: NodeId, key: &str, write: Option<WriteId>) -> Value {
    match (write, run.settled.get(&node).and_then(|dump| dump.store.get(key))) {
        (Some(write), _) => Value::Written(write),
        (None, Some(text)) => Value::Foreign(text.to_string()),
        (None, None) => Value::Missing,
    }
}

/// A node's text in printable ASCII, so that it cannot control the terminal, and each byte takes one column.
fn printable(text: &str) -> String {
    let escaped: String = text.escape_default().take(MAX_CHARACTERS + 1).collect();
    truncated(&escaped, MAX_CHARACTERS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_node_is_escaped_and_shortened() {
        let key = Key {
            round: 1,
            name: "k\n\u{1b}[2J".to_owned(),
            leader: Value::Written(WriteId::new(94)),
            followers: vec![
                (NodeId::Follower(0), Value::Foreign("v 8\"".repeat(99))),
                (NodeId::Follower(1), Value::Missing),
            ],
        };
        let lines = DivergentKeys { listed: vec![key], total: 2, ..DivergentKeys::default() }.lines(60);
        let expected = [
            r#"  k\n\u{1b}[2J  leader v94  f1 "v 8\"v 8\"v 8\"v 8\"...","#,
            "                            f2 missing",
            "  and 1 more key",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn the_first_round_is_named_even_if_no_later_round_diverged() {
        let leader = Value::Written(WriteId::new(94));
        let key =
            Key { round: 1, name: "k4".to_owned(), leader, followers: vec![(NodeId::Follower(0), Value::Missing)] };
        let mut keys = DivergentKeys { listed: vec![key], total: 1, ..DivergentKeys::default() };
        keys.extend(&DivergentKeys::default());
        assert_eq!(keys.lines(100), ["  round 1: k4  leader v94  f1 missing"]);
    }
}
