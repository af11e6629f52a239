//! The features of each version of Docker and Compose.

/// The oldest Compose that accepts a file without `version:`.
const OLDEST_COMPOSE: (u32, u32) = (1, 27);

/// Whether a Compose version is supported.
pub(super) fn new_enough(version: &str) -> bool {
    match major_and_minor(version) {
        Some(numbers) => numbers >= OLDEST_COMPOSE,
        // Some distributions build Compose without a version number, and it then reports `dev`.
        None => !version.is_empty() && !version.contains(char::is_whitespace),
    }
}

/// Parses a version such as `2.26.1-4` or `v2.10.0`.
fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut parts = version.trim_start_matches('v').split('.');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}

/// Compose 2.20 to 2.23 accept `start_interval` but do not pass it on, so only the versions show whether it works.
pub(super) fn has_start_interval(engine: &str, compose: &str, forced_api: Option<&str>) -> bool {
    major_and_minor(engine) >= Some((25, 0))
        && major_and_minor(compose) >= Some((2, 24))
        && forced_api.is_none_or(|api| major_and_minor(api) >= Some((1, 44)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compose_versions_are_compared_as_numbers() {
        for version in ["1.27.0", "1.29.2", "2.26.1-4", "v2.5.0", "2.40.3+ds1", "dev"] {
            assert!(new_enough(version), "{version}");
        }
        for version in ["1.9.0", "1.26.2", "", "Usage: docker [OPTIONS] COMMAND"] {
            assert!(!new_enough(version), "{version}");
        }
    }

    #[test]
    fn a_start_interval_needs_a_new_engine_and_a_new_compose() {
        for (engine, compose, forced_api, expected) in [
            ("26.1.5+dfsg1", "2.26.1-4", None, true),
            ("29.0.0", "5.0.1", Some("1.44"), true),
            ("26.1.5", "2.26.1", Some("1.43"), false),
            ("24.0.9", "2.26.1", None, false),
            ("26.1.5", "2.23.3", None, false),
            ("26.1.5", "dev", None, false),
        ] {
            assert_eq!(has_start_interval(engine, compose, forced_api), expected, "{engine} {compose}");
        }
    }
}
