//! Checks everything besides the quorum that decides whether a PostgreSQL cluster survives a failure.

use labctl_advice::Question;
use labctl_core::config::{Successor, Survive};
use labctl_core::input::excerpt;
use labctl_text::{list_of_choices, listed};

use super::description::{Description, Override, Sender, ServerSettings, Source, is_asynchronous};
use super::manager::{Manager, Provider};
use super::names::WILDCARD;
use super::patroni;
use super::policy::policy;
use crate::current::{Audit, working_replicas};
use crate::fallback::Fallback;
use crate::measurement::{ACK_TIMEOUT, Measurement};

const MAX_NAMED_TABLES: usize = 3;

/// A cluster as the user wants it checked. An excluded standby can still confirm commits, but is never promoted.
#[derive(Clone)]
pub(crate) struct Scope {
    pub(super) description: Description,
    /// The arguments of `--exclude`.
    excluded: Vec<String>,
    /// One sentence on the effect of each argument.
    notes: Vec<String>,
}

impl Scope {
    pub(crate) fn new(description: &Description, excluded: &[String]) -> Self {
        let (mut description, mut notes) = (description.clone(), Vec::new());
        for argument in excluded {
            let earlier = notes.len();
            for entry in description.settings.overrides.extract_if(.., |entry| selects_override(argument, entry)) {
                notes.push(format!("synchronous_commit = {} for {entry} is ignored (--exclude).", entry.level));
            }
            for sender in description.senders.iter_mut().filter(|sender| selects_sender(argument, sender)) {
                sender.is_standby = false;
                notes.push(format!("{} is not counted as a replica (--exclude).", sender.label));
            }
            let is_absent = description.absent().iter().any(|name| name.eq_ignore_ascii_case(argument));
            if notes.len() == earlier && !is_absent {
                notes.push(format!("--exclude {} matches no standby and no override.", excerpt(argument)));
            }
        }
        Self { description, excluded: excluded.to_vec(), notes }
    }

    pub(super) fn with_description(&self, description: Description) -> Self {
        Self { description, ..self.clone() }
    }

    pub(super) fn excludes_name(&self, name: &str) -> bool {
        let senders = self.description.senders.iter().filter(|sender| sender.name.eq_ignore_ascii_case(name));
        let labels: Vec<&str> = senders.map(|sender| sender.label.as_str()).collect();
        self.excluded.iter().any(|argument| argument.eq_ignore_ascii_case(name) || labels == [argument.as_str()])
    }

    /// Whether a named client confirms commits promptly.
    fn responds(&self, sender: &Sender, measurement: &Measurement, question: &Question) -> bool {
        if sender.is_standby {
            return question.replicas.iter().any(|replica| replica.label == sender.label);
        }
        !measurement.lagging.contains(&sender.id) && !self.description.settings.uses_level("remote_apply")
    }

    fn check_availability(&self, measurement: &Measurement, question: &Question, audit: &mut Audit) {
        let settings = &self.description.settings;
        let Some(Survive::Nodes(failed @ 1..)) = question.limits.survive else { return };
        if question.limits.writes_may_pause || audit.policy.quorum == 0 {
            return;
        }
        let has_spare = working_replicas(question, &audit.policy.candidates).len() as u32 > audit.policy.quorum;
        if audit.policy.by_priority && has_spare {
            let length = match settings.sender_timeout_ms {
                0 => "until its TCP connection fails, because wal_sender_timeout is 0".to_owned(),
                ms => format!("for the wal_sender_timeout of {} s", f64::from(ms) / 1000.0),
            };
            let awaited = list_of_choices(audit.policy.candidates.iter().take(audit.policy.quorum as usize));
            audit.outages.push(format!(
                "if {awaited} goes silent, as after a power cut, commits block {length} (--writes-may-pause accepts this)"
            ));
        }
        let (responsive, silent): (Vec<&Sender>, Vec<&Sender>) =
            self.description.eligible().into_iter().partition(|sender| self.responds(sender, measurement, question));
        let is_short = (responsive.len() as u32) < settings.list().quorum.saturating_add(failed);
        if let Some(client) = silent.iter().find(|sender| is_short && !sender.is_standby && !audit.policy.by_priority) {
            audit
                .outages
                .push(format!("writes would stop, because {} does not confirm commits promptly", client.label));
        }
    }

    pub(super) fn remove_unusable_replicas(&self, measurement: &Measurement, question: &mut Question) {
        let Description { settings, senders, .. } = &self.description;
        question.warnings.extend(self.notes.clone());
        question.has_manager = settings.manager.is_some();
        question.stalled.extend(self.description.absent());
        question.stalled.retain(|label| !self.excluded.iter().any(|argument| argument.eq_ignore_ascii_case(label)));
        for sender in senders {
            let is_never_chosen = settings.patroni.as_ref().is_some_and(|patroni| !patroni.may_choose(&sender.name));
            let is_unused = is_never_chosen && settings.list().priority(&sender.name).is_none();
            if sender.is_standby && is_unused {
                question.warnings.push(format!("{} is not counted, because Patroni never chooses it.", sender.label));
            }
            if !sender.is_standby || is_unused {
                question.replicas.retain(|replica| replica.label != sender.label);
            }
        }
        self.remove_delayed_replicas(measurement, question);
    }

    /// A standby that does not replay still flushes the WAL, and replays it when promoted. It therefore counts if it is
    /// already named, or if the limits cannot be met without it.
    fn remove_delayed_replicas(&self, measurement: &Measurement, question: &mut Question) {
        let Description { settings, senders, .. } = &self.description;
        let mut delayed: Vec<&Sender> =
            senders.iter().filter(|sender| measurement.lagging.contains(&sender.id)).collect();
        delayed.retain(|sender| question.replicas.iter().any(|replica| replica.label == sender.label));
        let mut without_unnamed = question.clone();
        for sender in delayed.iter().filter(|sender| settings.list().priority(&sender.name).is_none()) {
            without_unnamed.replicas.retain(|replica| replica.label != sender.label);
        }
        // Patroni chooses its standbys without regard to replay.
        let is_needed = without_unnamed.shortage().is_some() || settings.patroni.is_some();
        for sender in delayed {
            let is_named = settings.list().priority(&sender.name).is_some();
            let counts = (is_named || is_needed) && !settings.uses_level("remote_apply");
            let effect = if counts { "promoting it takes longer" } else { "it is not counted" };
            question.warnings.push(format!(
                "{} did not replay a write within {} s, so {effect}. It may be delayed, paused or held up by a query.",
                sender.label,
                ACK_TIMEOUT.as_secs()
            ));
            if !counts {
                question.stalled.push(sender.label.clone());
                question.replicas.retain(|replica| replica.label != sender.label);
            }
        }
    }

    /// The fallback that the manager would provide for a recommended setting.
    pub(super) fn managed_fallback(&self, question: &Question) -> Fallback {
        let settings = &self.description.settings;
        let name = match (&settings.patroni, &settings.manager) {
            (Some(patroni), _) => return patroni.fallback(question),
            (None, None) => return Fallback::None,
            (None, Some(Manager::Patroni)) => "Patroni",
            (None, Some(Manager::Other(name))) => name,
        };
        Fallback::Unknown(format!(
            "writes continue only if {name} changes the setting after a failure, which labctl cannot see; check its \
             configuration, or pass --writes-may-pause"
        ))
    }

    pub(super) fn check(&self, measurement: &Measurement, question: &Question) -> Audit {
        let settings = &self.description.settings;
        let must_survive = question.failures() > 0;
        let mut audit = Audit { policy: policy(&self.description), ..Audit::default() };
        audit.policy.warnings.splice(..0, describe_unlogged(&self.description.unlogged));
        let prompt = self.description.senders.iter().filter(|sender| {
            sender.is_standby && !measurement.lagging.contains(&sender.id) && !measurement.is_down(&sender.id)
        });
        let prompt = listed(prompt.map(|sender| &sender.label));
        audit.verified.extend((!prompt.is_empty()).then(|| format!("{prompt} flushed and replayed the writes")));
        if let Some(provider) = settings.external_replication() {
            check_external_replication(settings, provider, must_survive, &mut audit);
            return audit;
        }
        if must_survive {
            self.check_logical_slots(&mut audit);
            add_assumptions(settings, question, &mut audit);
        }
        match settings.manager {
            Some(Manager::Patroni) => patroni::check(&self.description, measurement, question, &mut audit),
            _ => audit.fallback = self.managed_fallback(question),
        }
        // Among the standbys that match a wildcard, the server prefers those that connected first.
        if audit.policy.by_priority && settings.list().names == [WILDCARD] {
            let choices = working_replicas(question, &audit.policy.candidates);
            audit.time_by_slowest(question, choices);
        }
        name_neighbors(question, &mut audit);
        check_overrides(settings, must_survive, &mut audit);
        self.check_availability(measurement, question, &mut audit);
        audit
    }

    fn check_logical_slots(&self, audit: &mut Audit) {
        for name in self.description.settings.list().names {
            if let Some(slot) = self.description.slot_behind(&name) {
                audit.faults.push(format!(
                    "{name} matches the subscriber of the logical slot {slot}, which can confirm a commit that no standby has"
                ));
            }
        }
    }
}

/// Names the standbys that can confirm a commit and then fail together with the primary.
fn name_neighbors(question: &Question, audit: &mut Audit) {
    let mut neighbors = working_replicas(question, &audit.policy.candidates);
    neighbors.retain(|replica| replica.zone == question.leader_zone);
    if question.limits.survive == Some(Survive::Zone) && !neighbors.is_empty() {
        let names = listed(neighbors.iter().map(|replica| &replica.label));
        audit.policy.warnings.insert(0, format!("Commits can be confirmed in the primary's zone, by {names}."));
    }
}

fn describe_unlogged(tables: &[String]) -> Option<String> {
    let mut names = tables.to_vec();
    if names.len() > MAX_NAMED_TABLES {
        names.truncate(MAX_NAMED_TABLES);
        names.push("others".to_owned());
    }
    names.first()?;
    Some(format!("Unlogged tables are not replicated, and are empty after a failover: {}.", listed(names)))
}

/// Storage replication covers every flushed commit, so only a level that skips the local flush is known to lose writes.
fn check_external_replication(settings: &ServerSettings, provider: &Provider, must_survive: bool, audit: &mut Audit) {
    audit.is_replicated_elsewhere = true;
    audit.obstacle =
        Some(format!("Check that {}. A quorum of read replicas does not replace it.", provider.where_to_check));
    if !must_survive {
        return;
    }
    audit.doubts.push(format!("{} replicates to its standby outside PostgreSQL, if there is one", provider.name));
    let mut levels: Vec<(String, &str)> =
        settings.weak_overrides().map(|entry| (entry.to_string(), entry.level.as_str())).collect();
    if !settings.overrides.iter().any(Override::is_global) {
        levels.extend(settings.default_level().map(|level| ("the server".to_owned(), level)));
    }
    for (subject, level) in levels {
        if is_asynchronous(level) && !level.eq_ignore_ascii_case("local") {
            audit
                .faults
                .push(format!("synchronous_commit = {level} for {subject} acknowledges commits before any flush"));
        }
    }
}

fn selects_sender(argument: &str, sender: &Sender) -> bool {
    argument == sender.label || argument.eq_ignore_ascii_case(&sender.name)
}

fn selects_override(argument: &str, entry: &Override) -> bool {
    let (quoted, name) = match argument.split_once('=') {
        Some(("role", name)) => (entry.role.as_deref(), name),
        Some(("database", name)) => (entry.database.as_deref(), name),
        _ => return false,
    };
    quoted == Some(name) || quoted == Some(&format!("\"{}\"", name.replace('"', "\"\"")))
}

fn check_overrides(settings: &ServerSettings, must_survive: bool, audit: &mut Audit) {
    for entry in settings.weak_overrides().filter(|entry| !entry.is_global()) {
        let finding = format!("synchronous_commit = {} for {entry} bypasses the quorum", entry.level);
        if must_survive {
            audit.faults.push(finding);
        } else {
            audit.policy.warnings.push(format!("The override {finding}."));
        }
    }
    let own: Vec<&Override> = settings.overrides.iter().filter(|entry| settings.is_own(entry)).collect();
    let is_hidden = settings.default_level().is_none();
    if is_hidden || own.iter().any(|entry| is_asynchronous(&entry.level)) {
        let remedy = match settings.commit.source {
            Source::Connection => "remove synchronous_commit from the connection's options".to_owned(),
            Source::Database => "name a database without an override in the URL".to_owned(),
            _ => format!("measure as a role without an override, or reset synchronous_commit for {}", settings.login),
        };
        let problem = if is_hidden { "hides the server's value" } else { "bypasses the quorum" };
        audit.doubts.push(format!("the synchronous_commit of labctl's own session {problem}; {remedy}"));
    } else if must_survive {
        let clause = "no role or database, unless excluded, has a synchronous_commit that bypasses the quorum";
        audit.verified.push(clause.to_owned());
    }
}

fn add_assumptions(settings: &ServerSettings, question: &Question, audit: &mut Audit) {
    audit.assume(
        "a session's own synchronous_commit",
        "Whether a session or transaction sets its own synchronous_commit.",
    );
    audit.assume(
        "cancelled commits",
        "Whether a client cancels a commit while it waits. The commit then succeeds, although no standby may have it.",
    );
    if let Some(store) = question.store
        && question.limits.successor == Successor::Best
        && settings.manager != Some(Manager::Patroni)
    {
        audit.assume("how failover works", format!("How failover works. It must {}.", store.successor));
    }
}
