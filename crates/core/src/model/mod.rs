//! The domain model: node names, quorums, write IDs, versions, times, ordering and delays. This module performs no I/O.
//!
//! Delay and ordering types are defined in `labnode`, whose nodes apply them. They are re-exported here so that only
//! the labnode adapter and the simulator need to refer to that crate.

mod accepted;
mod action;
mod clock;
mod columns;
mod fingerprint;
mod hosting;
mod key;
mod names;
mod node_id;
mod node_spec;
mod node_version;
mod numbers;
mod packed;
mod project;
mod replication;
mod row_index;
#[cfg(feature = "schema")]
pub mod schema;
mod shard;
pub mod store;
mod system;
mod text;
mod time;
mod time_text;
mod trace;
mod zones;

pub(crate) use accepted::ranged_number;
pub use accepted::{Accepted, either, one_of};
pub use accepted::{accepts, ranged_integer, refusal};
pub use action::NodeAction;
pub use clock::{ClockExchange, ClockFacts, NodeClock};
pub(crate) use columns::{Columns, Plain, csv_row};
pub use fingerprint::{Fingerprint, file_list};
pub use hosting::{BackendFacts, ContainerSpec, Hosting, ImageSource, ImageSpec, ProjectSpec, RunsAs, VIRTUAL_TIME};
pub use key::{Key, Keys};
pub use labctl_network::poison::ignore_poison;
pub use names::{ExperimentName, SystemName};
pub use node_id::NodeId;
pub use node_spec::{
    Endpoints, Lifecycle, LocalImage, NodeProgram, NodeSpec, NodeUser, Readiness, RunAs, SetupStep, StopRequest,
    StopSignal, Storage,
};
pub use node_version::{NewFiles, NodeVersion, Revisions};
pub use numbers::{Followers, Quorum, ReadQuorum, Version, WriteId};
pub use packed::pack_fields;
pub use packed::{Pack, Packed};
pub use project::Project;
pub use replication::uniform_between;
pub use replication::{
    CatchUp, Delays, Distribution, FAMILIES, Family, LinkDelays, LinkOrder, Millis, Number, OrderedDirection,
    OrderedLink, Parameters, Part, ProxyOrder, ReadOutcome, ReplicationOrder, ReplicationOutcome, Role, SmolStr,
    StoreDump, Uniform, WriteOutcome, as_uniform_ms, measured_distribution, named_stream, uniform_ms,
};
pub use row_index::RowIndex;
pub use shard::Shard;
pub use store::{STORES, Store};
pub use system::yes;
pub use system::{
    Capabilities, Dialer, FailoverFacts, FailoverKind, QuorumControl, RestartState, Settling, SystemFacts,
};
pub use text::{Place, Text};
pub use time::{Micros, TIME_LIMIT, TimeSpan};
pub use time_text::parse_time;
pub use trace::{ArrivalRow, ReplicationRow};
pub use zones::Zones;

/// SHA-256 in hexadecimal.
pub fn sha256(bytes: &[u8]) -> String {
    use sha2::Digest as _;
    sha2::Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn sha256_has_its_known_value() {
        assert_eq!(super::sha256(b"abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    }
}
