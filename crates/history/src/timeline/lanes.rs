//! Arranges a counterexample and its context in one lane per session.

use crate::context::Step;
use crate::counterexample::Counterexample;
use crate::error::name;
use crate::history::NemesisEvent;
use crate::operation::Kind;

/// An upper estimate for the 12 px font of the labels.
const LABEL_CHARACTER_WIDTH: usize = 7;
const LABEL_PADDING: usize = 14;
/// The least distance between consecutive events.
const GAP: usize = 8;
const NEMESIS_LANE: &str = "nemesis";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Violation,
    Evidence(Kind),
    Neighbour,
    Nemesis,
}

#[derive(Debug)]
pub(super) struct Item {
    pub(super) lane: String,
    pub(super) label: String,
    pub(super) tooltip: String,
    pub(super) role: Role,
    /// Whether the operation may take effect at any time after its start.
    pub(super) is_open: bool,
    times: [i64; 2],
    /// The horizontal extent in pixels.
    pub(super) span: [usize; 2],
}

impl Item {
    fn operation(example: &Counterexample, step: &Step, prefix: &str, role: Role) -> Self {
        let (operation, action) = (&step.operation, step.action());
        let lane = format!("session {}", name(&operation.session));
        let tooltip = format!("{lane}: {action} ({}, line {})", step.period(example.time_unit), operation.line);
        let (is_open, times) = (operation.end.is_none(), [operation.start, operation.end.unwrap_or(operation.start)]);
        Self { lane, label: format!("{prefix}{action}"), tooltip, role, is_open, times, span: [0; 2] }
    }

    fn nemesis(event: &NemesisEvent) -> Self {
        let (lane, label) = (NEMESIS_LANE.to_owned(), event.action.clone());
        let tooltip = format!("{lane}: {label} (event {}, line {})", event.time, event.line);
        Self { lane, label, tooltip, role: Role::Nemesis, is_open: false, times: [event.time; 2], span: [0; 2] }
    }
}

#[derive(Debug)]
pub(super) struct Lanes {
    pub(super) names: Vec<String>,
    pub(super) items: Vec<Item>,
    pub(super) width: usize,
}

impl Lanes {
    pub(super) fn new(example: &Counterexample) -> Self {
        let context = &example.context;
        let mut items: Vec<Item> = context.nemesis.iter().map(Item::nemesis).collect();
        for (number, step) in (1..).zip(&context.steps) {
            let is_violation = number == example.violating_operation;
            let role = if is_violation { Role::Violation } else { Role::Evidence(step.operation.op) };
            items.push(Item::operation(example, step, &format!("{number}. "), role));
        }
        items.extend(context.neighbours.iter().map(|step| Item::operation(example, step, "", Role::Neighbour)));
        let width = place(&mut items);
        let mut names: Vec<String> = items.iter().map(|item| item.lane.clone()).collect();
        // Shorter names come first, which sorts numbers and puts the nemesis on top.
        names.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
        names.dedup();
        Self { names, items, width }
    }
}

/// Keeps the order of the events, and makes each bar wide enough for its label. Returns the total width.
///
/// At equal timestamps, starts come first, so that concurrent operations overlap. The exception is an operation that
/// starts when the previous one in its lane ends.
fn place(items: &mut [Item]) -> usize {
    let mut events = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let [start, end] = item.times;
        let before = items.iter().enumerate().filter(|(other, it)| (it.times, *other) < (item.times, index));
        let tied = before.filter(|(_, other)| other.lane == item.lane && other.times[1] == start).count();
        events.extend([(start, 2 * tied, index, 0), (end, if start == end { 2 * tied + 1 } else { 1 }, index, 1)]);
    }
    events.sort_unstable();
    let mut x = 0;
    for (.., index, side) in events {
        let item = &mut items[index];
        let label_width = item.label.chars().count() * LABEL_CHARACTER_WIDTH + LABEL_PADDING;
        x = (x + GAP).max(side * (item.span[0] + label_width));
        item.span[side] = x;
    }
    x + 2 * GAP
}
