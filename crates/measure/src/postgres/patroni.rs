//! Infers Patroni's replication mode from the server's settings.

use super::description::{ServerSettings, Source};
use super::manager::Manager;

/// How Patroni relates to the current value of `synchronous_standby_names`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PatroniMode {
    Asynchronous,
    /// `synchronous_mode: true`, in which Patroni names exactly W standbys and replaces one that fails.
    Synchronous,
    /// `synchronous_mode: quorum`.
    Quorum,
    /// Someone else wrote the value.
    Bypassed,
}

/// `None` without Patroni. Its configuration is not in the database, so the mode is inferred from the form of the
/// value: Patroni writes `a`, `2 (a,b)` or `ANY 1 (a,b)`, without `FIRST`, spare names or spaces between names.
pub(super) fn patroni_mode(settings: &ServerSettings) -> Option<PatroniMode> {
    let (value, list) = (&settings.standby_names.value, settings.list());
    let has_foreign_syntax = value.contains(", ") || value.to_ascii_lowercase().starts_with("first ");
    (settings.manager == Some(Manager::Patroni)).then_some(match settings.standby_names.source {
        Source::Default => PatroniMode::Asynchronous,
        Source::AlterSystem | Source::CommandLine => PatroniMode::Bypassed,
        _ if has_foreign_syntax || list.quorum == 0 => PatroniMode::Bypassed,
        _ if value.starts_with("ANY ") => PatroniMode::Quorum,
        _ if list.by_priority && list.quorum as usize == list.names.len() => PatroniMode::Synchronous,
        _ => PatroniMode::Bypassed,
    })
}
