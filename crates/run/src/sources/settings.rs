//! Records the `.env` files with which a run was made. The record is in the user's cache directory, because runs are
//! published, and a weak credential can be guessed from its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::{env, io};

use serde::{Deserialize, Serialize};

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{Manifest, sha256_of_text};
use labctl_core::model::sha256;
use labctl_core::output;
use labctl_core::paths::relative_path;

/// The SHA-256 of each existing file, by its path from the project.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Settings(BTreeMap<String, String>);

impl Settings {
    pub(super) fn read(project: &Path, files: impl IntoIterator<Item = PathBuf>) -> Self {
        let sums = files
            .into_iter()
            .filter_map(|file| Some((relative_path(project, &file).display().to_string(), sha256_of_text(&file)?)));
        Self(sums.collect_btree())
    }

    pub(super) fn save(&self, file: &Path) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(file.parent().unwrap_or(file))?;
        Ok(output::StagedFile::new(file, &serde_json::to_vec(self)?)?.commit()?)
    }

    pub(super) fn load(file: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(file).ok()?).ok()
    }

    /// The files that were edited, created or removed.
    pub(super) fn changes_since(&self, earlier: &Self) -> BTreeSet<String> {
        let names = self.0.keys().chain(earlier.0.keys());
        names.filter(|name| self.0.get(*name) != earlier.0.get(*name)).cloned().collect_btree()
    }
}

/// The file for the settings of a run in this directory. A copy of the project has none, because it may lack `.env`.
pub(super) fn record_file(project: &Path, run: &Manifest) -> Option<PathBuf> {
    let configured = env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    let cache = configured.or_else(|| Some(env::home_dir()?.join(".cache")))?;
    let run = format!("\n{}\n{}", run.started.as_ref()?, run.run_token.as_ref()?);
    Some(cache.join("labctl/settings").join(sha256(&[project.as_os_str().as_encoded_bytes(), run.as_bytes()].concat())))
}
