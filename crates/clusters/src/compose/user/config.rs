//! Asks Compose for the configuration of a user's project, with its override files, includes and variables applied.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs};

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::credentials::{env_files, secrets};
use super::hosts::{addresses, host_names, is_generated_name};
use super::inputs::{ProjectInputs, entries};
use super::services::Service;
use crate::compose::yaml;
use crate::docker::{Call, Docker, Programs, Unavailable, error_summary, set_variables};
use crate::folder::OwnedFolder;
use crate::{ClusterError, ImageLimit, Notify};
use labctl_core::input::{MIB, dotenv, read_file, text_of};
use labctl_text::shown_path;

/// `compose config` does not contact the engine, but Compose 1.x is a Python program and can start slowly.
const CONFIG_LIMIT: Duration = Duration::from_secs(30);

/// The files that Compose looks for, in its order of preference.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// Exported variables that select the name, files and services of the project in the current directory.
const PROJECT_VARIABLES: [&str; 4] =
    ["COMPOSE_FILE", "COMPOSE_PATH_SEPARATOR", "COMPOSE_PROFILES", "COMPOSE_PROJECT_NAME"];

/// The first file that `docker compose up` reads in `folder`. labctl refers to the whole project by this file, because
/// `compose config` does not list the files that it has read.
pub fn default_compose_file(folder: &Path) -> Option<PathBuf> {
    match listed_files(folder) {
        Some(files) => files.into_iter().next(),
        None => DEFAULT_FILES.iter().map(|name| folder.join(name)).find(|file| file.is_file()),
    }
}

/// The files in the `COMPOSE_FILE` variable of `folder`.
fn listed_files(folder: &Path) -> Option<Vec<PathBuf>> {
    let files = project_variable(folder, "COMPOSE_FILE")?;
    let separator = project_variable(folder, "COMPOSE_PATH_SEPARATOR").unwrap_or_else(|| ":".to_owned());
    Some(files.split(&separator).map(|file| folder.join(file.trim_start_matches("./"))).collect())
}

/// The directory in which `docker compose up` reads the absolute path `file` without `-f`.
fn default_folder(file: &Path) -> Option<&Path> {
    file.ancestors().skip(1).find(|folder| default_compose_file(folder).as_deref() == Some(file))
}

/// The directory in which the user runs Compose for the absolute path `file`.
fn working_folder(file: &Path) -> &Path {
    default_folder(file).or(file.parent()).unwrap_or(Path::new("/"))
}

/// The files that Compose merges for the project that the absolute path `file` refers to. Some may not exist.
pub(super) fn merged_files(file: &Path) -> Vec<PathBuf> {
    let Some(folder) = default_folder(file) else { return vec![file.to_owned()] };
    let overrides = DEFAULT_FILES.iter().map(|name| folder.join(name.replace('.', ".override.")));
    listed_files(folder).unwrap_or_else(|| overrides.chain([file.to_owned()]).collect())
}

/// The value of a variable that is exported or set in the `.env` of `folder`.
fn project_variable(folder: &Path, name: &str) -> Option<String> {
    if let Some((_, value)) = exported_variables(folder).into_iter().find(|(exported, _)| *exported == name) {
        return Some(value);
    }
    dotenv(&text_of(&folder.join(".env"))).remove(name).filter(|value| !value.is_empty())
}

fn exported_variables(folder: &Path) -> Vec<(&'static str, String)> {
    let is_current = env::current_dir().ok() == Path::new(".").join(folder).canonicalize().ok();
    if is_current { set_variables(PROJECT_VARIABLES).collect() } else { Vec::new() }
}

/// The `compose config` command for the project that the absolute path `file` refers to. Without `name`, the project has
/// the user's own name.
pub(super) fn config_call(docker: &Docker, file: &Path, name: Option<&str>) -> Call {
    let mut call = docker.compose_with_env_file(CONFIG_LIMIT);
    if let Some(name) = name {
        call = call.args(["-p", name]);
    }
    let folder = working_folder(file);
    // `-f` would turn off override files and COMPOSE_FILE.
    if default_folder(file).is_none() {
        call = call.args(["-f".into(), file.to_owned()]);
    }
    for (variable, value) in exported_variables(folder) {
        call = call.env(variable, value);
    }
    call.args(["config"]).dir(folder).env("PWD", folder)
}

/// Why `compose config` gave no configuration.
pub(super) enum ConfigError {
    /// Compose rejects the project for this reason.
    Invalid(String),
    Other(ClusterError),
}

/// Runs a [`config_call`] and parses its output.
pub(super) fn read_config(call: &Call, cancel: &CancellationToken) -> Result<Value, ConfigError> {
    match call.read(cancel) {
        Ok(printed) if printed.contains(": !!binary ") => Err(ConfigError::Other(ClusterError::Unusable {
            found: "the Compose project has a path or a variable that is not UTF-8".to_owned(),
            advice: "rename the directory, or save the file of variables as UTF-8".to_owned(),
        })),
        Ok(printed) => yaml::parse(&printed).map_err(ConfigError::Invalid),
        Err(ClusterError::Failed { stderr, .. }) => Err(ConfigError::Invalid(error_summary(&stderr))),
        Err(error) => Err(ConfigError::Other(error)),
    }
}

/// Runs the [`config_call`] for the absolute path `file`, and remembers the values that labctl must not show.
pub(super) fn read_project(call: &Call, file: &Path, cancel: &CancellationToken) -> Result<Value, ConfigError> {
    let config = read_config(call, cancel);
    let env_files = env_files(file, working_folder(file));
    secrets(config.as_ref().unwrap_or(&Value::Null), &env_files).remember();
    if matches!(config, Err(ConfigError::Invalid(_)))
        && let Some(env_file) = env_files.iter().find(|env_file| is_utf16(env_file))
    {
        return Err(ConfigError::Other(ClusterError::Utf16(shown_path(env_file))));
    }
    config
}

/// Each ASCII character has a zero byte in UTF-16.
fn is_utf16(env_file: &Path) -> bool {
    env_file.is_file() && read_file(env_file, MIB).is_ok_and(|content| content.contains(&0))
}

/// The configuration of all profiles under the project's own name, on which the names of its images depend. It has no
/// services if Compose rejects it, for example because the directory's name is no valid project name.
pub(super) fn own_config(
    docker: &Docker,
    file: &Path,
    variables: &BTreeMap<String, String>,
    cancel: &CancellationToken,
) -> Result<Value, ClusterError> {
    let call = config_call(docker, file, None).envs(variables);
    let mut config = json!({});
    for call in [call.clone().env("COMPOSE_PROFILES", "*"), call] {
        match read_config(&call, cancel) {
            Ok(found @ Value::Object(_)) => {
                config = found;
                break;
            }
            Err(ConfigError::Other(error)) => return Err(error),
            _ => {}
        }
    }
    // Compose 1.x does not print the name.
    if config["name"].is_null() {
        let folder = file.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        let name = project_variable(working_folder(file), "COMPOSE_PROJECT_NAME").unwrap_or(folder.into_owned());
        config["name"] = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c), "").into();
    }
    Ok(config)
}

/// Replaces the variables in `texts` with their values in the project of the absolute path `file`.
pub(super) fn interpolate_for(
    docker: &Docker,
    file: &Path,
    texts: &[String],
    variables: &BTreeMap<String, String>,
    cancel: &CancellationToken,
) -> Result<Vec<String>, ConfigError> {
    let folder = working_folder(file);
    let mut env_files = vec![file.with_file_name(".env"), folder.join(".env")];
    env_files.dedup();
    interpolate(docker, texts, &env_files, variables, folder, cancel)
}

/// Has Compose interpolate `texts`, as the command of a service. `variables` take precedence over `env_files`.
fn interpolate(
    docker: &Docker,
    texts: &[String],
    env_files: &[PathBuf],
    variables: &BTreeMap<String, String>,
    folder: &Path,
    cancel: &CancellationToken,
) -> Result<Vec<String>, ConfigError> {
    let project = json!({ "services": { "texts": { "image": "none", "command": texts } } });
    // Clusters that start together share the directory of `docker`.
    let own =
        OwnedFolder::new().and_then(|own| fs::write(own.path().join("texts.yml"), project.to_string()).map(|()| own));
    let own = own.map_err(|error| ConfigError::Other(ClusterError::temporary(error)))?;
    let mut call = docker.compose_with_env_file(CONFIG_LIMIT).dir(own.path()).env("PWD", folder).envs(variables);
    for env_file in env_files.iter().filter(|env_file| env_file.is_file()) {
        call = call.args([Path::new("--env-file"), env_file]);
    }
    let config = read_config(&call.args(["-p", "labctl-texts", "-f", "texts.yml", "config"]), cancel)?;
    let words = entries(&config["services"]["texts"]["command"]);
    Ok(words.map(|text| text.as_str().unwrap_or_default().replace("$$", "$")).collect())
}

/// Names the file that the project lacks, if that is `why` Compose rejects it. Each version of Compose words this differently,
/// but all of them give the absolute path.
pub(super) fn missing_file(compose_file: &Path, why: &str) -> Option<String> {
    let compose_file = std::path::absolute(compose_file).ok()?;
    let folder = compose_file.parent()?;
    if !["no such file", "Couldn't find env file"].iter().any(|text| why.contains(text)) {
        return None;
    }
    let Some((_, rest)) = why.split_once(&format!("{}/", folder.display())) else {
        let limit = ImageLimit::Path.if_in_image()?;
        return Some(limit.add_to(format!("Compose cannot read {}: {why}", shown_path(&compose_file))));
    };
    let name = rest.split(": ").next()?.trim_end_matches(" not found");
    if folder.join(name).exists() {
        return None;
    }
    let (missing, user) = (shown_path(&folder.join(name)), compose_file.file_name()?.display());
    Some(format!(
        "{missing} is missing, but {user} needs it; add the file, and check that .gitignore does not exclude it"
    ))
}

/// Reads users' projects without starting them. Every method blocks until Compose exits.
pub struct ProjectReader {
    pub(in crate::compose) docker: Docker,
    pub(in crate::compose) cancel: CancellationToken,
}

impl ProjectReader {
    /// Needs only the Compose program, and does not contact the engine.
    pub fn offline() -> Option<Self> {
        let cancel = CancellationToken::new();
        Some(Self { docker: Docker::with_engine(Programs::default(), String::new(), &cancel).ok()?, cancel })
    }

    /// Also checks that there is an engine on which `file` can run.
    pub fn for_running(file: &Path, notify: Notify, cancel: &CancellationToken) -> Result<Self, ClusterError> {
        match Docker::connect(Programs::default(), notify, cancel) {
            Ok(docker) => Ok(Self { docker, cancel: cancel.clone() }),
            Err(Unavailable::Unasked(error)) => Err(error),
            Err(unavailable) => Err(ClusterError::Unusable {
                found: format!("{} needs Docker, but {unavailable}", file.display()),
                advice: "see `labctl doctor`, or run the nodes as local processes with `labctl init --command COMMAND`"
                    .to_owned(),
            }),
        }
    }

    /// The services that `docker compose up` starts or, if those are not `enough`, the services of all profiles. Their
    /// settings refer to other services by service name, even where the project uses a container name or an alias.
    pub fn services(&self, file: &Path, enough: impl Fn(&[Service]) -> bool) -> Result<Vec<Service>, ClusterError> {
        let call = self.call(file);
        let active = self.read_services(file, &call)?;
        if enough(&active) {
            return Ok(active);
        }
        Ok(self.read_services(file, &call.env("COMPOSE_PROFILES", "*")).unwrap_or(active))
    }

    /// The merged configuration as YAML, with its `${...}` references intact.
    pub fn uninterpolated(&self, file: &Path) -> Option<String> {
        self.call(file).env("COMPOSE_PROFILES", "*").args(["--no-interpolate"]).read(&self.cancel).ok()
    }

    /// The paths on this machine that the services of all profiles use. `None` if Compose rejects the project.
    pub fn inputs(&self, file: &Path) -> Option<ProjectInputs> {
        let file = std::path::absolute(file).ok()?;
        let config = read_config(&self.call(&file).env("COMPOSE_PROFILES", "*"), &self.cancel).ok()?;
        let folder = working_folder(&file);
        Some(ProjectInputs::new(&config, &merged_files(&file), folder, &|texts, variables| {
            interpolate(&self.docker, texts, variables, &BTreeMap::new(), folder, &self.cancel).ok()
        }))
    }

    fn call(&self, file: &Path) -> Call {
        config_call(
            &self.docker,
            &std::path::absolute(file).unwrap_or_else(|_| file.to_owned()),
            Some("labctl-discovery"),
        )
    }

    fn read_services(&self, file: &Path, call: &Call) -> Result<Vec<Service>, ClusterError> {
        match read_project(call, &std::path::absolute(file).unwrap_or_else(|_| file.to_owned()), &self.cancel) {
            Ok(content) => Ok(with_service_names(&content["services"])),
            Err(ConfigError::Invalid(why)) => {
                let reason =
                    missing_file(file, &why).unwrap_or(format!("Compose cannot parse {}: {why}", file.display()));
                Err(ClusterError::Setup(reason))
            }
            Err(ConfigError::Other(error)) => Err(error),
        }
    }
}

/// Converts the `services` table, and replaces each `ALIAS:PORT` in the settings with `SERVICE:PORT`.
fn with_service_names(table: &Value) -> Vec<Service> {
    let table: Vec<(&String, &Value)> = table.as_object().into_iter().flatten().collect();
    let mut services: Vec<Service> = table.iter().map(|(name, settings)| Service::new(name, settings)).collect();
    for service in &mut services {
        for address in addresses(service) {
            let owner = table.iter().find(|(name, settings)| {
                host_names(name, settings).contains(&address.host) || is_generated_name(&address.host, name)
            });
            let (Some((name, _)), Some(port)) = (owner, address.port) else { continue };
            if **name != address.host {
                for text in service.environment.values_mut().chain([&mut service.command]) {
                    *text = text.replace(&format!("{}:{port}", address.host), &format!("{name}:{port}"));
                }
            }
        }
    }
    services
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_file_follows_compose_file_in_dotenv() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        assert_eq!(default_compose_file(folder), None);
        fs::write(folder.join("docker-compose.yaml"), "").unwrap();
        assert_eq!(default_compose_file(folder), Some(folder.join("docker-compose.yaml")));
        fs::write(folder.join(".env"), "\u{feff}COMPOSE_FILE=\"./deploy/a.yml;b.yml\"\r\nCOMPOSE_PATH_SEPARATOR=;\r\n")
            .unwrap();
        assert_eq!(default_compose_file(folder), Some(folder.join("deploy/a.yml")));
    }

    #[test]
    fn a_missing_file_is_named_in_the_words_of_any_compose() {
        let folder = tempfile::Builder::new().prefix("a b").tempdir().unwrap();
        let (file, env) = (folder.path().join("compose.yml"), folder.path().join(".env").display().to_string());
        fs::write(&file, "").unwrap();
        for why in [
            format!("env file {env} not found: stat {env}: no such file or directory"),
            format!("Failed to load {env}: open {env}: no such file or directory"),
            format!("Couldn't find env file: {env}"),
        ] {
            assert!(missing_file(&file, &why).unwrap().contains("/.env is missing, but compose.yml needs it"), "{why}");
        }
        assert_eq!(missing_file(&file, &format!("{}: service \"db\" not found", file.display())), None);
    }

    #[test]
    fn addresses_are_reported_with_service_names() {
        let services = with_service_names(&json!({
            "a": { "environment": { "PEERS": "http://kv-b:1,lab-c-1:2,elsewhere:3" } },
            "b": { "container_name": "kv-b" }, "c": {},
        }));
        assert_eq!(services[0].environment["PEERS"], "http://b:1,c:2,elsewhere:3");
    }

    #[test]
    fn a_file_of_variables_in_utf_16_is_named_if_compose_fails() {
        let folder = tempfile::tempdir().unwrap();
        let compose = Call::new("false", std::time::Duration::from_secs(60));
        let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for (content, is_named) in [(utf16("\u{feff}A=1"), true), (utf16("A=1"), true), ("\u{feff}A=1".into(), false)] {
            fs::write(folder.path().join(".env"), content).unwrap();
            let result = read_project(&compose, &folder.path().join("compose.yml"), &CancellationToken::new());
            assert_eq!(matches!(result, Err(ConfigError::Other(ClusterError::Utf16(_)))), is_named);
        }
    }
}
