//! Prints the progress, results and warnings of the run loop, and collects the results for `--format json`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use labctl_clusters::Backend;
use labctl_core::config::{Config, ExperimentName};
use labctl_core::data::{
    BuildProfile, IntegrationTest, IntegrationTests, LEADER, Lock, Manifest, RunData, SavedGrade, TestOutcome,
};
use labctl_core::model::{NodeId, Quorum, TimeSpan, VIRTUAL_TIME};
use labctl_core::suggestion::Suggestion;
use labctl_metrics::{
    Distortion, MissingEvidence, NothingWritten, Overhead, RunConsistency, Summary, WriteFailures, faults_left_out,
};
use labctl_report::files::shows_any;
use labctl_run::execute::{FinishedRun, Observer, Round, RunObserver};
use labctl_run::machine;
use labctl_text::listed;
use serde::Serialize;

use super::progress::{Bar, result_line};
use super::{expectations, plan, quick_build};
use crate::cli::{Exit, Format, Run};
use crate::commands::report;
use crate::commands::signals::Activity;
use crate::lab::{Lab, own_text};
use crate::terminal::output::{note, note_once, paths_as_text, say};

/// The result of one round of an experiment, as printed by `--format json`.
#[derive(Serialize)]
pub(super) struct RoundResult {
    experiment: ExperimentName,
    /// The round number, if there are several rounds.
    #[serde(skip_serializing_if = "Option::is_none")]
    round: Option<u32>,
    pub(super) backend: &'static str,
    runs: Vec<Summary>,
    #[serde(serialize_with = "paths_as_text")]
    pub(super) written: Vec<PathBuf>,
    /// Quorums that did not meet `expect.consistent_at` or `expect.guarantees`.
    expectations_missed: Vec<u32>,
    /// Quorums at which every write failed unexpectedly.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nothing_written: Vec<u32>,
    /// The results of the integration tests, if they were run.
    #[serde(skip_serializing_if = "Option::is_none")]
    integration_tests: Option<IntegrationTests>,
    /// The saved result of `--grade`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) grade: Option<SavedGrade>,
    /// The exit codes that the runs and their report call for.
    #[serde(skip)]
    pub(super) exits: Vec<Exit>,
    #[serde(skip)]
    has_warned_about_load: bool,
    #[serde(skip)]
    has_named_log: bool,
}

/// What the run loop has done, even if it failed.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) rounds: Vec<RoundResult>,
    /// The experiments of which a run was saved or kept.
    pub(super) saved: BTreeSet<ExperimentName>,
    pub(super) archives: Vec<Archived>,
}

/// Earlier results that the runs of the experiment `name` have replaced.
pub(super) struct Archived {
    pub(super) name: ExperimentName,
    pub(super) difference: String,
    pub(super) path: PathBuf,
}

pub(super) struct Terminal<'a> {
    lab: &'a Lab,
    args: &'a Run,
    config: &'a Config,
    /// With `--no-report`, the report directory is locked only once its report has to be archived.
    report_lock: Option<Lock>,
    activity: &'a Activity,
    current: Option<RoundResult>,
    outcome: Outcome,
}

impl<'a> Terminal<'a> {
    pub(super) fn new(lab: &'a Lab, args: &'a Run, config: &'a Config, activity: &'a Activity) -> Self {
        Self { lab, args, config, report_lock: None, activity, current: None, outcome: Outcome::default() }
    }

    pub(super) fn into_outcome(self) -> Outcome {
        self.outcome
    }

    /// The command that inspects the round's nodes.
    fn probe(&self, round: &Round) -> Suggestion {
        self.lab.paths.suggest(Suggestion::new("probe").arg(&round.plan.name).optional("--backend", self.args.backend))
    }

    /// Nodes that share a store match without any replication. The tests reveal that only after the runs.
    fn withdraw_matches(&self, round: &Round, result: &mut RoundResult) {
        for &quorum in round.plan.quorums.iter().filter(|quorum| round.experiment.expect.consistent_at.contains(quorum))
        {
            if !result.expectations_missed.contains(&quorum.get()) {
                result.expectations_missed.push(quorum.get());
                result.exits.push(Exit::Expectation);
                self.lab.remark(expectations::describe_mismatch(quorum, MissingEvidence::SeparateStores.reason()));
            }
        }
        result.expectations_missed.sort_unstable();
    }

    /// Names the quorums at which every write failed. A success at any W shows that the requests need no probing.
    fn describe_total_failures(&self, round: &Round, result: &RoundResult) -> String {
        let mut text = format!("no write succeeded at W = {}", listed(&result.nothing_written));
        if let Some(number) = result.round {
            text += &format!(" in round {number}");
        }
        if result.backend != VIRTUAL_TIME && result.runs.iter().all(|run| run.n == 0) {
            text += &format!(": `{}` shows one write and how its response is interpreted", self.probe(round));
        }
        text
    }
}

impl Observer for Terminal<'_> {
    fn note(text: &str) {
        note!("{text}");
    }

    fn backend_note(text: &str) {
        note_once(text);
    }

    fn activity(&mut self, doing: &'static str) {
        self.activity.set(doing);
    }

    fn round_begins(&mut self, round: &Round, backend: &dyn Backend) {
        note!("{}, backend {}", plan::title(round), backend.describe());
        if machine::build_profile() == BuildProfile::Quick
            && !backend.is_virtual_time()
            && round.number == 1
            && let Some(warning) = quick_build::warning(&round.experiment, &round.plan.quorums)
        {
            note!("{warning}");
        }
        self.current = Some(RoundResult {
            experiment: round.plan.name.clone(),
            round: if round.plan.rounds > 1 { Some(round.number) } else { None },
            backend: backend.name(),
            runs: Vec::new(),
            written: Vec::new(),
            expectations_missed: Vec::new(),
            nothing_written: Vec::new(),
            integration_tests: None,
            grade: None,
            exits: Vec::new(),
            has_warned_about_load: false,
            has_named_log: false,
        });
    }

    fn progress(&mut self, round: &Round, quorum: Quorum) -> Box<dyn RunObserver> {
        let writes = round.experiment.at(quorum).workload.writes.get();
        Box::new(Bar::new(quorum, u64::from(writes), self.probe(round)))
    }

    fn report_to_archive(&mut self, round: &Round, runs: &[Manifest]) -> anyhow::Result<Option<PathBuf>> {
        let folder = plan::report_folder(&round.plan.name, self.config, &self.lab.paths);
        if self.args.no_report {
            // The report may belong to another data directory.
            if !shows_any(&folder, runs) {
                return Ok(None);
            }
            if self.report_lock.is_none() {
                self.report_lock = Some(report::lock(&self.lab.paths)?);
            }
        }
        Ok(Some(folder))
    }

    fn report_archived(&mut self, round: &Round, archive: &Path) {
        let paths = &self.lab.paths;
        if round.plan.name == self.config.default
            && !own_text::is_recipe(paths)
            && let Some(page) = own_text::edited_page(archive)
        {
            self.lab.remark(own_text::explain_archived_edits(paths, &archive.join(page)));
        }
    }

    fn archived(&mut self, difference: &str, archive: &Path) {
        let Some(name) = self.current.as_ref().map(|round| round.experiment.clone()) else { return };
        self.outcome.archives.push(Archived { name, difference: difference.to_owned(), path: archive.to_owned() });
    }

    fn run_finished(&mut self, _: &Round, run: FinishedRun) {
        let Some(result) = &mut self.current else { return };
        self.outcome.saved.insert(result.experiment.clone());
        let quorum = run.data.manifest.quorum;
        if let Some(text) = not_empty(&run.data.manifest.held_before) {
            note!("W = {quorum}: {text}");
        }
        // The report's summary has these warnings too, merged across W.
        if !run.is_kept && (self.args.no_report || self.args.format != Format::Text) {
            warn_about_noise(&run.data);
            if !result.has_warned_about_load
                && let Some(warning) = busy_machine(&run.data)
            {
                note!("W = {quorum}: {warning}");
                result.has_warned_about_load = true;
            }
        }
        let data = run.data;
        let summary = Summary::of(&data);
        let consistency = RunConsistency::without_matches(&data);
        if self.args.format == Format::Text {
            let kept = if run.is_kept { "  (kept)" } else { "" };
            say!("{}{kept}", result_line(&summary, consistency.settled.total.pairs(), &data));
        }
        if NothingWritten::of(&data).is_some() {
            result.nothing_written.push(quorum.get());
            result.exits.push(Exit::Expectation);
        }
        let violations = expectations::violations(&data, &consistency, &data.manifest.config.expect);
        if !violations.is_empty() {
            result.expectations_missed.push(quorum.get());
        }
        for violation in violations {
            result.exits.push(violation.exit);
            self.lab.remark(violation.text);
        }
        if let Some(path) = run.path {
            explain_impossible_quorum(&data.manifest, &summary, &path);
            if !result.has_named_log {
                result.has_named_log = explain_server_errors(&data, &path);
            }
            result.written.push(path);
        }
        result.runs.push(summary);
    }

    fn round_finished(&mut self, round: &Round, tests: Option<IntegrationTests>) {
        let Some(mut result) = self.current.take() else { return };
        if let Some(tests) = &tests
            && self.args.format == Format::Text
        {
            say!("{}", test_lines(tests));
        }
        if !result.nothing_written.is_empty() {
            self.lab.remark(self.describe_total_failures(round, &result));
        }
        if tests.as_ref().is_some_and(|tests| tests.has_failed(IntegrationTest::OwnCopies)) {
            self.withdraw_matches(round, &mut result);
        }
        if tests.as_ref().is_some_and(|tests| tests.failed().next().is_some()) {
            result.exits.push(Exit::Expectation);
        }
        result.integration_tests = tests;
        self.outcome.rounds.push(result);
    }
}

/// Explains the writes of a run whose W is above the number of followers.
fn explain_impossible_quorum(manifest: &Manifest, summary: &Summary, path: &Path) {
    let quorum = manifest.quorum;
    let followers = manifest.config.followers;
    if quorum.get() <= followers.get() {
        return;
    }
    let reason = format!("{followers} followers cannot provide {quorum} acknowledgements");
    let what = match summary.n {
        0 => format!("every write failed, since {reason}"),
        n => format!("{n} writes were acknowledged, though {reason}: the system silently waits for fewer followers"),
    };
    note!(
        "W = {quorum}: {what}; reports that cover other values of W exclude this run; to remove the run, delete {}",
        path.display()
    );
}

/// Names the leader's log if writes failed without an injected fault or another known cause, and returns whether it did so.
/// The end of that log would not help, because it shows labctl's final reads.
fn explain_server_errors(run: &RunData, path: &Path) -> bool {
    if !run.faults.is_empty() || !run.logs.contains_key(LEADER) {
        return false;
    }
    let Some(error) = WriteFailures::of(run).first_error else { return false };
    note!(
        "W = {}: a write failed with `{}`; the leader's log is in {}",
        run.manifest.quorum,
        error.replace(char::is_control, " "),
        path.join("logs").join(format!("{LEADER}.log")).display()
    );
    true
}

/// Warns about stalls and skipped faults.
fn warn_about_noise(run: &RunData) {
    let manifest = &run.manifest;
    let quorum = manifest.quorum;
    if !manifest.gaps.is_empty() {
        let length_us: TimeSpan = manifest.gaps.iter().map(|gap| gap.length_us).sum();
        note!(
            "W = {quorum}: labctl or this machine stalled during the run ({} ms in total); latencies may be \
             inflated",
            length_us.get() / 1_000
        );
    }
    for step in faults_left_out(run) {
        note!("W = {quorum}: skipped `{step}`, because the workload had already finished");
    }
}

/// A warning if the machine was too busy. The remedies leave the workload unchanged, because it determines the results.
fn busy_machine(run: &RunData) -> Option<String> {
    let evidence = match Distortion::of(run, &Overhead::of(run))? {
        Distortion::Overhead { mean_ms } => format!("{mean_ms:.1} ms of overhead per write"),
        Distortion::Saturation { utilization } => format!("{:.0}% CPU utilization", utilization * 100.0),
    };
    let sequential = if run.manifest.jobs.is_some() { "use `--jobs 1`, " } else { "" };
    Some(format!(
        "this machine was too busy for an accurate measurement ({evidence}); {sequential}close other programs, remove \
         any CPU quota, or use a machine with more CPU cores"
    ))
}

/// A warning if any node contained data before the first write.
fn not_empty(initial_entries: &BTreeMap<NodeId, u64>) -> Option<String> {
    if initial_entries.is_empty() {
        return None;
    }
    let nodes: Vec<String> = initial_entries.iter().map(|(node, count)| format!("{node} {count}")).collect();
    Some(format!(
        "the nodes were not empty before the first write (entries: {}); those entries are ignored",
        nodes.join(", ")
    ))
}

/// The number of tests that passed, followed by a line for each other test.
fn test_lines(tests: &IntegrationTests) -> String {
    let passed = tests.with_outcome(TestOutcome::Passed).count();
    let mut text = format!("integration tests: {passed} of {} passed", tests.results.len());
    for result in &tests.results {
        let label = match result.outcome {
            TestOutcome::Passed => continue,
            TestOutcome::Failed => "FAILED",
            TestOutcome::Inconclusive => "inconclusive",
            TestOutcome::NotApplicable => "does not apply",
        };
        text += &format!("\n  {label}: {}", result.test.requirement());
        if let Some(detail) = &result.detail {
            text += &format!("\n    {}", detail.replace(char::is_control, " "));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_empty_nodes_produce_one_warning() {
        let text = not_empty(&[(NodeId::Leader, 20), (NodeId::Follower(0), 19)].into());
        let expected =
            "the nodes were not empty before the first write (entries: leader 20, f1 19); those entries are ignored";
        assert_eq!((text.as_deref(), not_empty(&BTreeMap::new())), (Some(expected), None));
    }
}
