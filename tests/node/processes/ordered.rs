//! Ordered links over real sockets.

use std::time::Instant;

use serde_json::Value;

use crate::support::{Node, TIMEOUT};

/// Starts a leader with W=1 and an ordered link to each of `followers`.
fn leader(followers: &[Node], vars: &[(&str, &str)]) -> Node {
    let ordered = [("REPLICATION_LINK", "ordered"), ("MAX_DELAY_MS", "40"), ("DELAY_SEED", "7")];
    // A message that times out during a stall of the machine is never sent again.
    let timeouts = [("REPLICATION_TIMEOUT_S", "15"), ("GLOBAL_REQUEST_TIMEOUT_S", "18")];
    Node::leader(followers, &[&ordered[..], &timeouts, vars].concat())
}

fn wait_for_replication(leader: &Node) {
    let deadline = Instant::now() + TIMEOUT;
    while leader.request("GET", "/health", "").1["in_flight"] != 0 {
        assert!(Instant::now() < deadline);
    }
}

fn records(node: &Node) -> Vec<Value> {
    let (_, trace) = node.request("GET", "/debug/trace", "");
    trace["records"].as_array().unwrap().clone()
}

/// Sends 160 writes to three keys: 20 writes from each of eight concurrent clients.
fn write_concurrently(leader: &Node) {
    std::thread::scope(|scope| {
        for client in 0..8 {
            scope.spawn(move || {
                for write in 0..20 {
                    assert_eq!(leader.put(&format!("k{}", write % 3), &format!("{client} {write}")).0, 200);
                }
            });
        }
    });
}

#[test]
fn messages_arrive_in_version_order_and_followers_converge() {
    let followers = [Node::follower(), Node::follower(), Node::follower()];
    let leader = leader(&followers, &[("ACK_DELAY", "uniform(0,20)")]);
    write_concurrently(&leader);
    wait_for_replication(&leader);
    let (_, expected) = leader.request("GET", "/debug/store", "");
    for follower in &followers {
        let versions: Vec<u64> = records(follower).iter().map(|arrival| arrival["version"].as_u64().unwrap()).collect();
        assert_eq!(versions, (1..=160).collect::<Vec<_>>());
        let (_, dump) = follower.request("GET", "/debug/store", "");
        assert_eq!((&dump["store"], &dump["versions"]), (&expected["store"], &expected["versions"]));
    }
    let messages = records(&leader);
    assert_eq!(messages.len(), 480);
    assert!(messages.iter().all(|message| message["outcome"] == "acked"));
    assert!(messages.iter().any(|message| message["ack_delay_us"].as_u64().is_some_and(|us| us > 0)));
}

#[test]
fn order_is_kept_after_a_follower_restart() {
    let mut followers = vec![Node::follower(), Node::follower()];
    let leader = leader(&followers, &[]);
    write_concurrently(&leader);
    let address = followers[1].address.clone();
    // Dropping a node kills it.
    followers.pop();
    for write in 0..5 {
        assert_eq!(leader.put("k0", &format!("meanwhile {write}")).0, 200);
    }
    wait_for_replication(&leader);
    let restarted = Node::start(&[("ROLE", "follower"), ("LISTEN_ADDR", &address)]);
    write_concurrently(&leader);
    wait_for_replication(&leader);
    let versions: Vec<u64> = records(&restarted).iter().map(|arrival| arrival["version"].as_u64().unwrap()).collect();
    assert_eq!(versions, (166..=325).collect::<Vec<_>>());
}

#[test]
fn order_is_kept_after_a_follower_pause() {
    let followers = [Node::follower(), Node::follower()];
    let leader = leader(&followers, &[("REPLICATION_TIMEOUT_S", "2")]);
    assert_eq!(leader.put("k0", "before").0, 200);
    wait_for_replication(&leader);
    let paused = rustix::process::Pid::from_raw(followers[1].child.id().cast_signed()).unwrap();
    rustix::process::kill_process(paused, rustix::process::Signal::STOP).unwrap();
    for write in 0..10 {
        assert_eq!(leader.put("k0", &format!("{write}")).0, 200);
    }
    // The messages time out, and the leader closes the connection.
    wait_for_replication(&leader);
    rustix::process::kill_process(paused, rustix::process::Signal::CONT).unwrap();
    write_concurrently(&leader);
    wait_for_replication(&leader);
    // The follower may still apply messages received during the pause, interleaved with the new ones.
    let later = |arrival: &Value| arrival["version"].as_u64().filter(|version| *version >= 12);
    let versions: Vec<u64> = records(&followers[1]).iter().filter_map(later).collect();
    assert_eq!(versions, (12..=171).collect::<Vec<_>>());
}
