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
        ("node.sh", "#!/bin/sh\n# Pack it as lab.zip\necho \"T = '$API_TOKEN'\" >generated.py\nexec \"$1\" node\n"),
        (".env", "DB_PASSWORD=hunter2\n"),
        ("config.json", "{\"token\": \"hunter2\"}\n"),
        ("uv.lock", "version = 1\n"),
        ("diary.md", "hunter2\n"),
        ("my shot.svg", SVG),
        ("report-notes.md", "## Conclusions\n\nMine: ![shot](<my shot.svg>) ![no image](diary.md)\n"),
    ] {
        fs::write(lab.path(name), text).unwrap();
    }
    fs::set_permissions(lab.path("node.sh"), fs::Permissions::from_mode(0o700)).unwrap();
    symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join("clippy.toml"), lab.path("outside.toml")).unwrap();
    let ended = lab.shell("HAND_IN_TOKEN=hunter2 labctl run 1 --no-report");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    lab
}

#[test]
fn an_archive_has_no_secrets_and_its_copy_passes_until_a_file_changes() {
    let lab = measured_project();
    fs::write(lab.path("data/W1/mine.txt"), "hunter2").unwrap();
    let ended = lab.run(&["report", "--zip", "lab.zip", "--author", "Ana"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    for omitted in ["secrets: .env\n", "credential: config.json\n", "project: outside.toml\n", "write: generated.py\n"]
    {
        assert!(ended.stderr.contains(omitted), "{ended:?}");
    }
    let copy = Lab::new("");
    zip::ZipArchive::new(File::open(lab.path("lab.zip")).unwrap()).unwrap().extract(copy.path("")).unwrap();
    assert!(copy.path("uv.lock").exists() && !copy.path(".labctl").exists() && !copy.path("outside.toml").exists());
    assert_eq!(fs::metadata(copy.path("node.sh")).unwrap().permissions().mode() & 0o777, 0o755);
    for (name, bytes) in files(&copy.path("")) {
        assert!(!String::from_utf8_lossy(&bytes).contains("hunter2"), "{name:?}");
    }
    lab.ok(&["report", "--zip", "lab.zip"]);
    copy.ok(&["report", "--zip", "again.zip"]);
    assert!(fs::read(copy.path("again.zip")).unwrap() == fs::read(lab.path("lab.zip")).unwrap());

    fs::remove_dir_all(copy.path("data/W1/logs")).unwrap();
    for (name, bytes) in files(&copy.path("")) {
        if let Ok(text) = String::from_utf8(bytes) {
            fs::write(copy.path("").join(name), text.replace('\n', "\r\n")).unwrap();
        }
    }
    let before = files(&copy.path(""));
    assert_eq!(copy.ok(&["report", "--check"]).matches(": yes").count(), 3);
    assert!(files(&copy.path("")) == before);

    copy.edit("node.sh", |text| text + "# faster\n");
    copy.edit("report-notes.md", |text| text + "More.\n");
    let said = copy.exits_with(1, &["report", "--check"]);
    assert!(
        said.ends_with("node.sh\nReport reproduced: no, these differ: report/report.html, report/report.md\n"),
        "{said}"
    );
    copy.edit("data/W1/writes.csv", |text| text + "x");
    assert!(
        copy.exits_with(1, &["report", "--check"]).starts_with("Data as saved: no, these differ: data/W1/writes.csv\n")
    );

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
    lab.ok(&["run", "1", "--backend", "sim"]);
    assert!(lab.ok(&["report", "--check"]).contains("Sources as measured: does not apply"));
    lab.edit("report/.checksums", |text| text.replace("# labctl ", "# labctl 0."));
    fs::remove_file(lab.path("data/W1/.checksums")).unwrap();
    let said = lab.exits_with(4, &["report", "--check", "--title", "Another"]);
    assert!(said.contains("no checksums for data/W1\n") && said.contains("another release"), "{said}");
    lab.edit("report/report.md", |text| text + "Faster.");
    assert!(lab.exits_with(1, &["report", "--check", "--title", "Another"]).ends_with("differ: report/report.md\n"));
}

#[test]
fn a_credential_that_an_earlier_release_saved_is_not_packed() {
    let lab = Lab::new(SMALL);
    copy(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/ea6f5abe/data"), &lab.path("data"));
    let ended = lab.run(&["report", "--zip", "lab.zip"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("saved a credential in data"), "{ended:?}");
}
