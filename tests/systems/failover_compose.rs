//! Failover after a permanent leader failure, in containers.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;

use crate::compose::Image;
use crate::failover::{assert_elected, assert_loss_only_at_w0, assert_read_back, database_lab, etcd_lab, labnode_lab};
use crate::postgres_compose::PostgresImage;

/// Runs the experiment in containers. `image` optionally names a system and its image.
fn run(lab: &Lab, image: Option<(&str, &str)>) {
    let table = image.map_or_else(String::new, |(system, image)| format!("[system.{system}]\nimage = \"{image}\"\n"));
    lab.edit("experiments.toml", |text| text.replace("\"process\"", "\"compose\"") + &table);
    lab.ok(&["run", "all"]);
}

#[test]
#[ignore = "needs docker and redis"]
fn redis_replica_is_promoted() {
    let image = Image::redis();
    let lab = database_lab("redis");
    run(&lab, Some(("redis", &image.0)));
    assert_loss_only_at_w0(&lab);
}

#[test]
#[ignore = "needs docker and postgres"]
fn postgres_standby_is_promoted() {
    let image = PostgresImage::build("failover");
    let lab = image.in_containers(database_lab("postgres"));
    run(&lab, None);
    assert_loss_only_at_w0(&lab);
}

#[test]
#[ignore = "needs docker and etcd"]
fn etcd_member_is_elected() {
    require::etcd();
    let image = Image::build("etcd");
    let lab = etcd_lab();
    run(&lab, Some(("etcd", &image.0)));
    assert_elected(&lab);
}

#[test]
#[ignore = "needs docker"]
fn labnode_failover_reads_the_most_up_to_date_follower() {
    require::docker();
    let lab = labnode_lab();
    // No proxy holds labnode's messages during the kill, so the delay must exceed the time that a busy engine needs for it.
    lab.edit("experiments.toml", |text| {
        let text = text.replace("ms = 1000", "ms = 12000").replace("at = 10", "at = 5");
        text.replace("timeout_s = 2", "timeout_s = 30").replace("timeout_s = 4", "timeout_s = 60")
    });
    run(&lab, None);
    assert_read_back(&lab);
}
