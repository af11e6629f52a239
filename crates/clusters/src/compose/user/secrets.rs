//! Supplies the secrets and configs whose values are variables of the project.
//!
//! Compose reads such a variable only when it builds or creates a container, and labctl's copy of the file has no `.env`
//! then. labctl passes the value in Compose's environment, so that it is written to no file. It renames the variable, so
//! that a name such as `DOCKER_HOST` cannot affect Compose itself.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// Renames the variables that are set, and returns their values by the new names. `interpolate` replaces the variables in
/// texts as Compose would.
pub(super) fn take_secret_values<E>(
    content: &mut Map<String, Value>,
    interpolate: impl FnOnce(&[String]) -> Result<Vec<String>, E>,
) -> Result<BTreeMap<String, String>, E> {
    let sections = content.iter_mut().filter(|(key, _)| ["secrets", "configs"].contains(&key.as_str()));
    let entries = sections.filter_map(|(_, section)| section.as_object_mut()).flat_map(Map::values_mut);
    let variables: Vec<&mut Value> = entries.filter_map(|entry| entry.get_mut("environment")).collect();
    let mut values = BTreeMap::new();
    if variables.is_empty() {
        return Ok(values);
    }
    // The colon distinguishes an empty variable from one that is not set, which Compose reports itself.
    let names = variables.iter().map(|name| name.as_str().unwrap_or_default());
    let texts: Vec<String> = names.map(|name| format!("${{{name}+:}}${{{name}-}}")).collect();
    for (variable, text) in variables.into_iter().zip(interpolate(&texts)?) {
        if let Some(value) = text.strip_prefix(':') {
            let name = format!("LABCTL_SECRET_{}", values.len());
            *variable = name.clone().into();
            values.insert(name, value.to_owned());
        }
    }
    Ok(values)
}
