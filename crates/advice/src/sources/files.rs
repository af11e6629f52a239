//! Networks that were measured with ping or a similar tool.

use std::io;
use std::path::Path;

use labctl_core::input::{excerpt, read_file};

use super::followers;
use crate::gap::Scope;
use crate::question::{AdviceError, Question};
use crate::remedy::Remedy;
use crate::replica::{Delay, Replica, Summary};
use crate::round_trips::{self, Host, MAX_FILE_BYTES};

/// Separates the two regions in the host names of a cloudping table.
const ARROW: &str = " -> ";

/// The name and content of a file of round trips.
#[derive(Debug, Clone)]
pub struct ProbeFile {
    pub name: String,
    pub content: Vec<u8>,
}

impl ProbeFile {
    /// # Errors
    /// If the file is unreadable or larger than 64 MiB.
    pub fn read(path: &Path) -> io::Result<Self> {
        Ok(Self { name: path.display().to_string(), content: read_file(path, MAX_FILE_BYTES)? })
    }
}

/// One follower per distinct host in `files`, except for the `excluded` hosts.
///
/// A table of all pairs of regions is reduced to the routes from `leader_zone`.
///
/// # Errors
/// If a file is unusable, a host never responded, or it is unclear which hosts are followers.
pub fn from_probe_files(
    files: &[ProbeFile],
    excluded: &[String],
    leader_zone: Option<&str>,
) -> Result<Question, AdviceError> {
    let (mut question, mut hosts, mut regions) = (Question::default(), Vec::new(), Vec::new());
    for ProbeFile { name, content } in files {
        let mut reading =
            round_trips::read(content, name).map_err(|problem| AdviceError(format!("{name}:{problem}")))?;
        if reading.hosts.iter().all(|host| host.measured.name.contains(ARROW)) {
            reading.hosts =
                routes_from(leader_zone, reading.hosts).map_err(|message| AdviceError(format!("{name}: {message}")))?;
            regions.extend(reading.hosts.iter().map(|host| host.measured.name.clone()));
        }
        question.notes.push(format!("{name}: read as {} data.", reading.form));
        question.notes.extend(reading.notes.iter().map(|note| format!("{name}: {note}.")));
        hosts.extend(reading.hosts);
    }

    let followers = followers::select(hosts, excluded, &mut question.notes)?;
    let has_disk = followers.iter().all(|host| host.measured.has_disk);
    question.scope.push(Scope::RecordedPeriod);
    question.scope.push(if has_disk { Scope::WithoutLeaderDisk } else { Scope::WithoutDisk });
    if followers.iter().any(|host| host.may_be_subscriber) {
        question.scope.push(Scope::UnconfirmedStandbys);
    }
    for mut host in followers {
        host.has_own_run |= files.len() > 1;
        let mut replica = replica(host)?;
        if regions.contains(&replica.label) {
            (replica.zone, replica.remedy) = (Some(replica.label.clone()), Remedy::Assume);
        }
        question.replicas.push(replica);
    }
    Ok(question)
}

fn routes_from(home: Option<&str>, routes: Vec<Host>) -> Result<Vec<Host>, String> {
    let home = home.ok_or("this is a table of regions; give the leader's region, as in --zone leader=us-east-1")?;
    let destination = |mut route: Host| {
        route.measured.name =
            route.measured.name.strip_prefix(home)?.strip_prefix(ARROW).filter(|to| *to != home)?.to_owned();
        Some(route)
    };
    let hosts: Vec<Host> = routes.into_iter().filter_map(destination).collect();
    if hosts.is_empty() {
        Err(format!("the table has no route from the leader's region, `{}`", excerpt(home)))
    } else {
        Ok(hosts)
    }
}

fn replica(
    Host { measured, probes, standby_name, is_standby, has_own_run, gap, doubtful, .. }: Host,
) -> Result<Replica, AdviceError> {
    let sent = measured.answered.saturating_add(measured.lost);
    let delay = match measured.quantiles {
        Some(quantiles) => {
            let samples = if measured.has_counts { Some(sent) } else { None };
            Delay::Summary(Summary { quantiles, samples, lost: measured.lost, doubtful, floor_ms: None })
        }
        None if probes.iter().filter(|probe| !probe.is_repeat).count() as u64 == sent => Delay::Probes(probes),
        None => {
            return Err(AdviceError(format!(
                "{} has both individual probes and a separate summary; keep only one",
                measured.name
            )));
        }
    };
    let remedy = if is_standby { Remedy::Measure } else { Remedy::Fping };
    Ok(Replica { server_name: standby_name, has_own_run, gap, remedy, ..Replica::new(measured.name, delay) })
}
