//! The types in which a store is defined.

use serde::Serialize;

use super::rules::Rules;

/// The replication behaviour of one database, and how to configure its write quorum.
#[derive(Debug)]
pub struct StoreModel {
    /// The value of `--store`.
    pub name: &'static str,
    pub title: &'static str,
    /// A clause that explains what a write waits for.
    pub remark: &'static str,
    /// A clause that explains how a failed leader is replaced.
    pub successor: &'static str,
    pub rules: Rules,
    /// Whether one node takes all writes.
    pub has_leader: bool,
    /// Whether a write waits for every in-sync follower, regardless of W.
    pub waits_for_all: bool,
    /// Whether the quorum can be restricted to chosen followers.
    pub selects_followers: bool,
    /// Whether the setting contains the followers' names.
    pub needs_names: bool,
    /// Whether the store documents that it can lose acknowledged writes at any W.
    pub best_effort: bool,
    /// Whether a commit keeps its row locks while it waits for the quorum.
    pub holds_row_locks: bool,
    /// Whether labctl's tests apply the instructions to a real server.
    pub tested: bool,
    /// The kind of system that runs the store with a separate delay per follower, if there is one.
    pub system: Option<&'static str>,
    /// The line in that system's configuration table that selects majority writes, if it needs one.
    pub majority_option: Option<&'static str>,
    /// The largest number of followers that can vote, if the store has a limit.
    pub max_voting_followers: Option<usize>,
    /// Whether the store can be configured for this W and number of followers.
    pub supports: fn(quorum: u32, followers: u32) -> bool,
    /// The maximum number of network round trips per write.
    pub max_round_trips: u32,
    /// The name of one W in the store's own notation, such as `QUORUM` or `w: 3`, if it has one.
    pub term: fn(quorum: u32, followers: u32) -> Option<String>,
    /// The conditions on which the result at every W depends, for this number of nodes.
    pub premises: fn(nodes: u32) -> Vec<String>,
    /// A sentence on how to keep the leader away from a distant node, if the store elects its leader.
    pub leader_placement: Option<&'static str>,
    pub(super) instructions: fn(&SettingRequest<'_>) -> Instructions,
}

impl StoreModel {
    /// The defaults that each definition starts from.
    pub(super) const fn new(
        name: &'static str,
        title: &'static str,
        rules: Rules,
        instructions: fn(&SettingRequest<'_>) -> Instructions,
    ) -> Self {
        Self {
            name,
            title,
            remark: "",
            successor: "",
            rules,
            has_leader: !matches!(rules, Rules::Leaderless),
            waits_for_all: matches!(rules, Rules::InSyncSet),
            selects_followers: false,
            needs_names: false,
            best_effort: false,
            holds_row_locks: false,
            tested: false,
            system: Some(name),
            majority_option: None,
            max_voting_followers: None,
            supports: |_, _| true,
            max_round_trips: 1,
            term: |_, _| None,
            premises: |_| Vec::new(),
            leader_placement: None,
            instructions,
        }
    }

    /// How to configure a quorum, or `None` if the store does not support it.
    pub fn instructions(&self, request: &SettingRequest<'_>) -> Option<Instructions> {
        (self.supports)(request.quorum, request.followers).then(|| (self.instructions)(request))
    }
}

/// The premise of a store in which only some nodes may hold each partition.
pub(super) fn replication_factor_premise(nodes: u32) -> String {
    format!(
        "This assumes a replication factor of {nodes}. If yours is R, pass only R - 1 followers, the most distant that \
         can share a partition: use --exclude, --followers or the counts in --regions."
    )
}

/// A setting together with the replication factor that the user must verify.
pub(super) fn with_replication_factor(setting: &str, nodes: u32) -> String {
    format!("{setting} (only if the replication factor is {nodes})")
}

/// The quorum to configure, and the network that the setting must fit.
#[derive(Debug, Clone, Copy)]
pub struct SettingRequest<'a> {
    pub quorum: u32,
    /// The number of followers that count towards the quorum.
    pub followers: u32,
    /// The names by which the server knows those followers, if all are known. Host names and addresses do not qualify.
    pub names: Option<&'a [String]>,
    /// The longest expected round trip to any of those followers.
    pub slowest_ms: f64,
    /// The median round trip to the most distant of those followers.
    pub typical_ms: f64,
}

impl SettingRequest<'_> {
    /// A timeout that a healthy write does not reach: four times the slowest round trip, rounded up to whole seconds.
    pub fn timeout_ms(&self) -> u64 {
        (4.0 * self.slowest_ms / 1000.0).ceil().clamp(1.0, 86_400.0) as u64 * 1000
    }

    pub(super) fn nodes(&self) -> u32 {
        self.followers + 1
    }
}

/// A setting with the conditions and steps needed to apply it safely.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Instructions {
    /// The setting in one line. It is `None` if no safe setting can be given; `prepare` then explains what is missing.
    pub setting: Option<String>,
    /// Conditions on which safety depends. They must be shown with the setting.
    pub conditions: Vec<String>,
    pub prepare: Vec<Step>,
    pub apply: Vec<Step>,
    pub verify: Vec<Step>,
    pub undo: Vec<Step>,
}

/// One instruction and the commands that carry it out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Step {
    pub text: String,
    pub on: Target,
    pub commands: Vec<String>,
}

/// Where the commands of a step run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    Leader,
    /// Each follower that counts towards the quorum.
    Followers,
    AllNodes,
}

impl Target {
    pub(super) fn step(self, text: impl Into<String>, commands: &[&str]) -> Step {
        Step { text: text.into(), on: self, commands: commands.iter().map(|command| (*command).to_owned()).collect() }
    }
}
