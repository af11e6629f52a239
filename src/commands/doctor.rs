//! `labctl doctor`.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;

use labctl_clusters::{BACKENDS, ClusterError, DoctorLine, ImageLimit, check_builder, predict_backend, up_port};
use labctl_core::config::{BackendChoice, Config, SystemConfig, default_settings};
use labctl_core::model::SystemName;
use labctl_core::suggestion::Suggestion;
use labctl_run::machine;
use labctl_run::systems::{KINDS, Presence, system_of};
use labctl_text::count;

use crate::cli::{Exit, Paths};
use crate::lab::experiments;
use crate::terminal::output::say;

/// The leader and five followers of `labctl up`.
const PORT_COUNT: u16 = 6;
/// With less free space, in MiB, not even the lab's data and report can be saved.
const FULL_DISK_MIB: u64 = 10;
/// The disk space needed for the lab's data, report and container image, in MiB.
const DISK_MIB: u64 = 500;

/// Checks each prerequisite, and suggests a fix for any that is missing.
pub(super) fn doctor(paths: &Paths) -> anyhow::Result<Exit> {
    let facts = machine::facts();
    let memory = facts.memory_mib.map_or_else(String::new, |mib| format!(", {} GiB of memory", mib / 1024));
    found("machine", &format!("{}, {} CPUs{memory}", facts.os, facts.cpus));
    let available = backends()?;
    if available.contains(&BackendChoice::Compose) {
        builder();
    }
    ports();
    let exit = disk(&paths.data);
    let config = experiments::read(paths);
    match &config {
        Ok(config) if !paths.config.exists() => {
            found("config", &count(config.experiments.len() as u64, "built-in experiment"));
        }
        Ok(config) => {
            let experiments = count(config.experiments.len() as u64, "experiment");
            found("config", &format!("{}: {experiments}", paths.config.display()));
        }
        Err(error) => {
            let advice = format!("fix the file, then check it with `{}`", paths.suggest(Suggestion::new("validate")));
            missing("config", &error.to_string(), &advice);
        }
    }
    systems(config.as_ref().map(|config| &config.systems).unwrap_or(&BTreeMap::new()));
    if let Some(backend_forecast) = config.ok().and_then(|config| backend_forecast(paths, &config, &available)) {
        say!("{backend_forecast}");
    }
    Ok(exit)
}

/// Predicts which backend the default experiment will use. Returns `None` if its system cannot be configured.
fn backend_forecast(paths: &Paths, config: &Config, available: &[BackendChoice]) -> Option<String> {
    let experiment = config.experiments.get(&config.default)?;
    let hosting = system_of(experiment).ok()?.hosting(experiment);
    Some(match predict_backend(experiment.backend, &hosting, available) {
        Some(backend) => format!("`{}` will use {backend}", paths.suggest(Suggestion::new("run").arg("all"))),
        None => format!("no available backend can run experiment {}", config.default),
    })
}

fn found(what: &str, detail: &str) {
    say!("ok       {what:<9} {detail}");
}

fn missing(what: &str, detail: &str, advice: &str) {
    say!("missing  {what:<9} {detail}");
    say!("                   -> {advice}");
}

/// Prints the status of every backend, and returns the usable backends.
fn backends() -> anyhow::Result<Vec<BackendChoice>> {
    let mut available = Vec::new();
    for (choice, kind) in BACKENDS {
        let lines = kind.examine()?;
        for DoctorLine { what, detail, advice } in &lines {
            advice.map_or_else(|| found(what, detail), |advice| missing(what, detail, advice));
        }
        if lines.iter().all(|line| line.advice.is_none()) {
            available.push(*choice);
        }
    }
    Ok(available)
}

/// Only users' own nodes are built with Compose, so the backend remains available if this fails.
fn builder() {
    match check_builder() {
        Ok(()) => found("build", "Compose can build images"),
        Err(ClusterError::Unusable { found, advice }) => missing("build", &found, &advice),
        Err(error) => missing("build", &error.to_string(), "check that `docker compose build` works"),
    }
}

/// Prints the status of each built-in system and each `[system.NAME]` table.
fn systems(tables: &BTreeMap<SystemName, SystemConfig>) {
    for kind in KINDS {
        let of_this_kind = || tables.values().filter(|table| table.kind.as_str() == kind.name());
        if !of_this_kind().any(|table| table.name == table.kind) {
            match default_settings(kind.name(), &KINDS) {
                Some(settings) => system(kind.name(), kind.name(), kind.presence(&settings)),
                None => {
                    found("system", &format!("{0}: requires a [system.NAME] table with kind = \"{0}\"", kind.name()))
                }
            }
        }
        of_this_kind().for_each(|table| system(&table.to_string(), kind.name(), kind.presence(&table.settings)));
    }
}

fn system(name: &str, kind: &str, presence: Presence) {
    let is_users_program = matches!(kind, "http" | "adapter");
    match (presence, ImageLimit::Program.if_in_image()) {
        (Presence::Found(what), _) => found("system", &format!("{name}: {what}")),
        (Presence::Missing { .. }, Some(_)) if !is_users_program => {
            found("system", &format!("{name}: runs in containers"))
        }
        (Presence::Missing { what, advice }, limit) => {
            missing("system", &format!("{name}: {what}"), &limit.map_or(advice, |limit| limit.to_string()));
        }
    }
}

fn ports() {
    let first = match up_port() {
        Ok(first) => first,
        Err(problem) => return missing("ports", &problem.to_string(), "correct or unset the variable"),
    };
    let last = first + PORT_COUNT - 1;
    let taken = (first..=last).filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_err());
    let taken: Vec<String> = taken.map(|port| port.to_string()).collect();
    if taken.is_empty() {
        found("ports", &format!("{first} to {last} are free for `labctl up`"));
    } else {
        let advice = "`labctl run` chooses free ports automatically; for `labctl up`, set LABCTL_UP_PORT";
        missing("ports", &format!("{} in use", taken.join(", ")), advice);
    }
}

/// Prints the free space for the data directory. A full disk is the only finding that prevents every run.
fn disk(data: &Path) -> Exit {
    let folder = data.ancestors().find(|folder| folder.exists()).unwrap_or(Path::new("."));
    let free_mib = machine::free_disk_mib(folder);
    match free_mib {
        Some(free) if free >= DISK_MIB => found("disk", &format!("{} GiB free", free / 1024)),
        Some(free) => {
            let advice = format!("free some space: a run needs about {DISK_MIB} MiB");
            missing("disk", &format!("only {free} MiB free"), &advice);
        }
        None => missing("disk", "cannot determine the free space", "check that the data directory is writable"),
    }
    if free_mib.is_some_and(|free| free < FULL_DISK_MIB) { Exit::Machine } else { Exit::Success }
}
