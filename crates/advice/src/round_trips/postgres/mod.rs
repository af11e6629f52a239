//! Round trips from PostgreSQL's `pg_stat_replication` view.
//!
//! A lag runs from the primary's flush to the standby's report, so it is a full round trip. The view also lists clients
//! that are not standbys, and several standbys may have the same name.

mod clients;
mod view;

use std::collections::{HashMap, HashSet};

use labctl_core::input::excerpt;
use labctl_core::model::store::check_standby_name;

use self::clients::{Client, Clients, Sample};
use super::host::{RoundTripsProblem, refuse, whole};
use super::hosts::{MeasuredHosts, Reading};
use crate::latency::quantile;

/// Lags have microsecond resolution, so this many identical values in a row are not a coincidence.
const MIN_FROZEN_SAMPLES: usize = 10;

/// The interval of the manual's query. The view itself does not reveal the interval.
const SNAPSHOT_INTERVAL_MS: f64 = 200.0;

/// How far a healthy standby's median lag may exceed its shortest lag. After a long stall, most lags can be as long as the
/// stall, and would otherwise hide it.
const MAX_LAG_SPREAD_MS: f64 = 2000.0;

/// Reads one or more snapshots of the view. Returns `None` for any other text.
pub(super) fn read(text: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let mut clients = Clients::default();
    let Some(layout) = view::read(text, &mut |record| clients.add(record))? else { return Ok(None) };
    let has_disk = clients.has_flush_lag;
    let scope = if has_disk {
        "`flush_lag` includes the standby's disk flush"
    } else {
        "`write_lag` excludes the standby's disk flush"
    };
    let mut notes = vec![scope.to_owned()];
    if !clients.has_slot_type {
        notes.push(
            "without a `slot_type` column, logical subscribers look like standbys; --exclude any that are listed"
                .to_owned(),
        );
    }

    let clients = clients.finish();
    check_distinct(&clients, layout.results)?;
    let mut hosts = MeasuredHosts::default();
    let is_unique_name = uniqueness(clients.iter().map(|client| &client.name));
    let is_unique_host = uniqueness(clients.iter().map(|client| &client.host));
    let standbys = clients.iter().filter(|client| client.exclusion().is_none());
    let furthest = furthest_positions(standbys.clone());
    let snapshots = standbys.map(|standby| &standby.samples[..]).max_by_key(|samples| samples.len());
    for client in &clients {
        let has_own_name = is_unique_name(&client.name) && client.name != "walreceiver";
        let label = label(client, has_own_name, is_unique_host(&client.host));
        if let Some(reason) = client.exclusion() {
            hosts.note(format!("{} is not counted as a follower: {reason}", excerpt(&label)));
            continue;
        }
        let host = hosts.host(&label, client.line)?;
        (host.is_standby, host.measured.has_disk) = (true, has_disk);
        host.standby_name = (has_own_name && check_standby_name(&client.name).is_ok()).then(|| client.name.clone());
        add_samples(&mut hosts, &label, client, &furthest)?;
        add_absences(&mut hosts, &label, client, snapshots.unwrap_or_default())?;
    }
    let cause =
        if clients.is_empty() { "the view is empty" } else { "the view lists only backups, archivers or subscribers" };
    let reading = hosts.finish("pg_stat_replication", notes);
    reading.map(Some).ok_or_else(|| {
        RoundTripsProblem::new(layout.first_line, format!("{cause}: no standby is connected to this server"))
    })
}

/// Returns a function that checks whether a value is not empty and occurs exactly once, ignoring case.
fn uniqueness<'a>(values: impl Iterator<Item = &'a String>) -> impl Fn(&str) -> bool {
    let mut counts: HashMap<String, usize> = HashMap::new();
    for value in values {
        *counts.entry(value.to_ascii_lowercase()).or_default() += 1;
    }
    move |value| !value.is_empty() && counts.get(&value.to_ascii_lowercase()) == Some(&1)
}

fn label(client: &Client, has_own_name: bool, has_own_host: bool) -> String {
    match client {
        Client { name, .. } if has_own_name => name.clone(),
        Client { host, .. } if has_own_host => host.clone(),
        Client { pid, .. } if !pid.is_empty() => pid.clone(),
        Client { name, host, .. } if !host.is_empty() => format!("{name}@{host}"),
        Client { name, .. } if name.is_empty() => "unnamed".to_owned(),
        Client { name, .. } => name.clone(),
    }
}

/// Without `pid`, two standbys with the same name and address look like one standby with two rows per snapshot.
fn check_distinct(clients: &[Client], results: Option<usize>) -> Result<(), RoundTripsProblem> {
    let standbys: Vec<&Client> = clients.iter().filter(|client| client.exclusion().is_none()).collect();
    let snapshots = match standbys[..] {
        [only] => results.or((only.has_default_name() && only.host.is_empty()).then_some(1)),
        _ => standbys.iter().map(|standby| standby.samples.len()).min().max(results),
    };
    let is_ambiguous =
        |standby: &&Client| standby.pid.is_empty() && snapshots.is_some_and(|count| standby.samples.len() >= 2 * count);
    standbys.into_iter().find(is_ambiguous).map_or(Ok(()), |standby| {
        let name = excerpt(&standby.name);
        refuse(
            standby.line,
            format!("the rows with the application_name `{name}` may belong to several standbys; select `pid`, too"),
        )
    })
}

/// The highest flush position in each snapshot.
fn furthest_positions<'a>(standbys: impl Iterator<Item = &'a Client>) -> HashMap<u64, u64> {
    let mut furthest = HashMap::new();
    for sample in standbys.flat_map(|standby| &standby.samples) {
        if let Some(position) = sample.position {
            let highest = furthest.entry(sample.snapshot).or_default();
            *highest = position.max(*highest);
        }
    }
    furthest
}

/// The number of snapshots within which a healthy standby reaches another standby's position: two, unless its median
/// lag is longer. A single lag can be shorter than a round trip, and a stall repeats one lag, so repeats are ignored.
fn catch_up_snapshots(standby: &Client) -> u64 {
    let lags_ms = standby.samples.iter().filter(|sample| sample.changed).filter_map(|sample| sample.lag_ms).collect();
    let median_ms = quantile(lags_ms, 0.5).unwrap_or(0.0);
    let shortest_ms = standby.samples.iter().filter_map(|sample| sample.lag_ms).reduce(f64::min).unwrap_or(0.0);
    let allowed_ms = median_ms.min(shortest_ms + MAX_LAG_SPREAD_MS);
    whole((allowed_ms / SNAPSHOT_INTERVAL_MS).ceil()).max(2)
}

/// Whether the sample lacks WAL that a standby had flushed this many `snapshots` earlier.
fn is_behind(sample: &Sample, furthest: &HashMap<u64, u64>, snapshots: u64) -> bool {
    let earlier = sample.snapshot.checked_sub(snapshots).and_then(|snapshot| furthest.get(&snapshot));
    sample.position.zip(earlier).is_some_and(|(position, earlier)| position < *earlier)
}

/// The view keeps showing the last lag of a standby that has stopped responding, and that lag may be NULL. Such repeats
/// count as lost probes. The flush positions reveal a short stall; without them, only a long stall is evident.
fn add_samples(
    hosts: &mut MeasuredHosts,
    label: &str,
    client: &Client,
    furthest: &HashMap<u64, u64>,
) -> Result<(), RoundTripsProblem> {
    if client.reconnected {
        hosts.warn(format!(
            "The process ID of {label} changed between snapshots. labctl assumes that this standby reconnected."
        ));
    }
    let catch_up = catch_up_snapshots(client);
    let mut previous_position = None;
    for repeats in client.samples.chunk_by(|_, next| !next.changed) {
        let changes_elsewhere = repeats[repeats.len() - 1].total_changes - repeats[0].total_changes;
        let is_frozen = repeats[0].lag_ms.is_some() && repeats.len() >= MIN_FROZEN_SAMPLES;
        let is_long_stall = is_frozen && changes_elsewhere >= MIN_FROZEN_SAMPLES;
        let mut is_stalled = false;
        for sample in repeats {
            let is_stuck = sample.position == previous_position && is_behind(sample, furthest, catch_up);
            previous_position = sample.position;
            if is_stuck || (is_long_stall && !sample.changed) {
                is_stalled = true;
                hosts.add_probe(label, None, Some(sample.snapshot), client.line)?;
            } else if sample.lag_ms.is_some() {
                hosts.add_probe(label, sample.lag_ms, Some(sample.snapshot), client.line)?;
            }
        }
        if is_stalled {
            hosts.warn(format!("{label} appears stalled: its lag or flush position stopped changing while other clients progressed. Those samples count as lost."));
        } else if is_frozen {
            hosts.warn(format!(
                "The lag of {label} stopped changing: it was stalled, or the server was idle. Measure again under load."
            ));
        }
    }
    Ok(())
}

/// The view omits a disconnected standby. If a standby has fewer rows than the standby with the most rows, each
/// missing row therefore counts as a lost probe.
fn add_absences(
    hosts: &mut MeasuredHosts,
    label: &str,
    client: &Client,
    complete: &[Sample],
) -> Result<(), RoundTripsProblem> {
    let (total, absences) = (complete.len(), complete.len().saturating_sub(client.samples.len()));
    if absences == 0 {
        return Ok(());
    }
    hosts.warn(format!(
        "{label} is missing from {absences} of {total} snapshots, which count as lost. Check that it is connected."
    ));
    let present: HashSet<u64> = client.samples.iter().map(|sample| sample.snapshot).collect();
    let missing = complete.iter().map(|sample| sample.snapshot).filter(|snapshot| !present.contains(snapshot));
    missing.take(absences).try_for_each(|snapshot| hosts.add_probe(label, None, Some(snapshot), client.line))
}
