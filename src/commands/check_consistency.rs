//! `labctl check-consistency`.

use comfy_table::Table;
use serde::Serialize;

use super::check_history::note_unmet;
use super::output::{note, say, say_json, table_of_figures};
use super::saved::{self, SavedRuns};
use crate::commands::cli::{CheckConsistency, Exit, Format, Paths};
use crate::config::ExperimentName;
use crate::data::{Contradiction, ReplicationOutcome, RunData};
use crate::metrics::{Convergence, Counts, RunConsistency, Survival, UnmetGuarantee, Verdict};
use crate::report::labels;
use crate::report::number::{bounds, count, listed};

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
    #[serde(skip)]
    rounds: usize,
    #[serde(skip)]
    timed_out_messages: u64,
}

impl CheckedRun {
    fn from_run(run: &RunData) -> Self {
        let consistency = RunConsistency::of(run);
        let expected = run.manifest.config.expect.consistent_at.contains(&run.manifest.quorum);
        Self {
            experiment: run.manifest.experiment.clone(),
            expected_consistent: expected,
            expectation_held: !expected || consistency.verdict == Verdict::Consistent,
            unmet_guarantees: UnmetGuarantee::find(run),
            finding: Convergence::of_run(run, &consistency),
            rounds: 1,
            timed_out_messages: timed_out_messages(run),
            consistency,
            survival: Survival::of(run),
            contradictions: run.contradictions.clone(),
        }
    }

    fn add_rounds(&mut self, later: &[Self]) {
        let mut findings = vec![self.finding.clone()];
        for round in later.iter().filter(|round| round.finding.quorum == self.finding.quorum) {
            findings.push(round.finding.clone());
            self.expectation_held &= round.expectation_held;
            self.timed_out_messages += round.timed_out_messages;
        }
        self.rounds = findings.len();
        if let Some(finding) = Convergence::of_rounds(&findings) {
            self.finding = finding;
        }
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
pub(super) fn check_consistency(paths: &Paths, args: &CheckConsistency) -> anyhow::Result<Exit> {
    let mut all = saved::load(&paths.data, args.experiment.as_ref(), |run| CheckedRun::from_run(&run))?;
    let mut checked = Vec::new();
    for saved in &mut all {
        let later = saved::rounds(saved, CheckedRun::from_run)?;
        let mut runs: Vec<_> = saved.runs.drain(..).chain(saved.unsound.iter().map(CheckedRun::from_run)).collect();
        runs.sort_by_key(|run| run.consistency.quorum);
        for run in &mut runs {
            run.add_rounds(&later);
        }
        if args.format == Format::Text {
            say!("experiment {} ({}): {}", saved.name, saved.folder.path().display(), verdict(&runs));
            for run in &runs {
                say!("{}", sentence(run));
            }
            let round = if later.is_empty() { "" } else { " in the first round" };
            say!("\nKeys on each follower{round}. {LEGEND}\n{}", table(&runs));
        }
        checked.extend(runs);
    }
    if args.format == Format::Json {
        say_json(&checked)?;
    }
    all.iter().for_each(SavedRuns::warn);
    all.iter().try_for_each(SavedRuns::check_sound)?;
    for run in checked.iter().filter(|run| !run.expectation_held) {
        note!(
            "experiment {} expects the followers to match the leader at W = {}, but {}",
            run.experiment,
            run.consistency.quorum,
            missed_expectation(&run.finding, run.timed_out_messages)
        );
    }
    checked.iter().flat_map(|run| &run.unmet_guarantees).for_each(note_unmet);
    if checked.iter().any(|run| !run.expectation_held || !run.unmet_guarantees.is_empty()) {
        return Ok(Exit::Expectation);
    }
    all.iter().try_for_each(SavedRuns::check_complete)?;
    Ok(Exit::Success)
}

const LEGEND: &str = "A divergent value is older than the leader's, missing, or foreign (the leader never had it). \
    \"at last ack\" is when the last write was acknowledged, and \"settled\" is after replication has finished.";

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

/// Counts of keys by state, with one row per quorum and follower.
fn table(runs: &[CheckedRun]) -> Table {
    let header = [
        "W",
        "follower",
        "at last ack:\nmatch",
        "\nolder",
        "\nmissing",
        "\nforeign",
        "settled:\nmatch",
        "\nolder",
        "\nmissing",
        "\nforeign",
    ];
    let rows = runs.iter().flat_map(|run| {
        let (at_last_ack, settled) = (&run.consistency.at_last_ack, &run.consistency.settled);
        at_last_ack.followers.iter().zip(&settled.followers).map(|(before, after)| {
            let names = [run.consistency.quorum.to_string(), before.follower.to_string()];
            names.into_iter().chain(counts(before.counts)).chain(counts(after.counts))
        })
    });
    table_of_figures(header, rows)
}

/// Formats the counts as four table cells, or as dashes if the follower could not be dumped.
fn counts(counts: Option<Counts>) -> [String; 4] {
    counts.map_or_else(
        || std::array::from_fn(|_| "-".to_owned()),
        |counts| [counts.matching, counts.stale, counts.missing, counts.foreign].map(|count| count.to_string()),
    )
}

fn sentence(run: &CheckedRun) -> String {
    let finding = &run.finding;
    let Convergence { quorum, divergent, compared, .. } = finding;
    if !run.contradictions.is_empty() {
        return format!("W={quorum}  unknown: the files of this run contradict each other");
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
    let behind = match finding.behind_at_last_ack {
        Some(behind) if run.consistency.at_last_ack.total.pairs() > 0 => {
            format!("{behind} differed at the last acknowledgement")
        }
        _ => "the state at the last acknowledgement is unknown".to_owned(),
    };
    let expected = match (run.expected_consistent, run.expectation_held) {
        (false, _) => "",
        (true, true) => "; as expected",
        (true, false) => "; expected consistent",
    };
    let lost = run.survival.lost.filter(|lost| lost.upper > 0).map_or_else(String::new, |lost| {
        let acknowledged = run.survival.acknowledged;
        format!("; {} of {acknowledged} acknowledged writes were lost", bounds(lost, |n| n.to_string()))
    });
    format!("W={quorum}  {}: {counts}; {behind}{lost}{expected}", label_of(finding))
}
