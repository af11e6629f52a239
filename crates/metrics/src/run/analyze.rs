//! Computes a [`RunAnalysis`] from a run.

use labctl_core::data::{Manifest, RunData, at_once};

use super::excerpts::{ConsistencyReport, DistributionCurves, WriteSeries, downsample};
use super::messages::Messages;
use super::{FaultReport, FinalValues, Listings, OverheadReport, Race, RunAnalysis, Summary, TracedWrite};
use crate::arrivals::is_labnode;
use crate::{
    ArrivalFigures, ClientReads, Convergence, Distortion, Expected, FailoverFigures, FaultFigures, LastWrites, Latency,
    LatencySamples, LeaderEvidence, Load, Need, NothingWritten, Overhead, Pairable, PollingResults, ReplicationHistory,
    RunConsistency, Sample, Spacing, Survival, Withheld, WriteFailures, faults_left_out, ok_latencies, write_overheads,
    write_timelines,
};

/// How much of a run is analyzed. Each depth includes the earlier ones; the results of a later one remain empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// Latency, the counts of divergent values, faults and losses.
    Totals,
    /// Lag, staleness and durability, which are the slowest analyses, and the latency of each write.
    Arrivals,
    /// The evidence for causes, and the excerpts and examples that a report shows.
    Report,
}

/// Maximum number of simulations for an experiment that appears only in comparisons.
const TRIALS_OF_OTHERS: u32 = 400;

impl RunAnalysis {
    pub fn for_report(run: &RunData) -> Self {
        Self::of(run, Depth::Report, trials(run))
    }

    /// Analyzes another experiment's run in just enough detail to compare it with the experiment of `own`.
    pub fn for_comparison(run: &RunData, own: &Manifest) -> Self {
        let theirs = &run.manifest;
        let is_other_system =
            own.system_name() != theirs.system_name() && own.config.workload == theirs.config.workload;
        let depth = if is_other_system && run.round == 1 { Depth::Arrivals } else { Depth::Totals };
        Self::of(run, depth, trials(run).map(|trials| trials.min(TRIALS_OF_OTHERS)))
    }

    /// Analyzes a run. `trials` is the number of simulations of the model, or `None` to skip it.
    pub fn of(run: &RunData, depth: Depth, trials: Option<u32>) -> Self {
        let history = ReplicationHistory::of(run);
        let (mut analysis, consistency) = Self::totals(&history);
        let config = &run.manifest.config;
        if config.faults.is_empty() && is_labnode(run) && Need::OwnDelays.is_met(run) {
            analysis.expected = trials.map(|trials| Expected::simulate(config, run.manifest.quorum, trials));
            analysis.convergence.simulated_probability = analysis.expected.as_ref().map(|model| model.chance_of_any);
            analysis.convergence.simulated_runs = analysis.expected.as_ref().map(|model| model.trials);
        }
        if depth >= Depth::Arrivals {
            analysis.add_arrivals(&history);
            analysis.samples = LatencySamples::of(run);
        }
        if depth >= Depth::Report {
            analysis.add_write_histories(&history);
            // Free the index of the trace first, so that the excerpts do not add to peak memory.
            drop(history);
            analysis.add_excerpts(run, &consistency);
        }
        analysis
    }

    /// Also returns all mismatches, which may be too many to keep.
    fn totals(history: &ReplicationHistory<'_>) -> (Self, RunConsistency) {
        let run = history.run;
        let (replaced, (latency, overhead, consistency, survival, pairable)) = at_once(
            || if Need::Trace.is_met(run) { Some(history.copies().tally().overwritten_writes) } else { None },
            || {
                (
                    Latency::of(run),
                    Overhead::of(run),
                    RunConsistency::without_matches(run),
                    Survival::of(run),
                    Pairable::of(run),
                )
            },
        );
        let series = WriteSeries::from_run(run);
        let faults = FaultFigures::of(run, &consistency);
        let summary = Summary::from_parts(run, &latency, &overhead, &consistency);
        let behind_at_last_ack = summary.behind_at_last_ack;
        let analysis = Self {
            quorum: latency.quorum,
            round: run.round,
            summary,
            distribution: DistributionCurves { quorum: latency.quorum, measured: Vec::new(), predicted: Vec::new() },
            latency,
            load: Load::of(run, &overhead),
            distortion: Distortion::of(run, &overhead),
            overhead: OverheadReport { figures: overhead, values_ms: Vec::new() },
            consistency: ConsistencyReport::totals(&consistency),
            faults: faults.map(|figures| FaultReport { figures, writes: series.plotted.clone() }),
            failover: FailoverFigures::of(run),
            faults_left_out: faults_left_out(run),
            survival,
            manifest: run.manifest.clone(),
            series,
            withheld: Withheld::all(run),
            has_trace: !run.replication.is_empty() || run.writes.is_empty(),
            has_stores: !run.settled.is_empty(),
            nothing_written: NothingWritten::of(run),
            contradictions: run.contradictions.clone(),
            convergence: Convergence { behind_at_last_ack, ..consistency.finding.clone().with_overwrites(replaced) },
            pairable,
            loses_nothing: false,
            expected: None,
            arrivals: None,
            polling: None,
            is_polled: false,
            has_arrivals: false,
            timelines: Vec::new(),
            evidence: None,
            values: FinalValues::default(),
            first_writes: Vec::new(),
            listings: Listings::default(),
            reads: Vec::new(),
            race: None,
            failures: WriteFailures::default(),
            spacing: Spacing::default(),
            last_writes: LastWrites::default(),
            messages: Messages::default(),
            samples: LatencySamples::default(),
        };
        (analysis, consistency)
    }

    fn add_arrivals(&mut self, history: &ReplicationHistory<'_>) {
        let run = history.run;
        self.polling = PollingResults::of(run);
        if self.withheld(&[Need::Trace]).is_none() {
            self.arrivals = Some(ArrivalFigures::from_copies(history.copies()));
            // The followers' traces record arrivals even if the leader's trace was lost.
            self.has_arrivals = self.has_trace || has_follower_traces(run);
            return;
        }
        self.has_arrivals = self.polling.is_some();
        if self.withheld(&[Need::Arrivals]).is_none() {
            // Move these metrics out of the polling results, so that they are not serialized twice.
            self.arrivals = self.polling.as_mut().and_then(|polled| polled.figures.take());
            self.is_polled = self.has_arrivals;
        }
    }

    fn add_write_histories(&mut self, history: &ReplicationHistory<'_>) {
        self.evidence = Some(LeaderEvidence::of(history, &self.latency));
        if self.withheld(&[Need::Trace]).is_none() {
            self.arrivals = self.arrivals.take().map(|arrivals| arrivals.with_model(history.run));
            self.timelines = write_timelines(history);
        }
    }

    fn add_excerpts(&mut self, run: &RunData, consistency: &RunConsistency) {
        let settled = &consistency.settled;
        // A fault interrupts mostly slow writes, which would bias the distribution.
        let latencies = if self.latency.cut_off == 0 { downsample(&ok_latencies(run)) } else { Vec::new() };
        self.distribution = DistributionCurves::from_latency(&self.latency, latencies);
        let overheads: Sample = write_overheads(run).iter().map(|write| write.overhead_us).collect();
        self.overhead.values_ms = downsample(&overheads).into_iter().map(|point| point.ms).collect();
        self.consistency.add_mismatches(run, consistency);
        let mut lost_keys: Vec<&str> = self.survival.lost_writes.iter().map(|lost| lost.key.as_str()).collect();
        lost_keys.extend(self.failover.iter().flat_map(|failover| &failover.lost_writes).map(|lost| lost.key.as_str()));
        self.values = FinalValues::new(run, settled, lost_keys);
        self.first_writes = TracedWrite::first_of(run);
        self.listings = Listings::of(run);
        self.reads = ClientReads::from_run(run);
        self.race = Race::of(run, settled);
        self.failures = WriteFailures::of(run);
        self.spacing = Spacing::of(run);
        self.last_writes = LastWrites::of(run, settled);
        self.messages = Messages::of(run);
    }
}

/// The model is simulated only for the first round, because its predictions apply to every round.
fn trials(run: &RunData) -> Option<u32> {
    if run.round == 1 { Expected::affordable_trials(&run.manifest.config) } else { None }
}

/// Returns whether the followers' traces were collected. If every follower ended empty, an empty trace is complete.
fn has_follower_traces(run: &RunData) -> bool {
    let mut dumps = run.settled.iter().filter(|(node, _)| !node.is_leader()).peekable();
    !run.arrivals.is_empty() || (dumps.peek().is_some() && dumps.all(|(_, dump)| dump.store.is_empty()))
}
