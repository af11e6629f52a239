//! Finds the variables that set the quorum, the delay and the timeouts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::conventions::{
    DELAY, ERROR, MAX_SECONDS, MAX_TIMEOUT_SECONDS, MAXIMUM, MILLISECONDS, MINIMUM, NOT_DELAY, NOT_QUORUM, PERIODIC,
    QUORUM, RATE, REPLICATION, SECONDS, SLEEP, TIMEOUT, WHOLE_WRITE, has_word,
};
use super::error::Incomplete;
use super::hints::Hints;
use crate::mapping::{DelayUnit, Delays, QuorumSetting, Timeouts};
use labctl_clusters::{ProjectReader, Service};
use labctl_core::input::{dotenv, text_of};

type Scope = BTreeMap<String, String>;

/// The variables that can configure the nodes. The first scope with a matching name decides.
#[derive(Debug, Clone)]
pub(super) struct Variables {
    /// The nodes' environments, and then the sources that apply to all nodes.
    scopes: Vec<Scope>,
    node_count: usize,
}

/// The names in `${NAME}` and `${NAME:-default}`, with their defaults.
fn interpolated(text: &str) -> Scope {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let references = lines.flat_map(|line| line.split("${").skip(1)).filter_map(|rest| Some(rest.split_once('}')?.0));
    let mut scope = Scope::new();
    for reference in references {
        let (name, default) = reference.split_once([':', '-', '?']).unwrap_or((reference, ""));
        scope.insert(name.to_owned(), default.trim_start_matches('-').to_owned());
    }
    scope
}

fn number_in(scope: &Scope, name: &str) -> Option<f64> {
    scope.get(name)?.trim().parse().ok().filter(|number: &f64| number.is_finite())
}

fn is_quorum(name: &str) -> bool {
    (has_word(name, QUORUM) || name.to_lowercase().ends_with(QUORUM[0])) && !has_word(name, NOT_QUORUM)
}

fn is_delay(name: &str, bound: &[&str]) -> bool {
    has_word(name, DELAY) && has_word(name, bound) && !has_word(name, NOT_DELAY)
}

fn unit_in(name: &str) -> Option<DelayUnit> {
    if has_word(name, MILLISECONDS) {
        Some(DelayUnit::Ms)
    } else if has_word(name, SECONDS) {
        Some(DelayUnit::S)
    } else {
        None
    }
}

impl Variables {
    /// `nodes` starts with the leader, and `file` is their Compose file.
    pub(super) fn new(nodes: &[&Service], file: &Path) -> Self {
        let scopes = nodes.iter().map(|service| service.environment.clone()).collect();
        let mut variables = Self { scopes, node_count: nodes.len() };
        // A program that loads `.env` itself prefers a variable that is already set.
        variables.scopes.push(dotenv(&text_of(&file.with_file_name(".env"))));
        let has_delays =
            [MINIMUM, MAXIMUM].iter().all(|bound| !variables.matching(|name| is_delay(name, bound)).is_empty());
        if !variables.has_quorum() || !has_delays {
            // Some versions of Compose cannot skip the interpolation of a port or a path.
            let merged = ProjectReader::offline().and_then(|reader| reader.uninterpolated(file));
            variables.scopes.push(interpolated(&merged.unwrap_or_else(|| text_of(file))));
        }
        variables
    }

    fn matching(&self, is_match: impl Fn(&str) -> bool) -> Vec<&str> {
        for scope in &self.scopes {
            let names: Vec<&str> = scope.keys().map(String::as_str).filter(|name| is_match(name)).collect();
            if !names.is_empty() {
                return names;
            }
        }
        Vec::new()
    }

    pub(super) fn number(&self, name: &str) -> Option<f64> {
        self.scopes.iter().find_map(|scope| number_in(scope, name))
    }

    /// The distinct values of `name`, which is one of the variables `delays`, in ascending order. A node whose delays are
    /// all 0 leaves the delay to the others, so it counts only if they have no value.
    pub(super) fn delay_values(&self, name: &str, delays: &[&str]) -> Vec<f64> {
        let mut values = Vec::new();
        for node in &self.scopes[..self.node_count] {
            if delays.iter().any(|delay| number_in(node, delay).is_some_and(|value| value != 0.0)) {
                values.extend(number_in(node, name));
            }
        }
        values.sort_by(f64::total_cmp);
        values.dedup();
        if values.is_empty() { Vec::from_iter(self.number(name)) } else { values }
    }

    /// The timeout variables. Their values remain the defaults.
    pub(super) fn timeouts(&self) -> Timeouts {
        Timeouts {
            replication_variable: self.timeout_variable(REPLICATION),
            request_variable: self.timeout_variable(WHOLE_WRITE),
            ..Timeouts::default()
        }
    }

    /// A variable is replaced only if it is the only candidate, and is known to take a number of seconds.
    fn timeout_variable(&self, kind: &[&str]) -> Option<String> {
        let is_replication = kind == REPLICATION;
        let names = self.matching(|name| {
            has_word(name, TIMEOUT) && has_word(name, kind) && has_word(name, WHOLE_WRITE) != is_replication
        });
        let [name] = names[..] else { return None };
        let is_in_seconds = match (unit_in(name), self.number(name)) {
            (Some(unit), Some(_)) => unit == DelayUnit::S,
            (None, Some(value)) => value <= MAX_TIMEOUT_SECONDS,
            (_, None) => false,
        };
        if is_in_seconds { Some(name.to_owned()) } else { None }
    }

    pub(super) fn has_quorum(&self) -> bool {
        !self.matching(is_quorum).is_empty()
    }

    /// Lists the leader's variables, but not their values, which may be secret.
    fn incomplete(&self, missing: String, flags: &str) -> Incomplete {
        let names: Vec<&str> = self.scopes.iter().take(1).flat_map(Scope::keys).map(String::as_str).collect();
        let names = if names.is_empty() { "no variables".to_owned() } else { names.join(", ") };
        Incomplete::needs(missing, flags).after(&[format!("leader    has {names}")])
    }

    pub(super) fn quorum(&self, hints: &Hints) -> Result<QuorumSetting, Incomplete> {
        if let Some(request) = &hints.set_quorum {
            return Ok(QuorumSetting::ByRequest(request.clone()));
        }
        let mut names = hints.quorum_variable.as_deref().map_or_else(|| self.matching(is_quorum), |name| vec![name]);
        if names.iter().any(|name| has_word(name, &QUORUM[..1])) {
            names.retain(|name| has_word(name, &QUORUM[..1]));
        }
        let missing = match names[..] {
            [name] => return Ok(QuorumSetting::PerStart(name.to_owned())),
            [] => "cannot find a variable that sets the write quorum".to_owned(),
            _ => format!("cannot tell which variable sets the write quorum: {}", names.join(", ")),
        };
        Err(self.incomplete(missing, "--quorum-variable VARIABLE"))
    }

    /// The followers' variables that make them sleep or fail on purpose, as the assignment of a log asks for a demonstration.
    pub(super) fn simulated_trouble(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for follower in &self.scopes[1..self.node_count] {
            for name in follower.keys().filter(|name| number_in(follower, name).is_some_and(|value| value > 0.0)) {
                let is_sleep = has_word(name, SLEEP) && !has_word(name, NOT_DELAY) && !has_word(name, PERIODIC);
                if is_sleep || has_word(name, ERROR) && has_word(name, RATE) {
                    names.insert(name.clone());
                }
            }
        }
        names
    }

    /// The leader's variable that has this value.
    pub(super) fn with_value(&self, value: &str) -> Option<String> {
        self.scopes[0].iter().find(|(_, own)| *own == value).map(|(name, _)| name.clone())
    }

    /// The most likely delay setting, and an alternative if the unit is a guess.
    pub(super) fn delays(&self, hints: &Hints) -> Result<(Delays, Option<Delays>), Incomplete> {
        let bounds = [MINIMUM, MAXIMUM].map(|bound| self.matching(|name| is_delay(name, bound)));
        let variables = match (&hints.delay_variables, &bounds[0][..], &bounds[1][..]) {
            (Some(given), ..) => given.clone(),
            (None, [min], [max]) => ((*min).to_owned(), (*max).to_owned()),
            (None, [], []) => return Ok((Delays::Fixed, None)),
            _ => {
                let names = bounds.concat().join(", ");
                let missing = format!("cannot tell which variables set the minimum and maximum delay: {names}");
                return Err(self.incomplete(missing, "--delay-variables MIN,MAX"));
            }
        };
        let max = &variables.1;
        let value = self.delay_values(max, &[max]).pop();
        let (unit, alternative) = match hints.delay_unit.or(unit_in(max)) {
            Some(unit) => (unit, None),
            None if value.is_some_and(|value| value > MAX_SECONDS) => (DelayUnit::Ms, None),
            // Seconds come first, because the opposite mistake would make each write take minutes.
            None => (DelayUnit::S, Some(Delays::Own { variables: variables.clone(), unit: DelayUnit::Ms })),
        };
        Ok((Delays::Own { variables, unit }, alternative))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_delay_of_any_node_decides_the_unit() {
        let file = "services: {a: {environment: [W=1, MIN_DELAY=0, MAX_DELAY=0]}, b: {environment: [MAX_DELAY=730]}}";
        let services = Service::parse_all(file).unwrap();
        let variables = Variables::new(&Vec::from_iter(&services), Path::new("/nowhere/compose.yml"));
        let found = variables.delays(&Hints::default());
        assert!(matches!(found, Ok((Delays::Own { unit: DelayUnit::Ms, .. }, None))));
    }

    #[test]
    fn only_an_unambiguous_timeout_in_seconds_is_replaced() {
        for (environment, replication, request) in [
            (
                "REPLICATION_TIMEOUT_S=2, GLOBAL_REQUEST_TIMEOUT_S=90",
                Some("REPLICATION_TIMEOUT_S"),
                Some("GLOBAL_REQUEST_TIMEOUT_S"),
            ),
            (
                "REPL_TIMEOUT=1.5, REPLICATION_QUORUM_TIMEOUT=9",
                Some("REPL_TIMEOUT"),
                Some("REPLICATION_QUORUM_TIMEOUT"),
            ),
            ("REPLICATION_TIMEOUT_MS=20, QUORUM_TIMEOUT=5000", None, None),
            ("REPLICATION_TIMEOUT=2s, REQUEST_TIMEOUT=5", None, None),
            ("REPLICATION_READ_TIMEOUT=2, REPLICATION_CONNECT_TIMEOUT=1", None, None),
        ] {
            let services =
                Service::parse_all(&format!("services: {{leader: {{environment: [{environment}]}}}}")).unwrap();
            let found = Variables { scopes: vec![services[0].environment.clone()], node_count: 1 }.timeouts();
            assert_eq!(
                (found.replication_variable.as_deref(), found.request_variable.as_deref()),
                (replication, request)
            );
        }
    }
}
