//! Consistency levels: how many replicas a request waits for.

use labctl_core::model::{Followers, Quorum};

/// A consistency level. The replica count includes the coordinator's own replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    One,
    Two,
    Three,
    Quorum,
    All,
}

impl Level {
    /// The level that waits for W + 1 replicas, or `None` if there is no such level.
    pub(super) fn for_quorum(quorum: Quorum, followers: Followers) -> Option<Self> {
        let (awaited, all) = (quorum.get() + 1, followers.get() + 1);
        Some(match awaited {
            1 => Self::One,
            _ if awaited == all => Self::All,
            _ if awaited == all / 2 + 1 => Self::Quorum,
            2 => Self::Two,
            3 => Self::Three,
            _ => return None,
        })
    }

    /// The level's code in the native protocol.
    pub(super) const fn code(self) -> u16 {
        match self {
            Self::One => 1,
            Self::Two => 2,
            Self::Three => 3,
            Self::Quorum => 4,
            Self::All => 5,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_level_is_a_number_of_replicas() {
        let levels = |followers: i64| -> Vec<Option<Level>> {
            let level = |w: i64| Level::for_quorum(w.try_into().unwrap(), followers.try_into().unwrap());
            (0..=followers).map(level).collect()
        };
        assert_eq!(levels(1), [Some(Level::One), Some(Level::All)]);
        assert_eq!(levels(3), [Some(Level::One), Some(Level::Two), Some(Level::Quorum), Some(Level::All)]);
        assert_eq!(
            levels(7)[..],
            [
                Some(Level::One),
                Some(Level::Two),
                Some(Level::Three),
                None,
                Some(Level::Quorum),
                None,
                None,
                Some(Level::All)
            ]
        );
    }
}
