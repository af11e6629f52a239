//! `labctl check-consistency`.

use std::io;

use labctl_core::config::ExperimentName;
use labctl_core::data::{Contradiction, Manifest, ReplicationOutcome, RunData, SavedExperiment};
use labctl_metrics::{Bounds, Convergence, RunConsistency, Survival, UnmetGuarantee, Verdict};
use labctl_report::number::{beside_total, bounds};
use labctl_report::{DivergentKeys, labels};
use labctl_text::{count, listed};
use serde::Serialize;

use super::check_history::describe_unmet;
use super::saved;
use crate::cli::{CheckConsistency, Exit, Format};
use crate::lab::{self, Lab, Planned};
use crate::terminal::output::{note, say, say_json};
use crate::terminal::wrapping::{GLUE, columns, fit_line};

/// One quorum as `--format json` prints it. `consistency` and `survival` describe the first round.
#[derive(Serialize)]
struct CheckedRun {
    experiment: ExperimentName,
    /// Whether the experiment expects this run to be consistent.
    expected_consistent: bool,
    /// False if the quorum was expected to be consistent and some round is not.
    expectation_held: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unmet_guarantees: Vec<UnmetGuarantee>,
    #[serde(flatten)]
    consistency: RunConsistency,
    /// Counts of acknowledged writes that were lost.
    survival: Survival,
    /// Contradictions between the run's files. If there are any, the verdict is unknown.
    contradictions: Vec<Contradiction>,
    /// The finding over all rounds.
    finding: Convergence,
    /// The exit code for a missed expectation of consistency.
    #[serde(skip)]
    exit: Option<Exit>,
    #[serde(skip)]
    rounds: usize,
    /// A round whose files contradict each other.
    #[serde(skip)]
    contradicted_round: Option<u32>,
    #[serde(skip)]
    timed_out_messages: u64,
    /// The writes that no node holds, over all rounds in which a node could be read.
    #[serde(skip)]
    lost: Bounds<u64>,
    /// The acknowledged writes of those rounds.
    #[serde(skip)]
    acknowledged: u64,
    #[serde(skip)]
    keys: DivergentKeys,
}

impl CheckedRun {
    /// Applies the file's expectations, as the flags of the run would change them, if the file defines the experiment.
    fn from_run(lab: &Lab, run: &RunData, format: Format) -> Self {
        let Manifest { experiment, config, quorum, .. } = &run.manifest;
        let expect = match lab.file.as_ref().and_then(|file| file.experiments.get(experiment)) {
            Some(defined) => Planned::new(experiment, defined, config, *quorum).experiment.expect,
            None => config.expect.clone(),
        };
        let consistency = match format {
            Format::Json => RunConsistency::of(run),
            _ => RunConsistency::without_matches(run),
        };
        let survival = Survival::of(run);
        let expected = expect.consistent_at.contains(quorum);
        let exit = if expected { exit_unless_consistent(&consistency) } else { None };
        Self {
            experiment: experiment.clone(),
            expected_consistent: expected,
            expectation_held: exit.is_none(),
            exit,
            unmet_guarantees: UnmetGuarantee::find(run, &expect.guarantees),
            finding: Convergence::of_run(run, &consistency),
            rounds: 1,
            contradicted_round: if run.contradictions.is_empty() { None } else { Some(run.round) },
            timed_out_messages: timed_out_messages(run),
            keys: DivergentKeys::of(run, &consistency),
            consistency,
            lost: survival.lost.unwrap_or_default(),
            acknowledged: if survival.lost.is_some() { survival.acknowledged } else { 0 },
            survival,
            contradictions: run.contradictions.clone(),
        }
    }

    fn add_rounds(&mut self, later: &[Self]) {
        let mut findings = vec![self.finding.clone()];
        for round in later.iter().filter(|round| round.finding.quorum == self.finding.quorum) {
            findings.push(round.finding.clone());
            self.contradicted_round = self.contradicted_round.or(round.contradicted_round);
            self.keys.extend(&round.keys);
            self.expectation_held &= round.expectation_held;
            self.exit = self.exit.into_iter().chain(round.exit).min();
            self.timed_out_messages += round.timed_out_messages;
            self.lost.lower += round.lost.lower;
            self.lost.upper += round.lost.upper;
            self.acknowledged += round.acknowledged;
            if self.unmet_guarantees.is_empty() {
                self.unmet_guarantees.clone_from(&round.unmet_guarantees);
            }
        }
        self.rounds = findings.len();
        if let Some(finding) = Convergence::of_rounds(&findings) {
            self.finding = finding;
        }
    }
}

/// A run in which no value was compared is inconclusive.
pub(super) fn exit_unless_consistent(consistency: &RunConsistency) -> Option<Exit> {
    match consistency.verdict {
        Verdict::Consistent => None,
        _ if consistency.settled.total.pairs() == 0 => Some(Exit::Incomplete),
        _ => Some(Exit::Expectation),
    }
}

pub(super) fn timed_out_messages(run: &RunData) -> u64 {
    run.replication.iter().filter(|message| message.outcome == ReplicationOutcome::Timeout).count() as u64
}

/// Explains why the followers are not known to match, in a clause that can follow "but".
pub(super) fn missed_expectation(finding: &Convergence, timed_out_messages: u64) -> String {
    if let Some(missing) = finding.missing {
        return missing.reason().to_owned();
    }
    if finding.has_matched() {
        return format!("{} could not be read", listed(&finding.absent));
    }
    let mut text = "they did not".to_owned();
    if finding.causes.timed_out > 0 {
        text += &format!(
            ": {} timed out, which explains {} of {}. If this machine was busy, run again or raise \
             `replication_timeout_s`",
            count(timed_out_messages, "replication message"),
            finding.causes.timed_out,
            count(finding.divergent, "divergent value")
        );
    }
    text
}

/// Compares every follower with its leader, and checks the results against the experiment's expectations.
pub(super) fn run(lab: &Lab, args: &CheckConsistency) -> anyhow::Result<Exit> {
    let mut all = saved::select(lab, args.experiment.as_ref())?;
    let mut checked = Vec::new();
    for saved in &mut all {
        let (mut runs, mut later) = (Vec::new(), Vec::new());
        for run in saved.runs_mut()? {
            let round = if run.round == 1 { &mut runs } else { &mut later };
            round.push(CheckedRun::from_run(lab, &run.read()?, args.format));
        }
        for run in &mut runs {
            run.add_rounds(&later);
        }
        if args.format == Format::Text {
            print(saved, &runs);
        }
        checked.extend(runs);
    }
    if args.format == Format::Json {
        say_json(&checked)?;
    }
    all.iter().for_each(saved::warn);
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    for run in checked.iter().filter(|run| !run.expectation_held) {
        note!(
            "experiment {} expects the followers to match the leader at W = {}, but {}",
            run.experiment,
            run.consistency.quorum,
            missed_expectation(&run.finding, run.timed_out_messages)
        );
    }
    checked.iter().flat_map(|run| &run.unmet_guarantees).for_each(|unmet| note!("{}", describe_unmet(unmet)));
    let states = lab::compare(lab, &all);
    if checked.iter().any(|run| !run.unmet_guarantees.is_empty()) {
        return Ok(Exit::Expectation);
    }
    if let Some(exit) = checked.iter().filter_map(|run| run.exit).min() {
        return Ok(exit);
    }
    let lacks_run = states.iter().any(|state| state.gaps.lacks_planned_run || state.gaps.lacks_expected_run);
    Ok(if lacks_run { Exit::Incomplete } else { Exit::Success })
}

/// The width of the text in a file or a pipe, which CI publishes.
const WIDTH: usize = 100;

fn print(saved: &SavedExperiment<'_>, runs: &[CheckedRun]) {
    let width = columns(io::stdout()).map_or(WIDTH, usize::from);
    let heading = format!("experiment {} ({}): {}", saved.name, saved.folder.path().display(), verdict(runs));
    for line in [heading].into_iter().chain(runs.iter().map(sentence)) {
        say!("{}", fit_line(&line, width));
    }
    for run in runs.iter().filter(|run| !run.keys.is_empty()) {
        say!("\nDivergent keys at W={}:\n{}", run.consistency.quorum, run.keys.lines(width).join("\n"));
    }
}

/// The verdict if only some followers could be read. It does not meet an expectation of consistency.
const PARTIAL: &str = "consistent where readable";

/// The verdict on one experiment.
fn verdict(runs: &[CheckedRun]) -> String {
    let mut parts = Vec::new();
    let [divergent, consistent, unknown] =
        [Verdict::Inconsistent, Verdict::Consistent, Verdict::Unknown].map(labels::verdict);
    for label in [divergent, consistent, PARTIAL, unknown] {
        let quorums = listed(runs.iter().filter(|run| label_of(&run.finding) == label).map(|run| run.finding.quorum));
        if !quorums.is_empty() {
            parts.push(format!("{label} at W = {quorums}"));
        }
    }
    parts.join("; ")
}

fn label_of(finding: &Convergence) -> &'static str {
    if finding.has_matched() && !finding.absent.is_empty() { PARTIAL } else { labels::verdict(finding.verdict()) }
}

fn sentence(run: &CheckedRun) -> String {
    let finding = &run.finding;
    let Convergence { quorum, divergent, compared, .. } = finding;
    if let Some(round) = run.contradicted_round {
        let subject = if run.rounds > 1 { format!("round {round}") } else { "this run".to_owned() };
        return format!("W={quorum}  unknown: the files of {subject} contradict each other");
    }
    let mut counts = match finding.missing {
        Some(missing) => missing.reason().to_owned(),
        None if finding.has_matched() => format!("all {compared} follower values match the leader"),
        None => format!("{divergent} of {compared} follower values"),
    };
    if run.rounds > 1 {
        counts += &format!(" ({} rounds)", run.rounds);
    }
    if finding.missing.is_none() && !finding.absent.is_empty() {
        counts += &format!(", but {} could not be read", listed(&finding.absent));
    }
    let mut clauses = vec![match finding.behind_at_last_ack {
        Some(behind) if run.consistency.at_last_ack.total.pairs() > 0 => {
            let behind = beside_total(behind, finding.compared_at_last_ack, *compared, |n| n.to_string());
            format!("{behind} differed at the last acknowledgement")
        }
        _ => "the state at the last acknowledgement is unknown".to_owned(),
    }];
    if run.lost.upper > 0 {
        let lost = bounds(run.lost, |n| n.to_string());
        clauses.push(format!("{lost} of {} acknowledged writes were lost on every readable node", run.acknowledged));
    }
    if run.expected_consistent {
        clauses.push(if run.expectation_held { "as expected" } else { "expected consistent" }.to_owned());
    }
    // A long line breaks between the clauses.
    let clauses: Vec<String> = clauses.iter().map(|clause| clause.replace(' ', GLUE)).collect();
    format!("W={quorum}  {}: {counts}; {}", label_of(finding), clauses.join("; "))
}
