//! The rendering pipeline, from an experiment's results to files.
//!
//! The analysis has decided everything, and is only read here. The templates run first, because the terminal, both pages
//! and `summary.json` quote the same headline, findings and hypotheses, and so cannot contradict each other.

use std::path::{Path, PathBuf};

use labctl_metrics::{ClientReads, ExperimentAnalysis, SummaryRow};
use tera::{Context, Tera, TeraResult};

use crate::exports::metric_files::metrics_csv;
use crate::exports::summary_csv::summary_csv;
use crate::exports::summary_json;
use crate::facts::{Facts, declaration_hint};
use crate::layout::document::{Document, Link};
use crate::layout::figures::Figures;
use crate::layout::outline;
use crate::layout::templates::{HTML, MARKDOWN};
use crate::notes::Notes;
use crate::options::Presentation;
use crate::prose::method;
use crate::prose::warnings::{data_warnings, failures, probe_advice, total_failures, warnings};
use crate::recipe::{RECIPE, recipe};
use crate::summary::answer::Answer;
use crate::summary::{Quotable, SummaryTable, TerminalSummary, answer_csv, quotable_values, terminal_reads};
use crate::topics::TOPICS;
use crate::topics::exhibits::Exhibits;
use crate::topics::topic::Inputs;
use crate::{ReportError, files, hypotheses, page};

const DEFAULT_TITLE: &str = "Write quorum, latency and consistency in a replicated store";

/// A rendered report. Its PNG files are not drawn until [`Rendered::write`] is called.
#[derive(Debug)]
pub struct Rendered {
    /// The contents of `report.html`.
    pub html: String,
    /// The contents of `report.md`.
    pub markdown: String,
    /// The contents of `details.html`, which has the appendices.
    pub details_html: String,
    /// The contents of `details.md`.
    pub details_markdown: String,
    /// The contents of `summary.csv`.
    pub csv: String,
    /// The contents of `summary.json`.
    pub json: String,
    /// The contents of `metrics.csv`.
    pub metrics: String,
    /// The contents of `recipe.toml`, or `None` if TOML cannot represent the configuration.
    pub recipe: Option<String>,
    /// The typed results, one row per W.
    pub summary: Vec<SummaryRow>,
    /// The headline and the formatted summary table.
    pub answer: Answer,
    /// The summary laid out for a terminal of 100 columns.
    pub terminal: String,
    /// The sentence that compares the lab with the earlier one. Empty if there is no comparison.
    pub change: String,
    /// The problems in the author's notes. Each starts with the file and the line.
    pub notes_warnings: Vec<String>,
    terminal_summary: TerminalSummary,
    figures: Figures,
}

/// The paths of a report's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportFiles {
    /// `report.html`.
    pub html: PathBuf,
    /// The Markdown, CSV and JSON files.
    pub texts: [PathBuf; 5],
    /// `details.html` and `details.md`.
    pub details: [PathBuf; 2],
    /// `recipe.toml`.
    pub recipe: Option<PathBuf>,
    /// The PNG files, starting with `answer.png`.
    pub figures: Vec<PathBuf>,
    /// Where the previous report was archived. A report on the same experiment and conditions is simply replaced.
    pub set_aside: Option<PathBuf>,
}

impl ReportFiles {
    /// Returns every path, starting with `report.html`.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        let texts = std::iter::once(&self.html).chain(&self.texts).chain(&self.details);
        texts.chain(&self.recipe).chain(&self.figures).map(PathBuf::as_path)
    }
}

fn notes_with_figures(
    presentation: &Presentation,
    values: &[Quotable],
    figures: &Figures,
) -> Result<Option<Notes>, ReportError> {
    let Some(notes) = &presentation.notes else { return Ok(None) };
    let optional: Vec<&str> = TOPICS.iter().filter_map(|topic| topic.file).collect();
    notes
        .with_values(values)?
        .with_figures(figures, &optional, |folder| presentation.relative_to_report(folder) == Some(PathBuf::new()))
        .map(Some)
}

fn link(text: &str, file: &str) -> Link {
    Link { text: text.to_owned(), href: Some(file.to_owned()) }
}

fn front_matter(analysis: &ExperimentAnalysis, notes: Vec<String>, presentation: &Presentation) -> Document {
    Document {
        title: presentation.title.clone().unwrap_or_else(|| DEFAULT_TITLE.to_owned()),
        author: presentation.author.clone(),
        subtitle: method::subtitle(analysis, presentation.project.as_deref()),
        warnings: total_failures(analysis).chain(notes).chain(failures(analysis)).collect(),
        ..Document::default()
    }
}

/// The rendered prose templates. The terminal and the report share the headline and the findings.
struct Prose {
    headline: String,
    findings: Vec<String>,
    advice: Vec<String>,
    change: String,
    outline: String,
}

impl Prose {
    fn render(tera: &Tera, mut context: Context) -> TeraResult<Self> {
        let headline = outline::one_line(&tera.render("sections/headline.md", &context)?);
        let findings = outline::list_items(&tera.render("sections/findings.md", &context)?);
        let advice = outline::list_items(&tera.render("sections/advice.md", &context)?);
        let change = outline::one_line(&tera.render("sections/change.md", &context)?);
        context.insert("change", &change);
        context.insert("advice", &advice);
        context.insert("headline", &headline);
        context.insert("findings", &findings);
        Ok(Self { headline, findings, advice, change, outline: tera.render("outline.md", &context)? })
    }
}

impl Rendered {
    /// Formats the results of an experiment.
    ///
    /// # Errors
    /// If a template or a figure is broken.
    pub fn new(analysis: ExperimentAnalysis, presentation: &Presentation) -> Result<Self, ReportError> {
        let run_warnings = warnings(&analysis);
        let notes = data_warnings(&analysis);
        let all_warnings = [notes.as_slice(), &run_warnings].concat();
        let reads: Vec<&ClientReads> = analysis.all_rounds().flat_map(|run| &run.reads).collect();
        let facts = Facts::new(&analysis, &reads).ok_or(ReportError::NoRuns)?;
        let tera = presentation.templates.prose()?;
        let context = facts.with_wording(&tera)?;
        let hypotheses = hypotheses::render(&analysis, &tera, context.clone())?;
        let prose = Prose::render(&tera, context)?;

        let recipe = analysis
            .runs
            .first()
            .and_then(|run| recipe(&run.manifest, analysis.configured.as_ref(), presentation).ok());
        let mut figures = Figures::default();
        let inputs = Inputs { reads: &reads, presentation, recipe: recipe.as_ref(), hypotheses: &hypotheses };
        let mut exhibits = Exhibits::new(&analysis, inputs, &mut figures)?;
        let mut document = front_matter(&analysis, notes, presentation);
        outline::assemble(&mut document, &prose.outline, |directive| exhibits.take(directive))?;
        let mut appendices = document.split_off_details();
        appendices.warnings.extend(probe_advice(&analysis, presentation));
        let own_notes = notes_with_figures(presentation, &quotable_values(&analysis), &figures)?;
        let mut own_text = own_notes.as_ref().map(|notes| notes.place(&mut document)).unwrap_or_default();
        outline::number_figures([&mut document, &mut appendices], |text, last| own_text.number_figures(text, last));
        let templates = &presentation.templates;
        let html = page::render(templates, HTML, &document, Some(link("Details", "details.html")), own_text.style())?;
        let markdown = page::render(templates, MARKDOWN, &document, Some(link("Details", "details.md")), "")?;

        let mut terminal_findings = prose.findings;
        terminal_findings.extend(declaration_hint(&analysis));
        terminal_findings.extend(run_warnings.iter().map(|warning| format!("Warning: {warning}")));
        terminal_findings.extend(prose.advice);
        let table = SummaryTable::new(&analysis);
        let terminal_summary = TerminalSummary {
            headline: prose.headline.clone(),
            reads: terminal_reads(&reads),
            table: table.clone(),
            findings: terminal_findings,
        };
        Ok(Self {
            html: own_text.insert_html(html),
            markdown: own_text.insert_markdown(markdown),
            details_html: page::render(templates, HTML, &appendices, Some(link("Report", "report.html")), "")?,
            details_markdown: page::render(templates, MARKDOWN, &appendices, Some(link("Report", "report.md")), "")?,
            csv: summary_csv(&analysis),
            json: summary_json::json(&analysis, &prose.headline, &hypotheses, &all_warnings, presentation, &reads)?,
            metrics: metrics_csv(&analysis),
            recipe: recipe.as_ref().map(|recipe| format!("{}\n", recipe.text)),
            terminal: terminal_summary.text(usize::MAX),
            change: prose.change,
            notes_warnings: own_notes.map(|notes| notes.warnings).unwrap_or_default(),
            terminal_summary,
            answer: Answer {
                sentence: prose.headline,
                columns: table.headings,
                rows: table.rows,
                notes: table.notes,
                csv: answer_csv(&analysis.rows, &analysis.limits),
                choice: analysis.limits.choice(),
            },
            summary: analysis.rows,
            figures,
        })
    }

    /// Like [`Self::terminal`], for a terminal that may have fewer columns.
    pub fn terminal_within(&self, columns: usize) -> String {
        self.terminal_summary.text(columns)
    }

    fn texts(&self) -> [(&'static str, &String); 8] {
        [
            ("answer.csv", &self.answer.csv),
            ("metrics.csv", &self.metrics),
            ("summary.csv", &self.csv),
            ("summary.json", &self.json),
            ("details.md", &self.details_markdown),
            ("details.html", &self.details_html),
            ("report.md", &self.markdown),
            ("report.html", &self.html),
        ]
    }

    /// Draws the figures, and compares all files with those in `folder`.
    ///
    /// # Errors
    /// If a figure is broken.
    pub fn compare(&self, folder: &Path) -> Result<files::ReportComparison, ReportError> {
        let texts = self.texts().into_iter().rev().chain(self.recipe.as_ref().map(|text| (RECIPE, text)));
        let mut all: Vec<_> = texts.map(|(name, text)| (name, text.clone().into_bytes())).collect();
        all.extend(self.figures.draw()?);
        Ok(files::compare(folder, &all))
    }

    /// Draws the figures and writes all files to `folder`, creating it if necessary.
    ///
    /// # Errors
    /// After an error, the files are those of one report.
    pub fn write(&self, folder: &Path) -> Result<ReportFiles, ReportError> {
        let pictures = self.figures.draw()?;
        let texts = self.texts();
        let recipe = self.recipe.as_ref().map(|text| (RECIPE, text));
        let mut all: Vec<_> = pictures.iter().map(|(name, png)| (*name, png.as_slice())).collect();
        all.extend(recipe.into_iter().chain(texts).map(|(name, text)| (name, text.as_bytes())));
        let optional = TOPICS.iter().filter_map(|topic| topic.file).chain([RECIPE]);
        let obsolete: Vec<&str> = optional.filter(|name| all.iter().all(|(written, _)| written != name)).collect();
        let set_aside = files::replace(folder, &all, &obsolete, files::other_conditions(folder, &self.json))?;
        let [answer, metrics, csv, json, details_markdown, details_html, markdown, html] =
            texts.map(|(name, _)| folder.join(name));
        Ok(ReportFiles {
            html,
            texts: [markdown, answer, metrics, csv, json],
            details: [details_html, details_markdown],
            recipe: recipe.map(|(name, _)| folder.join(name)),
            figures: pictures.iter().map(|(name, _)| folder.join(name)).collect(),
            set_aside,
        })
    }
}
