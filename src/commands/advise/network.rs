//! Chooses the input of `labctl advise`.

use std::path::Path;

use anyhow::{Context, bail};
pub(super) use labctl_advice::network::AdviceInput;
use labctl_advice::network::{MOST_FOLLOWERS, asked, drawn, measured, regions};

use crate::commands::cli::{Advise, Paths};
use crate::commands::{experiments, saved};
use crate::config::ExperimentName;
use crate::model::{LinkOrder, NodeId};

/// Reads what the command line names.
pub(super) fn read(paths: &Paths, args: &Advise) -> anyhow::Result<AdviceInput> {
    if let Some(name) = &args.experiment {
        return from_experiment(paths, name);
    }
    let mut zones = args.zone.clone();
    let mut told = if !args.ping.is_empty() {
        measured(&args.ping, &mut zones)?
    } else if !args.regions.is_empty() {
        regions(&args.regions)?
    } else {
        drawn(&args.delay, args.followers)
    };
    if told.followers.len() > MOST_FOLLOWERS {
        bail!("advice is for at most {MOST_FOLLOWERS} followers, not {}", told.followers.len());
    }
    if !zones.is_empty() {
        told.zones(&zones)?;
    }
    told.experiment(args.work)
}

/// The network of an experiment, or of saved runs.
fn from_experiment(paths: &Paths, name: &Path) -> anyhow::Result<AdviceInput> {
    let experiment = if name.is_dir() {
        let saved = saved::load(name, None, |run| run.manifest)?;
        let manifest = saved.iter().flat_map(|saved| &saved.runs).next().context("there is no sound run here")?;
        let mut experiment = manifest.config.common_config();
        if let Some(today) = experiments::today(paths, &manifest.experiment) {
            (experiment.expect, experiment.network.zones) = (today.expect, today.network.zones);
        }
        experiment
    } else {
        let config = experiments::read(paths)?;
        let name: ExperimentName = name.to_string_lossy().parse().map_err(anyhow::Error::msg)?;
        experiments::find(&config, Some(&name))?.1.clone()
    };
    if experiment.followers.get() as usize > MOST_FOLLOWERS {
        bail!("advice is for at most {MOST_FOLLOWERS} followers, not {}", experiment.followers);
    }
    let followers = NodeId::followers(experiment.followers).map(|node| node.to_string()).collect();
    let keeps_order = experiment.link_order() == LinkOrder::Ordered;
    let notes = vec![format!("Delays: {}.", experiment.network.delays_in_words(experiment.followers))];
    Ok(AdviceInput { network: asked(experiment, keeps_order), followers, notes })
}
