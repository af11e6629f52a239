// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_grading::{Assignment, Bench, BrokenRule, CHECKS, Candidate, Check, CheckReport, CheckVerdict, CheckedQuorum, Class, ClassOptions, Grade, GradeFiles, Grader, IntegrationRun, Issue, MarkedNodes, NodeControl, NodePower, NodeReport, NodeVerdict, OUTPUTS, OutputFile, OutputFormat, Roster, TestCluster, not_judged, read_reports}; };

pub fn Assignment() {
    match crate::any::<labctl_grading::Assignment<'static>>() { labctl_grading::Assignment { config: _0, config_path: _1, label: _2, name: _3, experiment: _4, backend: _5 } => { let _: &&'static labctl_core::config::Config = _0; let _: &&'static std::path::Path = _1; let _: &&'static str = _2; let _: &labctl_core::config::ExperimentName = _3; let _: &labctl_core::config::Experiment = _4; let _: &Option<labctl_core::config::BackendChoice> = _5; } }
    let _: fn(&'static labctl_grading::Assignment<'static>, Option<&'static std::path::Path>, Option<&'static str>) -> _ = labctl_grading::Assignment::candidate;
}

pub fn BrokenRule() {
    match crate::any::<labctl_grading::BrokenRule>() { labctl_grading::BrokenRule { sent: _0, got: _1, rule: _2, usually: _3 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &Option<String> = _3; } }
}

pub fn CHECKS() {
    let _: &'static [labctl_grading::Check] = labctl_grading::CHECKS;
}

pub fn Check() {
    match crate::any::<labctl_grading::Check>() { labctl_grading::Check { name: _0, title: _1, is_required: _2, at: _3, .. } => { let _: &labctl_core::config::CheckName = _0; let _: &&'static str = _1; let _: &bool = _2; let _: &labctl_grading::CheckedQuorum = _3; } }
    let _: fn(&'static labctl_grading::Check, labctl_grading::CheckVerdict) -> labctl_grading::CheckReport = labctl_grading::Check::report;
    let _: fn(&'static labctl_grading::Check, u32) -> Vec<labctl_core::model::Quorum> = labctl_grading::Check::quorums;
    let _: fn(&'static labctl_grading::Check, &'static labctl_grading::TestCluster<'static>) -> _ = labctl_grading::Check::judge;
}

pub fn CheckReport() {
    match crate::any::<labctl_grading::CheckReport>() { labctl_grading::CheckReport { check: _0, title: _1, is_required: _2, verdict: _3, seeds: _4, failed_seeds: _5, seconds: _6 } => { let _: &labctl_core::config::CheckName = _0; let _: &String = _1; let _: &bool = _2; let _: &labctl_grading::CheckVerdict = _3; let _: &Vec<u64> = _4; let _: &Vec<u64> = _5; let _: &f64 = _6; } }
    let _: fn(&'static labctl_grading::CheckReport) -> Option<&'static labctl_grading::BrokenRule> = labctl_grading::CheckReport::failure;
    let _: fn(&'static mut labctl_grading::CheckReport, u64, labctl_grading::CheckVerdict, std::time::Duration) -> () = labctl_grading::CheckReport::add;
    let _: fn(&'static labctl_grading::CheckReport) -> bool = labctl_grading::CheckReport::applies;
    let _: fn(&'static mut labctl_grading::CheckReport) -> () = labctl_grading::CheckReport::settle;
    let _: fn(&'static labctl_grading::CheckReport, &'static str) -> Vec<String> = labctl_grading::CheckReport::lines;
    let _: fn(&'static labctl_grading::CheckReport) -> String = labctl_grading::CheckReport::times;
}

/// [`labctl_grading::CheckVerdict::fails`]
/// [`labctl_grading::CheckVerdict::not_judged`]
/// [`labctl_grading::CheckVerdict::does_not_apply`]
pub fn CheckVerdict() {
    match crate::any::<labctl_grading::CheckVerdict>() { labctl_grading::CheckVerdict::Passes => (), labctl_grading::CheckVerdict::Fails { 0: _0 } => { let _: &labctl_grading::BrokenRule = _0; } labctl_grading::CheckVerdict::NotJudged { why: _0 } => { let _: &String = _0; } labctl_grading::CheckVerdict::DoesNotApply { why: _0 } => { let _: &String = _0; } }
    let _: fn(&'static labctl_grading::CheckVerdict) -> &'static str = labctl_grading::CheckVerdict::word;
}

pub fn CheckedQuorum() {
    match crate::any::<labctl_grading::CheckedQuorum>() { labctl_grading::CheckedQuorum::One => (), labctl_grading::CheckedQuorum::AllButOne => (), labctl_grading::CheckedQuorum::All => (), labctl_grading::CheckedQuorum::TooMany => (), }
    let _: fn(labctl_grading::CheckedQuorum, u32) -> Option<labctl_core::model::Quorum> = labctl_grading::CheckedQuorum::of;
}

pub fn Class() {
    match crate::any::<labctl_grading::Class<'static>>() { labctl_grading::Class { assignment: _0, grader: _1, mapping: _2 } => { let _: &&'static labctl_grading::Assignment<'static> = _0; let _: &&'static labctl_grading::Grader<'static> = _1; let _: &Option<&'static str> = _2; } }
    let _: fn(&'static labctl_grading::Class<'static>, labctl_grading::Roster, Vec<labctl_grading::NodeReport>, &'static _) -> _ = labctl_grading::Class::grade;
    let _: fn(&'static labctl_grading::Class<'static>, labctl_grading::Roster, Vec<labctl_grading::Grade>, labctl_grading::ClassOptions, &'static mut _) -> _ = labctl_grading::Class::update;
}

pub fn ClassOptions() {
    match crate::any::<labctl_grading::ClassOptions>() { labctl_grading::ClassOptions { resume: _0, jobs: _1 } => { let _: &bool = _0; let _: &Option<_> = _1; } }
}

pub fn Grade() {
    match crate::any::<labctl_grading::Grade>() { labctl_grading::Grade { report: _0, .. } => { let _: &labctl_grading::NodeReport = _0; } }
    let _: fn(&'static labctl_grading::Grade, &'static labctl_core::config::Marking) -> bool = labctl_grading::Grade::is_final;
    let _: fn(&'static labctl_grading::Grade) -> Vec<String> = labctl_grading::Grade::remarks;
    let _: fn(&'static labctl_grading::Grade, &'static labctl_core::config::Marking) -> String = labctl_grading::Grade::summary;
}

pub fn GradeFiles() {
    let _: fn(&'static [labctl_grading::OutputFile], &'static labctl_core::config::Marking, bool, _) -> _ = labctl_grading::GradeFiles::open;
    let _: fn(&'static mut labctl_grading::GradeFiles<'static>, &'static [labctl_grading::Grade]) -> _ = labctl_grading::GradeFiles::save;
    let _: fn(labctl_grading::GradeFiles<'static>, &'static [labctl_grading::Grade]) -> _ = labctl_grading::GradeFiles::close;
    let _: fn(&'static labctl_grading::GradeFiles<'static>) -> _ = labctl_grading::GradeFiles::archive_all;
}

pub fn Grader() {
    match crate::any::<labctl_grading::Grader<'static>>() { labctl_grading::Grader { only: _0, seed: _1, deadline: _2, notify: _3, cancel: _4 } => { let _: &&'static [labctl_core::config::CheckName] = _0; let _: &u64 = _1; let _: &Option<_> = _2; let _: &_ = _3; let _: &&'static _ = _4; } }
    let _: fn(&'static labctl_grading::Grader<'static>, &'static labctl_grading::Assignment<'static>, Option<&'static std::path::Path>, Option<&'static str>) -> _ = labctl_grading::Grader::grade_submission;
    let _: fn(&'static labctl_grading::Grader<'static>, &'static labctl_grading::Assignment<'static>, &'static std::path::Path) -> _ = labctl_grading::Grader::grade_lab;
    let _: fn(&'static labctl_grading::Grader<'static>, &'static labctl_grading::Candidate) -> _ = labctl_grading::Grader::grade;
}

pub fn IntegrationRun() {
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, &'static _, &'static _) -> Option<labctl_grading::IntegrationRun<'static>> = labctl_grading::IntegrationRun::new;
    let _: fn(labctl_grading::IntegrationRun<'static>) -> _ = labctl_grading::IntegrationRun::run;
}

pub fn Issue() {
    match crate::any::<labctl_grading::Issue<'static>>() { labctl_grading::Issue { cause: _0, consequences: _1 } => { let _: &&'static labctl_grading::CheckReport = _0; let _: &Vec<&'static labctl_grading::CheckReport> = _1; } }
    let _: fn(&'static labctl_grading::Issue<'static>) -> String = labctl_grading::Issue::heading;
    let _: fn(&'static labctl_grading::Issue<'static>) -> Option<String> = labctl_grading::Issue::also_affects;
}

pub fn MarkedNodes() {
    match crate::any::<labctl_grading::MarkedNodes<'static>>() { labctl_grading::MarkedNodes { nodes: _0, marking: _1 } => { let _: &&'static [labctl_grading::NodeReport] = _0; let _: &&'static labctl_core::config::Marking = _1; } }
}

/// [`labctl_grading::NodePower::apply`]
pub fn NodePower() {
}

pub fn NodeReport() {
    match crate::any::<labctl_grading::NodeReport>() { labctl_grading::NodeReport { node: _0, repeat: _1, checks: _2 } => { let _: &String = _0; let _: &String = _1; let _: &Vec<labctl_grading::CheckReport> = _2; } }
    let _: fn(&'static labctl_grading::NodeReport) -> Vec<labctl_grading::Issue<'static>> = labctl_grading::NodeReport::issues;
    let _: fn(&'static labctl_grading::NodeReport, &'static labctl_core::config::Marking) -> String = labctl_grading::NodeReport::score;
    let _: fn(&'static labctl_grading::NodeReport, &'static labctl_core::config::Marking) -> String = labctl_grading::NodeReport::summary;
    let _: fn(&'static labctl_grading::NodeReport, &'static labctl_core::config::Marking) -> bool = labctl_grading::NodeReport::is_complete;
    let _: fn(&'static labctl_grading::NodeReport) -> labctl_grading::NodeVerdict = labctl_grading::NodeReport::verdict;
    let _: fn(&'static labctl_grading::NodeReport) -> (usize,usize,) = labctl_grading::NodeReport::passed;
    let _: fn(&'static labctl_grading::NodeReport, &'static labctl_core::config::Marking) -> (u32,u32,) = labctl_grading::NodeReport::points;
}

pub fn NodeVerdict() {
    match crate::any::<labctl_grading::NodeVerdict>() { labctl_grading::NodeVerdict::Passes => (), labctl_grading::NodeVerdict::Fails => (), labctl_grading::NodeVerdict::NotJudged => (), }
    let _: fn(labctl_grading::NodeVerdict) -> &'static str = labctl_grading::NodeVerdict::word;
}

pub fn OUTPUTS() {
    let _: &'static [labctl_grading::OutputFormat] = labctl_grading::OUTPUTS;
}

pub fn OutputFile() {
    let _: fn(&'static labctl_grading::OutputFile) -> &'static std::path::Path = labctl_grading::OutputFile::path;
    let _: fn(&'static labctl_grading::OutputFile) -> Option<&'static std::path::Path> = labctl_grading::OutputFile::resumable_path;
    let _: fn(&'static labctl_grading::OutputFile, &'static std::path::Path) -> bool = labctl_grading::OutputFile::overwrites;
    let _: fn(&'static labctl_grading::OutputFile, labctl_grading::MarkedNodes<'static>) -> Vec<(std::path::PathBuf,String,)> = labctl_grading::OutputFile::render;
    let _: fn(&'static labctl_grading::OutputFile, &'static [labctl_grading::Grade], &'static labctl_core::config::Marking) -> Vec<(std::path::PathBuf,String,)> = labctl_grading::OutputFile::render_grades;
}

pub fn OutputFormat() {
    match crate::any::<labctl_grading::OutputFormat>() { labctl_grading::OutputFormat { name: _0, write: _1 } => { let _: &&'static str = _0; let _: &_ = _1; } }
}

pub fn Roster() {
    let _: fn(&'static std::path::Path) -> _ = labctl_grading::Roster::read;
}

pub fn TestCluster() {
    match crate::any::<labctl_grading::TestCluster<'static>>() { labctl_grading::TestCluster { session: _0, experiment: _1, quorum: _2, power: _3, clock: _4, acks_unseen: _5, seed: _6, written: _7, has_shown: _8 } => { let _: &&'static _ = _0; let _: &&'static labctl_core::config::Experiment = _1; let _: &labctl_core::model::Quorum = _2; let _: &&'static _ = _3; let _: &labctl_network::clock::Clock = _4; let _: &bool = _5; let _: &u64 = _6; let _: &_ = _7; let _: &_ = _8; } }
}

pub fn not_judged() {
    let _: fn(String, String, &'static str) -> labctl_grading::NodeReport = labctl_grading::not_judged;
}

pub fn read_reports() {
    let _: fn(&'static std::path::Path) -> _ = labctl_grading::read_reports;
}
