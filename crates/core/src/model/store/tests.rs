use super::*;

fn setting(store: &str, quorum: u32, names: &[&str]) -> Option<String> {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let followers = names.len() as u32;
    let request = SettingRequest { quorum, followers, names: Some(&names), slowest_ms: 0.0, typical_ms: 0.0 };
    StoreModel::named(store).unwrap().instructions(&request)?.setting
}

#[test]
fn each_store_counts_the_quorum_in_its_own_notation() {
    for (store, quorum, expected) in [
        ("postgres", 2, Some(r#"synchronous_standby_names = 'ANY 2 (db2, "db-3", "first", "a''s ""b")'"#)),
        ("redis", 2, Some("WAIT 2 1000")),
        ("mongodb", 2, Some(r#"{ writeConcern: { w: "majority", j: true, wtimeout: 5000 } }"#)),
        ("mongodb", 3, Some("{ writeConcern: { w: 4, j: true, wtimeout: 5000 } }")),
        ("kafka", 2, Some("acks=all, min.insync.replicas=3 (only if the replication factor is 5)")),
        ("cassandra", 2, Some("CONSISTENCY QUORUM (only if the replication factor is 5)")),
        ("cassandra", 3, None),
        ("cassandra", 4, Some("CONSISTENCY ALL (only if the replication factor is 5)")),
        ("etcd", 2, Some("a cluster of 5 members")),
        ("etcd", 1, None),
    ] {
        assert_eq!(setting(store, quorum, &["db2", "db-3", "first", "a's \"b"]).as_deref(), expected);
    }
    assert!("oracle".parse::<Store>().unwrap_err().contains("\"postgres\""));
}

#[test]
fn postgres_has_no_setting_unless_each_name_identifies_one_standby() {
    for name in ["DB2", "walreceiver", "*", "", "a\\b", "zürich", "a\nb", &"x".repeat(64)] {
        assert_eq!(setting("postgres", 1, &["db2", name]), None, "{name}");
    }
}

#[test]
fn every_setting_can_be_prepared_verified_and_undone() {
    let names = ["a", "b"].map(str::to_owned);
    let request = SettingRequest { quorum: 1, followers: 2, names: Some(&names), slowest_ms: 1.0, typical_ms: 1.0 };
    for store in STORES {
        let Instructions { prepare, apply, verify, undo, .. } = store.instructions(&request).unwrap();
        assert!([prepare, apply, verify, undo].iter().all(|steps| !steps.is_empty()), "{}", store.name);
        assert!(![store.remark, store.successor].contains(&""), "{}", store.name);
    }
}

#[test]
fn the_replication_factor_is_verified_and_never_changed() {
    let request = SettingRequest { quorum: 3, followers: 5, names: None, slowest_ms: 1.0, typical_ms: 1.0 };
    for store in ["kafka", "cassandra"] {
        let steps = StoreModel::named(store).unwrap().instructions(&request).unwrap();
        let check = steps.prepare[0].text.to_lowercase();
        assert!(check.contains("continue only if") && check.contains("factor is 6"), "{check}");
        assert!(!format!("{:?}", steps.apply).to_lowercase().contains("factor"), "{store}");
    }
}

#[test]
fn an_elected_leader_needs_a_majority_at_any_quorum() {
    assert_eq!([3, 4, 5].map(|followers| Rules::Election.follower_failures_tolerated(1, followers)), [1, 2, 2]);
}
