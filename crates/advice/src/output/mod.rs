//! Formats an [`Advice`](crate::Advice) as text, JSON or a plot.

mod json;
mod plot;
mod table;
mod text;
