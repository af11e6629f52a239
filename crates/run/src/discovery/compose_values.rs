//! The delays and timeouts that a Compose file gives to the variables that a mapping replaces.

use serde_json::Value;

use super::variables::Variables;
use labctl_clusters::{ProjectReader, Service};
use labctl_core::config::{Experiment, Network, Timeout};
use labctl_core::model::{ContainerSpec, Distribution, Hosting, NodeId, uniform_between};
use labctl_systems::system_of;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Setting {
    MinDelay,
    MaxDelay,
    ReplicationTimeout,
    RequestTimeout,
}

const DELAYS: [Setting; 2] = [Setting::MinDelay, Setting::MaxDelay];

/// Each placeholder, its setting, and how many of the setting's units its own unit has.
const PLACEHOLDERS: [(&str, Setting, f64); 6] = [
    ("{min_delay_ms}", Setting::MinDelay, 1.0),
    ("{max_delay_ms}", Setting::MaxDelay, 1.0),
    ("{min_delay_s}", Setting::MinDelay, 1_000.0),
    ("{max_delay_s}", Setting::MaxDelay, 1_000.0),
    ("{replication_timeout_s}", Setting::ReplicationTimeout, 1.0),
    ("{request_timeout_s}", Setting::RequestTimeout, 1.0),
];

#[derive(Debug, Clone, PartialEq)]
struct Entry {
    setting: Setting,
    variable: String,
    /// In the variable's unit. There are several if the nodes have different delays.
    values: Vec<f64>,
    scale: f64,
}

impl Entry {
    /// A value in the setting's unit, without the noise of the multiplication.
    fn scaled(&self, value: f64) -> f64 {
        (value * self.scale * 1e6).round() / 1e6
    }
}

/// The values of a Compose project for the settings that labctl passes to its nodes.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ComposeValues(Vec<Entry>);

impl ComposeValues {
    /// Asks Compose, and blocks until it exits. `None` unless the experiment has a valid Compose project.
    pub fn of(experiment: &Experiment) -> Option<Self> {
        let hosting = system_of(experiment).ok()?.hosting(experiment);
        let Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } = hosting else { return None };
        let names: Vec<String> = NodeId::all(experiment.followers).map(|node| project.service(node)).collect();
        let services = ProjectReader::offline()?.services(&project.file, |all| find(all, &names).len() == names.len());
        Some(Self::new(experiment, &Variables::new(&find(&services.ok()?, &names), &project.file)))
    }

    pub(super) fn new(experiment: &Experiment, variables: &Variables) -> Self {
        let mapping: Value = experiment.system.settings.parse().unwrap_or_default();
        let mut mapped = Vec::new();
        for (variable, template) in mapping["environment"].as_object().into_iter().flatten() {
            if let Some(&(_, setting, scale)) = PLACEHOLDERS.iter().find(|(placeholder, ..)| template == placeholder) {
                mapped.push((variable.as_str(), setting, scale));
            }
        }
        let delays: Vec<&str> =
            mapped.iter().filter(|found| DELAYS.contains(&found.1)).map(|(variable, ..)| *variable).collect();
        let mut entries = Vec::new();
        for (variable, setting, scale) in mapped {
            let values = match DELAYS.contains(&setting) {
                true => variables.delay_values(variable, &delays),
                false => Vec::from_iter(variables.number(variable)),
            };
            entries.push(Entry { setting, variable: variable.to_owned(), values, scale });
        }
        Self(entries)
    }

    fn get(&self, setting: Setting) -> Option<f64> {
        let mut entries = self.0.iter().filter(|entry| entry.setting == setting);
        entries.find_map(|entry| Some(entry.scaled(*entry.values.first()?)))
    }

    /// labctl gives all nodes the same delay, so it takes none from nodes that disagree.
    fn delay(&self) -> Option<Distribution> {
        if self.0.iter().any(|entry| entry.values.len() > 1) {
            return None;
        }
        uniform_between(self.get(Setting::MinDelay).unwrap_or(0.0), self.get(Setting::MaxDelay)?).ok()
    }

    fn timeout(&self, setting: Setting) -> Option<Timeout> {
        Timeout::try_from(self.get(setting)?).ok()
    }

    /// The assignment's network, with each valid value of the Compose file in place of the default.
    pub fn network(&self) -> Network {
        let defaults = Network::default();
        Network {
            delay: self.delay().unwrap_or(defaults.delay.clone()),
            replication_timeout_s: self.timeout(Setting::ReplicationTimeout).unwrap_or(defaults.replication_timeout_s),
            global_request_timeout_s: self
                .timeout(Setting::RequestTimeout)
                .unwrap_or(defaults.global_request_timeout_s),
            ..defaults
        }
    }

    /// Replaces each setting that only repeats the Compose file with its default.
    pub fn restore_defaults(&self, network: &mut Network) {
        let defaults = Network::default();
        if self.delay().as_ref() == Some(&network.delay) {
            network.delay = defaults.delay;
        }
        if self.timeout(Setting::ReplicationTimeout) == Some(network.replication_timeout_s) {
            network.replication_timeout_s = defaults.replication_timeout_s;
        }
        if self.timeout(Setting::RequestTimeout) == Some(network.global_request_timeout_s) {
            network.global_request_timeout_s = defaults.global_request_timeout_s;
        }
    }

    /// Describes each variable that gets another value from the `configured` network, unless a flag has replaced that
    /// value in the `planned` one.
    pub fn overridden(&self, configured: &Network, planned: &Network) -> Vec<String> {
        let mut overridden = Vec::new();
        for entry in &self.0 {
            let Some(value) = value_of(entry.setting, planned) else { continue };
            let replaced: Vec<String> =
                entry.values.iter().filter(|own| entry.scaled(**own) != value).map(f64::to_string).collect();
            if !replaced.is_empty() && value_of(entry.setting, configured) == Some(value) {
                let replaced = replaced.join(" and ");
                overridden.push(format!("{} = {} instead of {replaced}", entry.variable, value / entry.scale));
            }
        }
        overridden
    }
}

fn find<'a>(services: &'a [Service], names: &[String]) -> Vec<&'a Service> {
    names.iter().filter_map(|name| services.iter().find(|service| service.name == *name)).collect()
}

fn value_of(setting: Setting, network: &Network) -> Option<f64> {
    match setting {
        Setting::MinDelay => Some(network.delay.quantile_ms(0.0)),
        Setting::MaxDelay => network.delay.upper_bound_ms(),
        Setting::ReplicationTimeout => Some(network.replication_timeout_s.secs()),
        Setting::RequestTimeout => Some(network.global_request_timeout_s.secs()),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use serde_json::json;

    use super::*;
    use labctl_core::config::SystemSettings;

    fn values(environment: &str) -> ComposeValues {
        values_of_nodes(&[environment])
    }

    fn values_of_nodes(environments: &[&str]) -> ComposeValues {
        let mut file = "services:".to_owned();
        for (index, environment) in environments.iter().enumerate() {
            file += &format!("\n  node{index}: {{environment: [W=1, {environment}]}}");
        }
        let services = Service::parse_all(&file).unwrap();
        let mut experiment = Experiment::default();
        let mapped = json!({ "MIN_LAG": "{min_delay_s}", "MAX_LAG": "{max_delay_s}", "LIMIT": "{request_timeout_s}" });
        experiment.system.settings = SystemSettings::of(&json!({ "environment": mapped }));
        ComposeValues::new(&experiment, &Variables::new(&Vec::from_iter(&services), Path::new("/nowhere/compose.yml")))
    }

    #[test]
    fn a_run_takes_the_files_values_and_a_grade_keeps_the_assignments() {
        let values = values("MIN_LAG=0.0001, MAX_LAG=0.07, LIMIT=30");
        let mut network = values.network();
        assert_eq!(network.delay.as_uniform_ms(), Some((0.1, 70.0)));
        assert_eq!([network.replication_timeout_s.secs(), network.global_request_timeout_s.secs()], [2.0, 30.0]);
        assert_eq!(values.overridden(&network, &network), [""; 0]);
        values.restore_defaults(&mut network);
        assert_eq!(network, Network::default());

        let mut chosen = Network { delay: uniform_between(0.1, 300.0).unwrap(), ..Network::default() };
        values.restore_defaults(&mut chosen);
        assert_eq!(values.overridden(&chosen, &chosen), ["LIMIT = 5 instead of 30", "MAX_LAG = 0.3 instead of 0.07"]);
        assert_eq!(values.overridden(&network, &chosen), ["LIMIT = 5 instead of 30"]);
    }

    #[test]
    fn a_node_without_a_delay_is_ignored_unless_no_node_has_one() {
        let [zero, slow] = ["MIN_LAG=0, MAX_LAG=0", "MIN_LAG=0.1, MAX_LAG=0.73"];
        for (nodes, expected) in [
            ([zero, slow, slow], (100.0, 730.0)),
            ([slow, zero, "MIN_LAG=0.10, MAX_LAG=0.730"], (100.0, 730.0)),
            (["MIN_LAG=0", "A=1", slow], (100.0, 730.0)),
            ([zero, zero, "A=1"], (0.0, 0.0)),
        ] {
            let values = values_of_nodes(&nodes);
            let network = values.network();
            assert_eq!(network.delay.as_uniform_ms(), Some(expected), "{nodes:?}");
            assert_eq!(values.overridden(&network, &network), [""; 0]);
        }
    }

    #[test]
    fn delays_that_disagree_are_replaced_by_the_assignments_and_named() {
        for (second, expected) in [
            ("MIN_LAG=0.6, MAX_LAG=0.93", "MAX_LAG = 1 instead of 0.05 and 0.93, MIN_LAG = 0 instead of 0.6"),
            ("MIN_LAG=0.01, MAX_LAG=0.05", "MAX_LAG = 1 instead of 0.05, MIN_LAG = 0 instead of 0.01"),
            ("MIN_LAG=0, MAX_LAG=1", "MAX_LAG = 1 instead of 0.05"),
        ] {
            let values = values_of_nodes(&["MIN_LAG=0, MAX_LAG=0", "MIN_LAG=0, MAX_LAG=0.05", second]);
            let network = values.network();
            assert_eq!(network, Network::default());
            assert_eq!(values.overridden(&network, &network).join(", "), expected);
        }
    }

    #[test]
    fn an_unusable_value_leaves_the_default() {
        for environment in ["MIN_LAG=2, MAX_LAG=1, LIMIT=0", "MIN_LAG=0, MAX_LAG=1s, LIMIT=NaN"] {
            assert_eq!(values(environment).network(), Network::default(), "{environment}");
        }
    }
}
