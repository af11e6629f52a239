// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_advice::{Advice, AdviceError, Basis, Delay, Estimate, FollowerRow, MAX_FOLLOWERS, MeasuredRun, Probe, Question, QuorumRow, Replica, Summary, WriteLatency, advise, conditions, evaluate, experiment_toml, round_trips, sources}; };
const _: () = { use labctl_advice::round_trips::{MeasuredHost, RoundTimes, RoundTrips, RoundTripsProblem, read_round_trips, region_round_trips}; };
const _: () = { use labctl_advice::sources::{ProbeFile, from_delays, from_experiment, from_probe_files, from_regions, from_runs}; };

pub fn Advice() {
    match crate::any::<labctl_advice::Advice>() { labctl_advice::Advice { quorum: _0, rows: _1, is_measured: _2, followers: _3, store: _4, instructions: _5, conditions: _6, notes: _7, .. } => { let _: &Option<u32> = _0; let _: &Vec<labctl_advice::QuorumRow> = _1; let _: &bool = _2; let _: &Vec<labctl_advice::FollowerRow> = _3; let _: &Option<&'static labctl_core::model::store::StoreModel> = _4; let _: &Option<labctl_core::model::store::Instructions> = _5; let _: &Vec<String> = _6; let _: &Vec<String> = _7; } }
    let _: fn(&'static labctl_advice::Advice) -> _ = labctl_advice::Advice::to_json;
    let _: fn(&'static labctl_advice::Advice) -> labctl_report::charts::Scene = labctl_advice::Advice::plot;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::quorum_table;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::follower_table;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::to_text;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::sentence;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::recommendation;
    let _: fn(&'static labctl_advice::Advice) -> Vec<String> = labctl_advice::Advice::explanations;
    let _: fn(&'static labctl_advice::Advice) -> String = labctl_advice::Advice::steps;
    let _: fn(&'static labctl_advice::Advice) -> Option<labctl_metrics::QuorumChoice> = labctl_advice::Advice::choice;
    let _: fn(&'static labctl_advice::Advice) -> Option<&'static str> = labctl_advice::Advice::setting;
}

/// [`labctl_advice::AdviceError::new`]
pub fn AdviceError() {
}

pub fn Basis() {
    match crate::any::<labctl_advice::Basis>() { labctl_advice::Basis::RoundTrips => (), labctl_advice::Basis::Model { 0: _0 } => { let _: &Box<labctl_core::config::Experiment> = _0; } labctl_advice::Basis::Runs { 0: _0 } => { let _: &Vec<labctl_advice::MeasuredRun> = _0; } }
}

/// [`labctl_advice::Delay::from_rounds`]
pub fn Delay() {
    match crate::any::<labctl_advice::Delay>() { labctl_advice::Delay::Probes { 0: _0 } => { let _: &Vec<labctl_advice::Probe> = _0; } labctl_advice::Delay::Summary { 0: _0 } => { let _: &labctl_advice::Summary = _0; } labctl_advice::Delay::Link { 0: _0 } => { let _: &labctl_network::delay::LinkDelays = _0; } }
    let _: fn(&'static labctl_advice::Delay) -> Option<u64> = labctl_advice::Delay::samples;
    let _: fn(&'static labctl_advice::Delay) -> Option<u64> = labctl_advice::Delay::lost;
    let _: fn(&'static mut labctl_advice::Delay, labctl_network::delay::Millis) -> () = labctl_advice::Delay::lengthen;
}

pub fn Estimate() {
    match crate::any::<labctl_advice::Estimate>() { labctl_advice::Estimate { ms: _0, lower_ms: _1, upper_ms: _2, uncertainty: _3 } => { let _: &Option<f64> = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &Option<String> = _3; } }
    let _: fn(&'static labctl_advice::Estimate) -> Option<f64> = labctl_advice::Estimate::finite_ms;
}

pub fn FollowerRow() {
    match crate::any::<labctl_advice::FollowerRow>() { labctl_advice::FollowerRow { label: _0, server_name: _1, zone: _2, samples: _3, lost: _4, median: _5, in_quorum: _6 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &Option<String> = _2; let _: &Option<u64> = _3; let _: &Option<u64> = _4; let _: &labctl_advice::Estimate = _5; let _: &bool = _6; } }
}

pub fn MAX_FOLLOWERS() {
    let _: usize = labctl_advice::MAX_FOLLOWERS;
}

pub fn MeasuredRun() {
    let _: fn(&'static labctl_core::data::RunData) -> labctl_advice::MeasuredRun = labctl_advice::MeasuredRun::new;
}

pub fn Probe() {
    match crate::any::<labctl_advice::Probe>() { labctl_advice::Probe { round: _0, ms: _1 } => { let _: &usize = _0; let _: &Option<f64> = _1; } }
}

pub fn Question() {
    match crate::any::<labctl_advice::Question>() { labctl_advice::Question { replicas: _0, leader_zone: _1, limits: _2, store: _3, basis: _4, reorders: _5, stalled: _6, earliest: _7, has_manager: _8, includes_disk: _9, warnings: _10, notes: _11 } => { let _: &Vec<labctl_advice::Replica> = _0; let _: &Option<String> = _1; let _: &labctl_core::config::Expect = _2; let _: &Option<&'static labctl_core::model::store::StoreModel> = _3; let _: &labctl_advice::Basis = _4; let _: &bool = _5; let _: &Vec<String> = _6; let _: &Vec<labctl_advice::Replica> = _7; let _: &bool = _8; let _: &bool = _9; let _: &Vec<String> = _10; let _: &Vec<String> = _11; } }
    let _: fn(&'static mut labctl_advice::Question, labctl_network::delay::Millis) -> Result<(), labctl_advice::AdviceError> = labctl_advice::Question::add_work;
    let _: fn(&'static mut labctl_advice::Question, &'static [String]) -> Result<(), labctl_advice::AdviceError> = labctl_advice::Question::assign_zones;
    let _: fn(&'static mut labctl_advice::Question, &'static [String]) -> Result<(), labctl_advice::AdviceError> = labctl_advice::Question::assign_names;
    let _: fn(&'static labctl_advice::Question) -> Result<(), labctl_advice::AdviceError> = labctl_advice::Question::check_feasible;
    let _: fn(&'static labctl_advice::Question) -> Vec<&'static labctl_advice::Replica> = labctl_advice::Question::voters;
}

pub fn QuorumRow() {
    match crate::any::<labctl_advice::QuorumRow>() { labctl_advice::QuorumRow { quorum: _0, followers: _1, latency: _2, nearest_down: _3, failures_without_loss: _4, follower_failures_tolerated: _5, measured_loss: _6, limits: _7 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &labctl_advice::WriteLatency = _2; let _: &Option<labctl_advice::WriteLatency> = _3; let _: &Option<u32> = _4; let _: &u32 = _5; let _: &Option<u64> = _6; let _: &Vec<labctl_metrics::JudgedLimit> = _7; } }
    let _: fn(&'static labctl_advice::QuorumRow) -> bool = labctl_advice::QuorumRow::meets_limits;
    let _: fn(&'static labctl_advice::QuorumRow) -> _ = labctl_advice::QuorumRow::to_json;
}

/// [`labctl_advice::Replica::new`]
pub fn Replica() {
    match crate::any::<labctl_advice::Replica>() { labctl_advice::Replica { label: _0, server_name: _1, zone: _2, delay: _3 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &Option<String> = _2; let _: &labctl_advice::Delay = _3; } }
}

pub fn Summary() {
    match crate::any::<labctl_advice::Summary>() { labctl_advice::Summary { quantiles: _0, samples: _1, lost: _2 } => { let _: &Vec<(f64,f64,)> = _0; let _: &Option<u64> = _1; let _: &u64 = _2; } }
}

pub fn WriteLatency() {
    match crate::any::<labctl_advice::WriteLatency>() { labctl_advice::WriteLatency { median: _0, p99: _1 } => { let _: &labctl_advice::Estimate = _0; let _: &labctl_advice::Estimate = _1; } }
}

pub fn advise() {
    let _: fn(&'static labctl_advice::Question) -> Result<labctl_advice::Advice, labctl_advice::AdviceError> = labctl_advice::advise;
}

pub fn conditions() {
    let _: fn(&'static labctl_advice::Question, &'static [&'static labctl_advice::Replica], &'static labctl_advice::QuorumRow) -> Vec<String> = labctl_advice::conditions;
}

pub fn evaluate() {
    let _: fn(&'static labctl_advice::Question, &'static [&'static labctl_advice::Replica], u32) -> labctl_advice::QuorumRow = labctl_advice::evaluate;
}

pub fn experiment_toml() {
    let _: fn(&'static labctl_advice::Question, &'static labctl_advice::Advice) -> Result<String, labctl_advice::AdviceError> = labctl_advice::experiment_toml;
}

pub fn round_trips_MeasuredHost() {
    match crate::any::<labctl_advice::round_trips::MeasuredHost>() { labctl_advice::round_trips::MeasuredHost { name: _0, answered: _1, lost: _2, has_counts: _3, times: _4, has_disk: _5 } => { let _: &String = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &bool = _3; let _: &labctl_advice::round_trips::RoundTimes = _4; let _: &bool = _5; } }
}

pub fn round_trips_RoundTimes() {
    match crate::any::<labctl_advice::round_trips::RoundTimes>() { labctl_advice::round_trips::RoundTimes::Each { 0: _0 } => { let _: &Vec<f64> = _0; } labctl_advice::round_trips::RoundTimes::Quantiles { 0: _0 } => { let _: &Vec<(f64,f64,)> = _0; } }
}

pub fn round_trips_RoundTrips() {
    match crate::any::<labctl_advice::round_trips::RoundTrips>() { labctl_advice::round_trips::RoundTrips { form: _0, notes: _1, hosts: _2 } => { let _: &&'static str = _0; let _: &Vec<String> = _1; let _: &Vec<labctl_advice::round_trips::MeasuredHost> = _2; } }
}

pub fn round_trips_RoundTripsProblem() {
    match crate::any::<labctl_advice::round_trips::RoundTripsProblem>() { labctl_advice::round_trips::RoundTripsProblem { line: _0, message: _1 } => { let _: &usize = _0; let _: &String = _1; } }
}

pub fn round_trips_read_round_trips() {
    let _: fn(&'static [u8], &'static str) -> Result<labctl_advice::round_trips::RoundTrips, labctl_advice::round_trips::RoundTripsProblem> = labctl_advice::round_trips::read_round_trips;
}

pub fn round_trips_region_round_trips() {
    let _: fn(&'static str, &'static str) -> Result<Vec<(f64,f64,)>, String> = labctl_advice::round_trips::region_round_trips;
}

pub fn sources_ProbeFile() {
    match crate::any::<labctl_advice::sources::ProbeFile>() { labctl_advice::sources::ProbeFile { name: _0, content: _1 } => { let _: &String = _0; let _: &Vec<u8> = _1; } }
    let _: fn(&'static std::path::Path) -> _ = labctl_advice::sources::ProbeFile::read;
}

pub fn sources_from_delays() {
    let _: fn(&'static [labctl_network::delay::Distribution], Option<labctl_core::model::Followers>) -> Result<labctl_advice::Question, labctl_advice::AdviceError> = labctl_advice::sources::from_delays;
}

pub fn sources_from_experiment() {
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_advice::Question = labctl_advice::sources::from_experiment;
}

pub fn sources_from_probe_files() {
    let _: fn(&'static [labctl_advice::sources::ProbeFile], &'static [String], Option<&'static str>) -> Result<labctl_advice::Question, labctl_advice::AdviceError> = labctl_advice::sources::from_probe_files;
}

pub fn sources_from_regions() {
    let _: fn(&'static [String]) -> Result<labctl_advice::Question, labctl_advice::AdviceError> = labctl_advice::sources::from_regions;
}

pub fn sources_from_runs() {
    let _: fn(&'static labctl_core::config::Experiment, Vec<labctl_advice::MeasuredRun>) -> labctl_advice::Question = labctl_advice::sources::from_runs;
}
