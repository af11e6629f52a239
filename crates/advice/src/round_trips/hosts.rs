//! Collects the probes of each host while a file is parsed.

use std::collections::{BTreeSet, HashMap};

use labctl_core::config::saved_text::is_invisible;
use labctl_core::input::{excerpt, without_passwords};

use super::host::{MeasuredHost, RoundTripsProblem, plausible, refuse};
use super::rounds::{RawProbe, Rounds, assign_rounds};
use crate::gap::Gap;
use crate::replica::Probe;

// These limits bound the memory that a file within the size limit can require.
pub(super) const MAX_SAMPLES: usize = 3_000_000;
pub(super) const MAX_RECORDS: usize = 500_000;
const MAX_HOSTS: usize = 10_000;
/// The maximum length of a DNS name.
const MAX_NAME_BYTES: usize = 253;

/// Everything that was read from one file.
#[derive(Debug)]
pub struct Reading {
    /// The name of the tool or format, such as "fping" or "Prometheus histogram".
    pub(crate) form: &'static str,
    /// Clauses on how the file was interpreted.
    pub(crate) notes: Vec<String>,
    pub(crate) hosts: Vec<Host>,
}

/// A host's measurements and what the file reveals about its identity.
#[derive(Debug, Default)]
pub(crate) struct Host {
    pub(crate) measured: MeasuredHost,
    pub(crate) probes: Vec<Probe>,
    /// The address that was pinged.
    pub(crate) address: Option<String>,
    /// The `application_name`, if it identifies this standby.
    pub(crate) standby_name: Option<String>,
    /// Whether the leader itself listed the host as a standby.
    pub(crate) is_standby: bool,
    /// Whether the host may be a logical subscriber instead of a standby.
    pub(crate) may_be_subscriber: bool,
    /// Whether the host's rounds may not coincide with those of other hosts.
    pub(crate) has_own_run: bool,
    pub(crate) gap: Option<Gap>,
    /// See [`Summary::doubtful`](crate::replica::Summary::doubtful).
    pub(crate) doubtful: u64,
    /// Why the host could not be probed.
    pub(crate) error: Option<String>,
}

impl Host {
    pub(super) fn new(name: &str) -> Self {
        Self { measured: MeasuredHost::with_lost(name, 0), ..Self::default() }
    }

    /// Records a gap, unless the host already has one that leaves more open.
    pub(super) fn add_gap(&mut self, gap: Gap) {
        self.gap = self.gap.into_iter().chain([gap]).max_by_key(|gap| (gap.may_overstate(), gap.hides_loss()));
    }
}

/// The form of a name that is the same for all its spellings.
pub(crate) fn canonical(name: &str) -> String {
    name.replace(is_invisible, "").trim().trim_end_matches('.').to_lowercase()
}

pub(super) fn too_many<T>(line: usize, limit: usize, things: &str) -> Result<T, RoundTripsProblem> {
    refuse(line, format!("the file has more than {limit} {things}; a few minutes of probes per follower are enough"))
}

pub(super) fn check_size(hosts: usize, samples: usize, line: usize) -> Result<(), RoundTripsProblem> {
    if hosts > MAX_HOSTS {
        return too_many(line, MAX_HOSTS, "hosts");
    }
    if samples > MAX_SAMPLES { too_many(line, MAX_SAMPLES, "probes") } else { Ok(()) }
}

/// The hosts of a file, in order of first appearance.
#[derive(Default)]
pub(super) struct MeasuredHosts {
    hosts: Vec<Host>,
    by_spelling: HashMap<String, usize>,
    by_canonical_name: HashMap<String, usize>,
    probes: Vec<RawProbe>,
    notes: BTreeSet<String>,
}

impl MeasuredHosts {
    pub(super) fn note(&mut self, clause: String) {
        self.notes.insert(clause);
    }

    /// Returns the host with this name, adding it if necessary.
    pub(super) fn host(&mut self, name: &str, line: usize) -> Result<&mut Host, RoundTripsProblem> {
        self.index(name, line).map(|index| &mut self.hosts[index])
    }

    fn index(&mut self, spelling: &str, line: usize) -> Result<usize, RoundTripsProblem> {
        check_size(self.by_spelling.len(), self.probes.len(), line)?;
        if let Some(index) = self.by_spelling.get(spelling) {
            return Ok(*index);
        }
        if spelling.len() > MAX_NAME_BYTES || spelling.contains(char::is_control) {
            return refuse(line, format!("`{}` is not a valid host name", excerpt(spelling)));
        }
        let name = without_passwords(&spelling.replace(is_invisible, ""));
        let index = *self.by_canonical_name.entry(canonical(spelling)).or_insert(self.hosts.len());
        match self.hosts.get(index).map(|host| &host.measured.name) {
            None => self.hosts.push(Host::new(&name)),
            Some(first) if *first != name => self.note(format!("`{name}` is read as another spelling of `{first}`")),
            Some(_) => {}
        }
        self.by_spelling.insert(spelling.to_owned(), index);
        Ok(index)
    }

    /// Adds a summary of a host's probes.
    pub(super) fn add(&mut self, summary: MeasuredHost, line: usize) -> Result<(), RoundTripsProblem> {
        if let Some(quantiles) = &summary.quantiles {
            quantiles.iter().try_for_each(|(_, ms)| plausible(*ms, line).map(drop))?;
            if !quantiles.is_sorted_by_key(|(_, ms)| ms) || quantiles.iter().any(|(p, _)| !(0.0..=1.0).contains(p)) {
                return refuse(
                    line,
                    format!("the percentiles of `{}` contradict each other; measure it again", excerpt(&summary.name)),
                );
            }
        }
        let host = &mut self.host(&summary.name, line)?.measured;
        host.has_counts &= summary.has_counts;
        host.join(summary).ok_or_else(|| measured_twice(&host.name, line))
    }

    /// Adds one probe. `tag` is its sequence number or timestamp, if the file has one.
    pub(super) fn add_probe(
        &mut self,
        name: &str,
        probe: Probe,
        tag: Option<u64>,
        line: usize,
    ) -> Result<(), RoundTripsProblem> {
        let index = self.index(name, line)?;
        let host = &mut self.hosts[index].measured;
        match probe.ms {
            _ if probe.is_repeat => {}
            None => host.lost += 1,
            Some(_) if host.quantiles.is_some() => return Err(measured_twice(name, line)),
            Some(_) => host.answered += 1,
        }
        self.probes.push(RawProbe { host: index, tag, probe });
        Ok(())
    }

    /// Returns `None` if no host was added.
    pub(super) fn finish(mut self, form: &'static str, mut notes: Vec<String>) -> Option<Reading> {
        let Rounds { rounds, are_simultaneous } = assign_rounds(&self.probes, self.hosts.len());
        for (raw, round) in self.probes.iter().zip(rounds) {
            let host = &mut self.hosts[raw.host];
            host.probes.push(Probe { round, ..raw.probe });
            host.has_own_run |= !are_simultaneous;
        }
        notes.extend(self.notes);
        (!self.hosts.is_empty()).then_some(Reading { form, notes, hosts: self.hosts })
    }
}

fn measured_twice(name: &str, line: usize) -> RoundTripsProblem {
    let name = excerpt(name);
    RoundTripsProblem::new(
        line,
        format!("`{name}` is measured twice, and summaries cannot be added up; keep one of them"),
    )
}
