//! Checks everything besides the quorum that decides whether a PostgreSQL cluster survives a failure.

use labctl_advice::Question;
use labctl_core::config::{Successor, Survive};
use labctl_core::input::excerpt;
use labctl_report::number::{list_of_choices, listed};

use super::description::{Description, Override, Sender, ServerSettings, Source, is_asynchronous};
use super::patroni::{PatroniMode, patroni_mode};
use super::policy::policy;
use crate::current::{Audit, failures, working_replicas};
use crate::measurement::{ACK_TIMEOUT, Measurement};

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
        if audit.policy.by_priority && has_spare && patroni_mode(settings) != Some(PatroniMode::Synchronous) {
            let length = match settings.sender_timeout_ms {
                0 => "until its TCP connection fails, because wal_sender_timeout is 0".to_owned(),
                ms => format!("for the wal_sender_timeout of {} s", f64::from(ms) / 1000.0),
            };
            let awaited = list_of_choices(audit.policy.candidates.iter().take(audit.policy.quorum as usize));
            audit.faults.push(format!(
                "if {awaited} goes silent, as after a power cut, commits block {length} (--writes-may-pause accepts this)"
            ));
        }
        let (responsive, silent): (Vec<&Sender>, Vec<&Sender>) =
            self.description.eligible().into_iter().partition(|sender| self.responds(sender, measurement, question));
        let is_short = (responsive.len() as u32) < settings.list().quorum.saturating_add(failed);
        if let Some(client) = silent.iter().find(|sender| is_short && !sender.is_standby && !audit.policy.by_priority) {
            audit.faults.push(format!("writes would stop, because {} does not confirm commits promptly", client.label));
        }
    }

    pub(super) fn remove_unusable_replicas(&self, measurement: &Measurement, question: &mut Question) {
        let Description { settings, senders } = &self.description;
        question.warnings.extend(self.notes.clone());
        question.has_manager = settings.manager.is_some();
        question.stalled.extend(self.description.absent());
        question.stalled.retain(|label| !self.excluded.iter().any(|argument| argument.eq_ignore_ascii_case(label)));
        for sender in senders {
            let is_delayed =
                sender.is_standby && measurement.lagging.contains(&sender.id) && !measurement.is_down(&sender.id);
            // A delayed standby has flushed the WAL and replays it when promoted, so one that is already named counts.
            let counts = settings.list().priority(&sender.name).is_some() && !settings.uses_level("remote_apply");
            if is_delayed {
                let effect = if counts { "promoting it takes longer" } else { "it is not counted" };
                question.warnings.push(format!(
                    "{} did not replay a write within {} s, so {effect}. It may be delayed or paused.",
                    sender.label,
                    ACK_TIMEOUT.as_secs()
                ));
                question.stalled.extend((!counts).then(|| sender.label.clone()));
            }
            if !sender.is_standby || (is_delayed && !counts) {
                question.replicas.retain(|replica| replica.label != sender.label);
            }
        }
    }

    pub(super) fn check(&self, measurement: &Measurement, question: &Question) -> Audit {
        let settings = &self.description.settings;
        let mut audit = Audit { policy: policy(&self.description), ..Audit::default() };
        let prompt = self.description.senders.iter().filter(|sender| {
            sender.is_standby && !measurement.lagging.contains(&sender.id) && !measurement.is_down(&sender.id)
        });
        let prompt = listed(prompt.map(|sender| &sender.label));
        audit.verified.extend((!prompt.is_empty()).then(|| format!("{prompt} flushed and replayed the writes")));
        check_patroni(settings, question, &mut audit);
        check_overrides(settings, failures(question) > 0, &mut audit);
        self.check_availability(measurement, question, &mut audit);
        if failures(question) > 0 {
            audit.unverified.push("Whether a session or transaction sets its own synchronous_commit.".to_owned());
            audit.unverified.extend(failover_assumption(settings, question));
        }
        audit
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

fn check_patroni(settings: &ServerSettings, question: &Question, audit: &mut Audit) {
    let policy = &mut audit.policy;
    match patroni_mode(settings) {
        Some(PatroniMode::Bypassed) => audit.doubts.push(
            "Patroni did not write this synchronous_standby_names, and in synchronous mode it may then promote no standby"
                .to_owned(),
        ),
        Some(PatroniMode::Synchronous) if policy.quorum > 0 => {
            let spares = question.replicas.iter().filter(|replica| !policy.candidates.contains(&replica.label));
            let spares: Vec<String> = spares.map(|replica| replica.label.clone()).collect();
            policy.warnings.push(if spares.is_empty() {
                "Without synchronous_mode_strict, Patroni lowers W after a standby fails instead of stopping writes."
                    .to_owned()
            } else {
                "Patroni replaces a failed synchronous standby. Commits pause meanwhile, for up to its ttl plus loop_wait \
                 (40 s by default)."
                    .to_owned()
            });
            policy.candidates.extend(spares);
        }
        _ => {}
    }
}

fn failover_assumption(settings: &ServerSettings, question: &Question) -> Option<String> {
    if patroni_mode(settings).is_some() {
        return Some(
            "Patroni's configuration. synchronous_mode must be on, Patroni must not be paused, and the standbys must \
             not have the tags nosync or nofailover."
                .to_owned(),
        );
    }
    let rule = question.store.filter(|_| question.limits.successor == Successor::Best)?.successor;
    Some(format!("How failover works. It must {rule}."))
}
