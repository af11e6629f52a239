//! Finds the variables and files of variables that a project's nodes lack, such as those that their author keeps out of Git.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::config::{config_call, merged_files};
use super::file::ResolvedFile;
use super::images::BUILD_PROJECT;
use super::run::variables;
use super::services::Service;

use crate::compose::yaml;
use crate::docker::{Docker, Programs};
use crate::{ClusterError, Isolation};
use labctl_core::input::text_of;
use labctl_core::model::{NodeSpec, ProjectSpec};

/// Describes each missing variable and `env_file`, except those of services that the nodes do not use. Blocks while Compose runs.
pub fn missing_variables(project: &ProjectSpec, nodes: &[NodeSpec]) -> BTreeSet<String> {
    let never = CancellationToken::new();
    let Ok(docker) = Docker::with_engine(Programs::default(), String::new(), &never) else { return BTreeSet::new() };
    let Ok(file) = std::path::absolute(&project.file) else { return BTreeSet::new() };
    let variables = variables(project, nodes, None);
    let call = config_call(&docker, &file, Some(BUILD_PROJECT)).envs(&variables).args(["--quiet"]);
    let messages = match call.merged().with_full_error().read(&never) {
        Ok(messages) | Err(ClusterError::Failed { stderr: messages, .. }) => messages,
        Err(_) => String::new(),
    };
    // If Compose rejects the project, any of its services may be the cause.
    let resolved = ResolvedFile::read(&docker, project, BUILD_PROJECT, &variables, Isolation::Full, &never).ok();
    missing_in(&file, &messages, |service| resolved.as_ref().is_none_or(|file| file.service(service).is_some()))
}

/// `messages` is the output of Compose for the absolute path `file`.
fn missing_in(file: &Path, messages: &str, is_used: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    let (mut used, mut unused) = (String::new(), String::new());
    for merged in merged_files(file) {
        let content = yaml::parse(&text_of(&merged)).unwrap_or(Value::Null);
        for (name, service) in content["services"].as_object().into_iter().flatten() {
            if !is_used(name) {
                unused += &service.to_string();
                continue;
            }
            used += &service.to_string();
            for env_file in Service::new(name, service).env_files {
                if !env_file.contains('$') && !file.with_file_name(&env_file).exists() {
                    missing.insert(format!("the file {env_file} is missing"));
                }
            }
        }
    }
    for name in unset_variables(messages) {
        // A variable that no service refers to directly may come from an included file, or from a file of variables.
        if refers_to(&used, name) || !refers_to(&unused, name) {
            missing.insert(format!("the variable {name} is not set"));
        }
    }
    missing
}

/// Reads Compose's warning for `${NAME}`, in which some versions quote the name, and its error for `${NAME:?}`.
fn unset_variables(messages: &str) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for line in messages.lines() {
        let before = line.split_once(" variable is not set").or_else(|| line.split_once(" is missing a value"));
        names.extend(before.and_then(|(before, _)| words(before).last()));
    }
    names
}

fn refers_to(text: &str, variable: &str) -> bool {
    text.split('$').skip(1).any(|rest| words(rest).next() == Some(variable))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_the_variables_and_files_of_used_services_are_missing() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("compose.yml");
        let node = "{environment: ['A=${TOKEN}', 'B=$BOTH'], env_file: [here.env, {path: gone.env, required: false}]}";
        let plots = "{command: '$BOTH ${TOKEN_2}', env_file: other.env}";
        fs::write(&file, format!("services: {{leader: {node}, plots: {plots}}}")).unwrap();
        fs::write(folder.path().join("here.env"), "").unwrap();
        let messages = r#"level=warning msg="The \"TOKEN\" variable is not set. Defaulting to a blank string."
            WARNING: The BOTH variable is not set. Defaulting to a blank string.
            WARN[0000] The "TOKEN_2" variable is not set. Defaulting to a blank string.
            error while interpolating services.db.image: required variable TAG is missing a value: set it"#;
        let mut expected = vec!["the file gone.env is missing".to_owned()];
        expected.extend(["BOTH", "TAG", "TOKEN"].map(|name| format!("the variable {name} is not set")));
        assert_eq!(Vec::from_iter(missing_in(&file, messages, |service| service == "leader")), expected);
        assert!(missing_in(&file, "", |_| false).is_empty());
    }
}
