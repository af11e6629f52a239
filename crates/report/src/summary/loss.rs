//! Formats numbers of lost writes.

use labctl_metrics::{LostWrites, Sourced};
use labctl_text::grouped;

use crate::layout::number::{NONE, bounds, fixed};

/// A measured loss: `41`, `39 to 41`, or `14.4` for a mean over several followers.
pub(crate) fn amount(lost: &LostWrites) -> String {
    bounds(lost.writes, |writes| if writes.fract() == 0.0 { grouped(writes as u64) } else { fixed(writes, 1) })
}

pub(super) fn fraction(lost: &LostWrites) -> String {
    format!("{}/{}", amount(lost), grouped(lost.acknowledged))
}

/// A loss with its source: `41 of 41 (measured)` or `14.5 (estimated)`.
pub(crate) fn with_source(loss: &Sourced<LostWrites>) -> String {
    let text = match loss {
        Sourced::Measured(lost) => format!("{} of {}", amount(lost), grouped(lost.acknowledged)),
        Sourced::Estimated(lost) => bounds(lost.writes, |mean| fixed(mean, 1)),
        Sourced::Documented(lost) => amount(lost),
        Sourced::Unavailable(_) => return NONE.to_owned(),
    };
    format!("{text} ({})", loss.source())
}
