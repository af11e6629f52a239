//! Measures the CPU utilization of the whole machine, of the CPUs to which labctl is confined, or of the container's quota,
//! whichever is highest.

use std::fs;
use std::process::Command;
use std::thread::available_parallelism;

use labctl_core::platform;
use rustix::process::getpriority_process;

/// The use of the CPUs since boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CpuTicks {
    machine: Ticks,
    /// Of the CPUs on which labctl may run, which `taskset` or a container can restrict.
    allowed: Ticks,
    quota: Option<QuotaPeriods>,
}

/// Ticks of 10 ms, from `/proc/stat`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Ticks {
    idle: u64,
    all: u64,
}

/// The scheduling periods of a container with a CPU quota, and those in which it used up the quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct QuotaPeriods {
    all: u64,
    throttled: u64,
}

/// The statistics of a container's control group, in version 2 and in version 1.
const QUOTA_FILES: [&str; 2] = ["/sys/fs/cgroup/cpu.stat", "/sys/fs/cgroup/cpu/cpu.stat"];
/// A period usually lasts 100 ms.
const MIN_PERIODS: u64 = 5;

/// The minimum number of ticks needed to estimate utilization.
const MIN_TICKS: u64 = 50;
/// One allowed CPU of two has half of the machine's ticks.
const MIN_ALLOWED_TICKS: u64 = 20;

/// The CPU utilization from which programs have to wait for a CPU.
const SATURATION: f64 = 0.95;

impl CpuTicks {
    pub fn read() -> Option<Self> {
        // Niced processes yield the CPU to labctl, unless labctl is niced too.
        let has_priority = getpriority_process(None).is_ok_and(|nice| nice <= 0);
        let quota = QUOTA_FILES.iter().find_map(|file| QuotaPeriods::parse(&fs::read_to_string(file).ok()?));
        let status = platform::read_proc("self/status").ok()?;
        Some(Self { quota, ..Self::parse(&platform::read_proc("stat").ok()?, &status, has_priority)? })
    }

    fn parse(stat: &str, status: &str, is_nice_free: bool) -> Option<Self> {
        let mut lines = stat.lines().map_while(|line| line.strip_prefix("cpu")?.split_once(' '));
        let machine = Ticks::parse(lines.next()?.1, is_nice_free)?;
        let mask = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed:")).unwrap_or_default();
        let mut allowed = Ticks::default();
        for (cpu, fields) in lines {
            if mask_contains(mask, cpu.parse().ok()?) {
                let ticks = Ticks::parse(fields, is_nice_free)?;
                allowed = Ticks { idle: allowed.idle + ticks.idle, all: allowed.all + ticks.all };
            }
        }
        Some(Self { machine, allowed, quota: None })
    }

    /// Whether the machine has had no idle CPU since this reading.
    pub fn is_saturated_since(self) -> bool {
        Self::read().and_then(|now| self.busy_until(now)).is_some_and(|busy| busy >= SATURATION)
    }

    /// The CPU utilization until `later`, from 0 to 1, or `None` if the interval is too short.
    pub fn busy_until(self, later: Self) -> Option<f64> {
        let machine = self.machine.busy_until(later.machine, MIN_TICKS)?;
        let allowed = self.allowed.busy_until(later.allowed, MIN_ALLOWED_TICKS);
        let throttled = self.quota.zip(later.quota).and_then(|(before, after)| before.throttled_until(after));
        Some(allowed.into_iter().chain(throttled).fold(machine, f64::max))
    }
}

/// The mask is hexadecimal, with commas between its groups.
fn mask_contains(mask: &str, cpu: usize) -> bool {
    let digit = mask.chars().rev().filter_map(|digit| digit.to_digit(16)).nth(cpu / 4);
    digit.is_some_and(|digit| digit & (1 << (cpu % 4)) != 0)
}

impl Ticks {
    /// Parses user, nice, system, idle, iowait, irq, softirq and steal. Later fields are already included in user. Nice time
    /// counts as idle if `is_nice_free`.
    fn parse(fields: &str, is_nice_free: bool) -> Option<Self> {
        let ticks: Vec<u64> = fields.split_whitespace().take(8).map(str::parse).collect::<Result<_, _>>().ok()?;
        let nice = if is_nice_free { *ticks.get(1)? } else { 0 };
        Some(Self { idle: nice + ticks.get(3)? + ticks.get(4)?, all: ticks.iter().sum() })
    }

    fn busy_until(self, later: Self, min_ticks: u64) -> Option<f64> {
        let all = later.all.checked_sub(self.all).filter(|all| *all >= min_ticks)?;
        let idle = later.idle.saturating_sub(self.idle).min(all);
        Some(1.0 - idle as f64 / all as f64)
    }
}

impl QuotaPeriods {
    fn parse(stat: &str) -> Option<Self> {
        let count = |name| stat.lines().find_map(|line| line.strip_prefix(name)?.parse().ok());
        Some(Self { all: count("nr_periods ")?, throttled: count("nr_throttled ")? })
    }

    fn throttled_until(self, later: Self) -> Option<f64> {
        let all = later.all.checked_sub(self.all).filter(|all| *all >= MIN_PERIODS)?;
        Some(later.throttled.saturating_sub(self.throttled).min(all) as f64 / all as f64)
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
    fn a_container_that_uses_up_its_quota_is_busy_on_an_idle_machine() {
        let ticks = |idle, periods: u64, throttled: u64| {
            let stat = format!("usage_usec 9\nnr_periods {periods}\nnr_throttled {throttled}\nthrottled_usec 7\n");
            CpuTicks {
                machine: Ticks { idle, all: idle },
                allowed: Ticks::default(),
                quota: QuotaPeriods::parse(&stat),
            }
        };
        for (periods, throttled, busy) in [(20, 20, 1.0), (20, 5, 0.25), (2, 2, 0.0), (0, 0, 0.0)] {
            assert_eq!(ticks(0, 3, 1).busy_until(ticks(400, 3 + periods, 1 + throttled)), Some(busy));
        }
    }

    #[test]
    fn cpu_utilization_excludes_idle_and_iowait_time() {
        let ticks = |stat: &str| CpuTicks::parse(stat, "", true).unwrap();
        let before = ticks("cpu  100 0 50 800 50 0 0 0 40 0\ncpu0 1 2 3 4\n");
        assert_eq!(before.machine, Ticks { idle: 850, all: 1_000 });
        let after = ticks("cpu  200 0 90 850 60 0 0 0 90 0\n");
        assert!((before.busy_until(after).unwrap() - 0.7).abs() < 1e-9);
        assert_eq!(before.busy_until(before), None);
        assert_eq!(CpuTicks::parse("intr 5\n", "", true), None);
        let beside_a_build = "cpu  10 80 0 10 0 0 0 0 0 0\n";
        assert_eq!([true, false].map(|free| CpuTicks::parse(beside_a_build, "", free).unwrap().machine.idle), [90, 10]);
    }

    #[test]
    fn a_process_that_is_confined_to_a_busy_cpu_has_no_room() {
        let before = "cpu  0 0 0 0 0\ncpu1 0 0 0 0 0\ncpu33 0 0 0 0 0\nintr 5\n";
        let after = "cpu  50 0 0 50 0\ncpu1 0 0 0 50 0\ncpu33 50 0 0 0 0\nintr 9\n";
        for (mask, busy) in [("2,00000000", 1.0), ("2,00000002", 0.5), ("0,00000002", 0.5)] {
            let status = format!("Name:\tlabctl\nCpus_allowed:\t{mask}\nCpus_allowed_list:\t1\n");
            let ticks = |stat| CpuTicks::parse(stat, &status, true).unwrap();
            assert_eq!(ticks(before).busy_until(ticks(after)), Some(busy), "{mask}");
        }
    }
}
