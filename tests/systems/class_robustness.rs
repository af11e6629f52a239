//! A class with unusual directory names, and a class whose labctl is killed.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::process::Stdio;

use labctl_test_support::lab::{Lab, leftovers};
use labctl_test_support::wait::wait_until;

use crate::conformance::{CONFIG, conformance, points_for};

#[test]
#[ignore = "slow"]
fn any_name_of_a_directory_is_graded_and_escaped() {
    let lab = Lab::new(&(CONFIG.replace("python3", "./missing") + &points_for("replication")));
    for name in [&b"caf\xe9"[..], b"caf\xe8", b"a\x1b[31m\nb"] {
        let folder = lab.path("subs").join(OsStr::from_bytes(name));
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("node.py"), "").unwrap();
    }
    let arguments = "--class subs --only replication --write json=class.json --write gradebook=grades.csv";
    let ended = conformance(&lab, arguments);
    let book = lab.read("grades.csv");
    for name in [r"caf\xe9", r"caf\xe8", r"a\u{1b}[31m\nb"] {
        assert!(book.contains(&format!("\n{name},fails,0,")), "{book}");
    }
    assert!(![&book, &ended.stdout, &ended.stderr].iter().any(|text| text.contains('\x1b')), "{ended:?}");
    let resumed = conformance(&lab, &format!("{arguments} --resume"));
    assert!(!resumed.stderr.contains("[1/"), "{resumed:?}");
    assert_eq!(lab.read("grades.csv"), book);
}

#[test]
#[ignore = "needs python"]
fn graders_and_nodes_end_when_the_parent_is_killed() {
    let lab = Lab::new(&format!("{CONFIG}start.start_limit_s = 600\n"));
    let (started, temp_dir) = (lab.path("started"), lab.temp_dir());
    fs::create_dir_all(lab.path("subs/anna")).unwrap();
    fs::write(lab.path("subs/anna/node.py"), format!("import time\nopen({started:?}, 'w')\ntime.sleep(900)\n"))
        .unwrap();
    let mut command = lab.command(&["conformance", "--class", "subs"]);
    let mut parent = command.env("TMPDIR", &temp_dir).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("a node has started", || started.exists());
    parent.kill().unwrap();
    parent.wait().unwrap();
    wait_until("the grader has ended", || leftovers(&temp_dir).is_empty());
}
