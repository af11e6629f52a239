//! What an input leaves open, and what a verdict does not claim.

/// A defect in the evidence about one follower. It widens the bounds on the latency.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gap {
    /// The input counts only responses.
    UncountedLoss,
    /// The responses and the requests of a histogram may cover different periods.
    MixedPeriods,
    /// The buckets and the requests are both results of functions, whose ranges may differ.
    UnknownPeriods,
    /// Some requests without a response may still have been in flight.
    InFlight,
    /// The times can include more than a round trip, and only responses are counted.
    ConnectionSetup,
    /// The probes come from several paths, of which at most one is the follower's.
    SeveralPaths,
    /// The probed host may be a router on the way to the follower.
    UnconfirmedHost,
    /// fping does not distinguish a lost probe from a reply after its timeout.
    LateReplies,
    /// A time of 0 may represent a failed probe.
    Zeros,
    /// A range query lacks some steps.
    MissingSteps,
    /// ping counted replies without printing their times.
    UnlistedReplies,
    /// Some writes are timed only by the snapshots of `pg_stat_replication`.
    Snapshots,
    /// The snapshots lack the primary's position or the time.
    UntimedSnapshots,
}

impl Gap {
    /// Whether any number of probes may have been lost, so that no latency has an upper bound.
    pub(crate) fn hides_loss(self) -> bool {
        matches!(self, Self::UncountedLoss | Self::MixedPeriods) || self.may_overstate()
    }

    /// Whether the follower may be faster than every recorded time, so that no latency has a lower bound.
    pub(crate) fn may_overstate(self) -> bool {
        matches!(self, Self::ConnectionSetup | Self::SeveralPaths | Self::UnconfirmedHost)
    }

    /// Whether probes that count as lost may have had a response.
    pub(crate) fn may_overstate_loss(self) -> bool {
        matches!(self, Self::LateReplies | Self::UnknownPeriods)
    }

    pub(crate) fn describe(self, label: &str) -> String {
        match self {
            Self::UncountedLoss => format!("the input does not count the requests to {label}, so its loss is unknown"),
            Self::MixedPeriods => format!(
                "the buckets and the requests of {label} may cover different periods, as when the query applies a function \
                 to only one of them, so its loss is unknown"
            ),
            Self::UnknownPeriods => format!(
                "the result of the query does not show whether requests to {label} were lost, or cover a longer period than \
                 the buckets"
            ),
            Self::InFlight => {
                format!("the histogram gives only bounds, and requests to {label} may have been in flight")
            }
            Self::ConnectionSetup => "etcd's histogram includes connection setup, and does not show loss".to_owned(),
            Self::SeveralPaths => format!("the input combines several series or addresses for {label}"),
            Self::UnconfirmedHost => format!("the mtr route to {label} ends at another name, which may be a router"),
            Self::LateReplies => format!("fping does not show whether its probes to {label} were lost or only late"),
            Self::Zeros => format!("round trips of exactly 0 to {label} may be failed probes"),
            Self::MissingSteps => format!("the range query lacks steps for {label}, whose probes may have failed"),
            Self::UnlistedReplies => format!("ping counted replies from {label} without printing their times"),
            Self::Snapshots => "the snapshots give only bounds for the writes that were in flight".to_owned(),
            Self::UntimedSnapshots => {
                "without the primary's position and the time, the snapshots cannot tell a stall from idleness"
                    .to_owned()
            }
        }
    }
}

/// A restriction that is stated in the verdict, because the verdict claims nothing beyond it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The network may be slower at other times than those of the probes.
    RecordedPeriod,
    /// The latencies are network delays.
    WithoutDisk,
    /// The latencies include the followers' disk flush, but not the leader's.
    WithoutLeaderDisk,
    /// The latencies were measured on a system other than the store in question.
    OtherSystem,
    /// The input does not show whether a replication client is a logical subscriber.
    UnconfirmedStandbys,
}

impl Scope {
    pub(crate) fn is_about_disk(self) -> bool {
        matches!(self, Self::WithoutDisk | Self::WithoutLeaderDisk)
    }

    pub(crate) fn clause(self) -> &'static str {
        match self {
            Self::RecordedPeriod => "for the recorded period only",
            Self::WithoutDisk => "not counting disk and processing time",
            Self::WithoutLeaderDisk => "not counting the leader's disk and processing time",
            Self::OtherSystem => "with the latencies of the system in the saved runs",
            Self::UnconfirmedStandbys => "provided that no listed follower is a logical subscriber",
        }
    }
}
