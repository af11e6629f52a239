//! Recognizes valid keys that are in the wrong table of an experiment.

use toml::de::{DeTable, DeValue};

use super::clients::Clients;
use super::expect::Expect;
use super::experiment::Experiment;
use super::network::Network;
use super::reader::{Fields, Problems};
use super::reads::Reads;
use super::workload::Workload;

/// Reports each misplaced key with the table it belongs in, and removes it so that it is not also reported as unknown.
pub(super) fn report_misplaced_keys(experiment: &mut Fields<'_>, problems: &mut Problems<'_>) {
    let tables = [
        ("", Experiment::help()),
        ("network", Network::help()),
        ("workload", Workload::help()),
        ("clients", Clients::help()),
        ("reads", Reads::help()),
        ("expect", Expect::help()),
    ];
    let mut homes = vec![("min_delay_ms", "network"), ("max_delay_ms", "network")];
    homes.extend(tables.iter().flat_map(|(table, keys)| keys.iter().map(|(key, ..)| (*key, *table))));
    for (name, _) in tables {
        let Some(table) = subtable(&mut experiment.table, name) else { continue };
        for (key, home) in homes.iter().filter(|(_, home)| *home != name) {
            if let Some((found, _)) = table.remove_entry(*key) {
                let header = format!("{}{home}", experiment.path);
                problems.add(found.span(), format!("`{key}` belongs in [{}]", header.trim_end_matches('.')));
            }
        }
    }
}

/// The named subtable, or `table` itself if the name is empty.
fn subtable<'t, 'i>(table: &'t mut DeTable<'i>, name: &str) -> Option<&'t mut DeTable<'i>> {
    if name.is_empty() {
        return Some(table);
    }
    match table.get_mut(name)?.get_mut() {
        DeValue::Table(subtable) => Some(subtable),
        _ => None,
    }
}
