//! The report of a measurement, in HTML and Markdown.

use std::path::Path;

use labctl_advice::{Advice, FollowerRow, QuorumRow};
use labctl_metrics::{LimitVerdict, decisive};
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
    let cells = |row: &QuorumRow| {
        let degraded =
            row.nearest_down.as_ref().map(|latency| [&latency.median, &latency.p99].map(format_estimate).join(" / "));
        let verdict = match decisive(&row.limits).map(|limit| &limit.verdict) {
            _ if row.limits.is_empty() => "none given",
            Some(LimitVerdict::Fails(_)) => "fails",
            Some(LimitVerdict::NotJudged(_)) => "inconclusive",
            Some(LimitVerdict::Passes) | None => "passes",
        };
        vec![
            row.quorum.to_string(),
            format_estimate(&row.latency.median),
            format_estimate(&row.latency.p99),
            degraded.unwrap_or_else(|| "writes stop".to_owned()),
            row.failures_without_loss.map_or_else(|| "no guarantee".to_owned(), |nodes| nodes.to_string()),
            row.follower_failures_tolerated.to_string(),
            verdict.to_owned(),
        ]
    };
    let is_best_effort = advice.store.is_some_and(|store| store.best_effort);
    let durability = if is_best_effort { "Failures survived (best effort)" } else { "Node failures without loss" };
    let columns =
        ["W", "Median", "p99", "Nearest down: median / p99", durability, "Follower failures tolerated", "Limits"];
    Block::Table(Table::new("Estimated write latency").numbers(&columns).rows(advice.rows.iter().map(cells)))
}

fn replica_table(advice: &Advice) -> Block {
    let cells = |row: &FollowerRow| {
        let [samples, lost] = [row.samples, row.lost].map(|count| count.unwrap_or_default().to_string());
        vec![row.label.clone(), samples, lost, format_estimate(&row.median)]
    };
    let table = Table::new("Time to acknowledge a write").text(&["Replica"]).numbers(&["Samples", "Stalled", "Median"]);
    Block::Table(table.rows(advice.followers.iter().map(cells)))
}
