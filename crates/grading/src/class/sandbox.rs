//! Runs `labctl conformance` in a child process with resource limits.
//!
//! The limits reduce the damage that a bug can do. They are not a security boundary: the submission can access
//! the user's files.

use std::ffi::OsString;
use std::pin::pin;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail};
use labctl_core::platform::read_proc;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Command;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::finding::OUT_OF_TIME;
use crate::grade::Grade;

/// The variable that makes labctl treat the end of its standard input like SIGTERM. The parent holds the other end of that
/// pipe, so a grader stops even if its parent is killed.
pub const STOPS_WITH_PARENT: &str = "LABCTL_STOPS_WITH_PARENT";

/// Time for the child to stop its nodes, first after its deadline and again after SIGTERM.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);
/// Runs a command in a network namespace that has only a loopback interface.
const WITHOUT_NETWORK: [&str; 4] = ["unshare", "--user", "--map-root-user", "--net"];
const ENABLE_LOOPBACK: &str = "ip link set lo up";
/// Limits each process to 2 GiB of memory and each file to 1 GiB.
const WITH_LIMITS: &str = "ulimit -d 2097152; ulimit -f 2097152; exec \"$@\"";

pub(super) struct Sandbox {
    /// The command line up to and including the path of labctl.
    launcher: Vec<OsString>,
}

impl Sandbox {
    /// Applies limits only if the nodes are local processes. Containers are not children of labctl.
    pub(super) async fn new(uses_processes: bool, notify: fn(&str)) -> anyhow::Result<Self> {
        let mut launcher = Vec::new();
        if uses_processes {
            let script = if can_isolate_network().await {
                launcher.extend(WITHOUT_NETWORK.map(OsString::from));
                format!("{ENABLE_LOOPBACK}; {WITH_LIMITS}")
            } else {
                notify(&format!("warning: submissions can access the network, because {}", why_not_isolated()));
                WITH_LIMITS.to_owned()
            };
            launcher.extend(["sh", "-c", &script, "labctl"].map(OsString::from));
        }
        launcher.push(std::env::current_exe().context("cannot locate the labctl executable")?.into());
        Ok(Self { launcher })
    }

    /// Runs labctl with `arguments` and parses its report.
    pub(super) async fn check(
        &self,
        arguments: &[OsString],
        limit: Duration,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Grade> {
        let mut command = Command::new(&self.launcher[0]);
        command.args(&self.launcher[1..]).args(arguments);
        command.arg("--format=json").arg(format!("--deadline={}s", limit.as_millis().div_ceil(1_000)));
        command.env(STOPS_WITH_PARENT, "1").stdin(Stdio::piped());
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn().context("cannot start labctl for the submission")?;
        // Waiting for the child would close this pipe.
        let _input = child.stdin.take();
        let pid = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        let mut exit = pin!(child.wait_with_output());
        let Some(Ok(output)) = cancel.run_until_cancelled(timeout(limit + SHUTDOWN_GRACE, &mut exit)).await else {
            // SIGTERM lets the child stop its nodes. If that takes too long, dropping the child kills it.
            let _ = pid.map(|pid| kill_process(pid, Signal::TERM));
            let _ = timeout(SHUTDOWN_GRACE, exit).await;
            bail!(OUT_OF_TIME);
        };
        let output = output?;
        let Ok([grade]) = serde_json::from_slice::<[Grade; 1]>(&output.stdout) else {
            let stderr = String::from_utf8_lossy(&output.stderr);
            bail!("{} ({})", stderr.rsplit("labctl: ").next().unwrap_or_default().trim(), output.status);
        };
        Ok(grade)
    }
}

fn why_not_isolated() -> &'static str {
    if read_proc("sys/kernel/apparmor_restrict_unprivileged_userns").is_ok_and(|value| value.trim() == "1") {
        "AppArmor restricts the user namespace that isolates them, as it does by default since Ubuntu 24.04; to lift the \
         restriction until the next reboot, run `sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`"
    } else {
        "`unshare --user --net` or `ip` is missing or not permitted"
    }
}

async fn can_isolate_network() -> bool {
    let mut probe = Command::new(WITHOUT_NETWORK[0]);
    probe.args(&WITHOUT_NETWORK[1..]).args(ENABLE_LOOPBACK.split(' ')).stdin(Stdio::null());
    probe.output().await.is_ok_and(|output| output.status.success())
}
