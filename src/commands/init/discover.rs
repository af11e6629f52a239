//! `labctl init` in a directory whose Compose file defines the nodes.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use labctl_clusters::{Service, default_compose_file};
use labctl_core::input::text_of;
use labctl_run::discovery::{Hints, STORE_ENTRIES, locate};
use labctl_run::mapping::{Description, Dump, RequestText, Start, concurrency_for};

use super::ask::{delay_unit, delay_variables};
use super::questions;
use crate::cli::{DelayedBy, Init, QuorumTold};
use crate::commands::signals::{self, Activity};
use crate::lab::own_nodes;
use crate::terminal::heartbeat;
use crate::terminal::output::note;

/// The Compose file from which to discover the mapping, or `None` if the flags or prompts describe the system.
pub(super) fn compose_file(args: &Init) -> anyhow::Result<Option<PathBuf>> {
    let is_described = args.command.is_some() || !args.urls.is_empty() || args.interface.is_some();
    // Discovery leaves these settings to the Compose file.
    let configures_nodes = args.followers.is_some()
        || args.node_variables.is_some()
        || args.roles.is_some()
        || args.follower_form.is_some()
        || args.delays == Some(DelayedBy::Proxies)
        || args.quorum == Some(QuorumTold::ByRequest) && args.set_quorum.is_none();
    let names_services =
        args.leader_service.is_some() || args.follower_services.is_some() || args.container_port.is_some();
    let file = match &args.compose {
        _ if is_described || configures_nodes => None,
        Some(file) => {
            ensure!(Path::new(file).is_file(), "--compose {file}: no such file");
            Some(file.into())
        }
        None => match &locate(Path::new(".")).labs[..] {
            [lab] if lab.parent() == Some(Path::new("")) || !only_default_has_leader(lab, args) => Some(lab.clone()),
            _ if names_services => default_compose_file(Path::new("")),
            _ => None,
        },
    };
    ensure!(
        !names_services || file.is_some() || args.compose.is_some(),
        "--leader-service, --follower-services and --container-port refer to a Compose file; add --compose FILE"
    );
    Ok(file)
}

/// Whether the default Compose file has the service of `--leader-service`, and `lab` does not.
fn only_default_has_leader(lab: &Path, args: &Init) -> bool {
    let Some(leader) = &args.leader_service else { return false };
    default_compose_file(Path::new("")).is_some_and(|file| has_service(&file, leader)) && !has_service(lab, leader)
}

fn has_service(file: &Path, name: &str) -> bool {
    Service::parse_all(&text_of(file)).iter().flatten().any(|service| service.name == name)
}

/// Discovers the facts that the flags do not supply. `config` is the file that will be written.
pub(super) async fn describe(file: &Path, config: &Path, args: &Init) -> anyhow::Result<Description> {
    let hints = hints(args)?;
    let cancel = signals::cancel_on_signal(Activity::new("stopping the nodes"))?;
    let _heartbeat = heartbeat::start();
    let found = own_nodes::discover(file, &hints, &cancel).await?;
    // The warnings assume the discovered rules, which these flags replace.
    if args.ok.is_none() && args.status.is_empty() {
        found.warnings.iter().for_each(|warning| note!("warning: {warning}"));
    }
    let mut system = found.description;
    system.name = args.name.clone().unwrap_or(system.name);
    system.concurrency = args.max_delay_ms.map_or(system.concurrency, concurrency_for);
    system.bounds_ms =
        (args.min_delay_ms.unwrap_or(system.bounds_ms.0), args.max_delay_ms.unwrap_or(system.bounds_ms.1));
    if let Start::Started { compose: Some(compose), .. } = &mut system.start {
        compose.file = as_seen_from(config, file)?.to_string_lossy().into_owned();
    }
    Ok(system)
}

/// The path by which the configuration file refers to `file`.
fn as_seen_from(config: &Path, file: &Path) -> anyhow::Result<PathBuf> {
    let absolute = |path| std::path::absolute(path).context("cannot determine the working directory");
    let (config, file) = (absolute(config)?, absolute(file)?);
    Ok(config.parent().and_then(|folder| file.strip_prefix(folder).ok()).unwrap_or(&file).to_owned())
}

fn request(flag: &str, text: Option<&str>) -> anyhow::Result<Option<RequestText>> {
    text.map(questions::request).transpose().map_err(|why| anyhow!("{flag}: {why}"))
}

fn hints(args: &Init) -> anyhow::Result<Hints> {
    let dump = match args.dump.as_deref() {
        Some("reads") => Some(Dump::Reads),
        Some("none") => Some(Dump::Nothing),
        given => {
            ensure!(
                given.is_some() || args.entries.is_none(),
                "--entries needs the request that it applies to; add --dump"
            );
            let entries = args.entries.clone().unwrap_or_else(|| STORE_ENTRIES.to_owned());
            request("--dump", given)?.map(|request| Dump::Request(request, entries))
        }
    };
    let delay_variables = args.delay_variables.as_deref().map(delay_variables).transpose();
    let followers = args.follower_services.as_deref().map(str::parse).transpose();
    Ok(Hints {
        leader: args.leader_service.clone(),
        followers: followers.map_err(|why| anyhow!("--follower-services: {why}"))?,
        port: args.container_port,
        quorum_variable: args.quorum_variable.clone(),
        set_quorum: request("--set-quorum", args.set_quorum.as_deref())?,
        counts_leader: args.counts_leader,
        delay_variables: delay_variables.map_err(|why| anyhow!("--delay-variables: {why}"))?,
        delay_unit: args.delay_unit.map(delay_unit),
        declares_delays: args.max_delay_ms.is_some(),
        write: request("--write", args.write.as_deref())?,
        status: args.status.clone(),
        ok: args.ok.clone(),
        read: match args.read.as_deref() {
            Some("none") => Some(None),
            given => request("--read", given)?.map(Some),
        },
        value: args.value.clone(),
        dump,
    })
}
