//! The leader defects that the measurements reveal.

use labctl_metrics::{Diagnosis, ExperimentAnalysis, LeaderDefect};

use crate::layout::document::{Block, Table};
use crate::layout::number::fixed;
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic = Topic::new("diagnosis", "Leader behaviour", Chapter::Checks, blocks);

fn blocks(analysis: &ExperimentAnalysis, _: &mut Page<'_>) -> Blocks {
    let mut blocks = Vec::new();
    for diagnosis in &analysis.diagnoses {
        blocks.push(Block::paragraph(diagnosis.sentence.clone()));
        blocks.push(Block::Table(readings(diagnosis, analysis)));
    }
    Ok(blocks)
}

fn readings(diagnosis: &Diagnosis, analysis: &ExperimentAnalysis) -> Table {
    let defect = match diagnosis.fault {
        LeaderDefect::WaitsForAll => "a leader that waits for all followers at every W",
        LeaderDefect::WaitsForNone => "a leader that responds without waiting for any follower",
        LeaderDefect::FewerThanW => "a leader that responds with fewer than W acknowledgements",
        LeaderDefect::CancelsAtQuorum => "replication that is cancelled once W followers have acknowledged",
    };
    let (quantity, decimals) = match diagnosis.fault {
        LeaderDefect::CancelsAtQuorum if analysis.causes.divergence.is_some() => {
            ("fraction of values that diverged", 2)
        }
        LeaderDefect::CancelsAtQuorum => ("fraction of replication messages that did not arrive", 2),
        _ => ("mean latencies in ms", 1),
    };
    Table::of(format!("Evidence of {defect}: {quantity}."), &diagnosis.readings)
        .number("W", |reading| reading.quorum)
        .number("measured", |reading| fixed(reading.measured, decimals))
        .number("expected", |reading| fixed(reading.expected, decimals))
        .build()
}
