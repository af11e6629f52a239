//! Reads the files of a project, and withholds the private ones.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labctl_core::input::{decode_lossy, harmless_dotenv, read_file};
use labctl_core::paths::{relative_path, resolve};
use labctl_core::project_folders::extension;

use super::contents::{Content, Inventory, Omission};
use super::recipes::Recipes;
use super::walk::MAX_BYTES;
use crate::sources::hand_in::MeasuredFiles;
use crate::sources::kinds::{is_setting, is_source, name_of};
use crate::sources::private::{bare_value, credentials_in, has_secret_name, is_distinct, is_env_file};

pub(super) struct Screen<'a> {
    project: &'a Path,
    measured: &'a BTreeSet<PathBuf>,
    recipes: &'a Recipes,
    /// The resolved paths of the files of variables and of `secrets`.
    variables: BTreeSet<PathBuf>,
    secrets: BTreeSet<PathBuf>,
    /// The credentials among the variables.
    known: Vec<String>,
}

impl<'a> Screen<'a> {
    pub(super) fn new(
        project: &'a Path,
        measured: &'a MeasuredFiles,
        recipes: &'a Recipes,
        credentials: &[String],
        inventory: &Inventory,
    ) -> Self {
        let env_files = inventory.files.keys().chain(inventory.omitted.keys()).filter(|file| is_env_file(file));
        let variables = env_files.chain(&recipes.variables).chain(&measured.variables);
        let variables = BTreeSet::from_iter(variables.filter(|file| file.is_file()).filter_map(|file| resolve(file)));
        let secrets = BTreeSet::from_iter(recipes.secrets.iter().filter_map(|file| resolve(file)));
        let mut known = credentials.to_vec();
        for file in &variables {
            let text = whole_text(file).unwrap_or_default();
            known.extend(
                credentials_in(file, &text).map(|(_, value)| value).chain(bare_value(&text)).map(str::to_owned),
            );
        }
        known.retain(|value| is_distinct(value));
        Self { project, measured: &measured.files, recipes, variables, secrets, known }
    }

    pub(super) fn apply(&self, inventory: &mut Inventory, tracked: &BTreeSet<PathBuf>) {
        // Most authors ignore `.env`, although it may hold only the lab's settings.
        let variables =
            self.variables.iter().filter(|file| file.starts_with(self.project) || self.measured.contains(*file));
        for file in variables {
            let reason = file.ancestors().find_map(|path| inventory.omitted.get(path));
            if matches!(reason, Some(Omission::Ignored | Omission::Hidden)) {
                inventory.add(file.clone(), Content::OnDisk);
            }
        }
        for file in Vec::from_iter(inventory.files.keys().filter(|file| file.is_file()).cloned()) {
            let Some(text) = whole_text(&file) else {
                let reason = if file.is_symlink() { Omission::Outside } else { Omission::Unreadable };
                inventory.omit(file, reason);
                continue;
            };
            match self.content(&file, &text, tracked.contains(&file)) {
                Err(omission) => inventory.omit(file, omission),
                Ok(Content::OnDisk) if self.has_known_credential(&text) => drop(inventory.with_credential.insert(file)),
                Ok(content) => inventory.add(file, content),
            }
        }
    }

    fn content(&self, file: &Path, text: &str, is_tracked: bool) -> Result<Content, Omission> {
        // A script is a program, whatever its name.
        let is_program = is_source(name_of(file)) || text.starts_with("#!");
        let is_in_secrets = !is_program && file.parent().is_some_and(|folder| folder.ends_with("secrets"));
        if self.secrets.contains(file) || is_in_secrets || text.contains("PRIVATE KEY-----") {
            return Err(Omission::Secret);
        }
        let has_variables = self.variables.contains(file);
        let has_settings = has_variables || !is_program && self.is_setting(file);
        if has_settings && (self.has_known_credential(text) || credentials_in(file, text).next().is_some())
            || !is_program && has_secret_name(file, has_settings)
            || has_variables && bare_value(text).is_some()
        {
            return Err(Omission::Credential);
        }
        if has_variables && !is_tracked {
            let services = Vec::from_iter(self.recipes.services.iter().map(String::as_str));
            return harmless_dotenv(text, &services).map(Content::Text).ok_or(Omission::Variables);
        }
        Ok(Content::OnDisk)
    }

    /// Hidden files, such as `.npmrc`, are the settings of tools. Files such as `db.json` and `env.local` are settings even
    /// if the measured code does not read them.
    fn is_setting(&self, file: &Path) -> bool {
        let name = name_of(file);
        let may_be_read =
            self.recipes.words.contains(name) || extension(name) == "json" || name.split('.').any(|part| part == "env");
        name.starts_with('.')
            || self.measured.contains(file)
            || is_setting(&relative_path(self.project, file), may_be_read)
    }

    fn has_known_credential(&self, text: &str) -> bool {
        self.known.iter().any(|value| text.contains(value))
    }
}

fn whole_text(file: &Path) -> Option<String> {
    Some(decode_lossy(&read_file(file, MAX_BYTES).ok()?).into_owned())
}
