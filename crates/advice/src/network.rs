//! The network that advice is asked for: measured round trips, distributions, regions, or an experiment.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, anyhow, bail};

use crate::round_trips::{MeasuredHost, RoundTimes, read_round_trips, region_round_trips};
use labctl_core::config::{Experiment, FollowerNetwork, Timeout};
use labctl_core::model::{Distribution, Followers, LinkOrder, Millis, NodeId, Zones};
use labctl_metrics::{AskedNetwork, LEAST_SAMPLES_FOR_P99};

/// Most followers that advice is given for: the model draws 100,000 writes for each W.
pub const MOST_FOLLOWERS: usize = 25;

/// What a probe without an answer counts as, in milliseconds: longer than any limit, and shorter than any timeout.
const LOST_MS: f64 = 1_000_000.0;

/// A network, and what is to be said of it.
pub struct AdviceInput {
    pub network: AskedNetwork,
    pub followers: Vec<String>,
    /// How the input was read, and what it leaves open.
    pub notes: Vec<String>,
}

pub struct Follower {
    name: String,
    delay: Distribution,
    zone: Option<String>,
}

/// An experiment as a network that is asked about, of which nothing is known to be missing.
pub fn asked(experiment: Experiment, keeps_order: bool) -> AskedNetwork {
    let (no_median, no_p99, longest_ms) = (None, None, f64::INFINITY);
    AskedNetwork { experiment, no_median, no_p99, longest_ms, waits_for_all: false, keeps_order }
}

/// Followers, and what is known of them.
pub struct KnownFollowers {
    network: AskedNetwork,
    pub followers: Vec<Follower>,
    leader_zone: Option<String>,
    has_disk: bool,
    notes: Vec<String>,
}

impl KnownFollowers {
    fn new(link: LinkOrder, notes: Vec<String>) -> Self {
        let mut network = asked(Experiment::default(), true);
        network.experiment.network.link = Some(link);
        Self { network, followers: Vec::new(), leader_zone: None, has_disk: false, notes }
    }

    /// Puts nodes into zones, each given as `NODE=ZONE`.
    pub fn zones(&mut self, given: &[String]) -> anyhow::Result<()> {
        for pair in given {
            let Some((node, zone)) = pair.split_once('=').filter(|(_, zone)| !zone.is_empty()) else {
                bail!("--zone {pair}: must be a node and its zone, such as leader=east");
            };
            let place = match self.followers.iter_mut().find(|follower| follower.name == node) {
                Some(follower) => &mut follower.zone,
                None if node == "leader" => &mut self.leader_zone,
                None => {
                    let names: Vec<&str> = self.followers.iter().map(|follower| follower.name.as_str()).collect();
                    bail!("--zone {pair}: the nodes are leader, {}", names.join(", "));
                }
            };
            if place.replace(zone.to_owned()).is_some() {
                bail!("--zone {pair}: {node} has a zone already");
            }
        }
        Ok(())
    }

    /// The same as an experiment, with what each follower takes beside the way.
    pub fn experiment(mut self, work: Option<Millis>) -> anyhow::Result<AdviceInput> {
        let experiment = &mut self.network.experiment;
        experiment.followers = Followers::try_from(self.followers.len() as i64).map_err(anyhow::Error::msg)?;
        let network = &mut experiment.network;
        (network.replication_timeout_s, network.global_request_timeout_s) = (Timeout::MAX, Timeout::MAX);
        let mut zones: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
        let nodes = std::iter::once((NodeId::Leader, self.leader_zone))
            .chain((0..).map(NodeId::Follower).zip(self.followers.iter().map(|follower| follower.zone.clone())));
        for (node, zone) in nodes {
            if let Some(zone) = zone {
                zones.entry(zone).or_default().push(node);
            }
        }
        if !zones.is_empty() {
            network.zones = Zones::new(zones, experiment.followers).map_err(anyhow::Error::msg).context("--zone")?;
        }
        let work = work.unwrap_or(Millis::ZERO);
        if work.is_zero() && !self.has_disk {
            self.notes.push(
                "The followers' disks are not in it: `--work 3ms` adds what one takes to store a write.".to_owned(),
            );
        }
        for (index, follower) in (0..).zip(&self.followers) {
            let delay = Some(follower.delay.clone().plus(work));
            let own = FollowerNetwork { delay, ..FollowerNetwork::default() };
            network.follower.insert(NodeId::Follower(index), own);
        }
        self.network.longest_ms += work.get();
        let followers = self.followers.into_iter().map(|follower| follower.name).collect();
        Ok(AdviceInput { network: self.network, followers, notes: self.notes })
    }
}

/// Followers whose round trips were measured.
pub fn measured(files: &[PathBuf], zones: &mut Vec<String>) -> anyhow::Result<KnownFollowers> {
    let mut measured = KnownFollowers::new(LinkOrder::Independent, Vec::new());
    (measured.network.longest_ms, measured.has_disk) = (0.0, true);
    for file in files {
        let shown = file.display();
        let content = fs::read(file).with_context(|| shown.to_string())?;
        let read =
            read_round_trips(&content, &file.to_string_lossy()).map_err(|problem| anyhow!("{shown}:{problem}"))?;
        let hosts = from_leader(read.hosts, zones).with_context(|| shown.to_string())?;
        let names: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
        measured.notes.push(format!("{shown}: {}, the way there and back to {}.", read.form, names.join(", ")));
        measured.notes.extend(read.notes.iter().map(|note| format!("{shown}: {note}.")));
        for host in &hosts {
            if measured.followers.iter().any(|known| known.name == host.name) {
                bail!("{shown}: {} is there twice; name each follower once", host.name);
            }
            measured.add(host)?;
        }
    }
    Ok(measured)
}

/// Of a table of all pairs of regions those that begin at the leader's, which `--zone leader=REGION` names.
fn from_leader(hosts: Vec<MeasuredHost>, zones: &mut Vec<String>) -> anyhow::Result<Vec<MeasuredHost>> {
    const TO: &str = " -> ";
    if !hosts.iter().all(|host| host.name.contains(TO)) {
        return Ok(hosts);
    }
    let Some(home) = zones.iter().find_map(|zone| zone.strip_prefix("leader=")).map(str::to_owned) else {
        bail!("a table of regions: say in which one the leader is, such as --zone leader=us-east-1");
    };
    let from = |mut host: MeasuredHost| {
        host.name = host.name.strip_prefix(&home)?.strip_prefix(TO).filter(|to| *to != home)?.to_owned();
        Some(host)
    };
    let hosts: Vec<MeasuredHost> = hosts.into_iter().filter_map(from).collect();
    if hosts.is_empty() {
        bail!("there is no way from `{home}`, where the leader is");
    }
    zones.extend(hosts.iter().map(|host| format!("{0}={0}", host.name)));
    Ok(hosts)
}

impl KnownFollowers {
    fn add(&mut self, host: &MeasuredHost) -> anyhow::Result<()> {
        let MeasuredHost { name, answered, lost, .. } = host;
        match (*answered, *lost) {
            (0, 0) => bail!("there is no round trip to {name}: leave it out, or measure it while there are writes"),
            (0, lost) => bail!("{name} answered none of {lost} probes: leave it out, or measure it again"),
            _ => {}
        }
        let is_enough = !host.has_counts || answered + lost >= LEAST_SAMPLES_FOR_P99;
        let (known, has_median, has_p99) = match &host.times {
            RoundTimes::Each(times) => (ranked(times), true, is_enough),
            RoundTimes::Quantiles(points) => {
                (points.clone(), is_known(points, 0.5), is_known(points, 0.99) && is_enough)
            }
        };
        let greatest = known.last().map_or(0.0, |(_, ms)| *ms);
        self.network.longest_ms = self.network.longest_ms.max(greatest);
        self.has_disk &= host.has_disk;
        let advice = format!("`ping -i 0.2 -c 300 {name}` tells");
        if !has_median {
            self.network.no_median.get_or_insert_with(|| format!("there is no median of {name}; {advice}"));
        }
        if !has_p99 {
            let why = match is_enough {
                true => format!("there is no 99th percentile of {name}"),
                false => format!("it takes {LEAST_SAMPLES_FOR_P99} round trips to {name}, not {}", answered + lost),
            };
            self.network.no_p99.get_or_insert_with(|| format!("{why}; {advice}"));
        }
        let share_answered = *answered as f64 / (answered + lost) as f64;
        let delay = distribution(&known, share_answered).with_context(|| name.clone())?;
        self.followers.push(Follower { name: name.clone(), delay, zone: None });
        Ok(())
    }
}

/// Each time with the share of times that are at most as long.
fn ranked(times: &[f64]) -> Vec<(f64, f64)> {
    let mut sorted = times.to_vec();
    sorted.sort_by(f64::total_cmp);
    let last = sorted.len().saturating_sub(1).max(1) as f64;
    sorted.into_iter().enumerate().map(|(rank, ms)| (rank as f64 / last, ms)).collect()
}

/// Whether quantiles tell the one of this share: some are as low, and some as high. The extremes alone tell none.
fn is_known(points: &[(f64, f64)], share: f64) -> bool {
    let inner = || points.iter().map(|(at, _)| *at).filter(|at| (0.001..0.999).contains(at));
    inner().any(|at| at <= share + 1e-9) && inner().any(|at| at >= share - 1e-9)
}

/// The distribution with these quantiles, ascending, of the probes that were answered. The others take longer than any limit.
fn distribution(known: &[(f64, f64)], share_answered: f64) -> anyhow::Result<Distribution> {
    const STEPS: u32 = 1_000;
    let at = |step: u32| {
        let share = f64::from(step) / f64::from(STEPS) / share_answered;
        if share > 1.0 + 1e-9 {
            return LOST_MS;
        }
        let above = known.iter().position(|(at, _)| *at >= share).unwrap_or(known.len() - 1);
        let ((low, from), (high, to)) = (known[above.saturating_sub(1)], known[above]);
        let part = if high > low { ((share - low) / (high - low)).clamp(0.0, 1.0) } else { 1.0 };
        from + (to - from) * part
    };
    let texts: Vec<String> = (0..=STEPS).map(|step| at(step).to_string()).collect();
    format!("empirical({})", texts.join(",")).parse().map_err(anyhow::Error::msg)
}

/// Followers behind distributions.
pub fn drawn(delays: &[Distribution], followers: Option<Followers>) -> KnownFollowers {
    let mut known = KnownFollowers::new(LinkOrder::Ordered, Vec::new());
    let delays = match (delays, followers) {
        ([one], Some(followers)) => vec![one.clone(); followers.get() as usize],
        (delays, _) => delays.to_vec(),
    };
    let follower = |(index, delay)| Follower { name: NodeId::Follower(index).to_string(), delay, zone: None };
    known.followers = (0..).zip(delays).map(follower).collect();
    known
}

/// Followers in regions of a cloud, the first of which has the leader.
pub fn regions(given: &[String]) -> anyhow::Result<KnownFollowers> {
    let source = "Round trips between AWS regions: measured by CloudPing (cloudping.co) over the year to mid-2025.";
    let mut known = KnownFollowers::new(LinkOrder::Independent, vec![source.to_owned()]);
    known.network.no_p99 = Some("the table of regions has medians and 90th percentiles alone".to_owned());
    let parse = |part: &String| {
        let (region, followers) = part.split_once(':').unwrap_or((part, "1"));
        let followers = followers.parse::<u32>().ok().filter(|followers| *followers as usize <= MOST_FOLLOWERS);
        followers.map(|followers| (region.to_owned(), followers))
    };
    let mut home = None;
    for part in given {
        let Some((region, followers)) = parse(part) else {
            bail!("--regions {part}: must be a region and its followers, such as eu-west-1:2");
        };
        let home: &String = home.get_or_insert_with(|| region.clone());
        let points = region_round_trips(home, &region).map_err(anyhow::Error::msg).context("--regions")?;
        let delay = distribution(&points, 1.0)?;
        for number in 1..=followers {
            let name = format!("{region}-{number}");
            known.followers.push(Follower { name, delay: delay.clone(), zone: Some(region.clone()) });
        }
    }
    known.leader_zone = home;
    Ok(known)
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn probes_without_an_answer_are_slower_than_any_limit() {
        let times: Vec<f64> = (1..=99).map(f64::from).collect();
        let delay = distribution(&ranked(&times), 0.9).unwrap();
        assert_eq!(delay.quantile_ms(0.45).round(), 50.0);
        assert!(delay.quantile_ms(0.89) < 100.0 && delay.quantile_ms(0.91) >= LOST_MS);
        // One loss among 200 does not reach the slowest 1 in 100.
        assert!(distribution(&[(0.0, 1.0), (0.5, 2.0), (0.99, 3.0)], 0.995).unwrap().quantile_ms(0.99) <= 3.0);
    }

    #[test]
    fn a_quantile_is_known_between_others() {
        let points = [(0.0, 1.0), (0.9, 2.0), (0.99, 3.0), (1.0, 9.0)];
        assert_eq!([0.5, 0.95, 0.99, 0.995].map(|share| is_known(&points, share)), [false, true, true, false]);
        assert!(!is_known(&[(0.0, 1.0), (1.0, 9.0)], 0.5));
    }
}
