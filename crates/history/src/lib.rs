//! Checks a history of reads and writes against consistency guarantees.
//!
//! Each key is a register that starts absent. If every write to a key has a unique value, a read identifies the write
//! that it observed: [`check()`] then takes O(n log n) time at any concurrency, and a [`Counterexample`] has at most six
//! operations. A key with compare-and-set, deletes or repeated values gets the same checks, and then a search that
//! decides linearizability within the limits in [`Options`].
//!
//! Build a [`History`] with a [`HistoryBuilder`], from table rows with [`Columns`], or with [`jepsen::parse`].
//! The algorithms are in `check/`. This crate depends on no other part of labctl.
//!
//! ```
//! use labctl_history::{Guarantee, HistoryBuilder, Kind, Operation, Outcome, check};
//!
//! let write = Operation {
//!     line: 1, session: "1", op: Kind::Write, key: "x", value: Some("a"), start: 0, end: Some(10), outcome: Outcome::Ok,
//! };
//! let mut history = HistoryBuilder::default();
//! history.push(write)?;
//! history.push(Operation { line: 2, op: Kind::Read, value: None, start: 20, end: Some(30), ..write })?;
//!
//! let analysis = check(&history.finish()?);
//! assert_eq!(analysis.result(Guarantee::ReadYourWrites).violations, 1);
//! # Ok::<(), labctl_history::InputError>(())
//! ```
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod check;
mod columns;
mod context;
mod counterexample;
mod edn;
mod error;
mod guarantee;
mod history;
mod initial;
mod interner;
pub mod jepsen;
mod operation;
mod timeline;
mod value;

pub use check::{Analysis, Example, GuaranteeResult, KeyResult, Limit, Options, check, check_with};
pub use columns::Columns;
pub use counterexample::Counterexample;
pub use error::{InputError, InvalidValue};
pub use guarantee::Guarantee;
pub use history::{History, HistoryBuilder};
pub use operation::{Kind, Operation, Outcome, TimeUnit};
pub use timeline::{Bar, Timeline};
