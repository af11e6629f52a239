//! The user's environment variables must not affect an experiment.

use std::process::Command;

use crate::lab::{Ended, Lab, SMALL};

#[test]
fn exported_variables_do_not_reach_the_nodes() {
    let lab = Lab::new(SMALL);
    let mut command = lab.command(&["run", "1", "--no-report"]);
    let ended: Ended = command.env("TRACE_CAPACITY", "10").env("WRITE_QUORUM", "3").output().unwrap().into();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stderr.contains("configures the nodes: TRACE_CAPACITY, WRITE_QUORUM\n"), "{}", ended.stderr);
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W1/manifest.json")).unwrap();
    assert_eq!(manifest["trace_dropped"], 0);
    assert_eq!(lab.read("data/W1/replication.csv").lines().count(), 1 + 20 * 3);
}

#[test]
#[ignore = "needs git"]
fn git_variables_and_windows_line_endings_do_not_change_the_recorded_commit() {
    let lab = Lab::new(SMALL);
    let git = |args: &[&str]| {
        let options = ["-c", "user.name=a", "-c", "user.email=a@b", "-c", "commit.gpgsign=false"];
        let output = Command::new("git").args(options).args(args).current_dir(lab.path("")).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    };
    git(&["init", "--quiet"]);
    git(&["add", "experiments.toml"]);
    git(&["commit", "--quiet", "--message", "one"]);
    std::fs::remove_file(lab.path("experiments.toml")).unwrap();
    git(&["-c", "core.autocrlf=true", "checkout", "experiments.toml"]);
    // In a container, the file's inode and times differ from those in the index, so Git reads it again.
    let file = std::fs::File::options().append(true).open(lab.path("experiments.toml")).unwrap();
    file.set_modified(std::time::UNIX_EPOCH).unwrap();
    let mut command = lab.command(&["run", "1", "--no-report"]);
    let ended: Ended = command.env("GIT_DIR", "/nowhere").env("GIT_WORK_TREE", "/").output().unwrap().into();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W1/manifest.json")).unwrap();
    assert_eq!(manifest["git"]["commit"], git(&["rev-parse", "HEAD"]));
    assert_eq!(manifest["git"]["dirty"], false);

    git(&["config", "filter.tidy.clean", "touch canary; cat"]);
    std::fs::write(lab.path(".gitattributes"), "*.toml filter=tidy\n").unwrap();
    // Git reads a file again only if its size is that of the index.
    git(&["-c", "filter.tidy.clean=cat", "add", "experiments.toml"]);
    file.set_modified(std::time::SystemTime::now()).unwrap();
    lab.ok(&["run", "1", "--no-report"]);
    assert!(!lab.path("canary").exists());
}
