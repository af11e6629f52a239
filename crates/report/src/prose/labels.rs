//! Labels and short descriptions for systems, workloads and mismatched values.

use labctl_core::config::{Arrivals, KeyOrder, Workload};
use labctl_core::data::ReplicationOutcome;
use labctl_core::model::{Version, WriteId};
use labctl_metrics::{Cause, Cell, CellState, FullQuorumVerdict, Verdict};
use labctl_text::{count, grouped};

use crate::layout::number::ms;

/// Formats a system and its version: `labnode 0.1.0`, or `redis (Redis 7.0.15)` if the version includes a name.
pub(crate) fn system(name: &str, version: &str) -> String {
    match version.chars().next() {
        None => name.to_owned(),
        Some(first) if first.is_ascii_digit() => format!("{name} {version}"),
        Some(_) => format!("{name} ({version})"),
    }
}

/// Formats a JSON value from a manifest, removing quotes and shortening hashes to twelve digits.
pub fn condition(json: Option<&str>) -> String {
    let text = json.map_or("-", |json| json.trim_matches('"'));
    let digits = text.strip_prefix("sha256:").unwrap_or(text);
    let is_hash = digits.len() >= 40 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_hash { digits[..12].to_owned() } else { text.to_owned() }
}

/// Describes a workload's keys, as in `10 keys chosen at random`.
pub(crate) fn keys(workload: &Workload) -> String {
    let keys = count(u64::from(workload.keys.get()), "key");
    match workload.key_order {
        KeyOrder::Rotation => keys,
        KeyOrder::Random => format!("{keys} chosen at random"),
        KeyOrder::Zipf => {
            format!("{keys} chosen from a Zipf distribution (exponent {})", workload.zipf_exponent.unwrap_or_default())
        }
    }
}

/// Describes the arrival process of an open-loop workload.
pub(crate) fn arrivals(workload: &Workload) -> String {
    let rate = grouped(workload.rate_per_s.map_or(0, |rate| u64::from(rate.get())));
    match workload.arrivals.unwrap_or_default() {
        Arrivals::Poisson => {
            format!("writes start at random times (a Poisson process), at an average of {rate} writes/s")
        }
        Arrivals::Constant => format!("writes start at regular intervals, at {rate} writes/s"),
    }
}

/// The legend of the consistency maps.
pub(crate) const LETTERS: [(&str, &str); 6] = [
    ("L", "lagging: the leader's version is still in transit"),
    ("O", "out of order: an older write arrived after a newer one"),
    ("X", "lost: replication of the leader's version timed out or failed"),
    ("E", "erased: the follower had the leader's version and was restarted empty"),
    ("F", "foreign: a value the leader never had"),
    ("?", "unexplained: labctl did not determine the cause"),
];

/// Returns the letter for the cause of a mismatch.
pub(crate) const fn letter(cell: &Cell) -> &'static str {
    match (cell.state, cell.cause) {
        (CellState::Match, _) => "",
        (CellState::Foreign, _) => "F",
        (_, Some(Cause::Lagging { .. })) => "L",
        (_, Some(Cause::Overtaken { .. })) => "O",
        (_, Some(Cause::Lost { .. })) => "X",
        (_, Some(Cause::Erased { .. })) => "E",
        (_, Some(Cause::Unknown) | None) => "?",
    }
}

pub const fn verdict(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Consistent => "consistent",
        Verdict::Inconsistent => "divergent",
        Verdict::Unknown => "unknown",
    }
}

/// The verdict on the hypothesis that W = N by itself guarantees consistency, on both pages.
pub(crate) const fn full_quorum(verdict: FullQuorumVerdict, lacks_counterexample: bool) -> &'static str {
    match verdict {
        FullQuorumVerdict::Luck if lacks_counterexample => "not supported",
        FullQuorumVerdict::Diverged | FullQuorumVerdict::Luck => "refuted",
        FullQuorumVerdict::Guaranteed(_) | FullQuorumVerdict::Presumed(_) => "not supported",
        FullQuorumVerdict::NotShown => "undecided",
        FullQuorumVerdict::NotCompared | FullQuorumVerdict::NotRun => "untested",
    }
}

pub(crate) const fn state(state: CellState) -> &'static str {
    match state {
        CellState::Match => "match",
        CellState::Stale => "older",
        CellState::Missing => "missing",
        CellState::Foreign => "foreign",
    }
}

/// Names a follower's value that another write produced. In a log, that write may be older or newer than the leader's.
pub(crate) const fn stale(is_log: bool) -> &'static str {
    if is_log { "different" } else { state(CellState::Stale) }
}

pub(crate) const fn cause(cause: Cause) -> &'static str {
    match cause {
        Cause::Overtaken { .. } => "out of order",
        Cause::Lost { .. } => "lost",
        Cause::Erased { .. } => "erased",
        Cause::Lagging { .. } => "lagging",
        Cause::Unknown => "unexplained",
    }
}

/// Describes the events that caused a mismatch.
pub(crate) fn explain(cell: &Cell) -> String {
    let own = value_label(cell.follower_version, cell.follower_write);
    let newest = value_label(cell.leader_version, cell.leader_write);
    match cell.cause.unwrap_or(Cause::Unknown) {
        Cause::Overtaken { gap_us, seen_from_outside, .. } => {
            let gap = ms(gap_us.as_ms());
            if seen_from_outside {
                format!("based on polling: {own} was seen {gap} ms after {newest}, and had overwritten it")
            } else {
                format!("{own} arrived {gap} ms after {newest} and overwrote it")
            }
        }
        Cause::Lost { outcome, .. } => {
            let failure = match outcome {
                ReplicationOutcome::Timeout => "timed out",
                ReplicationOutcome::Failed => "failed",
                ReplicationOutcome::Acked | ReplicationOutcome::Pending => "did not arrive",
            };
            format!("the replication of {newest} {failure}")
        }
        Cause::Erased { acked_us, restarted_us, seen_from_outside, .. } => {
            let at = ms(acked_us.as_ms());
            let received = if seen_from_outside {
                format!("based on polling: {newest} was present {at} ms into the run")
            } else {
                format!("{newest} was acknowledged {at} ms into the run")
            };
            format!("{received}, and the follower restarted empty at {} ms", ms(restarted_us.as_ms()))
        }
        Cause::Lagging { arrived_us: Some(at_us), .. } => {
            format!("{newest} arrived later, {} ms into the run", ms(at_us.as_ms()))
        }
        Cause::Lagging { arrived_us: None, .. } => format!("{newest} was still in transit"),
        Cause::Unknown => "labctl did not determine the cause".to_owned(),
    }
}

/// Describes the follower's and the leader's value, as in `v83 (leader: v93)`.
pub(crate) fn describe_values(cell: &Cell) -> String {
    match cell.state {
        CellState::Foreign => "a value that the leader never had".to_owned(),
        _ => format!(
            "{} (leader: {})",
            value_label(cell.follower_version, cell.follower_write),
            value_label(cell.leader_version, cell.leader_write)
        ),
    }
}

/// Names a value as the tables of final values do: write 84 stores `v84`, whatever version the leader gave it.
pub(crate) fn value_label(version: Option<Version>, write: Option<WriteId>) -> String {
    match (write, version) {
        (Some(write), _) => format!("v{write}"),
        (None, Some(version)) => format!("version {version}"),
        (None, None) => "nothing".to_owned(),
    }
}

/// The term for the place of a value on a node.
pub(crate) const fn place(is_log: bool) -> &'static str {
    if is_log { "position" } else { "key" }
}

/// Describes a mismatch and its cause.
pub(crate) fn describe(cell: &Cell, place: &str) -> String {
    format!("{}, {place} {}: {}: {}", cell.follower, cell.key, describe_values(cell), explain(cell))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::Micros;

    #[test]
    fn a_version_with_a_product_name_is_parenthesized() {
        assert_eq!(system("labnode", "0.1.0"), "labnode 0.1.0");
        assert_eq!(system("redis", "Redis 7.0.15"), "redis (Redis 7.0.15)");
        assert_eq!(system("mine", ""), "mine");
    }

    fn cell(state: CellState, cause: Option<Cause>) -> Cell {
        Cell {
            follower: labctl_core::model::NodeId::Follower(1),
            key: "k3".to_owned(),
            state,
            follower_version: Some(Version::new(73)),
            leader_version: Some(Version::new(83)),
            follower_write: Some(WriteId::new(72)),
            leader_write: Some(WriteId::new(82)),
            cause,
        }
    }

    #[test]
    fn a_reordering_names_both_values_and_the_gap() {
        let cause = Cause::Overtaken {
            older_version: Some(Version::new(73)),
            newer_version: Some(Version::new(83)),
            older_at_us: Micros::new(900_000),
            newer_at_us: Micros::new(487_700),
            gap_us: Micros::new(412_300),
            seen_from_outside: false,
        };
        let cell = cell(CellState::Stale, Some(cause));
        assert_eq!(letter(&cell), "O");
        assert_eq!(
            describe(&cell, "key"),
            "f2, key k3: v72 (leader: v82): v72 arrived 412.3 ms after v82 and overwrote it"
        );
    }

    #[test]
    fn causes_found_by_polling_are_labelled() {
        let seen = Cause::Overtaken {
            older_version: None,
            newer_version: None,
            older_at_us: Micros::new(900_000),
            newer_at_us: Micros::new(487_700),
            gap_us: Micros::new(412_300),
            seen_from_outside: true,
        };
        assert_eq!(
            explain(&cell(CellState::Stale, Some(seen))),
            "based on polling: v72 was seen 412.3 ms after v82, and had overwritten it"
        );
        let (acked_us, restarted_us) = (Micros::new(1_000), Micros::new(2_000));
        let erased = Cause::Erased { version: None, acked_us, restarted_us, seen_from_outside: true };
        assert_eq!(
            explain(&cell(CellState::Missing, Some(erased))),
            "based on polling: v82 was present 1.0 ms into the run, and the follower restarted empty at 2.0 ms"
        );
    }

    #[test]
    fn values_are_named_without_versions() {
        let cell =
            Cell { follower_version: None, leader_version: None, ..cell(CellState::Stale, Some(Cause::Unknown)) };
        assert_eq!(describe(&cell, "key"), "f2, key k3: v72 (leader: v82): labctl did not determine the cause");
        let lagging = Cause::Lagging { version: None, arrived_us: None };
        let missing = Cell { state: CellState::Missing, follower_write: None, cause: Some(lagging), ..cell };
        let expected = "f2, key k3: nothing (leader: v82): v82 was still in transit";
        assert_eq!(describe(&missing, "key"), expected);
    }

    #[test]
    fn every_letter_in_use_is_explained() {
        let lost = Cause::Lost { version: Version::new(83), outcome: ReplicationOutcome::Timeout };
        let (acked_us, restarted_us) = (Micros::new(1_000), Micros::new(2_000));
        let version = Some(Version::new(83));
        let erased = Cause::Erased { version, acked_us, restarted_us, seen_from_outside: false };
        let lagging = Cause::Lagging { version: Some(Version::new(83)), arrived_us: None };
        let cells = [
            cell(CellState::Missing, Some(lost)),
            cell(CellState::Missing, Some(erased)),
            cell(CellState::Stale, Some(lagging)),
            cell(CellState::Foreign, Some(Cause::Unknown)),
            cell(CellState::Stale, Some(Cause::Unknown)),
        ];
        let letters = cells.each_ref().map(letter);
        assert_eq!(letters, ["X", "E", "L", "F", "?"]);
        assert!(letters.iter().all(|letter| LETTERS.iter().any(|(known, _)| known == letter)));
    }
}
