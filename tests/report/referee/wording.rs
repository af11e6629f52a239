//! Ties the verdicts to their sentences.
//!
//! The snapshot lists each case with its verdicts, and then each sentence with the cases whose report contains it.
//! Sentences that differ only in their numbers are listed once, with the numbers of the first case. Rewording a sentence
//! therefore changes one line, and inverting a condition moves a case to another sentence.

use std::fmt::Write as _;

use labctl_metrics::{ExperimentAnalysis, Verdicts};
use labctl_report::{Presentation, Rendered};
use serde_json::Value;

use super::cases::Case;
use super::{QUICK_CASES, RARE_CASES, checked};
use crate::markdown::{section, table};

const SECTIONS: [&str; 4] = ["Summary", "Write latency", "Consistency", "Conclusions"];

fn named_cases() -> Vec<(&'static str, Case)> {
    let lab = Case::small_lab;
    let uniform = |delay| Case { delay, ..lab() };
    let short = uniform("{ kind = 'uniform', min_ms = 0.1, max_ms = 1 }");
    vec![
        ("lab", lab()),
        ("rounds", Case { quorums: vec![0, 1, 3], rounds: 2, ..lab() }),
        ("timeouts", Case { timeout_s: 0.5, ..lab() }),
        ("slow-requests", Case { order: "version", request_timeout_s: 0.8, ..lab() }),
        ("versions", Case { order: "version", keys: 16, ..lab() }),
        ("ordered", Case { link: "ordered", ..lab() }),
        ("batches", Case { pacing: "batch", keys: 8, ..lab() }),
        ("written-once", Case { keys: 40, ..lab() }),
        ("far-apart", Case { keys: 20, ..uniform("{ kind = 'uniform', min_ms = 500, max_ms = 1000 }") }),
        ("fixed-delay", Case { keys: 1, ..uniform("{ kind = 'constant', ms = 200 }") }),
        ("overhead", Case { followers: 5, quorums: vec![1], writes: 100, overhead_ms: 3, ..short }),
        ("asynchronous", Case { quorums: vec![0], ..lab() }),
        ("nothing-written", Case { quorums: vec![3], timeout_s: 0.001, ..lab() }),
        ("own-busy", Case { seed: 43, is_machine_busy: true, ..lab() }.on_users_node()),
        ("own-versions", Case { seed: 43, order: "version", ..lab() }.on_users_node()),
        ("own-undeclared", Case { order: "version", ..lab() }.on_users_node()),
        ("own-batches", Case { pacing: "batch", keys: 8, ..lab() }.on_users_node()),
    ]
}

/// The sentences of one section, in order of first appearance, each with its cases.
#[derive(Default)]
struct Sentences(Vec<(String, Vec<String>)>);

impl Sentences {
    fn add(&mut self, sentence: &str, case: &str) {
        let shape = without_numbers(sentence);
        match self.0.iter_mut().find(|(known, _)| without_numbers(known) == shape) {
            Some((_, cases)) if cases.last().is_some_and(|last| last == case) => {}
            Some((_, cases)) => cases.push(case.to_owned()),
            None => self.0.push((sentence.to_owned(), vec![case.to_owned()])),
        }
    }

    fn add_prose(&mut self, text: &str, case: &str) {
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with(['|', '!', '`'])) {
            for sentence in line.trim_start_matches("- ").split_inclusive(". ") {
                self.add(sentence.trim_end(), case);
            }
        }
    }
}

/// Also removes the separators of a list of numbers.
fn without_numbers(sentence: &str) -> String {
    sentence.replace(" and ", "").replace(|c: char| c.is_ascii_digit() || " ,.".contains(c), "")
}

/// The verdicts of a case, and the pages that word them.
pub(super) struct Wording {
    verdicts: String,
    markdown: String,
    details: String,
}

impl Wording {
    /// Panics unless the outputs agree.
    pub(super) fn of(analysis: ExperimentAnalysis) -> Self {
        let Verdicts { latency, consistency, full_quorum } = analysis.verdicts();
        let states: Vec<_> = analysis.convergence.iter().map(|finding| finding.state).collect();
        let claims: Vec<_> = analysis.claims.iter().map(|claim| claim.finding).collect();
        let verdicts = format!("{latency:?}, {consistency:?}, {full_quorum:?}, {states:?}\n    {claims:?}");
        let rendered = Rendered::new(analysis, &Presentation::default()).unwrap();
        check_outputs_agree(&rendered);
        Self { verdicts, markdown: rendered.markdown, details: rendered.details_markdown }
    }
}

#[test]
fn each_verdict_has_its_sentences() {
    let mut cases: Vec<(String, Case)> =
        named_cases().into_iter().map(|(name, case)| (name.to_owned(), case)).collect();
    cases.extend(QUICK_CASES.chain(RARE_CASES).map(|number| (number.to_string(), Case::draw(number))));
    let mut snapshot = String::from("# Verdicts\n\n");
    let mut sections = SECTIONS.map(|title| (title, Sentences::default()));
    let mut hypotheses = Sentences::default();
    for (name, case) in &cases {
        let wording = checked(case);
        writeln!(snapshot, "{name}: {}", wording.verdicts).unwrap();
        for (title, sentences) in &mut sections {
            sentences.add_prose(section(&wording.markdown, title), name);
        }
        for row in table(section(&wording.details, "The lab's hypotheses")) {
            hypotheses.add(&format!("{} | {}", row[0], row[1]), name);
            hypotheses.add_prose(row[2], name);
        }
    }
    for (title, sentences) in sections.into_iter().chain([("The lab's hypotheses", hypotheses)]) {
        writeln!(snapshot, "\n# {title}\n").unwrap();
        for (sentence, names) in sentences.0 {
            let names = if names.len() == cases.len() { "every case".to_owned() } else { names.join(" ") };
            writeln!(snapshot, "{sentence}\n    {names}").unwrap();
        }
    }
    insta::assert_snapshot!("sentences", snapshot);
}

/// The report, the terminal and `summary.json` must have the same headline and findings, and the numbers of the analysis.
fn check_outputs_agree(rendered: &Rendered) {
    let Rendered { markdown, terminal, json, summary: rows, .. } = rendered;
    let json: Value = serde_json::from_str(json).unwrap();
    let summary = section(markdown, "Summary");
    let terminal = terminal.split_whitespace().collect::<Vec<_>>().join(" ");
    let headline = json["headline"].as_str().unwrap();
    assert!(summary.contains(headline) && terminal.starts_with(headline), "{headline}");
    for finding in summary.lines().filter_map(|line| line.strip_prefix("- ")) {
        assert!(terminal.contains(finding), "the terminal lacks: {finding}");
    }
    let cells = table(summary);
    assert_eq!(cells.len(), rows.len());
    for ((row, cells), saved) in rows.iter().zip(cells).zip(json["rows"].as_array().unwrap()) {
        assert_eq!((cells[0], &saved["failed_writes"]), (&*row.quorum.to_string(), &row.failed_writes.into()));
        for (printed, value) in
            cells[1..].iter().zip(row.latency.value().iter().flat_map(|latency| latency.statistics()))
        {
            assert!(rounds_to(value, printed), "{printed} should be {value}");
        }
        if let Some(values) = row.divergence.value() {
            assert!(cells.contains(&&*format!("{}/{}", values.divergent, values.compared)), "{cells:?}");
            assert_eq!(saved["divergence"]["value"]["divergent"], values.divergent);
        }
    }
}

fn rounds_to(value: f64, printed: &str) -> bool {
    let decimals = printed.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    (printed.replace(',', "").parse::<f64>().unwrap() - value).abs() <= 0.5 / 10_f64.powi(decimals as i32) + 1e-6
}
