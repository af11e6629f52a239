// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_report::{AnalysedRun, Answer, ComparedExperiment, ComparedRun, ConsistencyReport, Course, DistributionCurves, DistributionPoint, Divergence, Extras, FaultReport, LatencySummary, LossScope, LostWrites, MomentReport, OverheadReport, PlottedWrite, Presentation, Rendered, Report, ReportError, ReportFiles, ReportedRuns, RunReport, SCHEMA, Sourced, SummaryRow, Templates, WriteSeries, charts, document, figures, files, labels, number, page, render, render_analysed, render_with, side_by_side, visible_after, warnings, write}; };
const _: () = { use labctl_report::charts::{Hue, Scene, Shape, against_quorum, small_multiples, variables}; };
const _: () = { use labctl_report::charts::against_quorum::{Chart, Line, Measured, Whiskers}; };
const _: () = { use labctl_report::charts::small_multiples::{Multiples, Panel}; };
const _: () = { use labctl_report::document::{Block, Column, ColumnGroup, Document, Figure, Link, Maps, Noted, Section, Table, ValueCell, ValueRow, ValueTable}; };
const _: () = { use labctl_report::figures::{Figures, Legend, whiskers}; };
const _: () = { use labctl_report::files::{write_all, write_pages}; };
const _: () = { use labctl_report::labels::{condition, verdict}; };
const _: () = { use labctl_report::number::{NONE, bounds, capitalized, compact_ms, count, fixed, grouped, interval, list, list_of_choices, listed, maybe, ms, percent, range, share, short_ms}; };
const _: () = { use labctl_report::page::{html, markdown}; };
const _: () = { use labctl_report::side_by_side::{NamedSystems, Noted}; };

pub fn AnalysedRun() {
    match crate::any::<labctl_report::AnalysedRun>() { labctl_report::AnalysedRun { figures: _0, .. } => { let _: &labctl_metrics::RunFigures = _0; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_report::AnalysedRun = labctl_report::AnalysedRun::of;
    let _: fn(&'static labctl_report::AnalysedRun, &'static labctl_core::data::RunData) -> labctl_metrics::RunFigures = labctl_report::AnalysedRun::beside;
}

pub fn Answer() {
    match crate::any::<labctl_report::Answer>() { labctl_report::Answer { sentence: _0, columns: _1, rows: _2, notes: _3, csv: _4, choice: _5 } => { let _: &String = _0; let _: &Vec<&'static str> = _1; let _: &Vec<Vec<String>> = _2; let _: &Vec<String> = _3; let _: &String = _4; let _: &Option<labctl_metrics::QuorumChoice> = _5; } }
    let _: fn(&'static [labctl_metrics::PredictedQuorum], &'static labctl_metrics::JudgedQuorums, &'static labctl_metrics::AskedNetwork) -> labctl_report::Answer = labctl_report::Answer::predicted;
}

pub fn ComparedExperiment() {
    match crate::any::<labctl_report::ComparedExperiment>() { labctl_report::ComparedExperiment { name: _0, pacing: _1, order: _2, link: _3, delays: _4, max_delay_ms: _5, writes: _6, runs: _7 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Pacing = _1; let _: &Option<labctl_network::replication::ReplicationOrder> = _2; let _: &labctl_network::replication::LinkOrder = _3; let _: &String = _4; let _: &Option<u32> = _5; let _: &u32 = _6; let _: &Vec<labctl_report::ComparedRun> = _7; } }
}

pub fn ComparedRun() {
    match crate::any::<labctl_report::ComparedRun>() { labctl_report::ComparedRun { quorum: _0, n: _1, mean_ms: _2, verdict: _3, pairs: _4, diverged: _5, expected_diverged: _6, chance_of_any: _7, mechanism: _8 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &Option<f64> = _2; let _: &labctl_metrics::Verdict = _3; let _: &u64 = _4; let _: &Option<u64> = _5; let _: &Option<f64> = _6; let _: &Option<f64> = _7; let _: &Option<labctl_metrics::Mechanism> = _8; } }
}

pub fn ConsistencyReport() {
    match crate::any::<labctl_report::ConsistencyReport>() { labctl_report::ConsistencyReport { verdict: _0, at_last_ack: _1, settled: _2 } => { let _: &labctl_metrics::Verdict = _0; let _: &labctl_report::MomentReport = _1; let _: &labctl_report::MomentReport = _2; } }
}

pub fn DistributionCurves() {
    match crate::any::<labctl_report::DistributionCurves>() { labctl_report::DistributionCurves { quorum: _0, measured: _1, predicted: _2 } => { let _: &u32 = _0; let _: &Vec<labctl_report::DistributionPoint> = _1; let _: &Vec<labctl_report::DistributionPoint> = _2; } }
}

pub fn DistributionPoint() {
    match crate::any::<labctl_report::DistributionPoint>() { labctl_report::DistributionPoint { ms: _0, share: _1 } => { let _: &f64 = _0; let _: &f64 = _1; } }
}

pub fn Divergence() {
    match crate::any::<labctl_report::Divergence>() { labctl_report::Divergence { divergent: _0, compared: _1 } => { let _: &u64 = _0; let _: &u64 = _1; } }
}

pub fn Extras() {
    match crate::any::<labctl_report::Extras<'static>>() { labctl_report::Extras { notes: _0, none_lost_from: _1, today: _2 } => { let _: &&'static [String] = _0; let _: &Option<u32> = _1; let _: &Option<&'static labctl_core::config::Experiment> = _2; } }
}

pub fn FaultReport() {
    match crate::any::<labctl_report::FaultReport>() { labctl_report::FaultReport { figures: _0, writes: _1 } => { let _: &labctl_metrics::FaultFigures = _0; let _: &Vec<labctl_report::PlottedWrite> = _1; } }
}

pub fn LatencySummary() {
    match crate::any::<labctl_report::LatencySummary>() { labctl_report::LatencySummary { mean_ms: _0, median_ms: _1, p95_ms: _2, p99_ms: _3, samples: _4, is_before_fault: _5 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &f64 = _3; let _: &usize = _4; let _: &bool = _5; } }
}

pub fn LossScope() {
    match crate::any::<labctl_report::LossScope>() { labctl_report::LossScope::Successor => (), labctl_report::LossScope::AllNodes => (), }
}

pub fn LostWrites() {
    match crate::any::<labctl_report::LostWrites>() { labctl_report::LostWrites { writes: _0, acknowledged: _1, scope: _2 } => { let _: &labctl_metrics::Bounds<f64> = _0; let _: &u64 = _1; let _: &labctl_report::LossScope = _2; } }
}

pub fn MomentReport() {
    match crate::any::<labctl_report::MomentReport>() { labctl_report::MomentReport { moment: _0, absent: _1, total: _2, followers: _3, keys: _4, shown_keys: _5, differing: _6 } => { let _: &labctl_metrics::Moment = _0; let _: &Vec<labctl_core::model::NodeId> = _1; let _: &labctl_metrics::Counts = _2; let _: &Vec<labctl_metrics::FollowerConsistency> = _3; let _: &u64 = _4; let _: &Vec<String> = _5; let _: &Vec<labctl_metrics::Cell> = _6; } }
}

pub fn OverheadReport() {
    match crate::any::<labctl_report::OverheadReport>() { labctl_report::OverheadReport { figures: _0, values_ms: _1 } => { let _: &labctl_metrics::Overhead = _0; let _: &Vec<f64> = _1; } }
}

pub fn PlottedWrite() {
    match crate::any::<labctl_report::PlottedWrite>() { labctl_report::PlottedWrite { start_ms: _0, latency_ms: _1, outcome: _2 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &labctl_core::data::WriteOutcome = _2; } }
}

pub fn Presentation() {
    match crate::any::<labctl_report::Presentation>() { labctl_report::Presentation { title: _0, author: _1, templates: _2, data_dir: _3, report_dir: _4, .. } => { let _: &Option<String> = _0; let _: &Option<String> = _1; let _: &labctl_report::Templates = _2; let _: &Option<std::path::PathBuf> = _3; let _: &Option<std::path::PathBuf> = _4; } }
    let _: fn(&'static mut labctl_report::Presentation, &'static std::path::Path, &'static std::path::Path) -> () = labctl_report::Presentation::locate;
}

pub fn Rendered() {
    match crate::any::<labctl_report::Rendered>() { labctl_report::Rendered { html: _0, markdown: _1, details_html: _2, details_markdown: _3, csv: _4, json: _5, metrics: _6, recipe: _7, summary: _8, answer: _9, terminal: _10, .. } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &String = _3; let _: &String = _4; let _: &String = _5; let _: &String = _6; let _: &Option<String> = _7; let _: &Vec<labctl_report::SummaryRow> = _8; let _: &labctl_report::Answer = _9; let _: &String = _10; } }
    let _: fn(&'static labctl_report::Rendered, &'static std::path::Path) -> Result<labctl_report::ReportFiles, labctl_report::ReportError> = labctl_report::Rendered::write;
}

pub fn Report() {
    match crate::any::<labctl_report::Report>() { labctl_report::Report { experiment: _0, runs: _1, rounds: _2, paired: _3, cost_per_ack: _4, claims: _5, diagnoses: _6, experiments: _7, side_by_side: _8, none_lost_from: _9, limits: _10, steady: _11, .. } => { let _: &labctl_core::config::ExperimentName = _0; let _: &Vec<labctl_report::RunReport> = _1; let _: &Vec<labctl_report::RunReport> = _2; let _: &Vec<labctl_metrics::Paired> = _3; let _: &Option<labctl_metrics::CostPerAck> = _4; let _: &Vec<labctl_metrics::Claim> = _5; let _: &Vec<labctl_metrics::Diagnosis> = _6; let _: &Vec<labctl_report::ComparedExperiment> = _7; let _: &labctl_metrics::SideBySide = _8; let _: &Option<u32> = _9; let _: &labctl_metrics::JudgedQuorums = _10; let _: &Option<labctl_metrics::SteadyLoad> = _11; } }
    let _: fn(labctl_report::ReportedRuns) -> Option<labctl_report::Report> = labctl_report::Report::of;
}

pub fn ReportError() {
    match crate::any::<labctl_report::ReportError>() { labctl_report::ReportError::NoRuns => (), labctl_report::ReportError::Io { path: _0, action: _1, source: _2 } => { let _: &std::path::PathBuf = _0; let _: &&'static str = _1; let _: &_ = _2; } labctl_report::ReportError::SetAside { 0: _0 } => { let _: &labctl_core::data::DataError = _0; } labctl_report::ReportError::Draw { 0: _0 } => { let _: &String = _0; } labctl_report::ReportError::Render { 0: _0 } => { let _: &_ = _0; } labctl_report::ReportError::Json { 0: _0 } => { let _: &_ = _0; } }
}

pub fn ReportFiles() {
    match crate::any::<labctl_report::ReportFiles>() { labctl_report::ReportFiles { html: _0, texts: _1, details: _2, recipe: _3, figures: _4, set_aside: _5 } => { let _: &std::path::PathBuf = _0; let _: &[std::path::PathBuf; 5] = _1; let _: &[std::path::PathBuf; 2] = _2; let _: &Option<std::path::PathBuf> = _3; let _: &Vec<std::path::PathBuf> = _4; let _: &Option<std::path::PathBuf> = _5; } }
    let _: fn(&'static labctl_report::ReportFiles) -> _ = labctl_report::ReportFiles::paths;
}

pub fn ReportedRuns() {
    match crate::any::<labctl_report::ReportedRuns>() { labctl_report::ReportedRuns { runs: _0, rounds: _1, others: _2, rounds_of_others: _3 } => { let _: &Vec<labctl_report::AnalysedRun> = _0; let _: &Vec<labctl_report::AnalysedRun> = _1; let _: &Vec<labctl_metrics::ExperimentFigures> = _2; let _: &Vec<labctl_metrics::RunFigures> = _3; } }
    let _: fn(&'static [labctl_core::data::RunData], &'static [(labctl_core::config::ExperimentName,Vec<labctl_core::data::RunData>,)]) -> labctl_report::ReportedRuns = labctl_report::ReportedRuns::new;
}

pub fn RunReport() {
    match crate::any::<labctl_report::RunReport>() { labctl_report::RunReport { quorum: _0, round: _1, summary: _2, latency: _3, distribution: _4, overhead: _5, load: _6, consistency: _7, faults: _8, failover: _9, faults_left_out: _10, arrivals: _11, outside: _12, survival: _13, lives: _14, expected: _15, manifest: _16, course: _17, evidence: _18, withheld: _19, has_trace: _20, is_outside: _21, has_arrivals: _22, has_stores: _23, overtaking: _24, keeps_order: _25, loses_nothing: _26, nothing_written: _27, contradictions: _28 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &labctl_metrics::Summary = _2; let _: &labctl_metrics::Latency = _3; let _: &labctl_report::DistributionCurves = _4; let _: &labctl_report::OverheadReport = _5; let _: &Option<labctl_metrics::Load> = _6; let _: &labctl_report::ConsistencyReport = _7; let _: &Option<labctl_report::FaultReport> = _8; let _: &Option<labctl_metrics::FailoverFigures> = _9; let _: &Vec<String> = _10; let _: &Option<labctl_metrics::ArrivalFigures> = _11; let _: &Option<labctl_metrics::PollingResults> = _12; let _: &labctl_metrics::Survival = _13; let _: &Vec<labctl_metrics::WriteTimeline> = _14; let _: &Option<labctl_metrics::Expected> = _15; let _: &labctl_core::data::Manifest = _16; let _: &labctl_report::WriteSeries = _17; let _: &labctl_metrics::LeaderEvidence = _18; let _: &Vec<labctl_metrics::Withheld> = _19; let _: &bool = _20; let _: &bool = _21; let _: &bool = _22; let _: &bool = _23; let _: &Option<labctl_metrics::Overtaking> = _24; let _: &bool = _25; let _: &bool = _26; let _: &Option<labctl_metrics::NothingWritten> = _27; let _: &Vec<labctl_core::data::Contradiction> = _28; } }
    let _: fn(&'static labctl_report::RunReport) -> Option<&'static labctl_metrics::Lag> = labctl_report::RunReport::lag;
    let _: fn(&'static labctl_report::RunReport) -> Option<&'static labctl_metrics::Staleness> = labctl_report::RunReport::staleness;
    let _: fn(&'static labctl_report::RunReport) -> Option<&'static labctl_metrics::Durability> = labctl_report::RunReport::durability;
    let _: fn(&'static labctl_report::RunReport) -> bool = labctl_report::RunReport::has_delays;
    let _: fn(&'static labctl_report::RunReport, &'static [labctl_metrics::Need]) -> Option<&'static labctl_metrics::Withheld> = labctl_report::RunReport::withheld;
    let _: fn(&'static labctl_report::RunReport) -> u32 = labctl_report::RunReport::followers;
}

pub fn SCHEMA() {
    let _: u32 = labctl_report::SCHEMA;
}

/// [`labctl_report::Sourced::value`]
/// [`labctl_report::Sourced::measured`]
/// [`labctl_report::Sourced::reason`]
/// [`labctl_report::Sourced::source`]
pub fn Sourced() {
    match crate::any::<labctl_report::Sourced<String>>() { labctl_report::Sourced::Measured { 0: _0 } => { let _: &_ = _0; } labctl_report::Sourced::Estimated { 0: _0 } => { let _: &_ = _0; } labctl_report::Sourced::Documented { 0: _0 } => { let _: &_ = _0; } labctl_report::Sourced::Unavailable { 0: _0 } => { let _: &String = _0; } }
}

pub fn SummaryRow() {
    match crate::any::<labctl_report::SummaryRow>() { labctl_report::SummaryRow { quorum: _0, rounds: _1, writes: _2, failed_writes: _3, latency: _4, writes_per_s: _5, divergence: _6, causes: _7, behind_at_last_ack: _8, messages: _9, timed_out_messages: _10, blocked_writes: _11, convergence: _12, failures_tolerated: _13, leader_failed: _14, lost_writes: _15, lost_with_random_successor: _16, has_durability_guarantee: _17, stale_reads: _18, .. } => { let _: &u32 = _0; let _: &usize = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &labctl_report::Sourced<labctl_report::LatencySummary> = _4; let _: &Option<f64> = _5; let _: &labctl_report::Sourced<labctl_report::Divergence> = _6; let _: &labctl_metrics::CauseCounts = _7; let _: &Option<u64> = _8; let _: &u64 = _9; let _: &u64 = _10; let _: &u64 = _11; let _: &Option<labctl_metrics::Mechanism> = _12; let _: &labctl_report::Sourced<u32> = _13; let _: &bool = _14; let _: &labctl_report::Sourced<labctl_report::LostWrites> = _15; let _: &labctl_report::Sourced<labctl_report::LostWrites> = _16; let _: &bool = _17; let _: &labctl_report::Sourced<labctl_metrics::Bounds<f64>> = _18; } }
}

pub fn Templates() {
    let _: fn(&'static std::path::Path) -> Result<labctl_report::Templates, labctl_report::ReportError> = labctl_report::Templates::load;
    let _: fn(&'static labctl_report::Templates, &'static std::path::Path) -> Vec<String> = labctl_report::Templates::unused_files;
}

pub fn WriteSeries() {
    match crate::any::<labctl_report::WriteSeries>() { labctl_report::WriteSeries { writes: _0, plotted: _1, halves: _2 } => { let _: &u64 = _0; let _: &Vec<labctl_report::PlottedWrite> = _1; let _: &[(u64,Option<f64>,); 2] = _2; } }
}

pub fn charts_Hue() {
    match crate::any::<labctl_report::charts::Hue>() { labctl_report::charts::Hue::Blue => (), labctl_report::charts::Hue::Sky => (), labctl_report::charts::Hue::Green => (), labctl_report::charts::Hue::Orange => (), labctl_report::charts::Hue::Vermillion => (), labctl_report::charts::Hue::Purple => (), }
}

pub fn charts_Scene() {
    let _: fn(&'static labctl_report::charts::Scene, &'static str) -> Result<String, labctl_canvas::DrawError> = labctl_report::charts::Scene::svg;
    let _: fn(&'static labctl_report::charts::Scene) -> Result<Vec<u8>, labctl_canvas::DrawError> = labctl_report::charts::Scene::png;
    let _: fn(&'static labctl_report::charts::Scene) -> u32 = labctl_report::charts::Scene::width;
}

pub fn charts_Shape() {
    match crate::any::<labctl_report::charts::Shape>() { labctl_report::charts::Shape::Disc => (), labctl_report::charts::Shape::Ring => (), labctl_report::charts::Shape::Cross => (), }
}

pub fn charts_against_quorum_Chart() {
    match crate::any::<labctl_report::charts::against_quorum::Chart>() { labctl_report::charts::against_quorum::Chart { y_title: _0, unit: _1, series: _2, limits: _3 } => { let _: &&'static str = _0; let _: &&'static str = _1; let _: &Vec<labctl_report::charts::against_quorum::Line> = _2; let _: &Vec<(f64,labctl_report::charts::Hue,)> = _3; } }
    let _: fn(&'static str, &'static str, Vec<labctl_report::charts::against_quorum::Line>) -> labctl_report::charts::against_quorum::Chart = labctl_report::charts::against_quorum::Chart::new;
    let _: fn(&'static labctl_report::charts::against_quorum::Chart, Option<(&'static str,&'static str,)>) -> labctl_report::charts::Scene = labctl_report::charts::against_quorum::Chart::scene;
}

pub fn charts_against_quorum_Line() {
    match crate::any::<labctl_report::charts::against_quorum::Line>() { labctl_report::charts::against_quorum::Line { name: _0, hue: _1, measured: _2, predicted: _3 } => { let _: &String = _0; let _: &Option<labctl_report::charts::Hue> = _1; let _: &Vec<labctl_report::charts::against_quorum::Measured> = _2; let _: &Vec<(u32,f64,)> = _3; } }
}

pub fn charts_against_quorum_Measured() {
    match crate::any::<labctl_report::charts::against_quorum::Measured>() { labctl_report::charts::against_quorum::Measured { quorum: _0, value: _1, interval: _2 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &Option<labctl_report::charts::against_quorum::Whiskers> = _2; } }
}

pub fn charts_small_multiples_Multiples() {
    match crate::any::<labctl_report::charts::small_multiples::Multiples>() { labctl_report::charts::small_multiples::Multiples { axis: _0, one_scale: _1, panels: _2 } => { let _: &&'static str = _0; let _: &bool = _1; let _: &Vec<labctl_report::charts::small_multiples::Panel> = _2; } }
    let _: fn(&'static labctl_report::charts::small_multiples::Multiples, Option<(&'static str,&'static str,)>) -> labctl_report::charts::Scene = labctl_report::charts::small_multiples::Multiples::scene;
}

pub fn charts_small_multiples_Panel() {
    match crate::any::<labctl_report::charts::small_multiples::Panel>() { labctl_report::charts::small_multiples::Panel { title: _0, series: _1 } => { let _: &String = _0; let _: &Vec<labctl_report::charts::against_quorum::Line> = _1; } }
}

pub fn charts_variables() {
    let _: fn() -> (String,String,) = labctl_report::charts::variables;
}

/// [`labctl_report::document::Block::paragraph`]
pub fn document_Block() {
    match crate::any::<labctl_report::document::Block>() { labctl_report::document::Block::Heading { id: _0, text: _1 } => { let _: &Option<&'static str> = _0; let _: &String = _1; } labctl_report::document::Block::Paragraph { text: _0 } => { let _: &String = _0; } labctl_report::document::Block::List { items: _0 } => { let _: &Vec<String> = _0; } labctl_report::document::Block::Code { language: _0, text: _1 } => { let _: &&'static str = _0; let _: &String = _1; } labctl_report::document::Block::Table { 0: _0 } => { let _: &labctl_report::document::Table = _0; } labctl_report::document::Block::Details { summary: _0, table: _1 } => { let _: &String = _0; let _: &labctl_report::document::Table = _1; } labctl_report::document::Block::Figure { 0: _0 } => { let _: &labctl_report::document::Figure = _0; } labctl_report::document::Block::Maps { 0: _0 } => { let _: &labctl_report::document::Maps = _0; } labctl_report::document::Block::Values { tables: _0 } => { let _: &Vec<labctl_report::document::ValueTable> = _0; } }
    let _: fn(Vec<String>) -> Option<labctl_report::document::Block> = labctl_report::document::Block::list;
    let _: fn(&'static str, labctl_report::document::Table) -> Option<labctl_report::document::Block> = labctl_report::document::Block::details;
    let _: fn(&'static labctl_report::document::Block) -> bool = labctl_report::document::Block::is_picture;
    let _: fn(&'static mut labctl_report::document::Block) -> () = labctl_report::document::Block::drop_empty_columns;
}

pub fn document_Column() {
    match crate::any::<labctl_report::document::Column>() { labctl_report::document::Column { name: _0, numeric: _1, theory: _2 } => { let _: &String = _0; let _: &bool = _1; let _: &bool = _2; } }
}

pub fn document_ColumnGroup() {
    match crate::any::<labctl_report::document::ColumnGroup>() { labctl_report::document::ColumnGroup { name: _0, unit: _1, span: _2 } => { let _: &&'static str = _0; let _: &&'static str = _1; let _: &usize = _2; } }
}

pub fn document_Document() {
    match crate::any::<labctl_report::document::Document>() { labctl_report::document::Document { title: _0, author: _1, subtitle: _2, answer: _3, warnings: _4, sections: _5, appendices: _6 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &String = _2; let _: &Vec<String> = _3; let _: &Vec<String> = _4; let _: &Vec<labctl_report::document::Section> = _5; let _: &Vec<labctl_report::document::Section> = _6; } }
}

pub fn document_Figure() {
    match crate::any::<labctl_report::document::Figure>() { labctl_report::document::Figure { id: _0, caption: _1, reading: _2, svg: _3, width: _4, phone_svg: _5, file: _6, table: _7 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &String = _3; let _: &u32 = _4; let _: &Option<String> = _5; let _: &&'static str = _6; let _: &labctl_report::document::Table = _7; } }
}

pub fn document_Link() {
    match crate::any::<labctl_report::document::Link>() { labctl_report::document::Link { text: _0, href: _1 } => { let _: &String = _0; let _: &Option<String> = _1; } }
}

pub fn document_Maps() {
    match crate::any::<labctl_report::document::Maps>() { labctl_report::document::Maps { id: _0, caption: _1, reading: _2, file: _3, letters: _4, quorums: _5 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &&'static str = _3; let _: &Vec<(&'static str,&'static str,)> = _4; let _: &Vec<_> = _5; } }
}

pub fn document_Noted() {
    match crate::any::<labctl_report::document::Noted>() { labctl_report::document::Noted { table: _0, notes: _1 } => { let _: &labctl_report::document::Table = _0; let _: &Vec<String> = _1; } }
    let _: fn(labctl_report::document::Noted) -> _ = labctl_report::document::Noted::into_blocks;
}

pub fn document_Section() {
    match crate::any::<labctl_report::document::Section>() { labctl_report::document::Section { id: _0, heading: _1, blocks: _2 } => { let _: &String = _0; let _: &String = _1; let _: &Vec<labctl_report::document::Block> = _2; } }
}

/// [`labctl_report::document::Table::new`]
/// [`labctl_report::document::Table::text`]
/// [`labctl_report::document::Table::numbers`]
/// [`labctl_report::document::Table::rows`]
pub fn document_Table() {
    match crate::any::<labctl_report::document::Table>() { labctl_report::document::Table { caption: _0, columns: _1, rows: _2, group: _3, notes: _4 } => { let _: &String = _0; let _: &Vec<labctl_report::document::Column> = _1; let _: &Vec<Vec<String>> = _2; let _: &Option<labctl_report::document::ColumnGroup> = _3; let _: &Vec<String> = _4; } }
}

pub fn document_ValueCell() {
    match crate::any::<labctl_report::document::ValueCell>() { labctl_report::document::ValueCell { text: _0, is_divergent: _1 } => { let _: &String = _0; let _: &bool = _1; } }
}

pub fn document_ValueRow() {
    match crate::any::<labctl_report::document::ValueRow>() { labctl_report::document::ValueRow { key: _0, cells: _1 } => { let _: &String = _0; let _: &Vec<labctl_report::document::ValueCell> = _1; } }
}

pub fn document_ValueTable() {
    match crate::any::<labctl_report::document::ValueTable>() { labctl_report::document::ValueTable { caption: _0, nodes: _1, rows: _2 } => { let _: &String = _0; let _: &Vec<labctl_report::document::Link> = _1; let _: &Vec<labctl_report::document::ValueRow> = _2; } }
}

pub fn figures_Figures() {
    let _: fn(&'static mut labctl_report::figures::Figures, labctl_report::figures::Legend, &'static labctl_report::charts::Scene, labctl_report::charts::Scene, labctl_report::document::Table) -> Result<labctl_report::document::Block, labctl_report::ReportError> = labctl_report::figures::Figures::add;
    let _: fn(&'static labctl_report::figures::Figures) -> Result<Vec<(&'static str,Vec<u8>,)>, labctl_report::ReportError> = labctl_report::figures::Figures::draw;
}

pub fn figures_Legend() {
    match crate::any::<labctl_report::figures::Legend>() { labctl_report::figures::Legend { id: _0, file: _1, caption: _2, reading: _3 } => { let _: &String = _0; let _: &&'static str = _1; let _: &String = _2; let _: &String = _3; } }
}

pub fn figures_whiskers() {
    let _: fn(labctl_metrics::Interval) -> Option<labctl_report::charts::against_quorum::Whiskers> = labctl_report::figures::whiskers;
}

pub fn files_write_all() {
    let _: fn(&'static std::path::Path, &'static [(&'static str,&'static [u8],)]) -> Result<(), labctl_report::ReportError> = labctl_report::files::write_all;
}

pub fn files_write_pages() {
    let _: fn(&'static std::path::Path, &'static [(&'static str,&'static [u8],)]) -> Result<Option<std::path::PathBuf>, labctl_report::ReportError> = labctl_report::files::write_pages;
}

pub fn labels_condition() {
    let _: fn(Option<&'static str>) -> String = labctl_report::labels::condition;
}

pub fn labels_verdict() {
    let _: fn(labctl_metrics::Verdict) -> &'static str = labctl_report::labels::verdict;
}

pub fn number_NONE() {
    let _: &'static str = labctl_report::number::NONE;
}

/// [`labctl_report::number::bounds`]
pub fn number_bounds() {
}

pub fn number_capitalized() {
    let _: fn(&'static str) -> String = labctl_report::number::capitalized;
}

pub fn number_compact_ms() {
    let _: fn(f64) -> String = labctl_report::number::compact_ms;
}

pub fn number_count() {
    let _: fn(u64, &'static str) -> String = labctl_report::number::count;
}

pub fn number_fixed() {
    let _: fn(f64, usize) -> String = labctl_report::number::fixed;
}

pub fn number_grouped() {
    let _: fn(u64) -> String = labctl_report::number::grouped;
}

/// [`labctl_report::number::interval`]
pub fn number_interval() {
}

pub fn number_list() {
    let _: fn(&'static [String]) -> String = labctl_report::number::list;
}

/// [`labctl_report::number::list_of_choices`]
pub fn number_list_of_choices() {
}

/// [`labctl_report::number::listed`]
pub fn number_listed() {
}

/// [`labctl_report::number::maybe`]
pub fn number_maybe() {
}

pub fn number_ms() {
    let _: fn(f64) -> String = labctl_report::number::ms;
}

pub fn number_percent() {
    let _: fn(f64) -> String = labctl_report::number::percent;
}

/// [`labctl_report::number::range`]
pub fn number_range() {
}

pub fn number_share() {
    let _: fn(f64) -> String = labctl_report::number::share;
}

pub fn number_short_ms() {
    let _: fn(f64) -> String = labctl_report::number::short_ms;
}

pub fn page_html() {
    let _: fn(&'static labctl_report::document::Document) -> _ = labctl_report::page::html;
}

pub fn page_markdown() {
    let _: fn(&'static labctl_report::document::Document) -> _ = labctl_report::page::markdown;
}

pub fn render() {
    let _: fn(&'static [labctl_core::data::RunData], &'static [(labctl_core::config::ExperimentName,Vec<labctl_core::data::RunData>,)]) -> Result<labctl_report::Rendered, labctl_report::ReportError> = labctl_report::render;
}

pub fn render_analysed() {
    let _: fn(labctl_report::ReportedRuns, labctl_report::Extras<'static>) -> Result<labctl_report::Rendered, labctl_report::ReportError> = labctl_report::render_analysed;
}

pub fn render_with() {
    let _: fn(labctl_report::ReportedRuns, labctl_report::Extras<'static>, &'static labctl_report::Presentation) -> Result<labctl_report::Rendered, labctl_report::ReportError> = labctl_report::render_with;
}

pub fn side_by_side_NamedSystems() {
    let _: fn(&'static labctl_metrics::SideBySide, Vec<String>) -> labctl_report::side_by_side::NamedSystems<'static> = labctl_report::side_by_side::NamedSystems::new;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> &'static [String] = labctl_report::side_by_side::NamedSystems::names;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> Vec<String> = labctl_report::side_by_side::NamedSystems::differences;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> Option<labctl_report::document::Table> = labctl_report::side_by_side::NamedSystems::conditions;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> labctl_report::document::Noted = labctl_report::side_by_side::NamedSystems::overview;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> labctl_report::document::Noted = labctl_report::side_by_side::NamedSystems::latency;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>) -> Option<labctl_report::document::Noted> = labctl_report::side_by_side::NamedSystems::throughput;
    let _: fn(&'static labctl_report::side_by_side::NamedSystems<'static>, Option<(&'static str,&'static str,)>) -> labctl_report::charts::Scene = labctl_report::side_by_side::NamedSystems::figure;
}

pub fn visible_after() {
    let _: fn(Option<&'static labctl_metrics::Visibility>, Option<&'static labctl_metrics::Visibility>, _) -> String = labctl_report::visible_after;
}

pub fn warnings() {
    let _: fn(&'static labctl_report::Report) -> Vec<String> = labctl_report::warnings;
}

pub fn write() {
    let _: fn(&'static [labctl_core::data::RunData], &'static [(labctl_core::config::ExperimentName,Vec<labctl_core::data::RunData>,)], &'static std::path::Path) -> Result<labctl_report::ReportFiles, labctl_report::ReportError> = labctl_report::write;
}
