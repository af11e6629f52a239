//! Finds `mongod` and builds its command line.

use std::time::Duration;

use super::settings::MongoSettings;
use crate::server_program::{check_version, server_node, version_output};
use labctl_core::model::{Lifecycle, NodeId, NodeSpec, Place, Text};

pub(super) const SET_NAME: &str = "labctl";
/// The server parameter that stores a member's proxy address until the session builds the member list.
///
/// Only the backend knows that address, and `mongod` has no option for an advertised address. This parameter is meant
/// for a server's external name, and has no effect while authentication is off.
pub(super) const ADVERTISED_ADDRESS: &str = "saslHostName";
/// The oldest major version that labctl is tested with.
pub(super) const MIN_VERSION: &str = "7.0";
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// The resident memory of one member with a small data set.
const MEMORY_MIB: u64 = 200;

/// Checks the server's version and returns a description of the program.
pub(super) fn find(program: &str) -> Result<String, String> {
    let output = version_output(program, "--version", VERSION_TIMEOUT)?;
    let Some(version) = output.lines().find_map(|line| line.strip_prefix("db version v")) else {
        let first = output.lines().next().unwrap_or_default();
        return Err(format!("{program} is not a MongoDB server: --version printed {first:?}"));
    };
    check_version(program, version, MIN_VERSION)
}

/// Whether MongoDB 8 fails on a Linux kernel with this release, such as `7.0.0-14-generic`.
pub(super) fn breaks_version_8(kernel: &str) -> bool {
    let mut numbers = kernel.split(['.', '-']).map(|number| number.parse().unwrap_or(0));
    let version: [u32; 3] = std::array::from_fn(|_| numbers.next().unwrap_or(0));
    ([6, 19, 0]..=[7, 0, 13]).contains(&version)
}

pub(super) fn spec(node: NodeId, settings: &MongoSettings) -> NodeSpec {
    let fixed = [
        "--nounixsocket",
        "--quiet",
        // By default every write that waits more than 100 ms for its quorum is logged.
        "--slowms=60000",
        "--networkMessageCompressors=disabled",
        "--oplogSize=1024",
        "--wiredTigerCacheSizeGB=0.25",
        // By default each member preallocates 200 MB of journal files.
        "--wiredTigerEngineConfigString=log=(prealloc=false,file_max=20MB)",
        "--setParameter=diagnosticDataCollectionEnabled=false",
        // By default a member waits 15 s for its clients after SIGTERM.
        "--setParameter=shutdownTimeoutMillisForSignaledShutdown=0",
        // Makes members identify themselves to the proxies. It also lets any client set fail points, so members must
        // listen only on loopback or on the run's private network.
        "--setParameter=enableTestCommands=1",
    ];
    let specific = [
        Text::from(format!("--replSet={SET_NAME}")),
        Text::from("--bind_ip=").place(Place::Host),
        Text::from("--port=").place(Place::Port),
        Text::from("--dbpath=").place(Place::Storage),
        Text::from(format!("--setParameter={ADVERTISED_ADDRESS}=")).address_of(node),
    ];
    NodeSpec {
        arguments: specific.into_iter().chain(fixed.map(Text::from)).collect(),
        lifecycle: Lifecycle {
            storage: Some(settings.storage.storage()),
            memory_mib: MEMORY_MIB,
            starts_beside_others: true,
            ..Lifecycle::default()
        },
        ..server_node(node, settings.program.as_str(), START_TIMEOUT)
    }
}

#[cfg(test)]
mod tests {
    use super::breaks_version_8;

    #[test]
    fn only_linux_6_19_to_7_0_13_breaks_version_8() {
        assert!(["6.19.0", "6.19.8-200.fc43.x86_64", "7.0.0-14-generic", "7.0.13"].into_iter().all(breaks_version_8));
        assert!(!["6.18.44", "6.2.0", "7.0.14-arch1", "7.1", ""].into_iter().any(breaks_version_8));
    }
}
