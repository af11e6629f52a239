//! `report --zip` and `report --check`.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

use crate::lab::{Lab, SMALL, copy, files};
use crate::program;

const SVG: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\">\n</svg>\n";

/// A measured project whose node needs a token from the environment.
fn measured_project() -> Lab {
    let lab = Lab::new(&format!(
        r#"default = "mine"
        [experiment.mine]
        system = "mine"
        followers = 1
        quorums = [1]
        backend = "process"
        workload.writes = 3
        network.max_delay_ms = 5
        [system.mine]
        kind = "http"
        preset = "lab"
        settle_quiet_s = 0.1
        environment.API_TOKEN = "{{env:HAND_IN_TOKEN}}"
        start.command = ["./node.sh", {}]"#,
        program::labctl_in_toml()
    ));
    for (name, text) in [
        ("node.sh", "#!/bin/sh\n# Pack it as lab.zip\ncat config.json\nexec \"$1\" node\n"),
        (".env", "DB_PASSWORD=hunter2\n"),
        ("config.json", "{\"token\": \"Zq7-own-123\"}\n"),
        (".gitignore", "diary.md\nlocal.py\n/data/\n"),
        ("README.md", "# Lab\n"),
        ("local.py", "PASSWORD = 'hunter2'\n"),
        ("rules.py", ""),
        ("d\u{e9}lai.py", ""),
        ("uv.lock", "version = 1\n"),
        ("diary.md", "hunter2\n"),
        ("my shot.svg", SVG),
        ("report-notes.md", "## Conclusions\n\nMine: ![shot](<my shot.svg>) ![no image](diary.md)\n"),
    ] {
        fs::write(lab.path(name), text).unwrap();
    }
    fs::set_permissions(lab.path("node.sh"), fs::Permissions::from_mode(0o700)).unwrap();
    symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join("clippy.toml"), lab.path("outside.toml")).unwrap();
    let ended = lab.shell("HAND_IN_TOKEN=hunter2 labctl run all --no-report");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    lab
}

#[test]
fn an_archive_has_no_secrets_and_its_copy_passes_until_a_file_changes() {
    let lab = measured_project();
    fs::write(lab.path("data/W1/mine.txt"), "hunter2").unwrap();
    let ended = lab.run(&["report", "--zip", "lab.zip", "--author", "Ana"]);
    assert_eq!(ended.stdout, "Report:  report/report.html\n");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    for omitted in ["credential: .env, config.json\n", "it: outside.toml\n", "diary.md, local.py, data/W1/mine.txt\n"] {
        assert!(ended.stderr.contains(omitted), "{ended:?}");
    }
    assert!(ended.stderr.lines().last().unwrap().contains("may not start, because it lacks local.py"), "{ended:?}");
    assert!(lab.read("data/W1/logs/leader.log").starts_with("{\"token\": \"***\"}"));
    let copy = Lab::new("");
    let mut archive = zip::ZipArchive::new(File::open(lab.path("lab.zip")).unwrap()).unwrap();
    archive.extract(copy.path("")).unwrap();
    let day = archive.by_name("README.md").unwrap().last_modified().unwrap().to_string()[..10].to_owned();
    assert!(lab.read("data/W1/manifest.json").contains(&format!("\"finished\": \"{day}")));
    assert!([".labctl", "outside.toml", "data/W1/logs"].iter().all(|name| !copy.path(name).exists()));
    assert_eq!(fs::metadata(copy.path("node.sh")).unwrap().permissions().mode() & 0o777, 0o755);
    for (name, bytes) in files(&copy.path("")) {
        assert!(!String::from_utf8_lossy(&bytes).contains("hunter2"), "{name:?}");
    }
    lab.ok(&["report", "--zip", "lab.zip"]);
    copy.ok(&["report", "--zip", "again.zip"]);
    assert!(fs::read(copy.path("again.zip")).unwrap() == fs::read(lab.path("lab.zip")).unwrap());

    for (name, bytes) in files(&copy.path("")) {
        if let Ok(text) = String::from_utf8(bytes) {
            fs::write(copy.path("").join(name), text.replace('\n', "\r\n")).unwrap();
        }
    }
    fs::rename(copy.path("d\u{e9}lai.py"), copy.path("de\u{301}lai.py")).unwrap();
    let before = files(&copy.path(""));
    let said = copy.shell(
        r#"p=$PWD; cd / && labctl report --check --config "$p/experiments.toml" --data "$p/data" --report "$p/report""#,
    );
    assert_eq!((said.code, said.stdout.matches(": yes").count()), (Some(0), 3), "{said:?}");
    assert!(said.stdout.starts_with("Checked: experiment mine by Ana; fingerprint "), "{said:?}");
    assert!(files(&copy.path("")) == before);

    for name in ["rules.py", "data/integration-tests.json"] {
        fs::remove_file(copy.path(name)).unwrap();
    }
    let ended = copy.run(&["report", "--check"]);
    assert!(ended.code == Some(4) && ended.stderr.contains("data lacks the integration tests"), "{ended:?}");
    assert!(ended.stdout.contains("inconclusive, because this copy lacks `rules.py`"), "{ended:?}");

    copy.edit("node.sh", |text| text + "# faster\n");
    copy.edit("report/report.md", |text| text + "More.\n");
    let said = copy.exits_with(1, &["report", "--check"]);
    assert!(said.ends_with("node.sh\nReport reproduced: no, these differ: report/report.md\n"), "{said}");
    copy.edit("data/W1/writes.csv", |text| text + "x");
    assert!(
        copy.exits_with(1, &["report", "--check"]).contains("Data as saved: no, these differ: data/W1/writes.csv\n")
    );

    assert_eq!(lab.run(&["report", "--zip", "README.md"]).code, Some(2));
    assert_eq!(lab.read("README.md"), "# Lab\n");
    for (name, addition, reason) in [
        ("uv.lock", "# edited", "changed since it was measured (uv.lock)"),
        ("experiments.toml", "\n# password = 'hunter2'", "contains a credential (password)"),
        ("experiments.toml", "\nenvironment.DB_SECRET = 'hunter2'", "contains a credential (DB_SECRET, password)"),
    ] {
        lab.edit(name, |text| text + addition);
        let ended = lab.run(&["report", "--zip", "refused.zip"]);
        assert!(ended.code == Some(2) && ended.stderr.contains(reason), "{ended:?}");
        assert!(!lab.path("refused.zip").exists());
    }
}

#[test]
fn a_check_without_evidence_is_inconclusive() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim"]);
    assert!(lab.ok(&["report", "--check"]).contains("Sources as measured: does not apply"));
    fs::remove_file(lab.path("data/W1/.checksums")).unwrap();
    let said = lab.exits_with(4, &["report", "--check", "--title", "Another"]);
    assert!(said.contains("no checksums for data/W1\n") && said.contains("out of date; `labctl report`"), "{said}");
    lab.edit("report/report.md", |text| text + "Faster.");
    assert!(lab.exits_with(1, &["report", "--check", "--title", "Another"]).ends_with("differ: report/report.md\n"));
}

#[test]
fn an_incomplete_lab_is_not_approved_and_the_built_in_node_has_no_project() {
    let lab = Lab::new(SMALL);
    fs::write(lab.path("other.txt"), "").unwrap();
    lab.ok(&["run", "1", "--backend", "sim", "--no-report"]);
    let ended = lab.run(&["report", "--zip", "lab.zip"]);
    assert!(ended.stderr.contains("packed lab.zip: data/, experiments.toml, report/\n"), "{ended:?}");
    assert!(lab.exits_with(4, &["report", "--check"]).ends_with("Report reproduced: yes\n"));
}

#[test]
fn a_credential_that_an_earlier_release_saved_is_not_packed() {
    let lab = Lab::new(SMALL);
    copy(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/ea6f5abe/data"), &lab.path("data"));
    let ended = lab.run(&["report", "--zip", "lab.zip"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("saved a credential in data"), "{ended:?}");
}
