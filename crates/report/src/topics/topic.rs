//! A topic is one subject of the report, with its finding, figure and tables.
//!
//! To add a topic, define a [`Topic`] in a new file under `topics/` and list it in `topics/mod.rs`. It then appears as a
//! subsection wherever the templates place the rest of its [`Chapter`].
//!
//! A topic words its result once, as its [`Finding`]. That sentence is the caption of its figure, its entry in `summary.json`
//! and its variable in the templates, so they cannot disagree.

use labctl_metrics::{ClientReads, ExperimentAnalysis, Need, RunAnalysis};

use super::scope::Scope;
use crate::ReportError;
use crate::charts::Scene;
use crate::layout::document::{Block, Legend, Table};
use crate::layout::figures::Figures;
use crate::options::Presentation;
use crate::prose::several_runs::quorums_where;
use crate::recipe::Recipe;

const POLLING_NOTE: &str = "This system has no replication trace (a record of when each write reached each follower), \
    so labctl polled the followers by reading from them repeatedly during the run. Each write became readable \
    between the last poll that missed it and the first poll that returned it. The results count that moment as its \
    arrival, and are therefore ranges from the earliest to the latest possible times.";

pub(crate) struct Topic {
    /// The topic's name in template directives, in HTML anchors and in the `findings` of `summary.json`.
    pub(crate) id: &'static str,
    pub(crate) heading: &'static str,
    pub(crate) chapter: Chapter,
    /// The name of the figure's PNG file.
    pub(crate) file: Option<&'static str>,
    /// The evidence that the topic requires. If the system cannot provide it, the topic only states the reason.
    pub(crate) needs: &'static [Need],
    pub(crate) finding: Finding,
    pub(crate) blocks: fn(&ExperimentAnalysis, &mut Page<'_>) -> Blocks,
}

pub(crate) type Blocks = Result<Vec<Block>, ReportError>;

/// A topic's result as one sentence without a full stop. It is also the caption of the topic's figure.
#[derive(Clone, Copy)]
pub(crate) enum Finding {
    None,
    Always(fn(&Scope<'_>) -> String),
    /// The topic is omitted if the function returns `None`.
    IfAny(fn(&Scope<'_>) -> Option<String>),
}

/// A group of related topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Chapter {
    Overview,
    Faults,
    Latency,
    Durability,
    Consistency,
    Reads,
    Checks,
    Comparison,
    Reproduction,
}

impl Chapter {
    /// The names that the `rest` directive accepts.
    pub(crate) const NAMED: [(&str, Self); 9] = [
        ("overview", Self::Overview),
        ("faults", Self::Faults),
        ("latency", Self::Latency),
        ("durability", Self::Durability),
        ("consistency", Self::Consistency),
        ("reads", Self::Reads),
        ("checks", Self::Checks),
        ("comparison", Self::Comparison),
        ("reproduction", Self::Reproduction),
    ];
}

/// The data available to a topic in addition to the [`ExperimentAnalysis`].
#[derive(Clone, Copy)]
pub(crate) struct Inputs<'a> {
    /// One entry per run and read quorum. Empty if the workload has no reads.
    pub(crate) reads: &'a [&'a ClientReads],
    pub(crate) presentation: &'a Presentation,
    /// `recipe.toml`, if TOML can represent the configuration.
    pub(crate) recipe: Option<&'a Recipe>,
    pub(crate) hypotheses: &'a [crate::hypotheses::Hypothesis],
}

impl Topic {
    /// Creates a topic that has no figure or finding and requires no particular evidence.
    pub(crate) const fn new(
        id: &'static str,
        heading: &'static str,
        chapter: Chapter,
        blocks: fn(&ExperimentAnalysis, &mut Page<'_>) -> Blocks,
    ) -> Self {
        Self { id, heading, chapter, file: None, needs: &[], finding: Finding::None, blocks }
    }

    /// Returns the finding over all rounds, or the reason why it is unavailable.
    pub(crate) fn finding(&self, analysis: &ExperimentAnalysis) -> Option<String> {
        self.unavailable(analysis).or_else(|| self.finding_in(&Scope::all_rounds(analysis)))
    }

    /// Returns the finding over all rounds with a full stop, or `None` if it is unavailable.
    pub(crate) fn sentence(&self, analysis: &ExperimentAnalysis) -> Option<String> {
        if self.unavailable(analysis).is_some() {
            return None;
        }
        self.finding(analysis).map(|finding| format!("{}.", finding.trim_end_matches('.')))
    }

    fn finding_in(&self, scope: &Scope<'_>) -> Option<String> {
        let finding = match self.finding {
            Finding::None => return None,
            Finding::Always(describe) => describe(scope),
            Finding::IfAny(describe) => describe(scope)?,
        };
        Some(self.with_source(scope.analysis, finding))
    }

    /// Marks a sentence that is based on polling.
    fn with_source(&self, analysis: &ExperimentAnalysis, sentence: String) -> String {
        if !self.uses_polling(analysis) {
            return sentence;
        }
        // None of these sentences begins with a proper name, so lower-casing is safe.
        let mut letters = sentence.chars();
        let first = letters.next().into_iter().flat_map(char::to_lowercase);
        format!("Based on polling: {}", first.chain(letters).collect::<String>())
    }

    fn uses_polling(&self, analysis: &ExperimentAnalysis) -> bool {
        self.needs.contains(&Need::Arrivals) && analysis.runs.iter().any(|run| run.is_polled)
    }

    /// Explains, without a full stop, which required evidence the system cannot provide.
    fn unavailable(&self, analysis: &ExperimentAnalysis) -> Option<String> {
        let reason = analysis.runs.iter().find_map(|run| run.withheld(self.needs))?;
        Some(format!("Not available: {reason}"))
    }

    /// Builds the topic's blocks, omitting tables that have no rows. The result is empty if the topic does not apply.
    pub(crate) fn render(&self, analysis: &ExperimentAnalysis, inputs: Inputs<'_>, figures: &mut Figures) -> Blocks {
        if let Some(reason) = self.unavailable(analysis) {
            return Ok(vec![Block::paragraph(format!("{reason}."))]);
        }
        let finding = self.finding_in(&Scope::first_round(analysis));
        if finding.is_none() && matches!(self.finding, Finding::IfAny(_)) {
            return Ok(Vec::new());
        }
        let mut page = Page { topic: self, finding: finding.unwrap_or_default(), inputs, figures };
        let mut blocks: Vec<Block> =
            self.needs.iter().filter_map(|need| missing_evidence(*need, &analysis.runs)).collect();
        if self.uses_polling(analysis) {
            blocks.push(Block::paragraph(POLLING_NOTE));
        }
        blocks.extend((self.blocks)(analysis, &mut page)?);
        blocks.retain(|block| !matches!(block, Block::Table(table) if table.rows.is_empty()));
        // The summary table keeps its empty columns, because its notes explain the missing values.
        if self.chapter != Chapter::Overview && analysis.runs.iter().any(|run| !run.withheld.is_empty()) {
            for block in &mut blocks {
                if let Block::Table(table) = block {
                    table.drop_empty_columns();
                }
            }
        }
        Ok(blocks)
    }
}

/// Names the runs that lack evidence which the system normally provides.
fn missing_evidence(need: Need, runs: &[RunAnalysis]) -> Option<Block> {
    let (is_present, evidence): (fn(&RunAnalysis) -> bool, _) = match need {
        Need::Trace => (|run| run.has_trace, "usable trace"),
        // At W = 0 a write waits for no delay, so its overhead needs no trace.
        Need::Delays => (|run| run.has_trace || run.overhead.figures.n > 0, "usable trace"),
        Need::Arrivals => (|run| run.has_arrivals, "usable trace"),
        Need::Stores => (|run| run.has_stores, "final node dump"),
        // These are properties of the system, so an individual run cannot lack them.
        Need::Received | Need::IndependentWrites | Need::OwnDelays => return None,
    };
    let quorums = quorums_where(runs, |run| !is_present(run))?;
    let text = format!("There is no {evidence} at {quorums}, so the results that depend on it are omitted.");
    Some(Block::Paragraph { text })
}

/// The context in which a topic builds its blocks.
pub(crate) struct Page<'a> {
    topic: &'a Topic,
    finding: String,
    pub(crate) inputs: Inputs<'a>,
    figures: &'a mut Figures,
}

impl Page<'_> {
    /// Returns the topic's finding in the first round, without a full stop.
    pub(crate) fn finding(&self) -> &str {
        &self.finding
    }

    /// Sets a caption, without a full stop, to use instead of the finding.
    pub(crate) fn set_caption(&mut self, caption: impl Into<String>) {
        self.finding = caption.into();
    }

    /// Creates the topic's figure. `scene` receives a title and subtitle for the PNG file, and `None` for the page.
    pub(crate) fn figure(
        &mut self,
        reading: impl Into<String>,
        subtitle: &str,
        scene: impl Fn(Option<(&str, &str)>) -> Scene,
    ) -> Result<Block, ReportError> {
        let legend = Legend { reading: reading.into(), ..self.legend() };
        self.figures.add(legend, &scene(None), scene(Some((&self.finding, subtitle))), Table::default())
    }

    /// Queues the topic's PNG file without adding an SVG version to the page.
    pub(crate) fn picture(&mut self, subtitle: &str, scene: impl Fn(&str, &str) -> Scene) -> Legend {
        let legend = self.legend();
        self.figures.picture(legend.file, scene(&self.finding, subtitle));
        legend
    }

    fn legend(&self) -> Legend {
        Legend {
            id: format!("{}-figure", self.topic.id),
            file: self.topic.file.unwrap_or_default(),
            caption: format!("{}.", self.finding),
            reading: String::new(),
        }
    }
}
