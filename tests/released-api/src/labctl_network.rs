// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_network::{clock, delay, limits, poison, proxy, replication, variables}; };
const _: () = { use labctl_network::clock::{Clock, MAX_DURATION, elapsed_us}; };
const _: () = { use labctl_network::delay::{Delays, Distribution, FAMILIES, Family, LinkDelays, LinkPath, MAX_FOLLOWERS, Millis, Number, OrderedDirection, OrderedLink, Parameters, Part, Uniform, named_stream, quantiles_of, seeded_delay_us}; };
const _: () = { use labctl_network::limits::{MARK, met, note}; };
const _: () = { use labctl_network::poison::{ignore_poison}; };
const _: () = { use labctl_network::proxy::{Order, ProxyConfig, WriteSource, mesh, run}; };
const _: () = { use labctl_network::proxy::mesh::{MeshConfig, run}; };
const _: () = { use labctl_network::replication::{CatchUp, LinkOrder, Outcome, ReplicationOrder, Role, StoreDump}; };
const _: () = { use labctl_network::variables::{VariableError, Variables, delay_us}; };

/// [`labctl_network::clock::Clock::simulate`]
/// [`labctl_network::clock::Clock::timeout`]
pub fn clock_Clock() {
    let _: fn() -> labctl_network::clock::Clock = labctl_network::clock::Clock::monotonic;
    let _: fn() -> labctl_network::clock::Clock = labctl_network::clock::Clock::at_zero;
    let _: fn(labctl_network::clock::Clock, u32) -> labctl_network::clock::Clock = labctl_network::clock::Clock::stretched;
    let _: fn(&'static labctl_network::clock::Clock) -> u64 = labctl_network::clock::Clock::now_us;
    let _: fn(&'static labctl_network::clock::Clock, std::time::Duration) -> _ = labctl_network::clock::Clock::sleep;
    let _: fn(&'static labctl_network::clock::Clock, u64) -> _ = labctl_network::clock::Clock::sleep_until_us;
}

pub fn clock_MAX_DURATION() {
    let _: std::time::Duration = labctl_network::clock::MAX_DURATION;
}

pub fn clock_elapsed_us() {
    let _: fn(u64, u64) -> u32 = labctl_network::clock::elapsed_us;
}

pub fn delay_Delays() {
    match crate::any::<labctl_network::delay::Delays>() { labctl_network::delay::Delays { write_us: _0, ack_us: _1 } => { let _: &u32 = _0; let _: &u32 = _1; } }
}

pub fn delay_Distribution() {
    let _: fn(labctl_network::delay::Distribution, labctl_network::delay::Millis) -> labctl_network::delay::Distribution = labctl_network::delay::Distribution::plus;
    let _: fn(&'static labctl_network::delay::Distribution) -> &'static labctl_network::delay::Family = labctl_network::delay::Distribution::family;
    let _: fn(&'static labctl_network::delay::Distribution) -> labctl_network::delay::Millis = labctl_network::delay::Distribution::extra;
    let _: fn(&'static labctl_network::delay::Distribution) -> String = labctl_network::delay::Distribution::in_words;
    let _: fn(&'static labctl_network::delay::Distribution) -> Option<f64> = labctl_network::delay::Distribution::as_constant_ms;
    let _: fn(&'static labctl_network::delay::Distribution) -> Option<(f64,f64,)> = labctl_network::delay::Distribution::as_uniform_ms;
    let _: fn(&'static labctl_network::delay::Distribution) -> Option<f64> = labctl_network::delay::Distribution::upper_bound_ms;
    let _: fn(&'static labctl_network::delay::Distribution) -> bool = labctl_network::delay::Distribution::is_continuous;
    let _: fn(&'static labctl_network::delay::Distribution) -> Vec<f64> = labctl_network::delay::Distribution::corners_ms;
    let _: fn(&'static labctl_network::delay::Distribution, f64) -> f64 = labctl_network::delay::Distribution::cdf;
    let _: fn(&'static labctl_network::delay::Distribution, f64) -> f64 = labctl_network::delay::Distribution::survival;
    let _: fn(&'static labctl_network::delay::Distribution, f64) -> f64 = labctl_network::delay::Distribution::quantile_ms;
    let _: fn(&'static labctl_network::delay::Distribution, f64) -> f64 = labctl_network::delay::Distribution::upper_quantile_ms;
    let _: fn(&'static labctl_network::delay::Distribution, u64) -> u32 = labctl_network::delay::Distribution::pick_us;
}

pub fn delay_Family() {
    match crate::any::<labctl_network::delay::Family>() { labctl_network::delay::Family { name: _0, parameters: _1 } => { let _: &&'static str = _0; let _: &labctl_network::delay::Parameters = _1; } }
    let _: fn(&'static str) -> Result<&'static labctl_network::delay::Family, String> = labctl_network::delay::Family::named;
}

pub fn delay_LinkDelays() {
    match crate::any::<labctl_network::delay::LinkDelays>() { labctl_network::delay::LinkDelays { write: _0, ack: _1 } => { let _: &labctl_network::delay::Distribution = _0; let _: &Option<labctl_network::delay::Distribution> = _1; } }
    let _: fn(&'static labctl_network::delay::LinkDelays, Option<u64>, u64, u16) -> labctl_network::delay::Delays = labctl_network::delay::LinkDelays::draw;
    let _: fn(&'static labctl_network::delay::LinkDelays, Option<u64>, u64, u16) -> std::time::Duration = labctl_network::delay::LinkDelays::draw_for_pass;
}

pub fn delay_LinkPath() {
    match crate::any::<labctl_network::delay::LinkPath>() { labctl_network::delay::LinkPath::Write => (), labctl_network::delay::LinkPath::Ack => (), }
}

pub fn delay_MAX_FOLLOWERS() {
    let _: u16 = labctl_network::delay::MAX_FOLLOWERS;
}

pub fn delay_Millis() {
    let _ = labctl_network::delay::Millis::MIN;
    let _ = labctl_network::delay::Millis::MAX;
    let _ = labctl_network::delay::Millis::ZERO;
    let _: fn(labctl_network::delay::Millis) -> f64 = labctl_network::delay::Millis::get;
    let _: fn(labctl_network::delay::Millis, labctl_network::delay::Millis) -> labctl_network::delay::Millis = labctl_network::delay::Millis::saturating_add;
    let _: fn(labctl_network::delay::Millis) -> u32 = labctl_network::delay::Millis::micros;
    let _: fn(&'static labctl_network::delay::Millis) -> bool = labctl_network::delay::Millis::is_zero;
}

pub fn delay_Number() {
    match crate::any::<labctl_network::delay::Number>() { labctl_network::delay::Number { key: _0, .. } => { let _: &&'static str = _0; } }
    let _: fn(&'static str) -> labctl_network::delay::Number = labctl_network::delay::Number::delay;
    let _: fn(&'static str) -> labctl_network::delay::Number = labctl_network::delay::Number::scale;
    let _: fn(&'static str, &'static str, f64, f64) -> labctl_network::delay::Number = labctl_network::delay::Number::plain;
    let _: fn(&'static labctl_network::delay::Number) -> String = labctl_network::delay::Number::accepted;
    let _: fn(&'static labctl_network::delay::Number, f64) -> Result<f64, String> = labctl_network::delay::Number::check;
}

pub fn delay_OrderedDirection() {
    let _: fn(labctl_network::delay::Distribution, u64, &'static str, std::time::Duration) -> labctl_network::delay::OrderedDirection = labctl_network::delay::OrderedDirection::new;
    let _: fn(&'static labctl_network::delay::Distribution) -> std::time::Duration = labctl_network::delay::OrderedDirection::default_coherence;
    let _: fn(&'static mut labctl_network::delay::OrderedDirection, i64) -> i64 = labctl_network::delay::OrderedDirection::pass;
    let _: fn(&'static mut labctl_network::delay::OrderedDirection) -> () = labctl_network::delay::OrderedDirection::reset;
}

pub fn delay_OrderedLink() {
    match crate::any::<labctl_network::delay::OrderedLink>() { labctl_network::delay::OrderedLink { write: _0, ack: _1 } => { let _: &labctl_network::delay::OrderedDirection = _0; let _: &Option<labctl_network::delay::OrderedDirection> = _1; } }
    let _: fn(&'static labctl_network::delay::LinkDelays, u32, u64, Option<std::time::Duration>) -> labctl_network::delay::OrderedLink = labctl_network::delay::OrderedLink::new;
}

pub fn delay_Parameters() {
    match crate::any::<labctl_network::delay::Parameters>() { labctl_network::delay::Parameters::Numbers { in_words: _0, numbers: _1, new: _2 } => { let _: &&'static str = _0; let _: &&'static [labctl_network::delay::Number] = _1; let _: &_ = _2; } labctl_network::delay::Parameters::Quantiles { 0: _0 } => { let _: &_ = _0; } labctl_network::delay::Parameters::Parts { 0: _0 } => { let _: &_ = _0; } }
}

pub fn delay_Part() {
    let _ = labctl_network::delay::Part::WEIGHT;
    let _: fn(f64, labctl_network::delay::Distribution) -> Result<labctl_network::delay::Part, String> = labctl_network::delay::Part::new;
    let _: fn(&'static labctl_network::delay::Part) -> f64 = labctl_network::delay::Part::weight;
    let _: fn(&'static labctl_network::delay::Part) -> &'static labctl_network::delay::Distribution = labctl_network::delay::Part::distribution;
}

pub fn delay_Uniform() {
    let _: fn(labctl_network::delay::Millis, labctl_network::delay::Millis) -> Result<labctl_network::delay::Uniform, String> = labctl_network::delay::Uniform::new;
    let _: fn(u32, u32) -> Option<labctl_network::delay::Uniform> = labctl_network::delay::Uniform::from_us;
}

pub fn delay_named_stream() {
    let _: fn(u64, &'static str) -> _ = labctl_network::delay::named_stream;
}

pub fn delay_quantiles_of() {
    let _: fn(Vec<labctl_network::delay::Millis>) -> Result<Vec<labctl_network::delay::Millis>, String> = labctl_network::delay::quantiles_of;
}

pub fn delay_seeded_delay_us() {
    let _: fn(u64, u64, u32, labctl_network::delay::LinkPath, &'static labctl_network::delay::Distribution) -> u32 = labctl_network::delay::seeded_delay_us;
}

pub fn limits_MARK() {
    let _: &'static str = labctl_network::limits::MARK;
}

pub fn limits_met() {
    let _: fn() -> Option<&'static str> = labctl_network::limits::met;
}

pub fn limits_note() {
    let _: fn(&'static str, &'static _) -> () = labctl_network::limits::note;
}

/// [`labctl_network::poison::ignore_poison`]
pub fn poison_ignore_poison() {
}

/// [`labctl_network::proxy::Order::send`]
/// [`labctl_network::proxy::Order::send_to_mesh`]
pub fn proxy_Order() {
    match crate::any::<labctl_network::proxy::Order>() { labctl_network::proxy::Order::Pass => (), labctl_network::proxy::Order::Slow { added_ms: _0 } => { let _: &u32 = _0; } labctl_network::proxy::Order::Cut => (), labctl_network::proxy::Order::Mute => (), labctl_network::proxy::Order::Epoch => (), labctl_network::proxy::Order::Drop => (), }
}

/// [`labctl_network::proxy::ProxyConfig::from_vars`]
pub fn proxy_ProxyConfig() {
    match crate::any::<labctl_network::proxy::ProxyConfig>() { labctl_network::proxy::ProxyConfig { name: _0, to: _1, writes_from: _2, write_delay: _3, ack_delay: _4, seed: _5, coherence: _6 } => { let _: &String = _0; let _: &String = _1; let _: &labctl_network::proxy::WriteSource = _2; let _: &Option<labctl_network::delay::Distribution> = _3; let _: &Option<labctl_network::delay::Distribution> = _4; let _: &Option<u64> = _5; let _: &Option<std::time::Duration> = _6; } }
}

pub fn proxy_WriteSource() {
    match crate::any::<labctl_network::proxy::WriteSource>() { labctl_network::proxy::WriteSource::Dialer => (), labctl_network::proxy::WriteSource::Target => (), }
}

/// [`labctl_network::proxy::mesh::MeshConfig::from_vars`]
pub fn proxy_mesh_MeshConfig() {
}

/// [`labctl_network::proxy::mesh::run`]
pub fn proxy_mesh_run() {
}

/// [`labctl_network::proxy::run`]
pub fn proxy_run() {
}

pub fn replication_CatchUp() {
    match crate::any::<labctl_network::replication::CatchUp>() { labctl_network::replication::CatchUp::Off => (), labctl_network::replication::CatchUp::Snapshot => (), }
    let _ = labctl_network::replication::CatchUp::ALL;
    let _: fn(labctl_network::replication::CatchUp) -> &'static str = labctl_network::replication::CatchUp::name;
}

pub fn replication_LinkOrder() {
    match crate::any::<labctl_network::replication::LinkOrder>() { labctl_network::replication::LinkOrder::Independent => (), labctl_network::replication::LinkOrder::Ordered => (), }
    let _ = labctl_network::replication::LinkOrder::ALL;
    let _: fn(labctl_network::replication::LinkOrder) -> &'static str = labctl_network::replication::LinkOrder::name;
}

pub fn replication_Outcome() {
    match crate::any::<labctl_network::replication::Outcome>() { labctl_network::replication::Outcome::Acked => (), labctl_network::replication::Outcome::Timeout => (), labctl_network::replication::Outcome::Failed => (), labctl_network::replication::Outcome::Pending => (), }
}

pub fn replication_ReplicationOrder() {
    match crate::any::<labctl_network::replication::ReplicationOrder>() { labctl_network::replication::ReplicationOrder::Arrival => (), labctl_network::replication::ReplicationOrder::Version => (), }
    let _ = labctl_network::replication::ReplicationOrder::ALL;
    let _: fn(labctl_network::replication::ReplicationOrder) -> &'static str = labctl_network::replication::ReplicationOrder::name;
}

pub fn replication_Role() {
    match crate::any::<labctl_network::replication::Role>() { labctl_network::replication::Role::Leader => (), labctl_network::replication::Role::Follower => (), }
    let _ = labctl_network::replication::Role::ALL;
    let _: fn(labctl_network::replication::Role) -> &'static str = labctl_network::replication::Role::name;
}

pub fn replication_StoreDump() {
    match crate::any::<labctl_network::replication::StoreDump>() { labctl_network::replication::StoreDump { node: _0, role: _1, store: _2, versions: _3 } => { let _: &String = _0; let _: &labctl_network::replication::Role = _1; let _: &std::collections::BTreeMap<String, String> = _2; let _: &std::collections::BTreeMap<String, u64> = _3; } }
}

pub fn variables_VariableError() {
    match crate::any::<labctl_network::variables::VariableError>() { labctl_network::variables::VariableError { 0: _0 } => { let _: &String = _0; } }
    let _: fn(&'static str, &'static str) -> labctl_network::variables::VariableError = labctl_network::variables::VariableError::missing;
    let _: fn(&'static str, &'static str, &'static str) -> labctl_network::variables::VariableError = labctl_network::variables::VariableError::unexpected;
    let _: fn(&'static str, &'static str, &'static str) -> labctl_network::variables::VariableError = labctl_network::variables::VariableError::delay;
}

/// [`labctl_network::variables::Variables::get`]
/// [`labctl_network::variables::Variables::parsed`]
pub fn variables_Variables() {
    match crate::any::<labctl_network::variables::Variables<'static>>() { labctl_network::variables::Variables { 0: _0 } => { let _: &&'static _ = _0; } }
    let _: fn(&'static labctl_network::variables::Variables<'static>, &'static str) -> Option<String> = labctl_network::variables::Variables::text;
    let _: fn(&'static labctl_network::variables::Variables<'static>, &'static str) -> Result<Option<_>, labctl_network::variables::VariableError> = labctl_network::variables::Variables::address;
    let _: fn(&'static labctl_network::variables::Variables<'static>, &'static str) -> Result<Option<std::time::Duration>, labctl_network::variables::VariableError> = labctl_network::variables::Variables::timeout;
    let _: fn(&'static labctl_network::variables::Variables<'static>) -> Result<Option<u64>, labctl_network::variables::VariableError> = labctl_network::variables::Variables::delay_seed;
    let _: fn(&'static labctl_network::variables::Variables<'static>) -> Result<Option<std::time::Duration>, labctl_network::variables::VariableError> = labctl_network::variables::Variables::coherence;
    let _: fn(&'static labctl_network::variables::Variables<'static>, &'static str) -> Result<Option<labctl_network::delay::Distribution>, labctl_network::variables::VariableError> = labctl_network::variables::Variables::distribution;
}

pub fn variables_delay_us() {
    let _: fn(&'static str) -> Option<u32> = labctl_network::variables::delay_us;
}
