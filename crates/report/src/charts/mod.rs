//! Plot types. Each converts plain numbers, names and colours to a [`Scene`] and is independent of the report's data
//! model.

pub mod against_quorum;
mod axis;
mod colour;
pub(crate) mod copies;
pub(crate) mod crossing;
pub(crate) mod grid;
pub(crate) mod heat_map;
pub(crate) mod intervals;
pub(crate) mod quorum_timeline;
pub(crate) mod rows;
mod scene;
pub(crate) mod shares;
pub mod small_multiples;
pub(crate) mod topology;

pub use colour::{Hue, variables};
pub(crate) use labctl_canvas::DrawError;
pub use scene::{Scene, Shape};
