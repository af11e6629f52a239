// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_history::{Analysis, Bar, Columns, Counterexample, Example, Guarantee, GuaranteeResult, History, HistoryBuilder, InputError, InvalidValue, KeyResult, Kind, Limit, Operation, Options, Outcome, TimeUnit, Timeline, check, check_with, jepsen}; };
const _: () = { use labctl_history::jepsen::{is_history, parse, write}; };

pub fn Analysis() {
    match crate::any::<labctl_history::Analysis>() { labctl_history::Analysis { operations: _0, sessions: _1, reads: _2, ignored_reads: _3, unknown_writes: _4, guarantees: _5, keys: _6, suggested_initial: _7 } => { let _: &usize = _0; let _: &usize = _1; let _: &usize = _2; let _: &usize = _3; let _: &usize = _4; let _: &[labctl_history::GuaranteeResult; 4] = _5; let _: &Vec<labctl_history::KeyResult> = _6; let _: &Option<String> = _7; } }
    let _: fn(&'static labctl_history::Analysis, labctl_history::Guarantee) -> &'static labctl_history::GuaranteeResult = labctl_history::Analysis::result;
}

pub fn Bar() {
    match crate::any::<labctl_history::Bar>() { labctl_history::Bar { label: _0, period: _1, span: _2, kind: _3, is_violation: _4 } => { let _: &String = _0; let _: &String = _1; let _: &(f64,f64,) = _2; let _: &labctl_history::Kind = _3; let _: &bool = _4; } }
}

/// [`labctl_history::Columns::parse`]
/// [`labctl_history::Columns::add_row`]
pub fn Columns() {
    let _ = labctl_history::Columns::NAMES;
    let _: fn(&'static [&'static str]) -> bool = labctl_history::Columns::is_header;
    let _: fn(usize, &'static [String]) -> Result<labctl_history::Columns, labctl_history::InputError> = labctl_history::Columns::from_header;
}

pub fn Counterexample() {
    match crate::any::<labctl_history::Counterexample>() { labctl_history::Counterexample { key: _0, time_unit: _1, operations: _2, violating_operation: _3, explanation: _4, possible_values: _5, .. } => { let _: &String = _0; let _: &labctl_history::TimeUnit = _1; let _: &Vec<labctl_history::Operation<String>> = _2; let _: &usize = _3; let _: &Vec<String> = _4; let _: &Vec<Option<String>> = _5; } }
    let _: fn(&'static labctl_history::Counterexample) -> Vec<String> = labctl_history::Counterexample::steps;
}

pub fn Example() {
    match crate::any::<labctl_history::Example>() { labctl_history::Example::Shortest => (), labctl_history::Example::Earliest => (), }
}

pub fn Guarantee() {
    match crate::any::<labctl_history::Guarantee>() { labctl_history::Guarantee::Linearizable => (), labctl_history::Guarantee::NoStaleReads => (), labctl_history::Guarantee::ReadYourWrites => (), labctl_history::Guarantee::MonotonicReads => (), }
    let _ = labctl_history::Guarantee::ALL;
    let _: fn(labctl_history::Guarantee) -> &'static str = labctl_history::Guarantee::noun;
    let _: fn(labctl_history::Guarantee) -> &'static str = labctl_history::Guarantee::name;
}

pub fn GuaranteeResult() {
    match crate::any::<labctl_history::GuaranteeResult>() { labctl_history::GuaranteeResult { guarantee: _0, violations: _1, eligible_reads: _2, counterexample: _3, undecided_keys: _4 } => { let _: &labctl_history::Guarantee = _0; let _: &usize = _1; let _: &usize = _2; let _: &Option<labctl_history::Counterexample> = _3; let _: &usize = _4; } }
    let _: fn(&'static labctl_history::GuaranteeResult) -> bool = labctl_history::GuaranteeResult::is_met;
    let _: fn(&'static labctl_history::GuaranteeResult) -> String = labctl_history::GuaranteeResult::verdict;
}

pub fn History() {
    let _: fn(&'static labctl_history::History) -> _ = labctl_history::History::operations;
    let _: fn(&'static mut labctl_history::History, &'static str) -> Result<(), labctl_history::InvalidValue> = labctl_history::History::set_initial;
    let _: fn(&'static mut labctl_history::History, &'static str) -> bool = labctl_history::History::retain_key;
    let _: fn(&'static labctl_history::History) -> Result<(), labctl_history::InputError> = labctl_history::History::require_unique_values;
}

pub fn HistoryBuilder() {
    let _: fn(labctl_history::TimeUnit) -> labctl_history::HistoryBuilder = labctl_history::HistoryBuilder::new;
    let _: fn(&'static mut labctl_history::HistoryBuilder, labctl_history::Operation<&'static str>) -> Result<(), labctl_history::InputError> = labctl_history::HistoryBuilder::push;
    let _: fn(&'static mut labctl_history::HistoryBuilder, labctl_history::Operation<&'static str>, Option<&'static str>) -> Result<(), labctl_history::InputError> = labctl_history::HistoryBuilder::push_cas;
    let _: fn(labctl_history::HistoryBuilder) -> Result<labctl_history::History, labctl_history::InputError> = labctl_history::HistoryBuilder::finish;
}

pub fn InputError() {
    match crate::any::<labctl_history::InputError>() { labctl_history::InputError { line: _0, message: _1 } => { let _: &usize = _0; let _: &String = _1; } }
}

pub fn KeyResult() {
    match crate::any::<labctl_history::KeyResult>() { labctl_history::KeyResult { key: _0, linearizable: _1, stale_reads: _2, read_your_writes_violations: _3, monotonic_reads_violations: _4, searched: _5, limit: _6 } => { let _: &String = _0; let _: &bool = _1; let _: &usize = _2; let _: &usize = _3; let _: &usize = _4; let _: &bool = _5; let _: &Option<labctl_history::Limit> = _6; } }
    let _: fn(&'static labctl_history::KeyResult) -> bool = labctl_history::KeyResult::is_violated;
}

pub fn Kind() {
    match crate::any::<labctl_history::Kind>() { labctl_history::Kind::Read => (), labctl_history::Kind::Write => (), }
}

pub fn Limit() {
    match crate::any::<labctl_history::Limit>() { labctl_history::Limit::Time => (), labctl_history::Limit::Memory => (), labctl_history::Limit::Concurrency => (), _ => (), }
    let _: fn(labctl_history::Limit) -> &'static str = labctl_history::Limit::noun;
}

pub fn Operation() {
    match crate::any::<labctl_history::Operation<String>>() { labctl_history::Operation { line: _0, session: _1, op: _2, key: _3, value: _4, start: _5, end: _6, outcome: _7 } => { let _: &usize = _0; let _: &_ = _1; let _: &labctl_history::Kind = _2; let _: &_ = _3; let _: &Option<_> = _4; let _: &i64 = _5; let _: &Option<i64> = _6; let _: &labctl_history::Outcome = _7; } }
}

pub fn Options() {
    match crate::any::<labctl_history::Options>() { labctl_history::Options { example: _0, time_limit: _1, memory_limit_bytes: _2, .. } => { let _: &labctl_history::Example = _0; let _: &std::time::Duration = _1; let _: &usize = _2; } }
}

pub fn Outcome() {
    match crate::any::<labctl_history::Outcome>() { labctl_history::Outcome::Ok => (), labctl_history::Outcome::Fail => (), labctl_history::Outcome::Unknown => (), }
}

pub fn TimeUnit() {
    match crate::any::<labctl_history::TimeUnit>() { labctl_history::TimeUnit::Microseconds => (), labctl_history::TimeUnit::Events => (), }
}

pub fn Timeline() {
    match crate::any::<labctl_history::Timeline>() { labctl_history::Timeline { bars: _0, .. } => { let _: &Vec<labctl_history::Bar> = _0; } }
    let _: fn(&'static labctl_history::Counterexample) -> labctl_history::Timeline = labctl_history::Timeline::new;
    let _: fn(&'static labctl_history::Timeline, &'static str) -> String = labctl_history::Timeline::to_svg;
}

pub fn check() {
    let _: fn(&'static labctl_history::History) -> labctl_history::Analysis = labctl_history::check;
}

pub fn check_with() {
    let _: fn(&'static labctl_history::History, labctl_history::Options) -> labctl_history::Analysis = labctl_history::check_with;
}

pub fn jepsen_is_history() {
    let _: fn(&'static str) -> bool = labctl_history::jepsen::is_history;
}

pub fn jepsen_parse() {
    let _: fn(&'static str) -> Result<labctl_history::History, labctl_history::InputError> = labctl_history::jepsen::parse;
}

pub fn jepsen_write() {
    let _: fn(&'static labctl_history::History, &'static mut _) -> _ = labctl_history::jepsen::write;
}
