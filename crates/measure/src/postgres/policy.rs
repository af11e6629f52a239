//! Derives the acknowledgements that a commit requires from `synchronous_standby_names` and `synchronous_commit`.

use labctl_core::input::excerpt;
use labctl_text::listed;

use super::description::{Description, ServerSettings, is_asynchronous};
use super::manager::{CLOUDNATIVEPG, Manager};
use crate::advisor::UNTIMED_REPLAY;
use crate::measurement::Policy;

/// The policy of a session without an override. If the server's level is hidden, it is assumed to be `on`.
pub(super) fn policy(description: &Description) -> Policy {
    let settings = &description.settings;
    let (list, level) = (settings.list(), settings.default_level());
    let commit = level.map(|level| format!(", synchronous_commit = {level}")).unwrap_or_default();
    let mut policy = Policy { setting: settings.names_setting() + &commit, ..Policy::default() };
    add_commit_levels(&mut policy, settings);
    if level.is_some_and(is_asynchronous) || list.quorum == 0 {
        return policy;
    }

    policy.unmeasured = untimed_replay(settings);
    (policy.quorum, policy.by_priority) = (list.quorum, list.by_priority);
    for (place, sender) in (0..).zip(description.eligible()) {
        let label = &sender.label;
        if sender.is_standby {
            policy.candidates.push(label.clone());
        } else if list.by_priority && place >= list.quorum {
            let warning =
                format!("{label} confirms commits if the standbys before it disconnect, but cannot be promoted.");
            policy.warnings.push(warning);
        } else {
            policy.quorum = policy.quorum.saturating_sub(1);
            policy
                .warnings
                .push(format!("{label} can confirm a commit in place of a standby, but cannot be promoted."));
            policy.unmeasured = Some(format!("commits may wait for {label}, which was not measured"));
        }
    }
    let absent = description.absent();
    // CloudNativePG lists the primary too.
    if absent.len() == 1 && matches!(&settings.manager, Some(Manager::Other(name)) if name == CLOUDNATIVEPG) {
        return policy;
    }
    for name in absent {
        policy
            .warnings
            .push(format!("The setting names {}, but no standby with that name is streaming.", excerpt(&name)));
    }
    policy
}

/// Why a commit that waits for a standby may take longer than the standby's flush.
pub(super) fn untimed_replay(settings: &ServerSettings) -> Option<String> {
    if settings.uses_level("remote_apply") {
        Some(UNTIMED_REPLAY.to_owned())
    } else if settings.default_level().is_none() {
        Some("the server's synchronous_commit is hidden and may be remote_apply".to_owned())
    } else {
        None
    }
}

fn add_commit_levels(policy: &mut Policy, settings: &ServerSettings) {
    if let Some(level) = settings.default_level()
        && is_asynchronous(level)
    {
        policy.warnings.push(format!("With synchronous_commit = {level}, commits ignore synchronous_standby_names."));
        let exceptions = listed(settings.overrides.iter().filter(|entry| !is_asynchronous(&entry.level)));
        policy.warnings.extend(
            (!exceptions.is_empty()).then(|| format!("Only the commits of {exceptions} can wait for standbys.")),
        );
    }
    if settings.uses_level("remote_write") {
        policy.warnings.push(
            "With remote_write, a standby confirms a commit before flushing it to disk, so a power failure on all \
             nodes can lose the standby's copy. The estimates include the flush."
                .to_owned(),
        );
    }
    if settings.uses_level("remote_apply") {
        policy.latency_caveat =
            Some("The estimates assume synchronous_commit = on; remote_apply can be much slower.".to_owned());
    }
}
