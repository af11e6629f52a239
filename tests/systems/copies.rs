//! Local nodes in copies of the project, and in the project itself. The nodes are labnode behind a shell script.

use std::fs::{self, File};

use labctl_test_support::lab::Lab;
use labctl_test_support::program;

use crate::conformance::{CONFIG, IN_PLACE, conformance};

const RUN: [&str; 3] = ["run", "1,2", "--no-report"];

/// A project whose nodes run `script` before they start.
fn project(script: &str) -> Lab {
    let config = CONFIG.replace(r#""python3", "node.py", "{port}""#, "'sh', 'node.sh'");
    let config = config.replace("max_delay_ms = 200", "max_delay_ms = 0");
    let lab = Lab::new(&config.replace("[system.kv]", "workload = { writes = 4, keys = 2 }\n[system.kv]"));
    std::os::unix::fs::symlink(program::labctl(), lab.path("labctl")).unwrap();
    fs::write(lab.path("node.sh"), format!("{script}\nexec ./labctl node\n")).unwrap();
    lab
}

#[test]
fn the_nodes_files_change_the_version_only_in_place_or_by_hand() {
    let lab = project("echo $$ >peers.json");
    lab.ok(&RUN);
    assert!(!lab.path("peers.json").exists());

    fs::write(lab.path("peers.json"), "by hand").unwrap();
    let offer = "`peers.json` (mentioned in `node.sh`); to keep the results, delete it";
    let resume = [&RUN[..], &["--resume"]].concat();
    for ended in [lab.run(&resume), lab.run(&["check-consistency"])] {
        assert!(ended.stderr.split_once(offer).unwrap().1.contains("`labctl run all"), "{ended:?}");
    }
    assert!(lab.run(&["report", "--zip", "lab.zip"]).stderr.contains(offer) && !lab.path("lab.zip").exists());
    fs::remove_file(lab.path("peers.json")).unwrap();
    lab.ok(&resume);

    lab.edit("experiments.toml", |text| text + IN_PLACE);
    let stopped = lab.run(&RUN);
    assert!(stopped.code == Some(2) && stopped.stderr.contains("`peers.json` changed"), "{stopped:?}");
    assert!(stopped.stderr.contains("`{folder}`"), "{stopped:?}");
}

#[test]
fn a_start_that_works_only_in_place_names_the_setting_and_costs_no_points() {
    let lab = project("test -d .git || exit 9");
    let failed = conformance(&lab, "--only unknown-key");
    assert!(failed.code == Some(1) && !failed.stdout.contains("in_place"), "{failed:?}");

    fs::create_dir(lab.path(".git")).unwrap();
    for command in [&RUN[..], &["probe"]] {
        let failed = lab.run(command);
        assert!(failed.code == Some(3) && failed.stderr.ends_with("set start.in_place = true\n"), "{failed:?}");
    }
    let withheld = conformance(&lab, "--only unknown-key");
    assert!(withheld.code == Some(4) && withheld.stdout.contains("in_place"), "{withheld:?}");

    lab.edit("experiments.toml", |text| text + IN_PLACE);
    assert_eq!(conformance(&lab, "--only unknown-key").code, Some(0));
}

#[test]
fn a_project_above_the_limit_gets_no_grade_and_is_not_started() {
    let lab = project("touch started");
    File::create(lab.path("video.mp4")).unwrap().set_len(2 << 30).unwrap();
    let withheld = conformance(&lab, "--only unknown-key");
    assert!(withheld.code == Some(4) && withheld.stdout.contains("in_place"), "{withheld:?}");
    assert!(!lab.path("started").exists());
}
