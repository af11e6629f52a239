//! Decides which of a project's files must not be handed in.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use labctl_clusters::ProjectInputs;
use labctl_core::input::{MIB, credentials_in_line, decode_lossy, is_secret_name, read_file, text_of};
use labctl_core::paths::resolve;

use super::kinds::{is_compose_file, name_of};

const MAX_SETTINGS_BYTES: u64 = 256 * MIB;
/// A shorter password, or one that is a word, could occur in another file by chance.
const MIN_DISTINCT_CHARS: usize = 6;

/// Why a file is private.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Privacy {
    /// `.env`, an `env_file`, or a file of `secrets`.
    Variables,
    /// A settings file that contains a credential, or that is too large to search.
    Credential,
    /// A file that the nodes write, possibly with the values of their variables.
    Output,
    /// A settings file beyond the limit of a version, which the nodes may have written unnoticed.
    Unwatched,
}

/// Classifies a project's `sources` and `settings`. `variables` are those that Compose has resolved. All paths are absolute.
/// `credentials` are the values that the nodes get from the user's environment.
pub(super) fn classify(
    sources: &BTreeSet<PathBuf>,
    settings: &BTreeSet<PathBuf>,
    variables: &BTreeSet<PathBuf>,
    credentials: &[String],
) -> BTreeMap<PathBuf, Option<Privacy>> {
    let mut variables = variables.clone();
    // A project that runs as local processes may have Compose files too.
    for file in sources.iter().filter(|file| is_compose_file(name_of(file))) {
        variables.extend(ProjectInputs::literal_variables(file));
    }
    variables.extend(settings.iter().filter(|file| is_env_file(file)).cloned());
    // A link must not publish a file under another name.
    let variables = BTreeSet::from_iter(variables.iter().filter_map(|file| resolve(file)));
    let mut known = credentials.to_vec();
    known.extend(variables.iter().flat_map(|file| credentials_in(file)));
    known.retain(|value| value.len() >= MIN_DISTINCT_CHARS && !value.chars().all(char::is_lowercase));
    let mut files = BTreeMap::new();
    for file in sources | settings {
        let privacy = if resolve(&file).is_none_or(|target| variables.contains(&target) || is_env_file(&target)) {
            Some(Privacy::Variables)
        } else if settings.contains(&file) && has_credential(&file, &known) {
            Some(Privacy::Credential)
        } else {
            None
        };
        files.insert(file, privacy);
    }
    files
}

fn is_env_file(file: &Path) -> bool {
    let name = name_of(file);
    name.ends_with(".env") || name.starts_with(".env.") && !name.ends_with(".example")
}

fn credentials_in(file: &Path) -> Vec<String> {
    let text = text_of(file);
    let named = text.lines().flat_map(credentials_in_line).map(|(_, value)| value);
    // A file of `secrets` usually holds only the value, in which `=` can be the padding of Base64.
    let bare = Some(text.trim()).filter(|text| !text.trim_end_matches('=').contains(['=', '\n']));
    named.chain(bare).map(str::to_owned).collect()
}

fn has_credential(file: &Path, known: &[String]) -> bool {
    let Ok(bytes) = read_file(file, MAX_SETTINGS_BYTES) else { return true };
    let text = decode_lossy(&bytes);
    let name = name_of(file);
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    // A lock file lists packages with names such as `cookie`, so only its URLs are searched.
    let is_lock_file = name.split(['.', '-']).any(|part| ["lock", "shrinkwrap", "sum"].contains(&part));
    let mut lines = text.lines().filter(|line| !is_lock_file || line.contains("://"));
    is_secret_name(name)
        || is_secret_name(stem)
        || file.parent().is_some_and(|folder| folder.ends_with("secrets"))
        || text.contains("PRIVATE KEY-----")
        || known.iter().any(|value| text.contains(value))
        || lines.any(|line| !credentials_in_line(line).is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_files_with_variables_or_credentials_are_private() {
        let (variables, credential) = (Some(Privacy::Variables), Some(Privacy::Credential));
        let compose = "services: {a: {env_file: [a.vars]}}\nsecrets: {s: {file: ./db.txt}}";
        let cases = [
            ("compose.yml", compose, None),
            ("node.py", "token = read()", None),
            (".env", "DB_PASSWORD=hunter-2\nPG_PASSWORD=postgres", variables.clone()),
            (".env.local", "A=1", variables.clone()),
            ("prod.env", "A=1", variables.clone()),
            ("a.vars", "A=1", variables.clone()),
            ("db.txt", "Xy-123456\n", variables.clone()),
            ("link.ini", "", variables),
            (".env.example", "DB_PASSWORD=\nW=3", None),
            ("a.json", r#"{"auth": false, "key": "k", "credentials": {"password": "${PW}"}, "db": "postgres"}"#, None),
            ("package-lock.json", "\"cookie\": \"0.6.0\",\n\"jsonwebtoken\": \"^9\"", None),
            ("uv.lock", "url = \"https://me:abc@example.org/a\"", credential.clone()),
            ("b.json", r#"{"w":1,"api_token":"abc"}"#, credential.clone()),
            ("c.yaml", "db:\n  password: abc", credential.clone()),
            ("d.properties", "spring.datasource.password=abc", credential.clone()),
            ("e.conf", "requirepass abc", credential.clone()),
            ("f.toml", "dsn = 'me/hunter-2'", credential.clone()),
            ("g.pem", "-----BEGIN RSA PRIVATE KEY-----", credential.clone()),
            ("init.sql", "CREATE USER app IDENTIFIED BY 'Xy-123456'", credential.clone()),
            ("settings.xml", "<a>from-the-environment</a>", credential.clone()),
            ("token.txt", "abc", credential),
        ];
        let folder = tempfile::tempdir().unwrap();
        for (name, text, _) in &cases {
            fs::write(folder.path().join(name), text).unwrap();
        }
        fs::remove_file(folder.path().join("link.ini")).unwrap();
        std::os::unix::fs::symlink(".env", folder.path().join("link.ini")).unwrap();
        let paths = cases.clone().map(|(name, ..)| folder.path().join(name));
        let [sources, settings] = [&paths[..2], &paths[2..]].map(|paths| paths.iter().cloned().collect());
        let files = classify(&sources, &settings, &BTreeSet::new(), &["from-the-environment".to_owned()]);
        for (name, _, expected) in cases {
            assert_eq!(files[&folder.path().join(name)], expected, "{name}");
        }
    }
}
