//! MySQL semisynchronous replication. See <https://dev.mysql.com/doc/refman/8.4/en/replication-semisync.html>.

use super::definition::Target::{Followers, Leader};
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;

pub(super) const MYSQL: StoreModel = StoreModel {
    remark: "a commit waits until W replicas have written it to their relay logs",
    successor: "let every replica apply its relay log, then promote the one whose `gtid_executed` contains all the others",
    selects_followers: true,
    tested: true,
    system: None,
    ..StoreModel::new("mysql", "MySQL", Rules::Promotion, instructions)
};

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let SettingRequest { quorum, followers, .. } = request;
    let setting = format!(
        "SET PERSIST rpl_semi_sync_source_wait_for_replica_count = {quorum}, rpl_semi_sync_source_timeout = {}, \
         rpl_semi_sync_source_enabled = ON;",
        u32::MAX
    );
    Instructions {
        conditions: vec![
            "After its timeout, MySQL silently falls back to asynchronous replication. This setting uses the maximum (49 days), so commits block instead.".to_owned(),
            "Prepare the replicas first: they acknowledge nothing until rpl_semi_sync_replica_enabled is ON.".to_owned(),
            "The setting is not replicated. In a failover, repeat these steps for the new source.".to_owned(),
            "Rebuild a failed source before it rejoins: it may have transactions that no replica received.".to_owned(),
        ],
        prepare: vec![
            Leader.step(
                "On the source (8.0.26 or later), install the plugin if it is missing:",
                &["INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so';"],
            ),
            Leader.step(
                "Note the current values; wait_point must be AFTER_SYNC and wait_no_replica must be ON:",
                &["SHOW VARIABLES LIKE 'rpl_semi_sync_source%';"],
            ),
            Followers.step(
                "On each replica that counts towards W, and on no other:",
                &[
                    "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so';",
                    "SET PERSIST rpl_semi_sync_replica_enabled = ON;",
                    "STOP REPLICA IO_THREAD;",
                    "START REPLICA IO_THREAD;",
                ],
            ),
        ],
        apply: vec![Leader.step("On the source:", &[&setting])],
        verify: vec![Leader.step(
            format!("Check that clients is {followers}, and that commits increase yes_tx but never no_tx:"),
            &["SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source%';"],
        )],
        undo: vec![Leader.step(
            "Set the values that you noted, or stop waiting for replicas:",
            &["SET PERSIST rpl_semi_sync_source_enabled = OFF;"],
        )],
        setting: Some(setting),
    }
}
