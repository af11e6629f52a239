//! What the report says at the head of its page: conditions, answer, method, warnings.

use std::collections::BTreeMap;

use super::ReportError;
use super::answer::Answer;
use super::document::{Block, Document, Section};
use super::figures::Figures;
use super::method::{conditions, followers, method, run_on, system};
use super::metrics::{LOST, WRONG};
use super::model::Report;
use super::number::{count, grouped, listed};
use super::opening::opening;
use super::several_runs::said_once;
use super::topic::{Finding, Lead, ReaderQuestion, Topic};
use super::topics::{FORMER_TOPICS, TOPICS};
use super::warnings::warnings;
use labctl_core::model::StoreWords;

/// What the report says in words, in `summary.json` and on its page.
#[derive(Debug)]
pub(super) struct Headline {
    /// What came out, a finding an item.
    pub(super) answer: Vec<String>,
    /// What the intervals and times mean, in one paragraph.
    pub(super) method: String,
    /// What a reader must know before believing the rest.
    pub(super) warnings: Vec<String>,
    /// What each topic shows, by its name.
    pub(super) findings: BTreeMap<&'static str, Option<String>>,
}

impl Headline {
    /// Of a report. `notes` are further warnings, without a full stop.
    pub(super) fn from_report(report: &Report, notes: &[String]) -> Self {
        let notes = notes.iter().map(|note| format!("{note}."));
        let has_finding = |topic: &&Topic| !matches!(topic.finding, Finding::None);
        let findings = TOPICS.iter().filter(has_finding).map(|topic| (topic.id, topic.finding(report)));
        Self {
            answer: nothing_written(report).chain(TOPICS.iter().filter_map(|topic| topic.answer(report))).collect(),
            method: method(&report.runs),
            warnings: notes.chain(warnings(report)).collect(),
            findings: findings.chain(FORMER_TOPICS.map(|id| (id, None))).collect(),
        }
    }

    /// The whole document, and its figures.
    pub(super) fn document(
        &self,
        report: &Report,
        answer: &Answer,
        figures: &mut Figures,
    ) -> Result<Document, ReportError> {
        let opening = opening(report, answer, self.answer.clone(), figures)?;
        let mut sections = Vec::new();
        for question in ReaderQuestion::ALL {
            let mut topics = Vec::new();
            for topic in TOPICS.iter().filter(|topic| topic.question == question) {
                topics.extend(topic.section(report, figures)?);
            }
            if question == ReaderQuestion::Repeat {
                topics.push(self.measured(report));
            }
            sections.extend(question.section(lead(question, report), topics));
        }
        Ok(Document {
            title: "What a write quorum buys".to_owned(),
            subtitle: in_short(report),
            answer: vec![answer.sentence.clone()],
            opening: Some(opening),
            warnings: nothing_written(report).chain(self.warnings.iter().cloned()).collect(),
            sections,
        })
    }

    /// The section on how this was measured.
    fn measured(&self, report: &Report) -> Section {
        let paragraphs = std::iter::once(conditions(report)).chain(system(&report.runs)).chain([self.method.clone()]);
        Section {
            id: "method",
            heading: "How this was measured",
            blocks: paragraphs.map(Block::paragraph).collect(),
            ..Section::default()
        }
    }
}

/// What stands before the picture of a question.
fn lead(question: ReaderQuestion, report: &Report) -> Option<Lead> {
    let part = |text: &str| Some(Lead { text: text.to_owned(), is_whole: false });
    match question {
        ReaderQuestion::Cost if report.runs.iter().any(|run| !run.lives.is_empty()) => {
            part("A write is answered once W followers have acknowledged it, so the W-th fastest copy decides.")
        }
        ReaderQuestion::Loss => part(&losses(report)?),
        ReaderQuestion::Copies => copies(report),
        _ => None,
    }
}

/// Which writes are lost with the leader, and why.
fn losses(report: &Report) -> Option<String> {
    let run = report.runs.first()?;
    if report.runs.iter().all(|run| run.loses_nothing) {
        let store = StoreWords::named(run.manifest.config.system.kind.as_str());
        if store.is_some_and(|store| !store.has_leader) {
            return Some(
                "Nothing acknowledged, for who reads more than N - W of the N nodes that are left.".to_owned(),
            );
        }
        let who = store.map(|store| format!("{}: {}.", store.title, store.successor));
        let who = who.unwrap_or_else(|| "Failover has to ask for it: another follower may lack writes.".to_owned());
        return Some(format!(
            "Nothing acknowledged, if the follower with the newest write takes over: it has all writes before that one, too. {who}"
        ));
    }
    let is_planned = report.runs.iter().any(|run| run.faults.is_some());
    let is_lost = report.runs.iter().any(|run| LOST.measure(run).value.is_some_and(|writes| writes > 0.0));
    let why = "The follower with the newest write takes over. It lacks what had not reached it yet, and what an older write that came \
               later had replaced there. Links that keep the order of writes lose none.";
    (is_lost && !is_planned).then(|| why.to_owned()).or_else(|| finding_of("durability", report))
}

/// Why followers differ, and what W has to do with it.
fn copies(report: &Report) -> Option<Lead> {
    let wrong: Option<Vec<u64>> = report.runs.iter().map(|run| Some(WRONG.measure(run).value? as u64)).collect();
    if report.runs.iter().any(|run| run.overtaking.is_some()) {
        let told = wrong.zip(report.runs.first()).map_or_else(String::new, |(wrong, run)| {
            let quorums = listed(report.runs.iter().map(|run| run.quorum));
            let (wrong, all) = (listed(wrong.into_iter().map(grouped)), grouped(run.consistency.settled.total.pairs()));
            format!(" So {wrong} of {all} copies ended wrong at W = {quorums}.")
        });
        let text = format!(
            "Copies of one key overtake each other on their way, and whichever arrives last stays.{told} Waiting prevents none of \
             that. It only makes clients write more slowly: at a constant rate W makes no difference."
        );
        return Some(Lead { text, is_whole: false });
    }
    let is_equal = wrong.is_some_and(|wrong| wrong.iter().all(|copies| *copies == 0));
    let finding = finding_of("consistency", report).filter(|_| is_equal)?;
    Some(Lead { text: format!("{finding} Until then some may be behind."), is_whole: true })
}

/// What a topic found, as a sentence.
fn finding_of(topic: &str, report: &Report) -> Option<String> {
    TOPICS.iter().find(|one| one.id == topic)?.answer(report)
}

/// The conditions, in a few words.
fn in_short(report: &Report) -> String {
    let Some(run) = report.runs.first() else { return String::new() };
    let run_on = run_on(&run.manifest).unwrap_or_else(|| "simulated in virtual time".to_owned());
    let delay = match run.has_delays() {
        true => {
            format!("copies delayed by {}", run.manifest.config.network.delays_in_words(run.manifest.config.followers))
        }
        false => "no delay added".to_owned(),
    };
    format!("Experiment {}: {}, {delay}; {run_on}.", report.experiment, followers(&report.runs))
}

/// That no write of a run succeeded, and why: nothing else that is said of such a run matters.
fn nothing_written(report: &Report) -> impl Iterator<Item = String> {
    let told = report.runs.iter().filter_map(|run| Some((run.quorum, run.nothing_written.as_ref()?)));
    said_once(told).into_iter().map(|(why, quorums)| {
        format!(
            "At W = {} none of {} succeeded. The first: `{}`. `labctl probe {}` shows one write and its answer.",
            listed(quorums),
            count(why.writes, "write"),
            why.reason,
            report.experiment
        )
    })
}
