//! `labctl report --zip`, which packs a report with its data and the user's project.

mod archive;
mod notice;

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use labctl_core::data::{Checksums, DataFolder, Manifest, SavedExperiment};
use labctl_core::input::{credentials_in_line, is_secret_name, text_of};
use labctl_core::output::folder_of;
use labctl_core::paths::{common_folder, normalize, resolve};
use labctl_report::Presentation;
use labctl_run::sources::{
    Content, Inventory, Omission, ProjectFiles, SourceComparison, Sources, contains_home, project_directory,
};
use labctl_text::list;

use self::notice::Notice;
use crate::lab::{Lab, cover, own_text};
use crate::terminal::output::{check_output, note, write_file};

/// The contents of a zip file.
pub(super) struct HandIn<'a> {
    lab: &'a Lab,
    archive: &'a Path,
    /// The directory of the configuration, which need not exist.
    folder: PathBuf,
    /// The lab's own files must be in one of these directories.
    bounds: [PathBuf; 2],
    inventory: Inventory,
    /// The directories of the measured version that are outside the project.
    outside: BTreeSet<PathBuf>,
}

impl<'a> HandIn<'a> {
    /// Selects the files. Fails, before a report is written, if the lab must not be handed in.
    pub(super) fn select(
        lab: &'a Lab,
        archive: &'a Path,
        all: &[SavedExperiment<'_>],
        presentation: &Presentation,
    ) -> anyhow::Result<Self> {
        let paths = &lab.paths;
        check_output(archive, [&paths.data])?;
        archive::check_replaceable(archive)?;
        let working_folder = resolve(Path::new(".")).context("cannot find the working directory")?;
        let folder = resolve(folder_of(&paths.config)).context("cannot find the working directory")?;
        let bounds = [&folder, &working_folder].map(|folder| project_directory(folder).to_owned());
        let mut hand_in =
            Self { lab, archive, folder, bounds, inventory: Inventory::default(), outside: BTreeSet::new() };
        for path in [&paths.config, &paths.data, &paths.report] {
            let project = hand_in.folder.display();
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
        hand_in.add_results()?;
        hand_in.add_project(all)?;
        Ok(hand_in)
    }

    /// Adds the data and the reports of all experiments, because a report compares its experiment with the others.
    fn add_results(&mut self) -> anyhow::Result<()> {
        let paths = &self.lab.paths;
        self.add([paths.report.join(cover::FILE)]);
        for (name, data) in DataFolder::experiments(&paths.data)? {
            self.add(data.saved_files()?);
            let report = super::saved::report_folder(paths, &name, &data);
            let names = Checksums::read(&report).files(&report).into_iter().chain([Checksums::FILE.into()]);
            self.add(names.map(|name| report.join(name)));
        }
        Ok(())
    }

    /// The built-in node and the databases have no project.
    fn add_project(&mut self, all: &[SavedExperiment<'_>]) -> anyhow::Result<()> {
        let lab = self.lab;
        let own = all.iter().filter(|saved| saved.runs().any(|run| run.manifest.config.system.is_users_own()));
        let mut project = ProjectFiles::default();
        let mut folder = None;
        for saved in own {
            if lab.file.is_some() {
                folder = Some(refuse_home(self.folder.clone())?);
            }
            if let Some(sources) = unchanged_sources(lab, saved)? {
                saved.runs().for_each(|run| sources.add_measured(run.manifest.node_version(), &mut project.measured));
                folder = folder.or_else(|| sources.folder());
            } else if folder.is_none() {
                lab.remark("warning: labctl does not know the files of your node; add them to the zip file".to_owned());
            }
        }
        let Some(folder) = folder else { return Ok(()) };
        project.folder = refuse_home(folder)?;
        project.lab = self.inventory.files.keys().cloned().collect();
        let names = lab.file.iter().flat_map(|config| config.systems.values()).flat_map(|own| own.settings.variables());
        project.credentials = names.filter(|name| is_secret_name(name)).flat_map(env::var).collect();
        let mut inventory = project.inventory()?;
        inventory.omitted.append(&mut self.inventory.omitted);
        self.inventory = inventory;
        self.outside = project.measured.folders;
        self.outside.retain(|folder| !folder.starts_with(&project.folder) && folder.is_dir());
        Ok(())
    }

    /// The absolute path, unless the target of a link is outside the bounds. Only the links within the bounds keep their names.
    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let (name, target) = (normalize(path)?, resolve(path)?);
        let bound = self.bounds.iter().find(|bound| target.starts_with(bound))?;
        Some(if name.starts_with(bound) { name } else { target })
    }

    fn add(&mut self, files: impl IntoIterator<Item = PathBuf>) {
        for file in files {
            match self.inside(&file) {
                Some(file) => self.inventory.add(file, Content::OnDisk),
                None => self.inventory.omitted.extend(normalize(&file).map(|file| (file, Omission::Outside))),
            }
        }
    }

    /// Adds the new report, and writes the zip file. Returns the command's last line, if the copy may not start.
    pub(super) fn write(mut self) -> anyhow::Result<Option<String>> {
        self.add_results()?;
        let Self { lab, archive, folder, mut inventory, outside, .. } = self;
        // The new report may have removed a figure, and an earlier hand-in is no part of this one.
        let earlier = if archive::check_replaceable(archive)? { resolve(archive) } else { None };
        inventory.files.retain(|file, _| file.exists() && Some(file) != earlier.as_ref());
        inventory.omitted.retain(|path, _| path.symlink_metadata().is_ok() && Some(path) != earlier.as_ref());
        check_output(archive, inventory.files.keys().filter(|file| file.is_file()))?;
        let top = common_folder(&folder, inventory.files.keys());
        let experiments = DataFolder::experiments(&lab.paths.data)?;
        let runs = experiments.iter().flat_map(|(_, data)| data.all_runs()).flat_map(|run| Manifest::load(&run));
        let measured = runs.filter_map(|run| run.finished?.parse().ok()).max();
        write_file(archive, &archive::pack(&inventory, top, measured)?)?;
        let notice = Notice { archive, top, inventory: &inventory };
        note!("{}", notice.contents());
        notice.remarks(&outside).into_iter().for_each(|line| lab.remark(line));
        Ok(notice.warning())
    }
}

fn refuse_home(project: PathBuf) -> anyhow::Result<PathBuf> {
    ensure!(
        !contains_home(&project),
        "the project is {}, which contains all your files; move the lab into a directory of its own",
        project.display()
    );
    Ok(project)
}

/// The files of the node that `saved` measured, or `None` if labctl does not start it. Fails if they have changed.
fn unchanged_sources(lab: &Lab, saved: &SavedExperiment<'_>) -> anyhow::Result<Option<Sources>> {
    let Some(sources) = lab.sources(saved) else {
        let has_fingerprint = saved.runs().any(|run| run.manifest.fingerprint().is_some());
        ensure!(!has_fingerprint, "{} no longer locates the measured node", lab.paths.config.display());
        return Ok(None);
    };
    let mut comparison = SourceComparison::default();
    saved.runs().for_each(|run| sources.compare(run.manifest.node_version(), &mut comparison));
    if let Some(files) = comparison.new_files {
        bail!("the node has changed since it was measured, but {files}; otherwise measure the node again");
    }
    ensure!(
        comparison.changed.is_empty(),
        "the node has changed since it was measured ({}); undo the change, or measure it again",
        list(&comparison.changed)
    );
    if let Some(doubt) = comparison.doubt {
        lab.remark(format!("warning: labctl cannot confirm that the sources are as measured, because {doubt}"));
    }
    Ok(Some(sources))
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
