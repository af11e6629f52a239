//! Support for labnode, the reference implementation of the lab's replicated store.

mod client;
mod http;
mod node;
mod session;
mod traces;

pub use labctl_network::clock::Clock;
pub use labctl_network::limits;
pub use labnode::program;

pub use self::client::{ANSWER_MARGIN, Client, DirectClient, READ_LIMIT};
pub use self::client::{SHORTEST_WRITE, unanswered};
pub use self::http::LabNodeClient;
pub use self::node::{LabNode, LabNodeKind, environment};
pub use self::session::{LabSession, VERSION};
