//! Networks that are described rather than probed.

use labctl_core::config::{Expect, Experiment};
use labctl_core::input::excerpt;
use labctl_core::model::store::StoreModel;
use labctl_core::model::{Distribution, Followers, LinkDelays, LinkOrder, NodeId};

use crate::gap::Scope;
use crate::guarantee;
use crate::question::{AdviceError, Basis, MAX_FOLLOWERS, Question};
use crate::remedy::Remedy;
use crate::replica::{Delay, Replica, Summary};
use crate::round_trips::region_round_trips;
use crate::runs::MeasuredRun;
use crate::workload;

/// One follower per distribution, or `followers` copies of a single distribution. Links are ordered, as in a database,
/// and writes arrive at a constant rate.
///
/// # Errors
/// If `followers` contradicts the number of distributions.
pub fn from_delays(delays: &[Distribution], followers: Option<Followers>) -> Result<Question, AdviceError> {
    let count = followers.map_or(delays.len(), |followers| followers.get() as usize);
    if ![1, count].contains(&delays.len()) {
        return Err(AdviceError(format!(
            "--followers {count} does not match {} --delay options; give one delay for all followers, or one for each",
            delays.len()
        )));
    }
    let replica = |(index, write)| {
        Replica::new(NodeId::Follower(index).to_string(), Delay::Link(LinkDelays { write, ack: None }))
    };
    let mut experiment = Experiment { workload: workload::steady(), ..Experiment::default() };
    experiment.network.link = Some(LinkOrder::Ordered);
    Ok(Question {
        replicas: (0..).zip(delays.iter().cycle().take(count).cloned()).map(replica).collect(),
        basis: Basis::Model(Box::new(experiment)),
        scope: vec![Scope::WithoutDisk],
        ..Question::default()
    })
}

/// Followers in AWS regions, given as `REGION:COUNT`. The leader is in the first region, and each region is a zone.
///
/// # Errors
/// If an argument is malformed, or a region is unknown.
pub fn from_regions(arguments: &[String]) -> Result<Question, AdviceError> {
    let source = "Round trips between AWS regions are the median and p90 from CloudPing (cloudping.co) for the year to mid-2025.";
    let mut question =
        Question { notes: vec![source.to_owned()], scope: vec![Scope::WithoutDisk], ..Question::default() };
    for argument in arguments {
        let (region, count) = argument.split_once(':').unwrap_or((argument, "1"));
        let Some(count) = count.parse::<usize>().ok().filter(|count| *count <= MAX_FOLLOWERS) else {
            return Err(AdviceError(format!(
                "--regions {}: expected a region and up to {MAX_FOLLOWERS} followers, such as eu-west-1:2",
                excerpt(argument)
            )));
        };
        let home = question.leader_zone.get_or_insert_with(|| region.to_owned());
        let summary = published(home, region).map_err(|message| AdviceError(format!("--regions: {message}")))?;
        let delay = Delay::Summary(summary);
        let zone = Some(region.to_owned());
        let first = 1 + question.replicas.iter().filter(|replica| replica.zone == zone).count();
        let replica = |number| Replica {
            zone: zone.clone(),
            remedy: Remedy::Assume,
            ..Replica::new(format!("{region}-{number}"), delay.clone())
        };
        question.replicas.extend((first..first + count).map(replica));
    }
    Ok(question)
}

/// The published times include a name lookup, which takes at most the published time within the leader's region.
fn published(home: &str, region: &str) -> Result<Summary, String> {
    let [median_ms, p90_ms] = region_round_trips(home, region)?;
    let [_, lookup_ms] = region_round_trips(home, home)?;
    let floor_ms = Some((median_ms - lookup_ms).max(0.0));
    Ok(Summary { quantiles: vec![(0.5, median_ms), (0.9, p90_ms)], floor_ms, ..Summary::default() })
}

/// The network, zones, store and limits of an experiment.
pub fn from_experiment(experiment: &Experiment) -> Question {
    let Experiment { network, followers, .. } = experiment;
    let zone = |node| network.zones.zone_of(node).map(str::to_owned);
    let replica =
        |(node, link): (NodeId, _)| Replica { zone: zone(node), ..Replica::new(node.to_string(), Delay::Link(link)) };
    let mut notes = vec![format!("Injected delays: {}.", network.delays_in_words(*followers))];
    if experiment.expect.leader_checks.is_some() {
        notes.push("The leader_checks limit is not evaluated here; `labctl report` evaluates it.".to_owned());
    }
    Question {
        replicas: NodeId::followers(*followers).zip(network.links(followers.get())).map(replica).collect(),
        leader_zone: zone(NodeId::Leader),
        limits: Expect { leader_checks: None, ..experiment.expect.clone() },
        store: StoreModel::named(experiment.system.kind.as_str()),
        basis: Basis::Model(Box::new(experiment.clone())),
        reorders: guarantee::missing_before_run(experiment, None).is_some(),
        scope: vec![Scope::WithoutDisk],
        notes,
        ..Question::default()
    }
}

/// The measured latencies and losses of an experiment's saved runs.
pub fn from_runs(experiment: &Experiment, runs: Vec<MeasuredRun>) -> Question {
    let reorders = guarantee::missing(experiment).is_some();
    Question { basis: Basis::Runs(runs), scope: Vec::new(), reorders, ..from_experiment(experiment) }
}
