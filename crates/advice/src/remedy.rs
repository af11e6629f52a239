//! How to get the evidence that decides an inconclusive limit.

use std::fmt;

/// The number of probes in the recommended commands. A p99 limit then passes although six of them are lost.
pub(crate) const PROBES: u64 = 1200;

/// Spreads the probes over an hour, because a shorter capture often misses the bursts that decide a p99. Both periods are
/// prime numbers, so that the probes meet every phase of a timer such as the 100 ms period of a CPU limit.
const PERIOD_MS: u64 = 2971;

/// The period for a first look, which takes two minutes.
const SHORT_PERIOD_MS: u64 = 97;

/// The recommended command, without its hosts. Without `-i`, fping waits 10 ms between hosts, so that a short stall of
/// all links would miss one of them.
pub(crate) fn fping() -> String {
    format!("fping -C {PROBES} -p {PERIOD_MS} -i 1 -t 2000 -q")
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    Longer,
    Fping,
    /// Only for a loss that fails the limit by itself. Separate runs leave any other loss open, and lead back to fping.
    Ping,
    /// For the probes of fping, which may have been lost or only late.
    Table,
    Measure,
    /// For published times, whose reader may have no machines to probe.
    Assume,
}

impl fmt::Display for Remedy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Longer => write!(formatter, "measure for longer"),
            Self::Fping => write!(
                formatter,
                "probe all followers together for an hour with `{} HOST...`, or with `-p {SHORT_PERIOD_MS}` for a first look",
                fping()
            ),
            // ping rounds its interval up to the kernel's timer, which can turn 97 ms into 100 ms or more.
            Self::Ping => write!(
                formatter,
                "record late replies with `for h in HOST...; do ping -c {PROBES} -i 0.071 $h > $h.txt & done; wait`"
            ),
            Self::Table => write!(
                formatter,
                "if its timeout exceeds your limit, list them in a table `host,round,rtt_ms`, where `-` means lost"
            ),
            Self::Assume => write!(formatter, "assume a distribution for each follower with --delay"),
            Self::Measure => write!(formatter, "time real commits with `labctl measure URL`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_recommends_the_same_command() {
        let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/choosing-w.md")).unwrap();
        let commands: Vec<&str> = page.lines().filter(|line| line.starts_with("fping ")).collect();
        assert_eq!(commands, [format!("{} db2 db3 db4 2> pings.txt", fping())]);
    }

    #[test]
    fn the_probes_end_in_time_and_meet_every_phase_of_a_timer() {
        for (period_ms, minutes) in [(PERIOD_MS, 60), (SHORT_PERIOD_MS, 2)] {
            assert!(PROBES * period_ms <= minutes * 60_000);
            for timer_ms in [4, 10, 100, 250, 1000] {
                assert!((0..timer_ms).all(|phase| (0..PROBES).any(|probe| probe * period_ms % timer_ms == phase)));
            }
        }
    }
}
