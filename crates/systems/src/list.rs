//! The registry of supported systems. To add one, create its directory next to this file, and add it to [`KINDS`].

use std::sync::Arc;

use super::labnode::LabNodeKind;
use super::traits::{Presence, System, SystemKind};
use super::{adapter, cassandra, checks, etcd, http, mongodb, postgres, redis};
use labctl_core::config::{
    ConfigurableKind, Experiment, Fields, Problems, SystemConfig, SystemKinds, SystemSettings, UnsupportedSetting,
    UnsupportedSettings, default_settings,
};
use labctl_core::model::{Capabilities, SystemName};

/// All supported system kinds, starting with the default.
pub static KINDS: &[&dyn SystemKind] = &[
    &LabNodeKind,
    &redis::RedisKind,
    &postgres::PostgresKind,
    &etcd::EtcdKind,
    &cassandra::CassandraKind,
    &mongodb::MongoKind,
    &http::HttpKind,
    &adapter::AdapterKind,
];

impl ConfigurableKind for dyn SystemKind + '_ {
    fn kind_name(&self) -> &'static str {
        self.name()
    }

    fn read_table(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        self.read_settings(fields, problems)
    }

    fn derives_followers(&self) -> bool {
        self.has_followers_by_quorum()
    }

    fn validate(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Capabilities> {
        configure(self, experiment, unsupported).map(|system| system.capabilities())
    }
}

fn find<'k>(kinds: &[&'k dyn SystemKind], name: &str) -> Option<&'k dyn SystemKind> {
    kinds.iter().find(|kind| kind.name() == name).copied()
}

/// Builds an experiment's system and reports every setting that it does not support.
fn configure(
    kind: &dyn SystemKind,
    experiment: &Experiment,
    unsupported: &mut UnsupportedSettings,
) -> Option<Arc<dyn System>> {
    let system = kind.configure(experiment, unsupported)?;
    checks::check(system.as_ref(), experiment, unsupported);
    Some(system)
}

/// Why an experiment's system cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SystemError {
    /// The system kind is unknown. The fields are its name and the list of supported kinds.
    #[error("unknown system {0}; the supported systems are {1}")]
    Unknown(String, String),
    /// The system does not support some of the experiment's settings.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; also "))]
    UnsupportedSettings(Vec<UnsupportedSetting>),
}

/// The system that an experiment measures.
///
/// # Errors
/// Fails if the system is unknown, does not support the experiment's settings, or lacks the value of an `{env:NAME}`.
pub fn system_of(experiment: &Experiment) -> Result<Arc<dyn System>, SystemError> {
    system_among(KINDS, experiment)
}

/// The smallest W at which an experiment's system, with its settings, is documented to lose no acknowledged write.
pub fn documented_guarantee(experiment: &Experiment) -> Option<u32> {
    system_of(experiment).ok()?.failover()?.none_lost_from
}

/// The capabilities of a kind of system with its default settings. `None` if the kind is unknown or requires settings.
pub fn default_capabilities(kind: &str) -> Option<Capabilities> {
    let name = SystemName::try_from(kind.to_owned()).ok()?;
    let system = SystemConfig { name: name.clone(), kind: name, settings: default_settings(kind, &KINDS)? };
    find(KINDS, kind)?.validate(&Experiment { system, ..Experiment::default() }, &mut UnsupportedSettings::default())
}

/// Checks that the programs needed to run an experiment's nodes as local processes are installed.
pub fn presence_of(experiment: &Experiment) -> Presence {
    let system = &experiment.system;
    match find(KINDS, system.kind.as_str()) {
        Some(kind) => kind.presence(&system.settings),
        None => Presence::Missing {
            what: format!("unknown system {system}"),
            advice: format!("the supported systems are {}", KINDS.names().join(", ")),
        },
    }
}

/// The system that an experiment measures, if its kind is among `kinds`.
fn system_among(kinds: &[&dyn SystemKind], experiment: &Experiment) -> Result<Arc<dyn System>, SystemError> {
    let name = &experiment.system.kind;
    let Some(kind) = find(kinds, name.as_str()) else {
        return Err(SystemError::Unknown(experiment.system.to_string(), (&kinds).names().join(", ")));
    };
    let mut unsupported = UnsupportedSettings::default();
    let resolved = experiment.resolved().map_err(|error| unsupported.add("system", error.to_string()));
    let system = resolved.ok().and_then(|experiment| configure(kind, &experiment, &mut unsupported));
    let unsupported = unsupported.into_vec();
    match system {
        Some(system) if unsupported.is_empty() => Ok(system),
        _ => Err(SystemError::UnsupportedSettings(unsupported)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::fake;
    use labctl_core::config::BackendChoice;
    use labctl_core::model::Quorum;

    #[test]
    fn kind_names_are_unique_and_valid() {
        let names: BTreeSet<&str> = KINDS.iter().map(|kind| kind.name()).collect();
        assert_eq!(names.len(), KINDS.len());
        assert!(names.iter().all(|name| SystemName::try_from((*name).to_owned()).is_ok()));
    }

    #[test]
    fn unsupported_overrides_are_reported_on_one_line() {
        let kind = SystemName::try_from("chain".to_owned()).unwrap();
        let settings = default_settings("chain", &fake::FAKES).unwrap();
        let system = SystemConfig { name: kind.clone(), kind, settings };
        let mut experiment = Experiment { system, ..Experiment::default() };
        assert!(system_among(fake::FAKES, &experiment).is_ok());
        experiment.quorums = vec![Quorum::constant(0)];
        experiment.backend = BackendChoice::Sim;
        assert_eq!(
            system_among(fake::FAKES, &experiment).unwrap_err().to_string(),
            "quorums: a chain acknowledges no write by itself; W must be at least 1; also backend: chain cannot run in \
             virtual time; backend must be \"auto\", \"compose\", \"process\" or \"swarm\", not \"sim\""
        );
    }

    #[test]
    fn the_default_system_is_labnode() {
        assert_eq!(
            system_of(&Experiment::default())
                .map(|system| system.facts(&Experiment::default(), String::new()).name)
                .ok()
                .as_deref(),
            Some(SystemName::LABNODE)
        );
    }
}
