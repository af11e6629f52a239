//! The wait for published ports that the engine lists late.

use std::assert_matches;
use std::time::{Duration, Instant};
use std::{fs, thread};

use labctl_clusters::{Cluster, ClusterError};
use labctl_core::model::{NodeAction, NodeId};
use labctl_test_support::fake_docker::Fake;
use tokio_util::sync::CancellationToken;

use super::{ENGINE, cluster};

/// Each listing consumes one line of the file `listings`, and the last line repeats. Semicolons separate the containers.
const LISTS: &str = r#"
case "$*" in
    "build "*) echo sha256:abc >"$iidfile" ;;
    "ps --all --no-trunc "*)
        head -n "$(grep -c 'ps --all --no-trunc' "$here/calls")" "$here/listings" | tail -n 1 | tr ';' '\n' ;;
esac
"#;

/// A leader and two followers with all their ports.
const COMPLETE: &str = "leader|c0|running|127.0.0.1:40000->8000/tcp;\
                        f1|c1|running|127.0.0.1:40001->8000/tcp;\
                        f2|c2|running|127.0.0.1:40002->8000/tcp";

const F1: NodeId = NodeId::Follower(0);
const F2: NodeId = NodeId::Follower(1);

fn client(listings: &[&str]) -> Fake {
    let fake = Fake::new(&[ENGINE, LISTS]);
    fs::write(fake.path("listings"), listings.join("\n") + "\n").unwrap();
    fake
}

fn without_port(listing: &str, port: u16) -> String {
    listing.replace(&format!("127.0.0.1:{port}->"), "")
}

fn count_listings(fake: &Fake) -> usize {
    fake.calls("?").iter().filter(|call| call.contains("ps --all --no-trunc")).count()
}

#[test]
fn a_start_waits_for_late_ports() {
    let fake = client(&[&without_port(COMPLETE, 40000), &without_port(COMPLETE, 40002), COMPLETE]);
    let endpoints = cluster(&fake).up(&CancellationToken::new()).unwrap();
    assert_eq!(endpoints.leader, "127.0.0.1:40000");
    assert_eq!(endpoints.followers, ["127.0.0.1:40001", "127.0.0.1:40002"]);
    assert_eq!(count_listings(&fake), 3);
}

#[test]
#[cfg(target_os = "linux")] // Other systems build the proxies' image from source.
fn a_start_waits_for_the_ports_that_proxies_publish() {
    use labctl_clusters::{ClusterSpec, ComposeCluster, Deployment, OwnImage};
    use labctl_core::config::Config;
    use labctl_core::model::Dialer;
    use labctl_run::systems::KINDS;

    let text = "default = 'e'\n[experiment.e]\nfollowers = 2\nquorums = [2]\n\
                fault = [{ at = 0, until = 10, node = 'leader', kind = 'partition', from = 'all' }]";
    let config = Config::from_bytes(text.into(), "file".as_ref(), &KINDS).unwrap();
    let ClusterSpec { quorum, nodes, .. } = super::spec(2);
    let experiment = &config.experiments[&config.default];
    let spec = ClusterSpec::new(&config.default, experiment, quorum, nodes, Dialer::Leader, true);
    // Only the clients' proxy publishes its data port.
    let complete = format!(
        "{COMPLETE};link-leader|p0|running|127.0.0.1:41000->8000/tcp, 127.0.0.1:42000->9000/tcp;\
         link-f1|p1|running|127.0.0.1:42001->9000/tcp;link-f2|p2|running|127.0.0.1:42002->9000/tcp"
    );
    for late in [40000, 41000, 42000, 42002] {
        let fake = client(&[&without_port(&complete, late), &complete]);
        fs::write(fake.path("program"), "abc").unwrap();
        let deployment = Deployment { own_image: OwnImage::of(fake.path("program")), ..super::deployment(&fake) };
        let endpoints = ComposeCluster::new(&deployment, spec.clone()).up(&CancellationToken::new()).unwrap();
        assert_eq!(endpoints.leader, "127.0.0.1:41000");
        assert_eq!(count_listings(&fake), 2, "{late}");
    }
}

#[test]
fn a_restarted_or_reconnected_follower_gets_its_new_port() {
    for acts in [[NodeAction::Kill, NodeAction::Start], [NodeAction::Hide, NodeAction::Show]] {
        let fake = client(&[COMPLETE, &without_port(COMPLETE, 40001), &COMPLETE.replace("40001", "40003")]);
        let mut cluster = cluster(&fake);
        cluster.up(&CancellationToken::new()).unwrap();
        let endpoints = cluster.inject(F1, &acts, &CancellationToken::new()).unwrap();
        assert_eq!(endpoints.followers, ["127.0.0.1:40003", "127.0.0.1:40002"], "{acts:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_port_that_never_appears_fails_the_start_after_five_seconds() {
    let fake = client(&[&without_port(COMPLETE, 40002)]);
    let started = Instant::now();
    let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err();
    assert_eq!(error.to_string(), "f2: the Docker engine published no port for this service");
    assert!(started.elapsed() >= Duration::from_secs(5));
    // Listings are at least 100 ms apart, so their number bounds the wait even on a busy machine.
    assert!(count_listings(&fake) <= 51);
}

#[test]
fn cancellation_ends_the_wait() {
    let fake = client(&[&without_port(COMPLETE, 40002)]);
    let mut cluster = cluster(&fake);
    let cancel = CancellationToken::new();
    thread::scope(|scope| {
        let up = scope.spawn(|| cluster.up(&cancel));
        while count_listings(&fake) < 2 && !up.is_finished() {
            thread::sleep(Duration::from_millis(5));
        }
        cancel.cancel();
        let error = up.join().unwrap().unwrap_err();
        assert_matches!(error, ClusterError::Interrupted);
    });
}

#[test]
fn a_node_that_exits_ends_the_wait() {
    let late = without_port(COMPLETE, 40002);
    let fake = client(&[&late, &late.replace("c2|running", "c2|exited")]);
    let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err();
    assert_eq!(error.to_string(), "f2: its container is not running (exited)");
    assert_eq!(count_listings(&fake), 2);
}

#[test]
fn a_complete_listing_is_not_repeated() {
    let fake = client(&[COMPLETE]);
    let mut cluster = cluster(&fake);
    cluster.up(&CancellationToken::new()).unwrap();
    assert_eq!(count_listings(&fake), 1);
    cluster.inject(F1, &[NodeAction::Kill, NodeAction::Start], &CancellationToken::new()).unwrap();
    assert_eq!(count_listings(&fake), 2);
}

#[test]
fn a_node_that_a_fault_removed_is_not_awaited() {
    let cancel = CancellationToken::new();
    for (act, state) in [(NodeAction::Kill, "exited"), (NodeAction::Freeze, "paused"), (NodeAction::Hide, "running")] {
        let fake = client(&[COMPLETE, &without_port(COMPLETE, 40002).replace("c2|running", &format!("c2|{state}"))]);
        let mut cluster = cluster(&fake);
        cluster.up(&cancel).unwrap();
        cluster.inject(F2, &[act], &cancel).unwrap();
        cluster.inject(F1, &[NodeAction::Kill, NodeAction::Start], &cancel).unwrap();
        assert_eq!(count_listings(&fake), 2, "{act:?}");
    }
}
