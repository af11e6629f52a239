//! Recognizes submissions that `start.dockerfile` cannot run faithfully.
//!
//! That setting runs the Dockerfile's command as a local process, without building the image or reading a Compose file. If
//! the submission depends on either, a failure to start says nothing about its code.

use std::fs;
use std::path::{Path, PathBuf};

use labctl_core::config::SystemConfig;
use labctl_core::input::text_of;

use crate::candidate::is_clutter;
use crate::mapping::setting;

/// `RUN` commands that only prepare the environment. A missing package is recognized separately, by its import error.
const SETUP_COMMANDS: [&str; 10] =
    ["pip ", "pip3 ", "python -m pip ", "python3 -m pip ", "npm i", "npm ci", "apt", "apk ", "rm ", "useradd "];

/// Why labctl's approximation of the submission's image may not work. `None` unless the nodes start from a Dockerfile.
pub(crate) fn limitation(system: &SystemConfig) -> Option<&'static str> {
    let root = Path::new(".").join(system.settings.folder());
    let dockerfile = root.join(setting(system, "/start/dockerfile").as_str()?);
    if !setting(system, "/start/command").is_null() {
        return None;
    }
    let files: Vec<PathBuf> = entries(&root).flat_map(|path| entries(&path).chain([path])).collect();
    let named = |part: &'static str| files.iter().filter(move |path| name_contains(path, part));
    if named("dockerfile").any(|path| *path != dockerfile) {
        Some("the submission has other Dockerfiles")
    } else if named("compose").any(|path| sets_commands(&text_of(path))) {
        Some("the Compose file sets the nodes' commands")
    } else {
        has_build_step(&text_of(&dockerfile)).then_some("the Dockerfile has a build step")
    }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| !is_clutter(&entry.file_name().to_string_lossy())).map(|entry| entry.path())
}

fn name_contains(path: &Path, part: &str) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().to_lowercase().contains(part))
}

fn sets_commands(compose: &str) -> bool {
    compose.contains("command:") || compose.contains("entrypoint:")
}

fn has_build_step(dockerfile: &str) -> bool {
    let joined = dockerfile.to_lowercase().replace("\\\n", " ");
    let scripts = joined.lines().filter_map(|line| line.trim_start().strip_prefix("run "));
    let mut commands = scripts.flat_map(|script| script.split("&&")).map(str::trim_start);
    commands.any(|command| !SETUP_COMMANDS.iter().any(|setup| command.starts_with(setup)))
}

#[cfg(test)]
mod tests {
    use labctl_core::config::SystemSettings;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_plain_dockerfile_is_run_faithfully() {
        let plain = ("Dockerfile", "FROM python\nRUN apt-get update && \\\n pip install flask\nCMD python node.py");
        for (files, expected) in [
            (&[plain, ("docker-compose.yml", "services: {leader: {build: .}}")][..], None),
            (&[], None),
            (&[("Dockerfile.leader", ""), ("Dockerfile.follower", "")], Some("the submission has other Dockerfiles")),
            (&[("leader/Dockerfile", "")], Some("the submission has other Dockerfiles")),
            (&[plain, ("compose.yaml", "command: leader.py")], Some("the Compose file sets the nodes' commands")),
            (&[("Dockerfile", "FROM node\nRUN npm ci && npm run build")], Some("the Dockerfile has a build step")),
        ] {
            let folder = tempfile::tempdir().unwrap();
            fs::create_dir(folder.path().join("leader")).unwrap();
            for (name, text) in files {
                fs::write(folder.path().join(name), text).unwrap();
            }
            let mut settings = SystemSettings::of(&json!({ "start": { "dockerfile": "Dockerfile" } }));
            settings.set_folder(folder.path().to_owned());
            assert_eq!(limitation(&SystemConfig { settings, ..SystemConfig::default() }), expected, "{files:?}");
        }
    }
}
