//! `labctl check-consistency`.
//!
//! The verdict at each W is the [`Convergence`] that the report shows. The command skips the rest of the report's analysis,
//! which takes most of the time and memory on a large run.

use std::io;

use labctl_core::config::ExperimentName;
use labctl_core::data::{Contradiction, Manifest, RunData, SavedExperiment};
use labctl_metrics::{Bounds, Convergence, RunConsistency, Survival, UnmetGuarantee, Verdict};
use labctl_report::number::{beside_total, bounds};
use labctl_report::{DivergentKeys, labels};
use labctl_text::listed;
use serde::Serialize;

use super::check_history::describe_unmet;
use super::expectations::Expectations;
use super::saved;
use crate::cli::{CheckConsistency, Exit, Format};
use crate::lab::{self, Lab, Planned};
use crate::terminal::output::{note, say, say_json};
use crate::terminal::wrapping::{GLUE, columns, fit_line};

/// The results of one run. `--format json` prints those of the first round.
#[derive(Serialize)]
struct CheckedRun {
    #[serde(flatten)]
    consistency: RunConsistency,
    /// Counts of acknowledged writes that were lost.
    survival: Survival,
    /// The run's changed files. If there are any, the verdict is unknown.
    contradictions: Vec<Contradiction>,
    #[serde(skip)]
    round: u32,
    #[serde(skip)]
    expectations: Expectations,
    #[serde(skip)]
    keys: DivergentKeys,
}

/// All rounds of one W, starting with the first.
struct CheckedQuorum {
    experiment: ExperimentName,
    expectations: Expectations,
    rounds: Vec<CheckedRun>,
}

#[derive(Serialize)]
struct QuorumJson<'a> {
    experiment: &'a ExperimentName,
    expected_consistent: bool,
    /// False if the quorum was expected to be consistent and some round is not.
    expectation_held: bool,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    unmet_guarantees: &'a [UnmetGuarantee],
    #[serde(flatten)]
    first_round: Option<&'a CheckedRun>,
    finding: &'a Convergence,
}

impl CheckedRun {
    /// Applies the file's expectations, as the flags of the run would change them, if the file defines the experiment.
    fn new(lab: &Lab, run: &RunData, format: Format) -> Self {
        let Manifest { experiment, config, quorum, .. } = &run.manifest;
        let expect = match lab.file.as_ref().and_then(|file| file.experiments.get(experiment)) {
            Some(defined) => Planned::new(experiment, defined, config, *quorum).experiment.expect,
            None => config.expect.clone(),
        };
        let consistency = match format {
            Format::Json => RunConsistency::of(run),
            _ => RunConsistency::without_matches(run),
        };
        Self {
            survival: Survival::of(run),
            contradictions: run.contradictions.clone(),
            round: run.round,
            expectations: Expectations::of_run(run, &consistency.finding, &expect),
            keys: DivergentKeys::of(run, &consistency),
            consistency,
        }
    }
}

impl CheckedQuorum {
    /// Checks each W of the first round.
    fn all(lab: &Lab, saved: &mut SavedExperiment<'_>, format: Format) -> anyhow::Result<Vec<Self>> {
        let mut by_quorum: Vec<Vec<CheckedRun>> = Vec::new();
        for run in saved.runs_mut()? {
            let run = CheckedRun::new(lab, &run.read()?, format);
            if run.round == 1 {
                by_quorum.push(vec![run]);
            } else if let Some(rounds) =
                by_quorum.iter_mut().find(|at| at[0].consistency.quorum == run.consistency.quorum)
            {
                rounds.push(run);
            }
        }
        Ok(by_quorum.into_iter().filter_map(|rounds| Self::new(&saved.name, rounds)).collect())
    }

    fn new(experiment: &ExperimentName, rounds: Vec<CheckedRun>) -> Option<Self> {
        let expectations = Expectations::of_rounds(&rounds.iter().map(|run| &run.expectations).collect::<Vec<_>>())?;
        Some(Self { experiment: experiment.clone(), expectations, rounds })
    }

    fn json(&self) -> QuorumJson<'_> {
        QuorumJson {
            experiment: &self.experiment,
            expected_consistent: self.expectations.expects_consistent,
            expectation_held: self.expectations.exit.is_none(),
            unmet_guarantees: &self.expectations.unmet_guarantees,
            first_round: self.rounds.first(),
            finding: &self.expectations.finding,
        }
    }
}

/// Compares every follower with its leader, and checks the results against the experiment's expectations.
pub(super) fn run(lab: &Lab, args: &CheckConsistency) -> anyhow::Result<Exit> {
    let mut all = saved::select(lab, args.experiment.as_ref())?;
    let mut checked = Vec::new();
    for saved in &mut all {
        let quorums = CheckedQuorum::all(lab, saved, args.format)?;
        if args.format == Format::Text {
            print(saved, &quorums);
        }
        checked.extend(quorums);
    }
    if args.format == Format::Json {
        say_json(&checked.iter().map(CheckedQuorum::json).collect::<Vec<_>>())?;
    }
    all.iter().for_each(saved::warn);
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    for CheckedQuorum { experiment, expectations, .. } in checked.iter().filter(|at| at.expectations.exit.is_some()) {
        let quorum = expectations.finding.quorum;
        note!(
            "experiment {experiment} expects the followers to match the leader at W = {quorum}, but {}",
            expectations.mismatch()
        );
    }
    let unmet: Vec<&UnmetGuarantee> = checked.iter().flat_map(|at| &at.expectations.unmet_guarantees).collect();
    unmet.iter().for_each(|unmet| note!("{}", describe_unmet(unmet)));
    let states = lab::compare(lab, &all);
    if !unmet.is_empty() {
        return Ok(Exit::Expectation);
    }
    if let Some(exit) = checked.iter().filter_map(|at| at.expectations.exit).min() {
        return Ok(exit);
    }
    let lacks_run = states.iter().any(|state| state.gaps.lacks_planned_run || state.gaps.lacks_expected_run);
    Ok(if lacks_run { Exit::Incomplete } else { Exit::Success })
}

/// The width of the text in a file or a pipe, which CI publishes.
const WIDTH: usize = 100;

fn print(saved: &SavedExperiment<'_>, quorums: &[CheckedQuorum]) {
    let width = columns(io::stdout()).map_or(WIDTH, usize::from);
    let heading = format!("experiment {} ({}): {}", saved.name, saved.folder.path().display(), verdicts(quorums));
    for line in [heading].into_iter().chain(quorums.iter().map(sentence)) {
        say!("{}", fit_line(&line, width));
    }
    for at in quorums {
        let mut keys = at.rounds[0].keys.clone();
        at.rounds[1..].iter().for_each(|run| keys.extend(&run.keys));
        if !keys.is_empty() {
            say!(
                "\nDivergent {}s at W={}:\n{}",
                keys.term(),
                at.expectations.finding.quorum,
                keys.lines(width).join("\n")
            );
        }
    }
}

/// The verdict if only some followers could be read. It does not meet an expectation of consistency.
const PARTIAL: &str = "consistent where readable";

/// Groups the quorums of one experiment by their verdict.
fn verdicts(quorums: &[CheckedQuorum]) -> String {
    let mut parts = Vec::new();
    let [divergent, consistent, unknown] =
        [Verdict::Inconsistent, Verdict::Consistent, Verdict::Unknown].map(labels::verdict);
    for label in [divergent, consistent, PARTIAL, unknown] {
        let findings = quorums.iter().map(|at| &at.expectations.finding);
        let quorums = listed(findings.filter(|finding| label_of(finding) == label).map(|finding| finding.quorum));
        if !quorums.is_empty() {
            parts.push(format!("{label} at W = {quorums}"));
        }
    }
    parts.join("; ")
}

fn label_of(finding: &Convergence) -> &'static str {
    if finding.has_matched() && !finding.absent.is_empty() { PARTIAL } else { labels::verdict(finding.verdict()) }
}

fn sentence(CheckedQuorum { expectations, rounds, .. }: &CheckedQuorum) -> String {
    let finding = &expectations.finding;
    let Convergence { quorum, divergent, compared, .. } = finding;
    if let Some(CheckedRun { round, .. }) = rounds.iter().find(|run| !run.contradictions.is_empty()) {
        let subject = if rounds.len() > 1 { format!("round {round}") } else { "this run".to_owned() };
        return format!("W={quorum}  unknown: the files of {subject} were changed");
    }
    let mut counts = match finding.missing {
        Some(missing) => missing.reason().to_owned(),
        None if finding.has_matched() => format!("all {compared} follower values match the leader"),
        None => format!("{divergent} of {compared} follower values"),
    };
    if rounds.len() > 1 {
        counts += &format!(" ({} rounds)", rounds.len());
    }
    if finding.missing.is_none() && !finding.absent.is_empty() {
        counts += &format!(", but {} could not be read", listed(&finding.absent));
    }
    let mut clauses = vec![match finding.behind_at_last_ack {
        Some(behind) if finding.compared_at_last_ack > 0 => {
            let behind = beside_total(behind, finding.compared_at_last_ack, *compared, |n| n.to_string());
            format!("{behind} differed at the last acknowledgement")
        }
        _ => "the state at the last acknowledgement is unknown".to_owned(),
    }];
    clauses.extend(lost_writes(rounds));
    if expectations.expects_consistent {
        clauses.push(if expectations.exit.is_none() { "as expected" } else { "expected consistent" }.to_owned());
    }
    // A long line breaks between the clauses.
    let clauses: Vec<String> = clauses.iter().map(|clause| clause.replace(' ', GLUE)).collect();
    format!("W={quorum}  {}: {counts}; {}", label_of(finding), clauses.join("; "))
}

/// Describes the writes that no node holds, over all rounds in which a node could be read.
fn lost_writes(rounds: &[CheckedRun]) -> Option<String> {
    let known = rounds.iter().filter_map(|run| Some((run.survival.lost?, run.survival.acknowledged)));
    let lost = Bounds {
        lower: known.clone().map(|(lost, _)| lost.lower).sum(),
        upper: known.clone().map(|(lost, _)| lost.upper).sum(),
    };
    let acknowledged: u64 = known.map(|(_, acknowledged)| acknowledged).sum();
    let text = bounds(lost, |n: u64| n.to_string());
    if lost.upper > 0 {
        Some(format!("{text} of {acknowledged} acknowledged writes were lost on every readable node"))
    } else {
        None
    }
}
