//! `order` and `link` where they only describe a user's node.
//!
//! labctl cannot make a user's followers compare versions, nor order the messages of a leader that adds its own delays. It
//! can only be told that they do. Such a statement changes no measurement, so it is no condition of a run, and may be added
//! afterwards.

use crate::model::{LinkOrder, ReplicationOrder};

/// Explicit values of `order` and `link`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Declaration {
    pub order: Option<ReplicationOrder>,
    pub link: Option<LinkOrder>,
}

impl Declaration {
    pub const NO_GUARANTEE: Self = Self { order: Some(ReplicationOrder::Arrival), link: Some(LinkOrder::Independent) };
}
