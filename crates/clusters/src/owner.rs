//! Identifies the process that created a resource, even if PIDs are reused or several containers or machines share one
//! Docker engine.

use std::fmt;
use std::fs;

use labctl_core::platform;
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};

/// The initial PID namespace (`PROC_PID_INIT_INO` in the kernel's include/linux/proc_ns.h).
const INITIAL_NAMESPACE: &str = "4026531836";

/// Precedes a container's ID in [`PidScope::machine`].
const CONTAINER: &str = "container:";

/// A globally unique process identity. Its string form is used in labels and markers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner {
    /// `None` if the parsed string had no valid PID.
    pid: Option<u32>,
    /// The start time in clock ticks since boot, if available. It guards against PID reuse, which is immediate in
    /// containers.
    started: Option<u64>,
    scope: PidScope,
    /// The status of the owner's container. It is unknown until the engine has reported it.
    container_status: OwnerStatus,
}

/// The scope within which a PID is unique.
#[derive(Debug, Clone, PartialEq, Eq)]
struct PidScope {
    /// The PID namespace, or empty if the system has none.
    namespace: String,
    /// `/proc/sys/kernel/random/boot_id`, or empty if unavailable.
    boot: String,
    /// `/etc/machine-id`, or else the host name, or the ID of a container. It is stable across reboots.
    machine: String,
}

/// Whether an owner is still running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnerStatus {
    Running,
    Gone,
    /// The owner cannot be checked, because it ran in another container or on another machine.
    Unknown,
}

impl Owner {
    /// This process.
    pub fn this() -> Self {
        let pid = std::process::id();
        Self { pid: Some(pid), started: started(pid), scope: PidScope::here(), container_status: OwnerStatus::Unknown }
    }

    /// This process, as the owner of resources on the engine that runs its container.
    pub(crate) fn in_container(id: &str) -> Self {
        let mut owner = Self::this();
        owner.scope.machine = format!("{CONTAINER}{id}");
        owner
    }

    /// The ID that was given to [`Self::in_container`].
    pub(crate) fn container(&self) -> Option<&str> {
        self.scope.machine.strip_prefix(CONTAINER)
    }

    /// Records the status of the owner's container, whose processes cannot be checked from outside.
    pub(crate) fn set_container_status(&mut self, status: OwnerStatus) {
        self.container_status = status;
    }

    /// Checks whether the process is still running.
    pub fn fate(&self) -> OwnerStatus {
        self.fate_seen_from(&PidScope::here())
    }

    fn fate_seen_from(&self, here: &PidScope) -> OwnerStatus {
        let Some(pid) = self.pid else { return OwnerStatus::Unknown };
        let there = &self.scope;
        if (&there.boot, &there.namespace) == (&here.boot, &here.namespace)
            && (!here.boot.is_empty() || there.machine == here.machine)
        {
            return if is_running(pid, self.started) { OwnerStatus::Running } else { OwnerStatus::Gone };
        }
        // No process survives a reboot. This test is only valid outside containers, because all containers of an image
        // share one machine ID.
        let same_machine = !there.machine.is_empty() && there.machine == here.machine;
        let outermost = there.namespace == INITIAL_NAMESPACE && here.namespace == INITIAL_NAMESPACE;
        if same_machine && outermost && there.boot != here.boot { OwnerStatus::Gone } else { self.container_status }
    }
}

impl PidScope {
    fn here() -> Self {
        let read = |path| fs::read_to_string(path).map(|text| text.trim().to_owned()).unwrap_or_default();
        let namespace = platform::proc_dir()
            .and_then(|proc| fs::read_link(proc.join("self/ns/pid")))
            .map(|link| link.to_string_lossy().into_owned());
        // `pid:[4026531836]`
        let number = |link: String| link.chars().filter(char::is_ascii_digit).collect();
        let machine = Some(read("/etc/machine-id")).filter(|id| !id.is_empty());
        let name = || rustix::system::uname().nodename().to_string_lossy().replace('/', "-");
        Self {
            namespace: namespace.map(number).unwrap_or_default(),
            boot: platform::read_proc("sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned(),
            machine: machine.unwrap_or_else(name),
        }
    }
}

/// Whether a process with this PID and start time exists.
fn is_running(pid: u32, when: Option<u64>) -> bool {
    let Some(raw) = i32::try_from(pid).ok().and_then(Pid::from_raw) else {
        return false;
    };
    // EPERM means that the process exists but belongs to another user.
    let is_there = matches!(test_kill_process(raw), Ok(()) | Err(Errno::PERM));
    is_there && (when.is_none() || started(pid).is_none_or(|now| Some(now) == when))
}

/// The start time, field 22 of `/proc/PID/stat` (proc_pid_stat(5)). Field 2 may contain spaces and parentheses.
fn started(pid: u32) -> Option<u64> {
    let stat = platform::read_proc(&format!("{pid}/stat")).ok()?;
    let (_, after_name) = stat.rsplit_once(')')?;
    after_name.split_whitespace().nth(19)?.parse().ok()
}

/// `PID@STARTED/NAMESPACE/BOOT/MACHINE`.
impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PidScope { namespace, boot, machine } = &self.scope;
        let number = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
        write!(f, "{}@{}/{namespace}/{boot}/{machine}", number(self.pid.map(u64::from)), number(self.started))
    }
}

impl From<&str> for Owner {
    fn from(text: &str) -> Self {
        let mut parts = text.splitn(4, '/');
        let mut part = || parts.next().unwrap_or_default().to_owned();
        let process = part();
        let (pid, started) = process.split_once('@').unwrap_or((&process, ""));
        let (pid, started) = (pid.parse().ok(), started.parse().ok());
        let scope = PidScope { namespace: part(), boot: part(), machine: part() };
        Self { pid, started, scope, container_status: OwnerStatus::Unknown }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owner(change: impl FnOnce(&mut Owner)) -> Owner {
        let mut owner = Owner::this();
        change(&mut owner);
        owner
    }

    #[test]
    fn the_current_owner_is_running_and_round_trips() {
        let this = Owner::this();
        assert_eq!(this.fate(), OwnerStatus::Running);
        assert_eq!(Owner::from(this.to_string().as_str()), this);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_reused_pid_is_a_different_owner() {
        let later = owner(|owner| owner.started = owner.started.map(|ticks| ticks + 1));
        assert_eq!(later.fate(), OwnerStatus::Gone);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_remote_owner_has_unknown_status() {
        // No local process has this PID, so a local owner with it counts as gone.
        let nobody = |owner: &mut Owner| owner.pid = Some(4_194_304);
        assert_eq!(owner(nobody).fate(), OwnerStatus::Gone);
        let elsewhere: [fn(&mut PidScope); 3] = [
            |scope| scope.namespace = "4026532999".into(),
            |scope| scope.boot = "another".into(),
            |scope| *scope = PidScope { namespace: String::new(), boot: String::new(), machine: String::new() },
        ];
        for change in elsewhere {
            let there = owner(|owner| {
                nobody(owner);
                change(&mut owner.scope);
                owner.scope.machine.push('x');
            });
            assert_eq!(there.fate(), OwnerStatus::Unknown, "{there}");
        }
    }

    #[test]
    fn owners_are_gone_after_a_reboot() {
        let scope = |namespace: &str, boot: &str| PidScope {
            namespace: namespace.into(),
            boot: boot.into(),
            machine: "m".into(),
        };
        let before = owner(|owner| owner.scope = scope(INITIAL_NAMESPACE, "first"));
        assert_eq!(before.fate_seen_from(&scope(INITIAL_NAMESPACE, "second")), OwnerStatus::Gone);
        // In a container, the machine ID may come from the image.
        assert_eq!(before.fate_seen_from(&scope("4026532999", "second")), OwnerStatus::Unknown);
    }

    #[test]
    fn a_malformed_owner_has_unknown_status() {
        let nowhere =
            owner(|owner| owner.scope = PidScope { namespace: "1".into(), boot: "2".into(), machine: "3".into() });
        for text in ["", "0", "-1", "x@y", "12@34", "99999999999999", &nowhere.to_string()] {
            assert_eq!(Owner::from(text).fate(), OwnerStatus::Unknown, "{text}");
        }
    }
}
