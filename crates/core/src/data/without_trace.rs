//! Test support for black-box systems, which expose only responses and stored values.

use super::RunData;
use crate::model::{Capabilities, QuorumControl, RestartState, SystemFacts};

/// Converts a run to the form recorded for a system without tracing, versions or built-in delay injection.
pub fn without_trace(mut run: RunData) -> RunData {
    let capabilities = Capabilities {
        trace: false,
        versions: false,
        own_delays: false,
        quorum: QuorumControl::PerWrite,
        restart: RestartState::Resync,
        ..Capabilities::LABNODE
    };
    let (name, version) = ("store".to_owned(), "7.2.4".to_owned());
    let config = &mut run.manifest.config;
    // Fix the link order before renaming the system, because other systems default to ordered links.
    config.network.link = Some(config.link_order());
    if let Ok(name) = name.clone().try_into() {
        config.system.name = name;
    }
    run.manifest.system = Some(SystemFacts { name, version, capabilities, remarks: Vec::new() });
    run.manifest.node_sha256 = None;
    run.replication.clear();
    run.arrivals.clear();
    run.reads.iter_mut().for_each(|row| row.version = None);
    for row in &mut run.writes {
        (row.version, row.http_status) = (None, None);
    }
    for dump in run.at_last_ack.values_mut().chain(run.settled.values_mut()) {
        dump.versions.clear();
    }
    run
}
