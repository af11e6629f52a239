//! Draws a counterexample as a timeline.

mod lanes;
mod svg;

use crate::context::Step;
use crate::counterexample::Counterexample;
use crate::error::name;
use crate::operation::Kind;

/// The layout of a counterexample. Distinct timestamps are evenly spaced, because only their order matters and a
/// decisive gap may be one microsecond in a history of minutes.
#[derive(Debug, Clone)]
pub struct Timeline {
    pub bars: Vec<Bar>,
    example: Counterexample,
}

/// One operation on a [`Timeline`].
#[derive(Debug, Clone)]
pub struct Bar {
    pub label: String,
    /// The horizontal extent, within 0 to 1.
    pub span: (f64, f64),
    pub kind: Kind,
    pub is_violation: bool,
}

impl Timeline {
    pub fn new(example: &Counterexample) -> Self {
        let steps = &example.context.steps;
        let mut order: Vec<_> = steps.iter().flat_map(events).collect();
        order.sort_unstable();
        order.dedup();
        let mut bars = Vec::new();
        for (number, step) in (1..).zip(steps) {
            let ranks = events(step).map(|event| order.partition_point(|other| *other < event));
            bars.push(Bar {
                label: format!("{number}. session {}: {}", name(&step.operation.session), step.action()),
                span: ranks.map(|rank| rank as f64 / (order.len() - 1) as f64).into(),
                kind: step.operation.op,
                is_violation: number == example.violating_operation,
            });
        }
        Self { bars, example: example.clone() }
    }

    /// Renders a standalone SVG image with one lane per session. It includes the neighbouring operations, the events
    /// of Jepsen's nemesis and the explanation.
    pub fn to_svg(&self, title: &str) -> String {
        svg::render(&self.example, title)
    }
}

/// A start sorts before an end with the same timestamp, so that concurrent operations visibly overlap.
fn events(step: &Step) -> [(i64, u8); 2] {
    [(step.operation.start, 0), (step.operation.end.unwrap_or(i64::MAX), 1)]
}
