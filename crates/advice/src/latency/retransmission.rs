//! The cost of a lost packet on a replication stream.
//!
//! A lost probe is one slow sample, but TCP delivers in order, so a lost packet also delays the writes behind it. With a
//! round trip of 200 ms and 100 writes per second, those are 20 writes. Each of them is acknowledged at the latest after
//! a retransmission timeout and one more round trip, so a limit above that time is not affected.
//!
//! The write rate is only assumed, so this can prevent a pass, but never fails a limit.

use labctl_core::config::Expect;
use labctl_core::model::store::StoreModel;

use super::estimate::WriteLatency;
use super::sampled::Sampled;
use crate::remedy::Remedy;

const WRITES_PER_S: f64 = 100.0;

/// The stores that `labctl measure` supports.
const MEASURED_STORES: [&str; 3] = ["postgres", "redis", "valkey"];

/// The least that Linux adds to the round trip before it retransmits a packet.
const TIMEOUT_MS: f64 = 200.0;

/// Raises an upper bound if the writes behind lost packets may break its limit. `latency` must already allow for the
/// store's round trips per write.
pub(crate) fn allow_for_retransmissions(
    latency: &mut WriteLatency,
    group: &Sampled<'_>,
    quorum: usize,
    limits: &Expect,
    store: Option<&StoreModel>,
) {
    // The times of real commits include their retransmissions.
    if group.replicas.iter().all(|replica| replica.remedy != Remedy::Fping) {
        return;
    }
    let round_trips = f64::from(store.map_or(1, |store| store.max_round_trips));
    for (p, estimate, limit) in [(0.5, &mut latency.median, limits.median_ms), (0.99, &mut latency.p99, limits.p99_ms)]
    {
        let Some(limit) = limit else { continue };
        let unanswered = group.unanswered_share(quorum);
        if unanswered == 0.0 || estimate.upper_ms.is_infinite() {
            continue;
        }
        let round_trip_ms = group.of_sample(quorum, 0.5).upper_ms;
        let delayed_writes = (round_trip_ms * WRITES_PER_S / 1000.0).max(1.0);
        let weighted_ms = round_trips * group.upper_bound_ms(quorum, p, unanswered * (delayed_writes - 1.0));
        let upper_ms = weighted_ms.min((round_trips + 1.0) * round_trip_ms + TIMEOUT_MS);
        if upper_ms > estimate.upper_ms && (estimate.lower_ms..upper_ms).contains(&limit.get()) {
            estimate.upper_ms = upper_ms;
            estimate.uncertainty = Some(reason(delayed_writes, upper_ms, store));
        }
    }
}

fn reason(delayed_writes: f64, passing_ms: f64, store: Option<&StoreModel>) -> String {
    let measurement = match store {
        None => format!("; on PostgreSQL, Redis or Valkey, {} under load", Remedy::Measure),
        Some(store) if MEASURED_STORES.contains(&store.name) => format!("; otherwise, {} under load", Remedy::Measure),
        Some(_) => String::new(),
    };
    format!(
        "probes were lost, and at an assumed {WRITES_PER_S} writes/s, each lost packet delays about {} writes; a limit \
         of {} ms would pass{measurement}",
        delayed_writes.ceil(),
        passing_ms.ceil()
    )
}
