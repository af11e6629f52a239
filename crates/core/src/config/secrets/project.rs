//! The values that a user's project passes to its nodes without labctl's settings.
//!
//! They become known only when Compose resolves the project, but any later message, log or grade may quote them. The process
//! therefore remembers them in one place, so that no path to the output can miss them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use super::Secrets;
use crate::input::{credentials, dotenv_readings, hidden_arguments, is_harmless, is_secret_name, text_of};

static OF_PROJECTS: Mutex<Secrets> = Mutex::new(Secrets::new());

impl Secrets {
    /// Adds the value of a variable, unless it is known to be harmless. `services` are the project's host names.
    pub fn add_variable(&mut self, name: &str, value: &str, services: &[&str]) {
        if !is_harmless(name, value, services) {
            self.add_unknown(name, value);
        }
    }

    /// Adds the variables of a `.env` file, if it exists.
    pub fn add_env_file(&mut self, file: &Path, services: &[&str]) {
        let text = text_of(file);
        // Libraries disagree on where a quoted value ends, so each line is also read by itself.
        for (name, readings) in text.lines().chain([text.as_str()]).flat_map(dotenv_readings) {
            readings.iter().for_each(|value| self.add_variable(name, value, services));
        }
    }

    /// The credentials in the environment of an image or Dockerfile. Its other values, such as `PATH`, are mostly those of a
    /// public base image.
    pub fn inherited(environment: &BTreeMap<String, String>) -> Self {
        let mut secrets = Self::new();
        for (name, value) in environment {
            if name.split('_').any(is_secret_name) {
                secrets.add_variable(name, value, &[]);
            }
            for credential in credentials(name, value) {
                secrets.add_credential(&credential.name, &value[credential.range]);
            }
        }
        secrets
    }

    /// Adds the arguments of a command that are not known to be harmless.
    pub fn add_command(&mut self, words: &[&str], services: &[&str]) {
        for argument in hidden_arguments(words, &|name, value| is_harmless(name, value, services)) {
            self.add_unknown(&argument.name, &words[argument.word][argument.range]);
        }
    }

    /// Makes these values part of [`Self::of_projects`].
    pub fn remember(self) {
        OF_PROJECTS.lock().unwrap_or_else(PoisonError::into_inner).merge(self);
    }

    /// The values of all projects that this process has read.
    pub fn of_projects() -> Self {
        OF_PROJECTS.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
