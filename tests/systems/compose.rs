//! Redis in containers, using an image built from the installed server.

use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};

use crate::faults::{
    assert_ack_counts, assert_caught_up, assert_replicas_wiped, fault, fault_events, run_and_check, use_only_w3,
    use_slow_link,
};
use crate::redis::CONFIG;

/// An image of an installed program, removed on drop.
pub(crate) struct Image(pub(crate) String);

impl Image {
    pub(crate) fn redis() -> Self {
        require::redis();
        Self::build("redis-server")
    }

    /// Builds an image that contains `program`.
    pub(crate) fn build(program: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("labctl-test-{program}-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let _guard = lock_images();
        build_image("image-from-binary", &[&name, program]);
        Self(name)
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        let _guard = lock_images();
        // Removal fails harmlessly if the image is still in use.
        let _ = Command::new("docker").args(["image", "rm", &self.0]).output();
    }
}

/// The images share layers, so no image may be removed while another is being built.
fn lock_images() -> MutexGuard<'static, ()> {
    static LOCK: Mutex<()> = Mutex::new(());
    LOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

fn lab(image: &str, more: &str) -> Lab {
    let config = CONFIG.replace("\"process\"", "\"compose\"");
    Lab::new(&format!("{config}{more}[system.redis]\nimage = \"{image}\"\n"))
}

/// An experiment at W=3 with one fault.
fn with_fault(image: &Image, fault_keys: &str) -> Lab {
    let lab = lab(&image.0, &fault(fault_keys));
    use_only_w3(&lab);
    lab
}

#[test]
#[ignore = "needs docker and redis"]
fn writes_are_delayed_in_containers() {
    let image = Image::redis();
    let lab = lab(&image.0, "");
    lab.ok(&["run", "all", "--no-report"]);
    for (quorum, delay_ms) in [(1, 10), (3, 30)] {
        let writes = lab.read(&format!("data/W{quorum}/writes.csv"));
        assert_eq!(column(&writes, "outcome"), vec!["ok"; 30]);
        assert!(column(&writes, "latency_us").iter().all(|us| us.parse::<u64>().unwrap() >= delay_ms * 1_000));
        let info = lab.read(&format!("data/W{quorum}/logs/leader-info.log"));
        assert!(info.contains("ip=f2,") && info.contains("redis_version:"), "{info}");
    }
}

#[test]
#[ignore = "needs docker and redis"]
fn replica_catches_up_after_each_fault() {
    let image = Image::redis();
    for (fault_keys, expected) in [
        ("kind = \"kill\"", ["f3 kill SIGKILL", "f3 restart empty"]),
        ("kind = \"stop\"", ["f3 stop SIGTERM", "f3 restart empty"]),
        ("kind = \"pause\"", ["f3 pause ", "f3 resume "]),
        ("kind = \"partition\"\nfrom = \"leader\"", ["f3 partition from leader", "f3 heal from leader"]),
        ("kind = \"partition\"\nfrom = \"all\"", ["f3 partition from all", "f3 heal from all"]),
    ] {
        // The fault precedes the workload, which could otherwise finish before a busy Docker engine has injected it.
        let lab = with_fault(&image, &format!("{fault_keys}\nnode = \"f3\"\nat = 0\nuntil = 15"));
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), expected);
        assert_ack_counts(&lab);
        assert_caught_up(&lab, &verdicts);
    }
    let lab = with_fault(&image, "kind = \"slow\"\ndelay_ms = 200\nnode = \"f3\"\nat = 0");
    run_and_check(&lab);
    let latencies = column(&lab.read("data/W3/writes.csv"), "latency_us");
    assert!(latencies.iter().skip(5).all(|us| us.parse::<u64>().unwrap() >= 230_000), "{latencies:?}");
}

#[test]
#[ignore = "needs docker and redis"]
fn leader_that_restarts_empty_wipes_its_replicas() {
    let image = Image::redis();
    for kind in ["kill", "stop"] {
        let lab = with_fault(&image, &format!("kind = \"{kind}\"\nnode = \"leader\"\nat = 12\nuntil = 24"));
        use_slow_link(&lab);
        assert_replicas_wiped(&lab, &format!("leader {kind}"));
    }
}

#[test]
#[ignore = "needs docker and redis"]
fn paused_or_isolated_leader_recovers() {
    let image = Image::redis();
    for (fault_keys, expected) in [
        ("kind = \"pause\"", ["leader pause ", "leader resume "]),
        ("kind = \"partition\"\nfrom = \"all\"", ["leader partition from all", "leader heal from all"]),
    ] {
        // A write times out only if the fault takes effect 3 s before it ends. A busy Docker engine needs seconds to
        // inject it, so the workload lasts 12 s even without the fault.
        let lab = with_fault(&image, &format!("{fault_keys}\nnode = \"leader\"\nat = 12\nuntil = \"15s\""));
        use_slow_link(&lab);
        lab.edit("experiments.toml", |text| text.replace("writes = 30", "writes = 300"));
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), expected);
        let writes = lab.read("data/W3/writes.csv");
        let outcomes = column(&writes, "outcome");
        assert!(outcomes.iter().all(|outcome| outcome == "ok" || outcome == "unknown"), "{outcomes:?}");
        assert!(column(&writes, "error").iter().any(|error| error == "no response within 3 s"), "{writes}");
        assert_eq!(json(&lab, "data/W3/manifest.json")["settled"], true);
        for follower in ["f1", "f2", "f3"] {
            assert_eq!(final_values(&lab, 3, follower), final_values(&lab, 3, "leader"), "{follower}");
        }
        assert!(verdicts.contains("W=3  consistent: all 12 follower values match"), "{verdicts}");
    }
}

#[test]
#[ignore = "needs docker and redis"]
fn missing_image_is_reported_and_auto_uses_processes() {
    let _image = Image::redis();
    let unknown_image = "127.0.0.1:1/labctl/none:1";
    let missing = format!("the image {unknown_image} is not on this machine and cannot be pulled");
    let ended = lab(unknown_image, "").run(&["run", "1", "--no-report"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let line = ended.stderr.lines().last().unwrap();
    assert!(line.contains(&missing) && line.contains("[system.redis] image"), "{line}");

    let auto = lab(unknown_image, "");
    let ended = auto.run(&["run", "1", "--backend", "auto", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stderr.contains(&format!("experiment redis, backend process: {missing}: ")), "{}", ended.stderr);
    let backend = &json(&auto, "data/W1/manifest.json")["backend"];
    assert_eq!(backend["name"], "process");
    assert!(backend["reason"].as_str().unwrap().starts_with(&missing), "{backend}");

    auto.edit("experiments.toml", |text| format!("{text}program = \"no-such-server\"\n"));
    let ended = auto.run(&["run", "1", "--backend", "auto", "--no-report"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let line = ended.stderr.lines().last().unwrap();
    assert!(line.contains(&missing), "{ended:?}");
    let local = "; the nodes cannot run as local processes either: cannot find the program `no-such-server` in PATH";
    assert!(line.contains(local), "{line}");
}
