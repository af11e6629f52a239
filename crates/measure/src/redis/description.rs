//! The settings that decide when Redis confirms a write.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Description {
    /// The number that the application passes to `WAIT`, as declared by the user.
    pub(crate) wait: u32,
    /// `min-replicas-to-write`, or `None` if it is in effect but cannot be read.
    pub(crate) min_replicas: Option<u32>,
}
