//! Measures the CPU utilization of the whole machine.

use std::process::Command;
use std::thread::available_parallelism;

use labctl_core::platform;
use rustix::process::getpriority_process;

/// Ticks of all CPUs since boot, from `/proc/stat`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CpuTicks {
    idle: u64,
    all: u64,
}

/// The minimum number of 10 ms ticks needed to estimate utilization.
const MIN_TICKS: u64 = 50;

impl CpuTicks {
    pub fn read() -> Option<Self> {
        // Niced processes yield the CPU to labctl, unless labctl is niced too.
        let has_priority = getpriority_process(None).is_ok_and(|nice| nice <= 0);
        Self::parse(&platform::read_proc("stat").ok()?, has_priority)
    }

    /// Parses the first line: user, nice, system, idle, iowait, irq, softirq, steal. Later fields are already included
    /// in user. Nice time counts as idle if `is_nice_free`.
    fn parse(stat: &str, is_nice_free: bool) -> Option<Self> {
        let totals = stat.lines().next()?.strip_prefix("cpu ")?;
        let ticks: Vec<u64> = totals.split_whitespace().take(8).map(str::parse).collect::<Result<_, _>>().ok()?;
        let nice = if is_nice_free { *ticks.get(1)? } else { 0 };
        Some(Self { idle: nice + ticks.get(3)? + ticks.get(4)?, all: ticks.iter().sum() })
    }

    /// The CPU utilization until `later`, from 0 to 1, or `None` if the interval is too short.
    pub fn busy_until(self, later: Self) -> Option<f64> {
        let all = later.all.checked_sub(self.all).filter(|all| *all >= MIN_TICKS)?;
        let idle = later.idle.saturating_sub(self.idle).min(all);
        Some(1.0 - idle as f64 / all as f64)
    }
}

/// Whether programs had to wait for a CPU or the disk during the last minute, or that cannot be determined.
pub(crate) fn is_busy() -> bool {
    let averages = platform::read_proc("loadavg").or_else(|_| {
        let output = Command::new("/usr/sbin/sysctl").args(["-n", "vm.loadavg"]).env("LC_ALL", "C").output();
        output.map(|output| String::from_utf8_lossy_owned(output.stdout))
    });
    is_overloaded(&averages.unwrap_or_default(), available_parallelism().map_or(1, usize::from))
}

fn is_overloaded(load_averages: &str, cpus: usize) -> bool {
    let last_minute = load_averages.split_whitespace().find_map(|word| word.parse::<f64>().ok());
    last_minute.is_none_or(|load| load >= cpus as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_quiet_only_if_its_load_is_known_to_be_below_its_cpus() {
        let averages =
            ["0.52 9.00 9.00 1/300 77", "{ 1.93 2.10 2.30 }", "2.01 0.10 0.10 1/300 77", "{ 25.0 1.0 1.0 }", ""];
        assert_eq!(averages.map(|text| is_overloaded(text, 2)), [false, false, true, true, true]);
    }

    #[test]
    fn cpu_utilization_excludes_idle_and_iowait_time() {
        let ticks = |stat: &str| CpuTicks::parse(stat, true).unwrap();
        let before = ticks("cpu  100 0 50 800 50 0 0 0 40 0\ncpu0 1 2 3 4\n");
        assert_eq!(before, CpuTicks { idle: 850, all: 1_000 });
        let after = ticks("cpu  200 0 90 850 60 0 0 0 90 0\n");
        assert!((before.busy_until(after).unwrap() - 0.7).abs() < 1e-9);
        assert_eq!(before.busy_until(before), None);
        assert_eq!(CpuTicks::parse("intr 5\n", true), None);
        let beside_a_build = "cpu  10 80 0 10 0 0 0 0 0 0\n";
        assert_eq!([true, false].map(|free| CpuTicks::parse(beside_a_build, free).unwrap().idle), [90, 10]);
    }
}
