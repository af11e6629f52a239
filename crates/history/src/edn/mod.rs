//! Reads EDN, and JSON as a dialect of EDN in which a colon is whitespace.

mod canonical;
mod scanner;

pub(crate) use canonical::{check_depth, parse_value, to_edn, to_value};
pub(crate) use scanner::{Form, Forms, Syntax};
