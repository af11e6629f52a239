//! The report of a measurement, in HTML and Markdown.

use std::path::Path;

use labctl_advice::Advice;
use labctl_report::document::{Block, Document, Section, Table};
use labctl_report::{ReportError, files, page};
use labctl_text::listed;

use crate::assessment::Assessment;
use crate::latency::format_estimate;

impl Assessment<'_> {
    /// Writes `report.html` and `report.md`, and the table of latencies as the plot `latency.png`.
    ///
    /// # Errors
    /// If a file cannot be rendered or written.
    pub fn write_report(&self, directory: &Path) -> Result<(), ReportError> {
        let document = self.document();
        let (html, markdown) = (page::html(&document)?, page::markdown(&document)?);
        let png = (!self.advice.rows.is_empty()).then(|| self.advice.plot().png()).transpose()?;
        let mut contents = vec![("report.html", html.as_bytes()), ("report.md", markdown.as_bytes())];
        contents.extend(png.as_deref().map(|png| ("latency.png", png)));
        files::write_all(directory, &contents)
    }

    fn document(&self) -> Document {
        let Self { measurement, advice, .. } = self;
        let mut answer = vec![self.sentence()];
        let mut sections = vec![
            section("current", "Current setting", vec![code(&measurement.cluster.policy.setting)], self.findings()),
            section("verified", "Verified", Vec::new(), self.verified()),
            section("unverified", "Not visible to labctl", Vec::new(), self.unverified()),
        ];
        if !self.current.passes() {
            answer.push(self.recommendation());
            sections.push(section("recommendation", "Recommendation", self.change(), Vec::new()));
        }
        answer.extend(limits(advice));
        if !advice.rows.is_empty() {
            sections.push(section("quorums", "Latency per W", vec![quorum_table(advice)], self.explanations()));
            sections.push(section("method", "Samples and method", vec![replica_table(advice)], advice.notes.clone()));
        }
        sections.retain(|section| !section.blocks.is_empty());
        Document {
            title: "Replication measurement".to_owned(),
            subtitle: format!("{}, started at {}", measurement.headline(), measurement.started),
            answer,
            sections,
            ..Document::default()
        }
    }

    fn change(&self) -> Vec<Block> {
        let steps = self.advice.steps();
        let mut blocks = vec![Block::paragraph(self.recommendation())];
        blocks.extend(self.advice.setting().map(code));
        blocks.extend(Block::list(self.advice.conditions.clone()));
        blocks.extend((!steps.is_empty()).then(|| code(&steps)));
        blocks
    }
}

fn section(id: &str, heading: &str, mut blocks: Vec<Block>, list: Vec<String>) -> Section {
    blocks.extend(Block::list(list));
    Section { id: id.to_owned(), heading: heading.to_owned(), blocks }
}

/// Lists the limits, because the reader of a report has not seen the command line.
fn limits(advice: &Advice) -> Option<String> {
    let limits = &advice.rows.first()?.limits;
    (!limits.is_empty()).then(|| format!("Your limits: {}.", listed(limits.iter().map(|judged| &judged.limit))))
}

fn code(text: &str) -> Block {
    Block::Code { language: "text", text: text.to_owned() }
}

fn quorum_table(advice: &Advice) -> Block {
    let is_best_effort = advice.store.is_some_and(|store| store.best_effort);
    let durability = if is_best_effort { "Failures survived (best effort)" } else { "Node failures without loss" };
    let table = Table::of("Estimated write latency", &advice.rows)
        .number("W", |row| row.quorum)
        .number("Median", |row| format_estimate(&row.latency.median))
        .number("p99", |row| format_estimate(&row.latency.p99))
        .number("Nearest down: median / p99", |row| match &row.nearest_down {
            Some(latency) => [&latency.median, &latency.p99].map(format_estimate).join(" / "),
            None => "writes stop".to_owned(),
        })
        .number(durability, |row| row.failures_without_loss.map_or("no guarantee".into(), |nodes| nodes.to_string()))
        .number("Follower failures tolerated", |row| row.follower_failures_tolerated)
        .number("Limits", |row| row.verdict().unwrap_or("none given"));
    Block::Table(table.build())
}

fn replica_table(advice: &Advice) -> Block {
    let table = Table::of("Time to acknowledge a write", &advice.followers)
        .text("Replica", |row| &row.label)
        .number("Samples", |row| row.samples.unwrap_or_default())
        .number("Stalled", |row| row.lost.unwrap_or_default())
        .number("Median", |row| format_estimate(&row.median));
    Block::Table(table.build())
}
