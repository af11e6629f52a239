//! The rows of the API table of a user's HTTP node.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::with_stars;
use labctl_core::data::{RequestKind, ServedRequests};
use labctl_core::model::{Followers, NodeId};
use labctl_text::listed;
use serde::Serialize;
use serde_json::Value;

use super::user_text::code;

/// Each request, with the table of the mapping that defines it and its purpose.
const REQUESTS: [(RequestKind, &str, &str); 7] = [
    (RequestKind::Write, "write", "Writes a value."),
    (RequestKind::Read, "read", "Returns the node's value for a key."),
    (RequestKind::Dump, "dump", "Returns all of the node's data."),
    (RequestKind::Ready, "ready", "Shows that the node has started."),
    (RequestKind::Health, "", "Shows that the node is running."),
    (RequestKind::SetQuorum, "set_quorum", "Sets W before a run."),
    (RequestKind::Reset, "reset", "Empties the node before a run."),
];

#[derive(Debug, Serialize)]
pub(super) struct Endpoint {
    request: String,
    /// Empty in every row if the runs did not record which nodes responded.
    served_by: String,
    purpose: String,
}

/// The requests that a node served in any of the `records`. Without a record, these are the requests of the mapping.
pub(super) fn endpoints(settings: &Value, records: &[&ServedRequests], followers: Followers) -> Vec<Endpoint> {
    let mut endpoints = Vec::new();
    for (kind, name, purpose) in REQUESTS {
        let table = &settings[name];
        let nodes: BTreeSet<NodeId> = records.iter().flat_map(|record| record.nodes(kind)).collect_btree();
        let request = match (table["request"].as_str(), kind) {
            _ if nodes.is_empty() && !records.is_empty() => continue,
            (Some(request), _) => request,
            (None, RequestKind::Ready) if !nodes.is_empty() => RequestKind::DEFAULT_READY,
            (None, RequestKind::Health) if !nodes.is_empty() => RequestKind::HEALTH,
            (None, _) => continue,
        };
        let body = table.get("json").map(|json| format!(" The body is {}.", code(&with_stars(&json.to_string()))));
        let of_leader = table["leader_request"].as_str();
        let of_leader = of_leader.map(|own| format!(" The leader's request is {}.", code(&with_stars(own))));
        endpoints.push(Endpoint {
            request: code(&with_stars(request)),
            served_by: in_words(&nodes, followers),
            purpose: format!("{purpose}{}{}", body.unwrap_or_default(), of_leader.unwrap_or_default()),
        });
    }
    endpoints
}

fn in_words(nodes: &BTreeSet<NodeId>, followers: Followers) -> String {
    if !NodeId::followers(followers).all(|follower| nodes.contains(&follower)) {
        listed(nodes)
    } else if nodes.contains(&NodeId::Leader) {
        "all".to_owned()
    } else {
        "followers".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rows(records: &[Value]) -> Vec<String> {
        let mapping = json!({
            "write": { "request": "PUT /k" },
            "read": { "request": "GET /k" },
            "dump": { "request": "GET /all" },
            "reset": { "request": "POST /reset" },
        });
        let records: Vec<ServedRequests> = serde_json::from_value(records.into()).unwrap();
        let endpoints = endpoints(&mapping, &Vec::from_iter(&records), Followers::try_from(2).unwrap());
        endpoints.iter().map(|row| format!("{} {}", row.request, row.served_by)).collect()
    }

    #[test]
    fn a_row_names_the_nodes_that_served_its_request_in_any_run() {
        let first =
            json!({ "write": ["leader"], "read": ["leader"], "dump": ["f1"], "health": ["leader", "f1", "f2"] });
        let second = json!({ "read": ["f2"], "dump": ["f2"] });
        assert_eq!(
            rows(&[first, second]),
            ["`PUT /k` leader", "`GET /k` leader and f2", "`GET /all` followers", "`GET /health` all"]
        );
    }

    #[test]
    fn without_a_record_the_rows_name_no_nodes() {
        assert_eq!(rows(&[]), ["`PUT /k` ", "`GET /k` ", "`GET /all` ", "`POST /reset` "]);
    }
}
