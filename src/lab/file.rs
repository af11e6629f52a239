//! The configuration file as one command has read it, and the remarks that the command prints last.

use std::path::Path;
use std::sync::Mutex;

use labctl_core::config::{Config, Experiment, ExperimentName, Network};
use labctl_core::data::{DataFolder, SavedExperiment};
use labctl_core::model::{LinkOrder, ignore_poison};
use labctl_run::catalog;
use labctl_run::discovery::ComposeValues;
use labctl_run::sources::Sources;
use labctl_run::systems::system_of;

use crate::cli::Paths;
use crate::exit::NextSteps;
use crate::lab::{Definition, experiments, own_nodes};
use crate::terminal::output::note;

pub(crate) struct Lab {
    pub paths: Paths,
    /// `None` if the file is absent or invalid.
    pub file: Option<Config>,
    pub is_invalid: bool,
    remarks: Mutex<Vec<String>>,
}

impl Lab {
    pub(crate) fn new(paths: &Paths, file: Option<Config>) -> Self {
        let lab = Self { paths: paths.clone(), file, is_invalid: false, remarks: Mutex::default() };
        if let Some(parent) = experiments::parent_lab(paths) {
            let file = parent.join(experiments::FILE);
            lab.remark(format!("{} was not used; to use it, run labctl in {}", file.display(), parent.display()));
        }
        lab
    }

    /// An error in the file becomes a remark, so that it cannot prevent the analysis of saved runs.
    pub(crate) fn read(paths: &Paths) -> Self {
        match experiments::read_file(paths) {
            Ok(file) => Self::new(paths, file),
            // `--config` also locates the notes, so its file need not exist.
            Err(_) if paths.config != Path::new(experiments::FILE) && !paths.config.exists() => Self::new(paths, None),
            Err(error) => {
                let lab = Self { is_invalid: true, ..Self::new(paths, None) };
                lab.remark(format!("warning: {} was not used, because of an error: {error}", paths.config.display()));
                lab
            }
        }
    }

    /// The file's definition of an experiment or, if it has none, the catalog's.
    pub(crate) fn experiment(&self, name: &ExperimentName) -> Option<Experiment> {
        experiments::lookup(self.file.as_ref()?, name).ok()?
    }

    /// Applies the file's `order` and `link` to saved runs of the node's present version, where they only describe it.
    pub(crate) fn declare(&self, saved: &mut SavedExperiment<'_>) {
        let Some(experiment) = self.experiment(&saved.name) else { return };
        let declaration = experiment.system.settings.declaration;
        // Reading the sources may need Compose, so it is skipped if nothing would change.
        if saved.runs().any(|run| run.manifest.config.clone().declare(declaration))
            && let Ok(system) = system_of(&experiment)
        {
            let present = Sources::of_experiment(system.as_ref(), &experiment, true).version();
            if saved.runs().all(|run| present.edits_since(run.manifest.node_version()).is_empty()) {
                saved.declare(declaration);
            }
        }
    }

    /// The present files of the user's node that `saved` measured. `None` for any other system, or if they cannot be located.
    pub(crate) fn sources(&self, saved: &SavedExperiment<'_>) -> Option<Sources> {
        let run = &saved.runs().next()?.manifest.config;
        let defined = self.definition(&saved.name, run, &saved.folder);
        Sources::of_saved(defined.as_ref().map_or(run, |defined| &defined.experiment))
    }

    /// The experiment that `labctl run` would save in `folder`, where it has saved a `run` of that name.
    pub(crate) fn definition(
        &self,
        name: &ExperimentName,
        run: &Experiment,
        folder: &DataFolder,
    ) -> Option<Definition> {
        let (experiment, is_default) = if self.is_invalid {
            return None;
        } else if let Some(located) = own_nodes::candidates(&self.paths, &[name.as_str()], None)
            && let [file] = &located.labs[..]
        {
            (rediscovered(run, file), true)
        } else {
            let config = self.file.clone().or_else(|| catalog::config().ok())?;
            (experiments::lookup(&config, name).ok()??, *name == config.default)
        };
        let data = match folder.path().parent() {
            _ if is_default => folder.path(),
            _ if !folder.path().ends_with(name.as_str()) => return None,
            parent => parent.filter(|parent| *parent != Path::new("")).unwrap_or(Path::new(".")),
        };
        // Without a file, the default depends on the Compose files nearby.
        let name = if is_default && self.file.is_some() { None } else { Some(name.clone()) };
        Some(Definition { experiment, name, data: data.to_owned() })
    }

    /// Adds a closing line. Anything that the user must act on belongs there, because earlier lines scroll away.
    pub(crate) fn remark(&self, line: String) {
        let mut remarks = ignore_poison(self.remarks.lock());
        if !remarks.contains(&line) {
            remarks.push(line);
        }
    }

    /// Points out the tables of the file that seem to be meant for the experiment `used`.
    pub(crate) fn remark_on_similar_names(&self, used: &ExperimentName) {
        for warning in self.file.iter().flat_map(|file| experiments::name_warnings(file, &self.paths, &[used])) {
            self.remark(format!("warning: {warning}"));
        }
    }

    /// Prints the closing lines, or attaches them to the error so that they follow its message.
    pub(crate) fn close<T>(&self, result: anyhow::Result<T>) -> anyhow::Result<T> {
        let lines = ignore_poison(self.remarks.lock()).clone();
        match result {
            Err(error) if !lines.is_empty() => Err(error.context(NextSteps(lines))),
            result => {
                lines.iter().for_each(|line| note!("{line}"));
                result
            }
        }
    }
}

/// The experiment that discovery would find in `file`, without starting the nodes. Their mapping is that of the `run`.
fn rediscovered(run: &Experiment, file: &Path) -> Experiment {
    let Experiment { mut system, quorums, followers, backend, .. } = run.clone();
    system.settings.set_folder(file.parent().unwrap_or(file).to_owned());
    let experiment = Experiment { system, quorums, followers, backend, ..Experiment::default() };
    let values = ComposeValues::of(&experiment).unwrap_or_default();
    // Discovered nodes add their own delay to each message.
    Experiment { network: Network { link: Some(LinkOrder::Independent), ..values.network() }, ..experiment }
}
