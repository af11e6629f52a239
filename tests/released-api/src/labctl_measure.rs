// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_measure::{Assessment, Client, Cluster, Configuration, ConnectOptions, Current, Database, Error, MAX_DURATION, MAX_RATE, MEASUREMENT_FILE, Measurement, Policy, Positions, Round, Sampler, Schedule, Standby, Write, database}; };

pub fn Assessment() {
    match crate::any::<labctl_measure::Assessment<'static>>() { labctl_measure::Assessment { measurement: _0, current: _1, advice: _2, .. } => { let _: &&'static labctl_measure::Measurement = _0; let _: &labctl_measure::Current = _1; let _: &labctl_advice::Advice = _2; } }
    let _: fn(&'static labctl_measure::Measurement, &'static labctl_core::config::Expect, &'static [String]) -> Result<labctl_measure::Assessment<'static>, labctl_advice::AdviceError> = labctl_measure::Assessment::new;
    let _: fn(&'static labctl_measure::Measurement, &'static labctl_core::config::Expect, &'static [String], &'static [String]) -> Result<labctl_measure::Assessment<'static>, labctl_advice::AdviceError> = labctl_measure::Assessment::excluding;
    let _: fn(&'static labctl_measure::Measurement, labctl_advice::Question, &'static [String]) -> Result<labctl_measure::Assessment<'static>, labctl_advice::AdviceError> = labctl_measure::Assessment::of_question;
    let _: fn(&'static labctl_measure::Measurement, &'static labctl_core::config::Expect, &'static [String]) -> Result<(), labctl_advice::AdviceError> = labctl_measure::Assessment::check_arguments;
    let _: fn(&'static labctl_measure::Measurement, &'static labctl_core::config::Expect, &'static [String], &'static [String]) -> Result<(), labctl_advice::AdviceError> = labctl_measure::Assessment::check_arguments_excluding;
    let _: fn(&'static labctl_measure::Assessment<'static>) -> String = labctl_measure::Assessment::to_text;
    let _: fn(&'static labctl_measure::Assessment<'static>) -> _ = labctl_measure::Assessment::to_json;
    let _: fn(&'static labctl_measure::Assessment<'static>, &'static std::path::Path) -> Result<(), labctl_report::ReportError> = labctl_measure::Assessment::write_report;
}

/// [`labctl_measure::Client::write`]
/// [`labctl_measure::Client::poll`]
/// [`labctl_measure::Client::poll_applied`]
/// [`labctl_measure::Client::read_cluster`]
pub fn Client() {
}

pub fn Cluster() {
    match crate::any::<labctl_measure::Cluster>() { labctl_measure::Cluster { store: _0, version: _1, address: _2, standbys: _3, excluded: _4, policy: _5, notes: _6, configuration: _7 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &Vec<labctl_measure::Standby> = _3; let _: &Vec<String> = _4; let _: &labctl_measure::Policy = _5; let _: &Vec<String> = _6; let _: &Option<labctl_measure::Configuration> = _7; } }
}

pub fn ConnectOptions() {
    match crate::any::<labctl_measure::ConnectOptions>() { labctl_measure::ConnectOptions { environment: _0, ca_file: _1, wait: _2 } => { let _: &std::collections::BTreeMap<String, String> = _0; let _: &Option<String> = _1; let _: &Option<u32> = _2; } }
}

pub fn Current() {
    match crate::any::<labctl_measure::Current>() { labctl_measure::Current { row: _0, awaited: _1, is_blocked: _2 } => { let _: &labctl_advice::QuorumRow = _0; let _: &Vec<String> = _1; let _: &bool = _2; } }
    let _: fn(&'static labctl_measure::Current) -> Option<labctl_metrics::LimitVerdict> = labctl_measure::Current::verdict;
}

/// [`labctl_measure::Database::address`]
/// [`labctl_measure::Database::statements`]
/// [`labctl_measure::Database::connect`]
pub fn Database() {
}

pub fn Error() {
    match crate::any::<labctl_measure::Error>() { labctl_measure::Error::Invalid { 0: _0 } => { let _: &String = _0; } labctl_measure::Error::Unavailable { 0: _0 } => { let _: &String = _0; } labctl_measure::Error::Interrupted => (), }
}

pub fn MAX_DURATION() {
    let _: std::time::Duration = labctl_measure::MAX_DURATION;
}

pub fn MAX_RATE() {
    let _: u32 = labctl_measure::MAX_RATE;
}

pub fn MEASUREMENT_FILE() {
    let _: &'static str = labctl_measure::MEASUREMENT_FILE;
}

pub fn Measurement() {
    match crate::any::<labctl_measure::Measurement>() { labctl_measure::Measurement { started: _0, cluster: _1, rounds: _2, down: _3, stopped_early: _4, earliest_ms: _5, lagging: _6, afterwards: _7 } => { let _: &String = _0; let _: &labctl_measure::Cluster = _1; let _: &Vec<labctl_measure::Round> = _2; let _: &Vec<String> = _3; let _: &Option<String> = _4; let _: &Vec<Vec<Option<f64>>> = _5; let _: &Vec<String> = _6; let _: &Option<labctl_measure::Cluster> = _7; } }
    let _: fn(&'static labctl_measure::Measurement) -> String = labctl_measure::Measurement::headline;
    let _: fn(&'static labctl_measure::Measurement) -> Result<(), labctl_measure::Error> = labctl_measure::Measurement::require_replica;
    let _: fn(&'static labctl_measure::Measurement) -> labctl_advice::Question = labctl_measure::Measurement::question;
    let _: fn(&'static labctl_measure::Measurement) -> f64 = labctl_measure::Measurement::resolution_ms;
    let _: fn(&'static labctl_measure::Measurement, &'static std::path::Path) -> _ = labctl_measure::Measurement::save;
    let _: fn(&'static std::path::Path) -> Option<std::path::PathBuf> = labctl_measure::Measurement::find;
    let _: fn(&'static std::path::Path) -> Result<labctl_measure::Measurement, labctl_measure::Error> = labctl_measure::Measurement::load;
}

pub fn Policy() {
    match crate::any::<labctl_measure::Policy>() { labctl_measure::Policy { setting: _0, quorum: _1, candidates: _2, by_priority: _3, unmeasured: _4, latency_caveat: _5, prerequisite: _6, warnings: _7 } => { let _: &String = _0; let _: &u32 = _1; let _: &Vec<String> = _2; let _: &bool = _3; let _: &Option<String> = _4; let _: &Option<String> = _5; let _: &Option<[String; 2]> = _6; let _: &Vec<String> = _7; } }
}

pub fn Round() {
    match crate::any::<labctl_measure::Round>() { labctl_measure::Round { local_ms: _0, acknowledged_ms: _1, resolution_ms: _2 } => { let _: &f64 = _0; let _: &Vec<Option<f64>> = _1; let _: &f64 = _2; } }
}

/// [`labctl_measure::Sampler::run`]
pub fn Sampler() {
    let _: fn(&'static _, _) -> Result<labctl_measure::Sampler, labctl_measure::Error> = labctl_measure::Sampler::connect;
    let _: fn(&'static _, _) -> Result<labctl_measure::Sampler, labctl_measure::Error> = labctl_measure::Sampler::open;
    let _: fn(&'static labctl_measure::Sampler) -> &'static labctl_measure::Measurement = labctl_measure::Sampler::measurement;
}

pub fn Schedule() {
    let _: fn(std::time::Duration, u32) -> Result<labctl_measure::Schedule, labctl_measure::Error> = labctl_measure::Schedule::new;
    let _: fn(&'static labctl_measure::Schedule, &'static _) -> String = labctl_measure::Schedule::describe;
}

pub fn Standby() {
    match crate::any::<labctl_measure::Standby>() { labctl_measure::Standby { id: _0, label: _1, name: _2 } => { let _: &String = _0; let _: &String = _1; let _: &Option<String> = _2; } }
}

pub fn Write() {
    match crate::any::<labctl_measure::Write>() { labctl_measure::Write { position: _0, committed_at: _1, acknowledged: _2 } => { let _: &u64 = _0; let _: &_ = _1; let _: &labctl_measure::Positions = _2; } }
}

pub fn database() {
    let _: fn(&'static str, &'static labctl_measure::ConnectOptions) -> Result<Box<_>, labctl_measure::Error> = labctl_measure::database;
}
