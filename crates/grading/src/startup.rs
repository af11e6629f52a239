//! Decides whether a failure to start is caused by the submission or by the grading machine.

use std::path::{Path, PathBuf};

use labctl_clusters::{ClusterError, NodeFailure, Omissions, is_invalid_project, missing_variables, network_error};
use labctl_core::config::Experiment;
use labctl_core::input::text_of;
use labctl_core::model::Quorum;
use labctl_run::control::MachineFault;
use labctl_run::discovery::packed_submission;
use labctl_run::start::StartTimeout;
use labctl_run::systems::{SessionError, system_of};
use labctl_text::{listed, truncated};

use crate::candidate::{compose_file, compose_project};
use crate::finding::{Finding, START_REQUEST};
use crate::mapping::setting;

const MAX_LINE_CHARS: usize = 300;
const START_RULE: &str = "every node must start and respond to requests";

/// The text that precedes a module's name when Python or Node.js cannot import it.
const IMPORT_ERRORS: [&str; 3] = ["No module named ", "Cannot find module ", "Cannot find package "];
/// Files in which a submission declares its dependencies.
const MANIFESTS: [&str; 5] = ["requirements.txt", "pyproject.toml", "Pipfile", "package.json", "Dockerfile"];
/// Packages that courses often provide, and that students therefore may not declare.
const COMMON_PACKAGES: [&str; 10] =
    ["aiohttp", "axios", "dotenv", "express", "fastapi", "flask", "httpx", "pydantic", "requests", "uvicorn"];

/// Like [`diagnose`], for nodes that have never started. They may lack variables that only their author's machine has.
pub(crate) fn diagnose_first_start(error: &anyhow::Error, experiment: &Experiment) -> Finding {
    let finding = diagnose(error, experiment);
    if finding.is_failure()
        && !matches!(error.downcast_ref(), Some(ClusterError::Build(_)))
        && let (Some(project), Ok(system)) = (compose_project(experiment), system_of(experiment))
    {
        let missing = missing_variables(&project, &system.nodes(experiment, Quorum::constant(1)));
        if !missing.is_empty() {
            let output = truncate_lines(&format!("{error:#}"));
            return Finding::NotJudged(format!("the nodes did not start, and {}\n{output}", listed(&missing)));
        }
    }
    finding
}

/// Classifies an error from building or starting the nodes.
pub(crate) fn diagnose(error: &anyhow::Error, experiment: &Experiment) -> Finding {
    let output = truncate_lines(&format!("{error:#}"));
    let timeout = error.downcast_ref::<StartTimeout>();
    let failure = |got: &str| match timeout {
        // The start has been repeated already.
        Some(_) => Finding::proven(START_REQUEST, got, START_RULE),
        None => Finding::suspected(START_REQUEST, got, START_RULE),
    };
    let is_docker = matches!(error.downcast_ref(), Some(ClusterError::Failed { .. } | ClusterError::Build(_)));
    let is_unusable = matches!(error.downcast_ref(), Some(ClusterError::Unusable { .. }));
    let text = |key| setting(&experiment.system, key).as_str().map(PathBuf::from);
    let root = Path::new(".").join(experiment.system.settings.folder());
    let working_dir = root.join(text("/start/folder").unwrap_or_default());
    let dockerfile = text("/start/dockerfile").map(|file| root.join(file));
    let script = text("/start/command/0").filter(|path| path.is_relative() && path.components().count() > 1);

    if error.is::<MachineFault>() || error.is::<Omissions>() || timeout.is_some_and(|timeout| timeout.is_excused()) {
        return Finding::NotJudged(output);
    }
    if let Some(packed) = packed_submission(&root) {
        return Finding::NotJudged(format!("{}; {}", packed.missing, packed.remedy));
    }
    if !is_unusable && let Some(module) = missing_module(&output) {
        if is_dependency(module, &[&root, &working_dir]) {
            return Finding::NotJudged(format!(
                "the package {module} is declared, but not installed where the node runs"
            ));
        }
        return failure(&output).hint("a source file was not submitted, or a dependency is not declared");
    }
    if is_port_conflict(&output) && !is_docker || error.downcast_ref() == Some(&NodeFailure::WrongPort) {
        // A fixed port is valid in a container. It conflicts only because labctl runs the Dockerfile's command directly.
        return match dockerfile {
            Some(_) => Finding::NotJudged(format!("the node has a fixed port, so it needs containers: {output}")),
            None => failure(&output).hint("the node listens on a fixed address instead of the one that it is given"),
        };
    }
    let is_submission = match error.downcast_ref() {
        // `go run` downloads modules when the node starts.
        Some(ClusterError::Node { .. }) => !(output.contains("go: downloading") && network_error(&output).is_some()),
        Some(ClusterError::Build(_) | ClusterError::Utf16(_)) => true,
        Some(ClusterError::Setup(_)) => has_invalid_project(experiment),
        Some(ClusterError::Program(_)) => script.is_some(),
        _ => error.is::<SessionError>(),
    };
    if is_submission {
        return failure(&output);
    }
    let required =
        [script.map(|script| working_dir.join(script)), Some(working_dir), dockerfile, compose_file(experiment)];
    match required.into_iter().flatten().find(|path| !path.exists()) {
        Some(path) => failure(&format!("{} is missing from the submission", path.display())),
        // The reason often ends a long line.
        None if is_docker || is_unusable => Finding::NotJudged(format!("{error:#}")),
        None => Finding::NotJudged(output),
    }
}

/// Whether the nodes are local processes in place of containers. They then lack the image's interpreter, packages and build
/// steps, so a failure to start says nothing about their code.
pub(crate) fn runs_dockerfile_locally(experiment: &Experiment) -> bool {
    setting(&experiment.system, "/start/dockerfile").is_string()
        && setting(&experiment.system, "/start/command").is_null()
        && compose_file(experiment).is_none()
}

fn has_invalid_project(experiment: &Experiment) -> bool {
    let (Some(project), Ok(system)) = (compose_project(experiment), system_of(experiment)) else { return false };
    is_invalid_project(&project, &system.nodes(experiment, Quorum::constant(1)))
}

/// Whether a node's log says that it could not bind its port.
pub(crate) fn is_port_conflict(output: &str) -> bool {
    output.to_lowercase().contains("address already in use")
}

pub(crate) fn truncate_lines(text: &str) -> String {
    text.lines().map(|line| truncated(line, MAX_LINE_CHARS)).collect::<Vec<String>>().join("\n")
}

fn missing_module(output: &str) -> Option<&str> {
    let (_, rest) = IMPORT_ERRORS.iter().find_map(|prefix| output.split_once(prefix))?;
    // Python may add a suggestion directly after the closing quote.
    rest.split(|c: char| c == '\'' || c.is_whitespace()).find(|word| !word.is_empty())
}

/// Whether a module is a third-party package, as opposed to a file of the submission.
fn is_dependency(module: &str, folders: &[&Path]) -> bool {
    let normalize = |text: &str| text.to_lowercase().replace('_', "-");
    let package = normalize(module.split(['.', '/']).next().unwrap_or_default());
    let declares = |manifest: PathBuf| {
        // PowerShell saves the output of `pip freeze` as UTF-16.
        let text = normalize(&text_of(&manifest));
        // A substring match covers distributions such as PyYAML, whose module is `yaml`.
        text.lines().any(|line| line.contains(&package) && !line.contains(&format!("{package}.py")))
    };
    let mut manifests = folders.iter().flat_map(|folder| MANIFESTS.map(|name| folder.join(name)));
    !package.is_empty() && (COMMON_PACKAGES.contains(&package.as_str()) || manifests.any(declares))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_missing_package_is_not_judged_but_a_missing_source_file_fails() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("requirements.txt"), "PyYAML==6.0\n").unwrap();
        let mut experiment = Experiment::default();
        experiment.system.settings.set_folder(folder.path().to_owned());
        for (log, fails) in [
            ("ModuleNotFoundError: No module named 'yaml'", false),
            ("ModuleNotFoundError: No module named 'httpx'. Did you mean: 'http'?", false),
            ("ModuleNotFoundError: No module named 'store'. Did you mean: 'stat'?", true),
            ("/usr/bin/python3: No module named uvicorn", false),
            ("Error: Cannot find module 'express'", false),
            ("go: downloading example.org/mux\ndial tcp: lookup failed", false),
            ("ModuleNotFoundError: No module named 'storage'", true),
            ("Error: Cannot find module './storage'", true),
            ("Error: Cannot find module '/submission/node.js'", true),
            ("OSError: [Errno 98] Address already in use", true),
            ("SyntaxError: invalid syntax", true),
        ] {
            let error = ClusterError::of_node("f1", "exited", log.as_bytes()).into();
            assert_eq!(diagnose(&error, &experiment).is_failure(), fails, "{log}");
        }
        assert!(!diagnose(&ClusterError::Setup("no engine".into()).into(), &experiment).is_failure());
    }

    #[test]
    fn a_timeout_fails_only_new_nodes_on_a_quiet_machine() {
        let quiet = StartTimeout::default();
        for (timeout, fails) in [
            (quiet, true),
            (StartTimeout { was_busy: true, ..quiet }, false),
            (StartTimeout { has_started: true, ..quiet }, false),
            (StartTimeout { failure: Some(NodeFailure::NotForwarded), ..quiet }, false),
        ] {
            let error = anyhow::Error::from(ClusterError::of_node("f1", "no response", b"")).context(timeout);
            assert_eq!(diagnose(&error, &Experiment::default()).is_failure(), fails, "{timeout:?}");
        }
    }

    #[test]
    fn a_wrong_port_is_recognized_by_its_type() {
        let error = || anyhow::Error::from(ClusterError::of_node("f1", "exited", b"not on Monday, but on Friday"));
        let has_hint = |error| format!("{:?}", diagnose(&error, &Experiment::default())).contains("fixed address");
        assert!(!has_hint(error()));
        assert!(has_hint(error().context(NodeFailure::WrongPort)));
    }

    #[test]
    fn a_port_conflict_of_docker_is_not_judged() {
        let stderr = "listen tcp4 127.0.0.1:32768: bind: address already in use".to_owned();
        let failed = ClusterError::Failed { command: "docker compose up".into(), status: "1".into(), stderr };
        let finding = diagnose(&failed.into(), &Experiment::default());
        assert_matches!(&finding, Finding::NotJudged(why) if why.starts_with("listen tcp4"));
    }

    #[test]
    fn an_archive_that_was_not_unpacked_is_not_judged() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("lab4.zip"), "PK").unwrap();
        let mut experiment = Experiment::default();
        experiment.system.settings.set_folder(folder.path().to_owned());
        let finding = diagnose(&ClusterError::of_node("f1", "exited", b"can't open file").into(), &experiment);
        assert_matches!(&finding, Finding::NotJudged(why) if why.contains("lab4.zip"));
    }
}
