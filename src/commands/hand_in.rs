//! `labctl report --zip`, which packs a report with everything that it was made from.
//!
//! The archive has only files that labctl can name a reason for, so an unknown file is never published.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::File;
use std::io::{self, Cursor};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use labctl_core::data::{DataFolder, Manifest, SavedExperiment};
use labctl_core::input::{credentials_in_line, is_secret_name, text_of};
use labctl_core::paths::{normalize, relative_path, resolve};
use labctl_report::Presentation;
use labctl_run::sources::{Privacy, SourceComparison, project_directory};
use labctl_text::list;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipWriter};

use crate::lab::{Lab, own_text};
use crate::terminal::output::{check_output, write_file};

/// The contents of an archive. All paths are absolute.
pub(super) struct HandIn {
    working_folder: PathBuf,
    project: PathBuf,
    files: BTreeSet<PathBuf>,
    /// The omitted files, by the reason.
    omitted: BTreeMap<&'static str, BTreeSet<PathBuf>>,
}

impl HandIn {
    /// Selects the user's own files. Fails, before a report is written, if the lab must not be handed in.
    pub(super) fn select(lab: &Lab, all: &[SavedExperiment<'_>], presentation: &Presentation) -> anyhow::Result<Self> {
        let working_folder = resolve(Path::new(".")).context("cannot find the working directory")?;
        let project = project_directory(&working_folder).to_owned();
        let mut hand_in = Self { working_folder, project, files: BTreeSet::new(), omitted: BTreeMap::new() };
        let paths = &lab.paths;
        for path in [&paths.config, &paths.data, &paths.report] {
            let project = hand_in.project.display();
            ensure!(
                hand_in.inside(path).is_some(),
                "{} is outside the project {project}; move it there",
                path.display()
            );
        }
        refuse_credentials(lab)?;
        if let Some(config) = &lab.file {
            hand_in.add([paths.config.clone()]);
            hand_in.add(config.measured.values().map(|(delays, _)| paths.config.with_file_name("").join(delays)));
        }
        hand_in.add(own_text::read(paths, presentation)?.iter().flat_map(|notes| notes.files()));
        hand_in.add(presentation.templates_dir.iter().flat_map(|dir| presentation.templates.files(dir)));
        for saved in all {
            hand_in.add_sources(lab, saved)?;
        }
        Ok(hand_in)
    }

    fn add_sources(&mut self, lab: &Lab, saved: &SavedExperiment<'_>) -> anyhow::Result<()> {
        let Some(first) = saved.runs().next().map(|run| &run.manifest) else { return Ok(()) };
        let Some(sources) = lab.sources(saved) else {
            ensure!(
                first.fingerprint().is_none(),
                "{} no longer locates the measured node",
                lab.paths.config.display()
            );
            if first.config.system.is_users_own() {
                lab.remark("warning: labctl does not know the files of your node; add them to the archive".to_owned());
            }
            return Ok(());
        };
        let mut comparison = SourceComparison::default();
        saved.runs().for_each(|run| sources.compare(run.manifest.node_version(), &mut comparison));
        ensure!(
            comparison.changed.is_empty(),
            "the node has changed since it was measured ({}); undo the change, or measure it again",
            list(&comparison.changed)
        );
        if let Some(doubt) = comparison.doubt {
            lab.remark(format!("warning: labctl cannot confirm that the sources are as measured, because {doubt}"));
        }
        let names = lab.file.iter().flat_map(|config| config.systems.values()).flat_map(|own| own.settings.variables());
        let credentials = Vec::from_iter(names.filter(|name| is_secret_name(name)).flat_map(env::var));
        for (file, privacy) in sources.inventory(first.node_version(), &credentials) {
            match privacy {
                None => self.add([file]),
                Some(Privacy::Variables) => self.omit("files of variables or secrets", file),
                Some(Privacy::Credential) => self.omit("settings with a credential", file),
                Some(Privacy::Output) => self.omit("files that the nodes write", file),
                Some(Privacy::Unwatched) => self.omit("settings beyond the limit of 1,000 files", file),
            }
        }
        Ok(())
    }

    /// The absolute path, unless it or the target of a link is outside the project.
    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let (name, target) = (normalize(path)?, resolve(path)?);
        (name.starts_with(&self.project) && target.starts_with(&self.project)).then_some(name)
    }

    fn add(&mut self, files: impl IntoIterator<Item = PathBuf>) {
        for file in files {
            match self.inside(&file) {
                Some(file) => drop(self.files.insert(file)),
                None => self.omit("files outside the project", self.working_folder.join(file)),
            }
        }
    }

    fn omit(&mut self, reason: &'static str, file: PathBuf) {
        self.omitted.entry(reason).or_default().insert(file);
    }

    /// Adds the data and the `report`, and writes the archive.
    pub(super) fn write(mut self, lab: &Lab, report: Vec<PathBuf>, archive: &Path) -> anyhow::Result<()> {
        self.add(report);
        // A report compares its experiment with the others.
        for (_, folder) in DataFolder::experiments(&lab.paths.data)? {
            self.add(folder.saved_files()?);
        }
        // The notes may show a figure that the new report has removed.
        self.files.retain(|file| file.is_file());
        check_output(archive, self.files.iter().chain(self.omitted.values().flatten()))?;
        write_file(archive, &self.pack()?)?;
        for (reason, files) in &self.omitted {
            let names = files.iter().map(|file| relative_path(&self.working_folder, file).display().to_string());
            lab.remark(format!("{} omits these {reason}: {}", archive.display(), list(names)));
        }
        Ok(())
    }

    fn pack(&self) -> anyhow::Result<Vec<u8>> {
        let mut folders = self.working_folder.ancestors();
        let top =
            folders.find(|folder| self.files.iter().all(|file| file.starts_with(folder))).unwrap_or(&self.project);
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for path in &self.files {
            add_file(&mut zip, path, &relative_path(top, path)).with_context(|| path.display().to_string())?;
        }
        Ok(zip.finish()?.into_inner())
    }
}

/// Records no time or owner, and of the permissions only whether the file is executable.
fn add_file(zip: &mut ZipWriter<Cursor<Vec<u8>>>, path: &Path, name: &Path) -> io::Result<()> {
    let mut file = File::open(path)?;
    let metadata = file.metadata()?;
    let options = SimpleFileOptions::default()
        .compression_method(CompressionMethod::Deflated)
        .last_modified_time(DateTime::default())
        .unix_permissions(if metadata.permissions().mode() & 0o100 == 0 { 0o644 } else { 0o755 })
        .large_file(metadata.len() > u64::from(u32::MAX / 2));
    zip.start_file(name.to_string_lossy(), options)?;
    io::copy(&mut file, zip).map(drop)
}

fn refuse_credentials(lab: &Lab) -> anyhow::Result<()> {
    let file = lab.paths.config.display();
    ensure!(!lab.is_invalid, "{file} has an error; `labctl validate` shows it");
    let mut names = BTreeSet::new();
    for system in lab.file.iter().flat_map(|config| config.systems.values()) {
        names.extend(system.settings.written_variables());
    }
    for (_, comment) in text_of(&lab.paths.config).lines().filter_map(|line| line.split_once('#')) {
        names.extend(credentials_in_line(comment).into_iter().map(|(name, _)| name));
    }
    if !names.is_empty() {
        bail!(
            "{file} contains a credential ({}); write `{{env:NAME}}` in its place, and set that variable",
            list(names)
        );
    }
    for (_, folder) in DataFolder::experiments(&lab.paths.data)? {
        ensure!(
            !folder.manifests().iter().any(may_hold_credential),
            "an earlier release of labctl may have saved a credential in {}; repeat the measurement",
            folder.path().display()
        );
    }
    if lab.file.iter().flat_map(|config| config.systems.values()).any(|system| system.settings.masked().has_masks()) {
        lab.remark(format!("{file} is packed with the values that the report masks; write `{{env:NAME}}` to hide one"));
    }
    Ok(())
}

/// Before 0.6, the output of a user's own node was saved without masks.
fn may_hold_credential(run: &Manifest) -> bool {
    let system = &run.config.system;
    let release: Vec<u32> = run.labctl_version.split('.').map_while(|part| part.parse().ok()).collect();
    !system.settings.written_variables().is_empty() || system.is_users_own() && release < vec![0, 6]
}
