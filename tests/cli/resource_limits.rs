//! Resource limits, and `--resume` with incompatible runs.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use labctl_test_support::require;

use crate::lab::{Ended, Lab, SMALL, files};
use crate::program;

/// Runs labctl with a file size limit, which makes writes fail as on a full disk.
fn with_file_size_limit(lab: &Lab, blocks: u32, args: &str) -> Ended {
    lab.shell(&format!("trap '' XFSZ; ulimit -f {blocks}; labctl {args}"))
}

#[test]
#[ignore = "slow"]
fn full_disk_leaves_earlier_results_intact() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim"]);
    let (data, report) = (files(&lab.path("data/W1")), files(&lab.path("report")));

    let ended = with_file_size_limit(&lab, 1, "run 1 --backend sim --seed 7");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.lines().last().unwrap().contains("cannot write: File too large"), "{}", ended.stderr);
    assert_eq!(files(&lab.path("data/W1")), data);
    assert!(
        !fs::read_dir(lab.path("data")).unwrap().any(|entry| entry.unwrap().path().to_string_lossy().contains("/.W1-"))
    );

    // Some files of the new report would fit, but none may replace the old ones.
    lab.ok(&["run", "3", "--backend", "sim", "--report", "elsewhere"]);
    let ended = with_file_size_limit(&lab, 40, "report");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.contains("File too large"), "{}", ended.stderr);
    assert_eq!(files(&lab.path("report")), report);
}

#[test]
#[ignore = "needs strace"]
fn a_file_system_without_locks_causes_one_warning() {
    require::command("strace", "-V");
    let lab = Lab::new(SMALL);
    let without_locks = "strace -f --seccomp-bpf -o calls -e trace=flock -e inject=flock:error=ENOLCK";
    let ended = lab.shell(&format!("{without_locks} \"$0\" run all --backend sim"));
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    // The data and the report each have a lock.
    assert!(lab.read("calls").matches("INJECTED").count() >= 2);
    assert_eq!(ended.stderr.matches("cannot lock").count(), 1, "{}", ended.stderr);
    assert!(lab.path("report/report.html").exists() && !lab.path("data/.lock").exists());
}

#[test]
fn resume_refuses_runs_of_another_configuration_binary_or_backend() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    let before = files(&lab.path("data/W1"));
    let refused = |args: &[&str], expected: &str| {
        let ended = lab.run(args);
        assert_eq!(ended.code, Some(2), "{}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{expected}: {}", ended.stderr);
        assert!(ended.stderr.contains("without --resume"), "{}", ended.stderr);
        assert!(!lab.path("data/W3").exists());
    };
    refused(
        &["run", "all", "--resume", "--backend", "sim", "--no-report"],
        "made with backend process instead of sim;",
    );
    lab.edit("experiments.toml", |text| text.replacen("writes = 20", "writes = 30", 1));
    refused(&["run", "all", "--resume", "--no-report"], "made with workload.writes = 20 instead of 30;");
    refused(&["run", "all", "--resume", "--dry-run"], "made with workload.writes = 20 instead of 30;");
    lab.edit("experiments.toml", |text| text.replacen("writes = 30", "writes = 20", 1));
    assert_eq!(files(&lab.path("data/W1")), before);
    lab.forge("data/W1/manifest.json", |text| {
        let manifest: serde_json::Value = serde_json::from_str(&text).unwrap();
        text.replace(manifest["node_sha256"].as_str().unwrap(), &"0".repeat(64))
    });
    refused(&["run", "all", "--resume", "--no-report"], "made with another node binary");
}

/// Runs labctl after `ulimit` with the options in `limit`.
fn with_open_files(lab: &Lab, limit: &str, args: &str) -> Ended {
    let script = format!("ulimit {limit}; exec \"$0\" {args}");
    Command::new("bash").args(["-c", &script, program::labctl()]).current_dir(lab.path(".")).output().unwrap().into()
}

#[test]
fn low_hard_file_limit_is_an_error_and_a_soft_limit_is_raised() {
    let lab = Lab::new(&SMALL.replace("writes = 20\nconcurrency = 5", "writes = 400\nconcurrency = 64"));
    let ended = with_open_files(&lab, "-SHn 128", "run 1");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.contains("the leader may need 232 open files, and the hard limit is 128"), "{}", ended.stderr);
    assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
    assert!(!lab.path("data/W1").exists());
    let ended = with_open_files(&lab, "-Sn 64", "run 1 --no-report");
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(!lab.read("data/W1/replication.csv").contains(",failed"));
}

/// The limit counts all threads of a user, so only an account without other processes can run labctl below it.
#[test]
#[ignore = "needs root, to use a spare user ID"]
fn a_low_process_limit_causes_one_warning_before_parallel_runs() {
    const SPARE_USER: u32 = 54_321;
    if !rustix::process::geteuid().is_root() {
        return eprintln!("skipped: only root can change the user ID");
    }
    let enough = 256 + std::thread::available_parallelism().unwrap().get();
    let low = enough - 1;
    for (user, limit, args, warnings) in [
        (SPARE_USER, low, "all --jobs 2 --rounds 2", 1),
        (SPARE_USER, enough, "1,3 --jobs 2", 0),
        (SPARE_USER, low, "1,3 --jobs 1", 0),
        (SPARE_USER, low, "1 --jobs 2", 0),
        (SPARE_USER, low, "1,3 --jobs 2 --backend sim", 0),
        (0, low, "1,3 --jobs 2", 0),
    ] {
        let lab = Lab::new(SMALL);
        // The spare user may have no access to the build directory.
        assert_eq!(lab.shell(&format!("install \"$0\" labctl && chown {user} .")).code, Some(0));
        let script = format!("ulimit -u {limit}; exec ./labctl run {args} --no-report");
        let mut command = Command::new("bash");
        command.args(["-c", &script]).uid(user).gid(user).current_dir(lab.path("."));
        let ended: Ended = command.output().unwrap().into();
        assert_eq!(ended.code, Some(0), "{script}: {ended:?}");
        let found: Vec<&str> = ended.stderr.lines().filter(|line| line.contains("`ulimit -u`")).collect();
        assert_eq!(found.len(), warnings, "{script}: {ended:?}");
        assert!(found.iter().all(|line| line.contains(&format!(" is {limit},")) && line.contains("`--jobs 1`")));
    }
}
