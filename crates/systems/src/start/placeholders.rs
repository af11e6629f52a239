//! The placeholders available in commands and environment variables.

use serde::{Deserialize, Serialize};

use super::template::Template;
use labctl_core::config::{Fields, Problems, settings};
use labctl_core::model::{NodeId, Place, Text};

/// The placeholders that depend only on the node's identity.
pub(super) const IDENTITY_PLACEHOLDERS: [&str; 3] = ["role", "name", "index"];

pub(super) const ALL: [&str; 18] = [
    "role",
    "name",
    "index",
    "host",
    "port",
    "folder",
    "quorum",
    "followers",
    "follower_count",
    "leader",
    "leader_url",
    "min_delay_ms",
    "max_delay_ms",
    "min_delay_s",
    "max_delay_s",
    "replication_timeout_s",
    "request_timeout_s",
    "seed",
];

/// The placeholders that require a uniform or constant delay.
pub(super) const DELAYS: [&str; 4] = ["min_delay_ms", "max_delay_ms", "min_delay_s", "max_delay_s"];

/// The value of `{name}` or `{index}` for a node.
pub(super) fn identity_value(node: NodeId, placeholder: &str) -> String {
    match placeholder {
        "name" => node.to_string(),
        "index" => node.follower_index().map_or(0, |index| index + 1).to_string(),
        _ => String::new(),
    }
}

settings! {
    /// The values of `{role}`, for example `master`, or `true` for a variable such as `IS_LEADER`.
    #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
    pub(crate) struct Roles {
        /// The value for the leader.
        leader: String = "leader".to_owned();
        /// The value for followers.
        follower: String = "follower".to_owned();
    }
}

impl Roles {
    /// The value of one of the [`IDENTITY_PLACEHOLDERS`] for a node.
    pub(super) fn identity_value(&self, node: NodeId, placeholder: &str) -> String {
        match placeholder {
            "role" => if node.is_leader() { &self.leader } else { &self.follower }.clone(),
            other => identity_value(node, other),
        }
    }
}

settings! {
    /// The format of `{followers}`.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(crate) struct FollowerList {
        /// The template for one follower.
        each: Template = Template::constant("http://{host}:{port}"), read_by read_each;
        /// The separator between followers.
        separator: String = ",".to_owned();
    }
}

fn read_each(fields: &mut Fields<'_>, key: &'static str, default: Template, problems: &mut Problems<'_>) -> Template {
    let Some(value) = fields.take(key) else { return default };
    let known = ["host", "port", "name", "index"];
    Template::read(&value, &format!("{}{key}", fields.path), &known, problems).unwrap_or(default)
}

impl FollowerList {
    /// Formats the list of followers.
    pub(super) fn text(&self, followers: impl Iterator<Item = NodeId>) -> Text {
        let each = |follower| {
            self.each.text(|placeholder| match placeholder {
                "host" => Text::new().place(Place::HostOf(follower)),
                "port" => Text::new().place(Place::PortOf(follower)),
                other => Text::from(identity_value(follower, other)),
            })
        };
        Text::joined(followers.map(each), &self.separator)
    }
}
