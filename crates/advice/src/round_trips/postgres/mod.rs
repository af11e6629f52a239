//! Round trips from PostgreSQL's `pg_stat_replication` view.
//!
//! A lag runs from the primary's flush to the standby's report, so it is a full round trip. The view also lists clients
//! that are not standbys, and several standbys may have the same name.

mod clients;
mod timeline;
mod view;

use std::collections::HashMap;

use labctl_core::input::excerpt;
use labctl_core::model::store::check_standby_name;

use self::clients::{Client, Clients};
use self::timeline::Timeline;
use super::host::{RoundTripsProblem, refuse};
use super::hosts::{MeasuredHosts, Reading};
use crate::gap::Gap;
use crate::replica::Probe;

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
    let may_be_subscriber = !clients.has_slot_type;
    if may_be_subscriber {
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
    let timeline = Timeline::new(&clients);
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
        host.may_be_subscriber = may_be_subscriber;
        host.add_gap(if timeline.is_timed { Gap::Snapshots } else { Gap::UntimedSnapshots });
        if client.reconnected {
            hosts.note(format!("{} is read as one standby that reconnected with a new process ID", excerpt(&label)));
        }
        if client.has_stopped_replay() {
            hosts.note(format!(
                "{} replayed no WAL during the capture, which would delay its promotion",
                excerpt(&label)
            ));
        }
        add_probes(&mut hosts, &label, client, &timeline, layout.results)?;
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

/// Adds a standby's probes. The view omits a disconnected standby, so nothing is known about an empty result.
fn add_probes(
    hosts: &mut MeasuredHosts,
    label: &str,
    client: &Client,
    timeline: &Timeline,
    results: Option<usize>,
) -> Result<(), RoundTripsProblem> {
    let empty = timeline.snapshots()..results.unwrap_or(0);
    let unknown = empty.map(|round| Probe { round, is_repeat: true, ..Probe::unknown(None) });
    for probe in timeline.probes(client).into_iter().chain(unknown) {
        hosts.add_probe(label, probe, Some(probe.round as u64), client.line)?;
    }
    Ok(())
}
