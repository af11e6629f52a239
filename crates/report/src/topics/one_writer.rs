//! The commands that tell the possible causes of an unexplained result apart.

use std::path::Path;

use labctl_core::suggestion::Suggestion;
use labctl_metrics::{ExperimentAnalysis, LatencyVerdict};

use crate::layout::document::Block;
use crate::recipe::RECIPE;
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic = Topic::new("one-writer", "Further measurements", Chapter::Checks, blocks);

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some(run) = analysis.runs.first().filter(|_| page.inputs.recipe.is_some()) else { return Ok(Vec::new()) };
    let departs = analysis.verdicts().latency == LatencyVerdict::Departs;
    let may_race =
        analysis.causes.last_writes(|_| true).predicted.is_some() || (run.is_append_log() && !analysis.has_faults());
    let is_unexplained = analysis.unexplained_values(|_| true) > 0 && may_race;
    if !(departs || is_unexplained) || analysis.is_nothing_written() {
        return Ok(Vec::new());
    }
    let report_dir = page.inputs.presentation.report_dir.as_deref();
    let recipe = report_dir.unwrap_or(Path::new("")).join(RECIPE);
    let quorums = if run.followers() == 1 { "1".to_owned() } else { format!("1,{}", run.followers()) };
    let one_writer = Suggestion::new("run").arg(quorums).option("-e", &analysis.experiment).path("--config", &recipe);
    let mut text = one_writer
        .option("--concurrency", 1)
        .option("--data", "one-writer/data")
        .option("--report", "one-writer/report")
        .to_string();
    if departs && run.manifest.config.system.kind.as_str() == "http" {
        text += &format!("\n{}", Suggestion::new("conformance").arg(&analysis.experiment).path("--config", &recipe));
    }
    let place = page.inputs.presentation.place_of_commands();
    Ok(vec![Block::paragraph(format!("To find out, run this in {place}:")), Block::Code { language: "sh", text }])
}
