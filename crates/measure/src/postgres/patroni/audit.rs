//! Checks whether Patroni would promote a standby that has every commit, and how it responds to a failed standby.

use std::cmp::Reverse;

use labctl_advice::{Question, Replica};
use labctl_text::listed;

use super::{Member, Mode, Patroni};
use crate::current::Audit;
use crate::fallback::Fallback;
use crate::latency::sort_slowest_first;
use crate::measurement::Measurement;
use crate::postgres::description::{Description, ServerSettings, Source, literal};
use crate::postgres::names::WILDCARD;
use crate::postgres::steps::NAMES;

pub(in crate::postgres) fn check(
    description: &Description,
    measurement: &Measurement,
    question: &Question,
    audit: &mut Audit,
) {
    let settings = &description.settings;
    let Some(patroni) = &settings.patroni else {
        audit.obstacle = Some(match &description.patroni_problem {
            Some(problem) => format!("Patroni's configuration could not be read from {problem}."),
            None => {
                "This measurement lacks Patroni's configuration. Measure again, with --patroni if needed.".to_owned()
            }
        });
        let doubt = "failover depends on Patroni's mode and tags, which are unknown";
        audit.doubts.push(doubt.to_owned());
        audit.fallback = Fallback::Unknown(doubt.to_owned());
        return;
    };
    if is_unsettled(patroni, settings) {
        let doubt = "the names differ from the synchronous members that Patroni has recorded";
        audit.doubts.push(doubt.to_owned());
        audit.fallback = Fallback::Unknown(doubt.to_owned());
        audit.obstacle = Some(match settings.standby_names.source {
            Source::UnknownFile => unknown_source(settings),
            _ => "Patroni may be changing its synchronous standbys. Measure again.".to_owned(),
        });
        return;
    }
    if question.failures() > 0 {
        check_failover(patroni, description, question.failures(), audit);
    }
    if patroni.mode == Mode::Off {
        check_own_names(patroni, settings, question, audit);
        return;
    }
    check_agreement(patroni, settings, audit);
    if is_overridden(settings) || !patroni.agrees_with(settings) || audit.policy.quorum == 0 {
        return;
    }
    if patroni.mode == Mode::Synchronous {
        check_choices(patroni, measurement, question, audit);
    }
    audit.fallback = patroni.fallback(question);
    check_rewind(patroni, question, audit);
    if audit.fallback != Fallback::None && settings.standby_names.source == Source::UnknownFile {
        audit.fallback = Fallback::Unknown(format!(
            "Patroni must replace a failed standby, which it cannot do if ALTER SYSTEM set the names; to let labctl \
             see that, {}",
            settings.role_advice()
        ));
    } else {
        audit.policy.warnings.push(describe_fallback(patroni));
    }
}

/// In synchronous mode, the names show only today's choice among the standbys.
fn check_choices(patroni: &Patroni, measurement: &Measurement, question: &Question, audit: &mut Audit) {
    // `--exclude` removes a standby from the question, but only a tag keeps Patroni from choosing it.
    let mut omitted = measurement.question().replicas;
    omitted.retain(|replica| question.replicas.iter().all(|counted| counted.label != replica.label));
    omitted.retain(|replica| !question.stalled.contains(&replica.label));
    let choices = patroni.choices(question, question.replicas.iter().chain(&omitted).collect());
    let mut lasting = Vec::new();
    for (place, (replica, member)) in (0..).zip(choices) {
        if omitted.iter().any(|excluded| excluded.label == replica.label) {
            audit.faults.push(format!("Patroni may choose {}, which you excluded", replica.label));
        } else if !audit.policy.candidates.contains(&replica.label) {
            audit.policy.candidates.push(replica.label.clone());
        }
        if place < audit.policy.quorum || member.is_synchronous {
            lasting.push(replica);
        }
    }
    audit.time_by_slowest(question, lasting);
}

impl Patroni {
    /// The `replicas` that Patroni may choose, in the order of its worst choice. Latency, zones and spares are all judged
    /// over this list. Patroni returns to a member that it prefers by its tags, but not to one that is merely faster.
    pub(super) fn choices<'a>(
        &self,
        question: &Question,
        mut replicas: Vec<&'a Replica>,
    ) -> Vec<(&'a Replica, &Member)> {
        sort_slowest_first(question, &mut replicas);
        let members =
            replicas.into_iter().filter_map(|replica| Some((replica, self.member(replica.server_name.as_ref()?)?)));
        let mut choices: Vec<_> = members.filter(|(_, member)| !member.nosync).collect();
        choices.sort_by_key(|(_, member)| (member.nofailover, Reverse(member.sync_priority)));
        choices
    }

    /// The fallback in a synchronous mode. Strict mode has one only if a member that Patroni may choose remains.
    pub(in crate::postgres) fn fallback(&self, question: &Question) -> Fallback {
        let choices = self.choices(question, question.voters());
        if self.is_strict && choices.len() as u32 <= question.failures().max(1) {
            return Fallback::None;
        }
        Fallback::LowersTo(self.is_strict.into())
    }
}

/// Patroni changes the names and its record in separate steps. It never records a member for `*`.
fn is_unsettled(patroni: &Patroni, settings: &ServerSettings) -> bool {
    let has_wildcard = settings.list().names.iter().any(|name| name == WILDCARD);
    patroni.mode != Mode::Off && !is_overridden(settings) && !has_wildcard && !patroni.agrees_with(settings)
}

fn describe_fallback(patroni: &Patroni) -> String {
    let last_resort = if patroni.is_strict { "stops writes (strict mode)" } else { "commits on the primary alone" };
    format!(
        "Patroni drops a failed standby within {} s, and commits may pause until then. With none left, it {last_resort}.",
        patroni.reaction_s
    )
}

fn check_failover(patroni: &Patroni, description: &Description, failed: u32, audit: &mut Audit) {
    if patroni.is_paused {
        audit.faults.push("Patroni is paused, so it promotes no standby".to_owned());
    }
    if patroni.allows_no_lag {
        audit.doubts.push(
            "with maximum_lag_on_failover: 0, Patroni may refuse to promote even a synchronous standby; raise it with \
             patronictl edit-config"
                .to_owned(),
        );
    }
    let policy = &audit.policy;
    let mut confirming = description.eligible();
    if policy.by_priority {
        confirming.truncate(description.settings.list().quorum as usize);
    }
    confirming.retain(|sender| sender.is_standby && !patroni.may_promote(&sender.name));
    if policy.quorum >= failed && policy.quorum.saturating_sub(confirming.len() as u32) < failed {
        let names = listed(confirming.iter().map(|sender| &sender.label));
        let has_tags =
            confirming.iter().all(|sender| patroni.member(&sender.name).is_some_and(|member| member.nofailover));
        let reason = if has_tags {
            "(the tag nofailover); a standby without that tag must confirm them"
        } else {
            "(not a synchronous member)"
        };
        audit.faults.push(format!("commits are confirmed by {names}, which Patroni would not promote {reason}"));
    }
    audit.verified.push("Patroni is not paused, and may promote the standbys that confirm commits".to_owned());
    audit.assume(
        "Patroni's consensus store",
        "Whether Patroni's consensus store, such as etcd, survives the same failure.",
    );
    audit.assume(
        "each member's own configuration",
        "Whether a member's own configuration prevents its promotion, as a required watchdog without a device does.",
    );
}

/// In strict mode, a new primary needs a standby. One that could not be promoted may be ahead, and must then be rewound.
fn check_rewind(patroni: &Patroni, question: &Question, audit: &mut Audit) {
    let promotable = patroni.members.iter().filter(|member| patroni.may_promote(&member.name)).count() as u32;
    let must_stay_writable = question.failures() > 0 && !question.limits.writes_may_pause;
    if patroni.is_strict && !patroni.rewinds && must_stay_writable && promotable <= question.failures() {
        audit.doubts.push(
            "strict mode stops writes after a failover if the other standbys are ahead of the new primary and cannot \
             rewind; set postgresql.use_pg_rewind with patronictl edit-config, or pass --writes-may-pause"
                .to_owned(),
        );
    }
}

/// Without a synchronous mode, the new primary gets the same names, among which it can no longer count itself.
fn check_own_names(patroni: &Patroni, settings: &ServerSettings, question: &Question, audit: &mut Audit) {
    let list = settings.list();
    let has_spare = list.names.len() as u32 > list.quorum || list.names.iter().any(|name| name == WILDCARD);
    if question.failures() > 0 && list.quorum > 0 && !has_spare && patroni.configured.contains_key(NAMES) {
        audit.faults.push("synchronous_mode is off, so a promoted standby would wait for itself".to_owned());
    }
    let is_patronis =
        patroni.configured.get(NAMES) == Some(&serde_json::Value::from(&*settings.standby_names.value).to_string());
    if settings.standby_names.source == Source::UnknownFile && !is_patronis {
        audit.obstacle = Some(unknown_source(settings));
    }
}

fn check_agreement(patroni: &Patroni, settings: &ServerSettings, audit: &mut Audit) {
    let value = literal(&settings.standby_names.value);
    let has_choice = patroni.members.iter().any(|member| !member.nosync);
    match (is_overridden(settings), patroni.agrees_with(settings)) {
        (true, true) => audit.policy.warnings.push(format!("Patroni cannot change {value}, which overrides its file.")),
        (true, false) => audit.faults.push(format!("{value} overrides the names that Patroni chooses")),
        (false, true) => {}
        (false, false) => {
            audit.doubts.push(format!("Patroni does not know which standbys confirm commits under {value}"));
            if settings.standby_names.source == Source::UnknownFile && has_choice {
                audit.obstacle = Some(unknown_source(settings));
            }
        }
    }
}

fn unknown_source(settings: &ServerSettings) -> String {
    format!("ALTER SYSTEM may have set the names. To let labctl see that, {}", settings.role_advice())
}

impl Patroni {
    /// Whether the server's `synchronous_standby_names` agrees with the members that Patroni has recorded.
    fn agrees_with(&self, settings: &ServerSettings) -> bool {
        let list = settings.list();
        let recorded = self.members.iter().filter(|member| member.is_synchronous).count();
        list.names.len() == recorded
            && list.names.iter().all(|name| self.member(name).is_some_and(|member| member.is_synchronous))
            && list.quorum == self.node_count.min(recorded as u32)
    }
}

/// Whether the value comes from a source that takes precedence over the file that Patroni writes.
pub(super) fn is_overridden(settings: &ServerSettings) -> bool {
    settings.standby_names.source >= Source::AlterSystem
}
