//! Support for labnode, the reference implementation of the lab's replicated store.

mod client;
mod http;
mod node;
mod session;
mod traces;

pub use labnode::clock::Clock;
pub use labnode::{limits, program};

pub(crate) use self::client::unanswered;
pub use self::client::{ANSWER_MARGIN, Client, DirectClient, READ_LIMIT};
pub use self::http::LabNodeClient;
pub use self::node::{LabNode, LabNodeKind, environment};
pub use self::session::{LabSession, VERSION};
