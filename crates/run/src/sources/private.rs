//! Finds the credentials in a project's settings files.

use std::path::Path;

use labctl_core::config::Secrets;
use labctl_core::input::{credentials_in_line, is_secret_name, text_of};

use super::Sources;
use super::kinds::name_of;

/// A shorter password, or one that is a word, could occur in another file by chance.
const MIN_DISTINCT_CHARS: usize = 6;

impl Sources {
    /// The credentials in the version's settings files. The search also matches some ordinary settings, such as
    /// `test_key: a`, so these values must not be removed from results.
    pub(crate) fn credentials_in_settings(&self) -> Secrets {
        let mut secrets = Secrets::new();
        let Some(files) = self.watched() else { return secrets };
        for file in files.first.settings.keys().map(|name| files.search.base.join(name)) {
            for (name, value) in credentials_in(&file, &text_of(&file)) {
                secrets.add_credential(&name, value);
            }
        }
        secrets
    }
}

pub(super) fn is_env_file(file: &Path) -> bool {
    let name = name_of(file);
    name.ends_with(".env") || name.starts_with(".env.") && !name.ends_with(".example")
}

/// The name and value of each credential in the `text` of a settings file.
pub(super) fn credentials_in<'a>(file: &Path, text: &'a str) -> impl Iterator<Item = (String, &'a str)> + use<'a> {
    // A lock file lists packages with names such as `cookie`, and a binary file has words by chance.
    let only_urls = text.contains('\0')
        || name_of(file).split(['.', '-']).any(|part| ["lock", "shrinkwrap", "sum"].contains(&part));
    text.lines().filter(move |line| !only_urls || line.contains("://")).flat_map(credentials_in_line)
}

/// A file of `secrets` usually holds only the value, in which `=` can be the padding of Base64.
pub(super) fn bare_value(text: &str) -> Option<&str> {
    let text = text.trim();
    let is_bare = !text.is_empty() && !text.starts_with('#') && !text.contains(": ");
    if is_bare && !text.trim_end_matches('=').contains(['=', '\n']) { Some(text) } else { None }
}

pub(super) fn is_distinct(credential: &str) -> bool {
    credential.len() >= MIN_DISTINCT_CHARS && !credential.chars().all(char::is_lowercase)
}

/// Whether the file is named like `server.key` or `token.txt`. A page such as `login.html` is no credential.
pub(super) fn has_secret_name(file: &Path, is_setting: bool) -> bool {
    let name = name_of(file);
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    is_secret_name(name) || (is_setting || ["json", "txt"].contains(&extension)) && is_secret_name(stem)
}
