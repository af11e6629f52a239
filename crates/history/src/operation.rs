//! One client operation.

use serde::{Deserialize, Serialize};

/// Whether an operation is a read or a write.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OperationKind"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Read,
    Write,
}

/// The name of an operation in a file. A delete and a compare-and-set are both of the kind [`Kind::Write`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Read,
    Write,
    Delete,
    Cas,
}

impl Function {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        const NAMES: [(&str, Function); 6] = [
            ("read", Function::Read),
            ("write", Function::Write),
            ("cas", Function::Cas),
            ("delete", Function::Delete),
            ("get", Function::Read),
            ("put", Function::Write),
        ];
        NAMES.iter().find(|(name, _)| text.eq_ignore_ascii_case(name)).map(|(_, function)| *function)
    }

    pub(crate) fn of(kind: Kind, has_expected: bool, has_value: bool) -> Self {
        match kind {
            Kind::Read => Self::Read,
            Kind::Write if has_expected => Self::Cas,
            Kind::Write if has_value => Self::Write,
            Kind::Write => Self::Delete,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Delete => "delete",
            Self::Cas => "cas",
        }
    }

    pub(crate) fn kind(self) -> Kind {
        if self == Self::Read { Kind::Read } else { Kind::Write }
    }
}

/// The result of an operation, as known to its client.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OperationOutcome"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The operation succeeded.
    Ok,
    /// The operation certainly had no effect.
    Fail,
    /// The operation may take effect at any time after its start, or never. Timeouts and missed quorums belong here.
    Unknown,
}

/// The unit of a history's start and end times.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum TimeUnit {
    #[default]
    Microseconds,
    /// Positions in a list of invocation and completion events, counted from 0.
    Events,
}

/// A read or write, with borrowed or owned text.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Operation<Text> {
    /// The line of the source file, for use in messages.
    pub line: usize,
    /// The client that issued the operation. A session has one operation in flight at a time.
    pub session: Text,
    pub op: Kind,
    pub key: Text,
    /// The value written or returned. `None` if a read found the key absent.
    pub value: Option<Text>,
    /// When the request was sent.
    pub start: i64,
    /// When the response arrived. Required if the outcome is `ok`, and ignored if it is `unknown`.
    pub end: Option<i64>,
    pub outcome: Outcome,
}

impl<Text> Operation<Text> {
    pub(crate) fn map<Other>(self, convert: impl Fn(Text) -> Other) -> Operation<Other> {
        let Self { line, session, op, key, value, start, end, outcome } = self;
        let (session, key, value) = (convert(session), convert(key), value.map(&convert));
        Operation { line, session, op, key, value, start, end, outcome }
    }
}
