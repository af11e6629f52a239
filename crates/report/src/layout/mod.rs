//! Formats values and documents, independently of what they say.

pub mod document;
pub(crate) mod escape;
pub mod figures;
pub mod number;
pub(crate) mod outline;
pub mod page;
pub(crate) mod templates;
