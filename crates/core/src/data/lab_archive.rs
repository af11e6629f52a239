//! Archives runs together with their report, all or nothing.
//!
//! The plan is saved before the first file moves, so that the next command can complete the work of a killed labctl. The
//! report moves first, because it must never link to other runs than its own.

use std::ffi::OsString;
use std::fs;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::aside::{ArchiveRequest, next_archive_path};
use super::files::read_json;
use super::{ARCHIVE_PREFIX, Checksums, DataError};
use crate::output;
use crate::paths::{relative_path, resolve};

/// The saved plan, next to the runs.
const FILE: &str = ".archiving.json";

/// The archives of runs and of their report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LabArchive {
    pub data: PathBuf,
    pub report: Option<PathBuf>,
}

/// All paths are relative to the directory of the runs, which may be moved or mounted elsewhere.
#[derive(Debug, Serialize, Deserialize)]
struct Plan {
    archive: PathBuf,
    names: Vec<PathBuf>,
    what: String,
    report_archive: Option<OsString>,
}

impl LabArchive {
    /// Archives `names` of `folder`, and the files that labctl wrote in `report`. After an error, both are unchanged.
    pub(super) fn create(
        folder: &Path,
        names: Vec<PathBuf>,
        what: String,
        report: Option<&Path>,
    ) -> Result<Self, DataError> {
        let report = report.filter(|report| !Checksums::read(report).files(report).is_empty());
        let report = report.map(|report| next_archive_path(report, None));
        let archives = Self { data: next_archive_path(folder, report.as_deref()), report };
        let report_archive = match (resolve(folder), archives.report.as_deref().and_then(resolve)) {
            (Some(folder), Some(archive)) => Some(relative_path(&folder, &archive).into()),
            _ => None,
        };
        let plan = Plan { archive: archives.data.file_name().unwrap_or_default().into(), names, what, report_archive };
        let file = folder.join(FILE);
        let io = DataError::io(&file, "write");
        output::write(&file, &serde_json::to_vec(&plan).map_err(|error| io(error.into()))?)
            .map_err(|error| io(error.into()))?;
        archives.carry_out(folder, &plan)?;
        Ok(archives)
    }

    pub(super) fn is_unfinished(folder: &Path) -> bool {
        folder.join(FILE).is_file()
    }

    /// Completes the archiving that a killed labctl began in `folder`. The caller must hold the lock.
    pub(super) fn complete(folder: &Path) -> Result<Option<Self>, DataError> {
        if !Self::is_unfinished(folder) {
            return Ok(None);
        }
        let plan: Plan = read_json(&folder.join(FILE))?;
        let report = plan.report_archive.as_ref().map(|archive| folder.join(archive));
        let archives = Self { data: folder.join(&plan.archive), report };
        // The directory may come from someone else.
        let stays_inside = plan
            .names
            .iter()
            .chain([&plan.archive])
            .flat_map(|name| name.components())
            .all(|part| matches!(part, Component::Normal(_)));
        if !stays_inside || !archives.report.iter().chain([&archives.data]).all(|path| is_archive_name(path)) {
            let message = "labctl did not write this list of files to archive; delete it".to_owned();
            return Err(DataError::Invalid { path: folder.join(FILE), line: 1, message });
        }
        archives.carry_out(folder, &plan)?;
        Ok(Some(archives))
    }

    fn carry_out(&self, folder: &Path, plan: &Plan) -> Result<(), DataError> {
        let runs = ArchiveRequest { folder, names: &plan.names, is_own: true, what: &plan.what };
        let result = match self.report.as_deref().and_then(|archive| Some((archive.parent()?, archive))) {
            Some((report, archive)) if report.is_dir() => self.move_report_and_runs(report, archive, runs),
            _ => self.move_runs(runs),
        };
        let file = folder.join(FILE);
        result.and(fs::remove_file(&file).map_err(DataError::io(&file, "remove")))
    }

    fn move_report_and_runs(&self, folder: &Path, archive: &Path, runs: ArchiveRequest<'_>) -> Result<(), DataError> {
        let recorded = Checksums::read(folder);
        let mut names = recorded.files(folder);
        names.extend(recorded.files(archive).into_iter().filter(|name| !folder.join(name).exists()));
        let edited: Vec<PathBuf> = recorded.edited(folder).cloned().collect();
        let report = ArchiveRequest { folder, names: &names, is_own: true, what: &format!("report on {}", runs.what) };
        report.move_to(archive, &edited).and_then(|()| self.move_runs(runs)).inspect_err(|_| report.put_back(archive))
    }

    fn move_runs(&self, runs: ArchiveRequest<'_>) -> Result<(), DataError> {
        runs.move_to(&self.data, &[]).inspect_err(|_| runs.put_back(&self.data))
    }
}

fn is_archive_name(path: &Path) -> bool {
    path.file_name().and_then(|name| name.to_str()?.strip_prefix(ARCHIVE_PREFIX)?.parse::<u32>().ok()).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::Archive;

    const FILES: [&str; 4] = ["report/a.md", "report/b.png", "data/W1/writes.csv", "data/W2/writes.csv"];

    fn lab() -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        let mut checksums = Checksums::default();
        for file in FILES.into_iter().chain(["report/mine.txt"]) {
            output::write(&root.path().join(file), b"old").unwrap();
        }
        checksums.add("a.md", b"before an edit");
        checksums.add("b.png", b"old");
        fs::write(root.path().join("report").join(Checksums::FILE), checksums.text()).unwrap();
        root
    }

    fn archived(file: &str) -> String {
        file.replacen('/', "/aside.1/", 1)
    }

    fn create(root: &Path, runs: [&str; 2]) -> Result<LabArchive, DataError> {
        LabArchive::create(&root.join("data"), runs.map(PathBuf::from).into(), "x".into(), Some(&root.join("report")))
    }

    #[test]
    fn the_next_command_completes_the_archiving_after_any_file() {
        for moved in 0..=FILES.len() {
            let root = lab();
            let root = root.path();
            let expected = create(root, ["W1", "W2"]).unwrap();
            for file in FILES[moved..].iter().map(|file| file.trim_end_matches("/writes.csv")) {
                fs::rename(root.join(archived(file)), root.join(file)).unwrap();
            }
            if moved == 0 {
                fs::remove_dir_all(root.join("report/aside.1")).unwrap();
                fs::write(root.join("data/aside.1/aside.json"), "").unwrap();
            }
            let report_archive = Some("../report/aside.1".into());
            let plan = Plan {
                archive: "aside.1".into(),
                names: vec!["W1".into(), "W2".into()],
                what: "x".into(),
                report_archive,
            };
            fs::write(root.join("data").join(FILE), serde_json::to_vec(&plan).unwrap()).unwrap();

            assert_eq!(LabArchive::complete(&root.join("data")).unwrap().unwrap().data, expected.data);
            assert!(
                FILES.iter().all(|file| root.join(archived(file)).exists() && !root.join(file).exists()),
                "{moved}"
            );
            assert!(root.join("report/mine.txt").exists() && !LabArchive::is_unfinished(&root.join("data")));
            assert_eq!(Archive::list(&root.join("report")).unwrap()[0].foreign_files, ["a.md"]);
        }
    }

    #[test]
    fn a_failure_leaves_the_runs_and_the_report_unchanged() {
        let root = lab();
        // This run would take the place of the archive's metadata, which a directory cannot replace.
        output::write(&root.path().join("data/aside.json/writes.csv"), b"old").unwrap();
        assert!(create(root.path(), ["W1", "aside.json"]).is_err());
        assert!(FILES.iter().all(|file| root.path().join(file).exists()));
        assert!(
            ["data/aside.1", "report/aside.1", "data/.archiving.json"]
                .iter()
                .all(|name| !root.path().join(name).exists())
        );
    }

    #[test]
    fn a_plan_that_reaches_outside_its_directory_is_refused() {
        let root = lab();
        let plan = r#"{"archive": "aside.1", "names": ["../report/mine.txt"], "what": "x"}"#;
        fs::write(root.path().join("data").join(FILE), plan).unwrap();
        assert!(
            LabArchive::complete(&root.path().join("data")).is_err() && root.path().join("report/mine.txt").exists()
        );
    }
}
