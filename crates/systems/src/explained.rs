//! The details of a single request, as shown by `labctl probe`.

use std::fmt;

use labctl_core::model::{NodeId, TimeSpan};

/// A request to a node, its response, and the result of each rule applied to the response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explained {
    /// The node that received the request.
    pub node: NodeId,
    /// The request line, such as `PUT /kv/k0`.
    pub request: String,
    /// The headers that the system's settings add to the request.
    pub headers: Vec<(String, String)>,
    /// The request body, if any.
    pub body: Option<String>,
    /// The response status, if there was a response.
    pub status: Option<u16>,
    /// The beginning of the response body, on one line.
    pub answer: String,
    /// The length of the response body in bytes.
    pub answer_bytes: usize,
    /// The time until the response was complete or the request failed.
    pub latency_us: TimeSpan,
    /// Every rule that was evaluated, in order.
    pub rules: Vec<Rule>,
    /// labctl's interpretation of the response, or the reason why the response could not be interpreted.
    pub result: Result<String, String>,
}

/// The key of the rule that lists the statuses for an absent key.
pub(super) const ABSENT: &str = "read.absent";

impl Explained {
    /// A request of which only the result is known.
    pub fn new(node: NodeId, request: String, result: Result<String, String>) -> Self {
        Self {
            node,
            request,
            headers: Vec::new(),
            body: None,
            status: None,
            answer: String::new(),
            answer_bytes: 0,
            latency_us: TimeSpan::ZERO,
            rules: Vec::new(),
            result,
        }
    }

    /// Whether the key was considered absent only because of the status. A wrong URL path produces the same result.
    pub fn is_absent_by_status(&self) -> bool {
        self.rules.iter().any(|rule| rule.key == ABSENT)
    }
}

/// A configured rule for interpreting responses, and its result for one response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    /// The rule's key in the system's table, such as `write.ok`.
    pub key: &'static str,
    /// The rule's source text.
    pub written: String,
    /// The rule's location as `FILE:LINE:COLUMN`. `None` for a default or a preset.
    pub place: Option<String>,
    /// The rule's output or error.
    pub gave: Result<String, String>,
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(place) = &self.place {
            write!(f, "{place}: ")?;
        }
        let (verb, detail) = match &self.gave {
            Ok(gave) => ("returned", gave),
            Err(why) => ("failed:", why),
        };
        write!(f, "{} = `{}` {verb} {detail}", self.key, self.written)
    }
}
