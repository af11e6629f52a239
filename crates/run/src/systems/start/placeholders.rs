//! The placeholders of commands and environments, and the forms in which nodes are told of their role and of each other.

use serde::{Deserialize, Serialize};

use super::template::Template;
use labctl_core::config::{Fields, Problems, settings};
use labctl_core::model::{NodeId, Place, Text};

/// The placeholders that are known once it is known which node is meant.
pub(super) const OF_THE_NODE: [&str; 3] = ["role", "name", "index"];

/// All placeholders of commands and environments.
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

/// Those that need a delay with bounds.
pub(super) const DELAYS: [&str; 4] = ["min_delay_ms", "max_delay_ms", "min_delay_s", "max_delay_s"];

/// What a placeholder of [`OF_THE_NODE`] stands for, but for the role.
pub(super) fn of_the_node(node: NodeId, placeholder: &str) -> String {
    match placeholder {
        "name" => node.to_string(),
        "index" => node.follower_index().map_or(0, |index| index + 1).to_string(),
        _ => String::new(),
    }
}

settings! {
    /// The word by which a node is told its role: `master`, or `true` for a variable such as `IS_LEADER`.
    #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
    pub(crate) struct Roles {
        /// The leader's.
        leader: String = "leader".to_owned();
        /// That of each follower.
        follower: String = "follower".to_owned();
    }
}

impl Roles {
    /// What a placeholder of [`OF_THE_NODE`] stands for.
    pub(super) fn of_the_node(&self, node: NodeId, placeholder: &str) -> String {
        match placeholder {
            "role" => if node.is_leader() { &self.leader } else { &self.follower }.clone(),
            other => of_the_node(node, other),
        }
    }
}

settings! {
    /// What `{followers}` stands for.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(crate) struct FollowerList {
        /// One follower.
        each: Template = Template::constant("http://{host}:{port}"), read_by read_each;
        /// What stands between two followers.
        separator: String = ",".to_owned();
    }
}

fn read_each(fields: &mut Fields<'_>, key: &'static str, default: Template, problems: &mut Problems<'_>) -> Template {
    let Some(value) = fields.take(key) else { return default };
    let known = ["host", "port", "name", "index"];
    Template::read(&value, &format!("{}{key}", fields.path), &known, problems).unwrap_or(default)
}

impl FollowerList {
    /// The list of these followers.
    pub(super) fn text(&self, followers: impl Iterator<Item = NodeId>) -> Text {
        let each = |follower| {
            self.each.text(|placeholder| match placeholder {
                "host" => Text::new().place(Place::HostOf(follower)),
                "port" => Text::new().place(Place::PortOf(follower)),
                own => Text::from(of_the_node(follower, own)),
            })
        };
        Text::joined(followers.map(each), &self.separator)
    }
}
