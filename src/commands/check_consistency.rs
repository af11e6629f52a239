//! `labctl check-consistency`.

use comfy_table::Table;
use serde::Serialize;

use super::check_history::note_unmet;
use super::output::{note, say, say_json, table_of_figures};
use super::saved::{self, SavedRuns};
use crate::commands::cli::{CheckConsistency, Exit, Format, Paths};
use crate::config::ExperimentName;
use crate::data::{Contradiction, RunData};
use crate::metrics::{Counts, RunConsistency, Survival, UnmetGuarantee, Verdict};
use crate::report::number::bounds;

/// One run as `--format json` prints it.
#[derive(Serialize)]
struct CheckedRun {
    experiment: ExperimentName,
    /// Whether the experiment expects this run to be consistent.
    expected_consistent: bool,
    /// False if the run was expected to be consistent and is not.
    expectation_held: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unmet_guarantees: Vec<UnmetGuarantee>,
    #[serde(flatten)]
    consistency: RunConsistency,
    /// Counts of acknowledged writes that were lost.
    survival: Survival,
    /// Contradictions between the run's files. If there are any, the verdict is unknown.
    contradictions: Vec<Contradiction>,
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
            consistency,
            survival: Survival::of(run),
            contradictions: run.contradictions.clone(),
        }
    }
}

/// Compares every follower with its leader, and checks the results against the experiment's expectations.
pub(super) fn check_consistency(paths: &Paths, args: &CheckConsistency) -> anyhow::Result<Exit> {
    let mut all = saved::load(&paths.data, args.experiment.as_ref(), |run| CheckedRun::from_run(&run))?;
    let mut checked = Vec::new();
    for saved in &mut all {
        let mut runs: Vec<_> = saved.runs.drain(..).chain(saved.unsound.iter().map(CheckedRun::from_run)).collect();
        runs.sort_by_key(|run| run.consistency.quorum);
        if args.format == Format::Text {
            say!("experiment {} ({})", saved.name, saved.folder.path().display());
            say!("{}", table(&runs));
            runs.iter().for_each(|run| say!("{}", sentence(run)));
            say!("{LEGEND}");
        }
        checked.extend(runs);
    }
    if args.format == Format::Json {
        say_json(&checked)?;
    }
    all.iter().for_each(SavedRuns::warn_about_excluded);
    all.iter().try_for_each(SavedRuns::check_sound)?;
    for run in checked.iter().filter(|run| !run.expectation_held) {
        note!(
            "experiment {} expects the followers to match the leader at W = {}, but they did not",
            run.experiment,
            run.consistency.quorum
        );
    }
    checked.iter().flat_map(|run| &run.unmet_guarantees).for_each(note_unmet);
    if checked.iter().any(|run| !run.expectation_held || !run.unmet_guarantees.is_empty()) {
        return Ok(Exit::Expectation);
    }
    all.iter().try_for_each(SavedRuns::check_complete)?;
    Ok(Exit::Success)
}

const LEGEND: &str = "\nEach count is a number of keys. match: the leader's value; stale: an older value; missing: no \
     value;\nforeign: a value that the leader never had. \"at last ack\" is when the last write was \
     acknowledged,\nand \"settled\" is after replication has finished.";

/// Counts of keys by state, with one row per quorum and follower.
fn table(runs: &[CheckedRun]) -> Table {
    let header = [
        "W",
        "follower",
        "at last ack:\nmatch",
        "\nstale",
        "\nmissing",
        "\nforeign",
        "settled:\nmatch",
        "\nstale",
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
    let RunConsistency { quorum, at_last_ack, settled, verdict } = &run.consistency;
    if !run.contradictions.is_empty() {
        return format!("W={quorum}  unknown: the files of this run contradict each other");
    }
    let values = settled.total.pairs();
    let verdict = match verdict {
        Verdict::Consistent => format!("consistent: all {values} follower values match the leader"),
        Verdict::Inconsistent => {
            format!("inconsistent: {} of {values} follower values differ", settled.total.differing())
        }
        Verdict::Unknown => "unknown: replication did not finish, or a node could not be dumped".to_owned(),
    };
    let behind = match at_last_ack.total.pairs() {
        0 => "the state at the last acknowledgement is unknown".to_owned(),
        _ => format!("{} differed at the last acknowledgement", at_last_ack.total.differing()),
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
    format!("W={quorum}  {verdict}; {behind}{lost}{expected}")
}
