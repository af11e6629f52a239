//! The error of a write that misses its quorum.

/// Why a write's quorum was missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumFailure {
    /// Too few replications are still pending to reach the quorum.
    Unreachable,
    /// The request timed out.
    Timeout,
}

/// A write that did not reach its quorum. The write stays applied on the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write {version} has {acks} of {required} acknowledgements, {}", match .failure {
    QuorumFailure::Unreachable => "and too few followers remain to reach the quorum",
    QuorumFailure::Timeout => "and the request timed out",
})]
pub struct QuorumError {
    /// The cause of the failure.
    pub failure: QuorumFailure,
    /// Acknowledgements so far.
    pub acks: u32,
    /// Acknowledgements needed.
    pub required: u32,
    /// The write's version.
    pub version: u64,
}
