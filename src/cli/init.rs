//! The arguments of `labctl init`.

use clap::{Args, ValueEnum};
use labctl_core::config::ExperimentName;
use labctl_core::model::{Followers, Millis};

/// `labctl init`. It discovers omitted values from a Compose file, or prompts for them on a terminal.
#[derive(Debug, Clone, Default, PartialEq, Args)]
pub(crate) struct Init {
    /// Name for your system, also used for its experiment [default: mine]
    #[arg(long, value_name = "NAME")]
    pub name: Option<ExperimentName>,
    /// Number of followers [default: 5]
    #[arg(long, value_name = "N")]
    pub followers: Option<Followers>,
    /// Command that starts one node as a local process, such as "python3 node.py {port}"
    #[arg(long, value_name = "COMMAND", help_heading = "How nodes start")]
    pub command: Option<String>,
    /// Compose file that runs the nodes in containers; can be combined with --command
    #[arg(long, value_name = "FILE", help_heading = "How nodes start")]
    pub compose: Option<String>,
    /// The leader's service in the Compose file [default: discovered, or leader]
    #[arg(long, value_name = "SERVICE", help_heading = "How nodes start")]
    pub leader_service: Option<String>,
    /// The followers' services, separated by commas, or one name in which {index} counts from 1 [default: discovered, or follower{index}]
    #[arg(long, value_name = "SERVICES", help_heading = "How nodes start")]
    pub follower_services: Option<String>,
    /// The port on which each node listens in its container; discovery tries it first [default: discovered, or 8080]
    #[arg(long, value_name = "PORT", help_heading = "How nodes start")]
    pub container_port: Option<u16>,
    /// URLs of nodes that are already running, leader first
    #[arg(long, value_name = "URL,...", value_delimiter = ',', conflicts_with_all = ["command", "compose"],
          help_heading = "How nodes start")]
    pub urls: Vec<String>,
    /// Format of each address in the follower list, such as '{host}:{port}' [default: http://{host}:{port}]
    #[arg(long, value_name = "FORM", conflicts_with = "urls", help_heading = "How nodes start")]
    pub follower_form: Option<String>,
    /// Environment variables for a node's role, follower list and port [default: ROLE,FOLLOWERS,PORT]
    #[arg(long, value_name = "ROLE,FOLLOWERS,PORT", conflicts_with = "urls", help_heading = "How nodes start")]
    pub node_variables: Option<String>,
    /// Values of the role variable for the leader and for a follower, such as true,false [default: leader,follower]
    #[arg(long, value_name = "LEADER,FOLLOWER", conflicts_with = "urls", help_heading = "How nodes start")]
    pub roles: Option<String>,
    /// HTTP API of the nodes
    #[arg(long, value_enum, value_name = "INTERFACE", help_heading = "Interface")]
    pub interface: Option<Interface>,
    /// Write request: method, path and optional JSON body, such as 'PUT /kv/{key} {"value": "{value}"}'
    #[arg(long, value_name = "REQUEST", help_heading = "Interface")]
    pub write: Option<String>,
    /// HTTP status codes of a write that reached its quorum [default: 200]
    #[arg(long, value_name = "STATUS,...", value_delimiter = ',', help_heading = "Interface")]
    pub status: Vec<u16>,
    /// jq filter on the response that is true if a write reached its quorum, such as '.status == "success"'
    #[arg(long, value_name = "FILTER", help_heading = "Interface")]
    pub ok: Option<String>,
    /// Read request, such as 'GET /kv/{key}', or `none` if reads are unsupported
    #[arg(long, value_name = "REQUEST", help_heading = "Interface")]
    pub read: Option<String>,
    /// jq filter that extracts the value from a read response [default: .value]
    #[arg(long, value_name = "FILTER", help_heading = "Interface")]
    pub value: Option<String>,
    /// Request that returns all of a node's data, such as 'GET /dump'; `reads` to read each key instead; `none` if
    /// unsupported
    #[arg(long, value_name = "REQUEST", help_heading = "Interface")]
    pub dump: Option<String>,
    /// jq filter that extracts {key, value} entries from a dump response [default: to_entries[]]
    #[arg(long, value_name = "FILTER", help_heading = "Interface")]
    pub entries: Option<String>,
    /// How the write quorum W is configured
    #[arg(long, value_enum, value_name = "HOW", help_heading = "Quorum")]
    pub quorum: Option<QuorumTold>,
    /// Environment variable that sets W at startup [default: WRITE_QUORUM]
    #[arg(long, value_name = "VARIABLE", help_heading = "Quorum")]
    pub quorum_variable: Option<String>,
    /// Request that sets W on a running leader, such as 'POST /config {"quorum": "{quorum_number}"}'
    #[arg(long, value_name = "REQUEST", help_heading = "Quorum")]
    pub set_quorum: Option<String>,
    /// Declare that the system counts the leader in its quorum, so that a quorum of 1 waits for no follower
    #[arg(long, help_heading = "Quorum")]
    pub counts_leader: bool,
    /// Which component delays replication messages
    #[arg(long, value_enum, value_name = "WHO", help_heading = "Delays")]
    pub delays: Option<DelayedBy>,
    /// Minimum replication delay [default: 0]
    #[arg(long, value_name = "MS", value_parser = super::millis, help_heading = "Delays")]
    pub min_delay_ms: Option<Millis>,
    /// Maximum replication delay [default: 1000]
    #[arg(long, value_name = "MS", value_parser = super::millis, help_heading = "Delays")]
    pub max_delay_ms: Option<Millis>,
    /// Environment variables for the minimum and maximum delay; used with --delays own
    /// [default: MIN_DELAY_MS,MAX_DELAY_MS]
    #[arg(long, value_name = "MIN,MAX", help_heading = "Delays")]
    pub delay_variables: Option<String>,
    /// Unit of the delay variables [default: ms]
    #[arg(long, value_enum, value_name = "UNIT", help_heading = "Delays")]
    pub delay_unit: Option<DelayUnit>,
    /// Write the lab's experiment instead of configuring your own system
    #[arg(long)]
    pub lab: bool,
    /// Append these built-in experiments, or `all`, to the configuration file, creating the file if needed
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<super::ExperimentSelection>,
    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
}

/// The HTTP API of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Interface {
    /// The lab's API (PUT and GET /kv/{key}, GET /debug/store) and variables (ROLE, FOLLOWERS, ...)
    Lab,
    /// A custom API, described by --write, --read and --dump
    Paths,
}

/// How a system's write quorum is configured. The names match those in `experiments.toml`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum QuorumTold {
    /// By an environment variable at startup
    PerStart,
    /// By a request to the leader
    ByRequest,
    /// With each write, through {quorum} in the request's path or body
    PerWrite,
}

/// The component that delays replication messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum DelayedBy {
    /// The nodes themselves
    Own,
    /// Proxies that labctl places between the nodes
    Proxies,
}

/// The unit of a variable that holds a delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum DelayUnit {
    /// Milliseconds
    Ms,
    /// Seconds
    S,
}
