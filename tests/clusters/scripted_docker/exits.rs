//! The description of a container that is not running.

use labctl_clusters::Cluster as _;
use labctl_test_support::fake_docker::Fake;
use tokio_util::sync::CancellationToken;

use super::{ENGINE, RUNNING, cluster};

#[test]
fn an_exit_is_explained_if_the_engine_reports_its_cause() {
    for (state, response, expected) in [
        ("exited", "echo 'No such object' >&2; exit 1", "exited"),
        ("exited", "echo '[<no value>, <no value>]'", "exited"),
        ("created", "echo '[0, false]'", "created"),
        ("exited", "echo '[137, false]'", "exited with status 137"),
        ("exited", "echo '[137, true]'", "exited with status 137, out of memory"),
    ] {
        let listing = RUNNING.replace("c1|running", &format!("c1|{state}"));
        let inspect = format!(r#"case "$*" in "inspect "*c1) {response} ;; esac"#);
        let fake = Fake::new(&[ENGINE, &listing, &inspect]);
        let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err();
        assert_eq!(error.to_string(), format!("f1: its container is not running ({expected})"));
    }
}
