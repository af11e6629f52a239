//! The syntax of `synchronous_standby_names`.
//!
//! See <https://www.postgresql.org/docs/current/runtime-config-replication.html#GUC-SYNCHRONOUS-STANDBY-NAMES>.

use labctl_core::model::store::quote_standby_name;

pub(super) const WILDCARD: &str = "*";

#[derive(Debug, PartialEq)]
pub(super) struct StandbyNames {
    pub(super) quorum: u32,
    pub(super) by_priority: bool,
    pub(super) names: Vec<String>,
}

impl StandbyNames {
    /// Parses `ANY k (...)`, `[FIRST] k (...)` or a bare list. The server has already checked the syntax.
    pub(super) fn parse(text: &str) -> Self {
        let Some((method, list)) = text.split_once('(').filter(|(method, _)| !method.contains('"')) else {
            let names = split_names(text);
            return Self { quorum: u32::from(!names.is_empty()), by_priority: true, names };
        };
        Self {
            quorum: method.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(0),
            by_priority: !method.to_ascii_lowercase().contains("any"),
            names: split_names(list),
        }
    }

    /// The place of the first entry that matches a client. The server ignores case.
    pub(super) fn priority(&self, client: &str) -> Option<usize> {
        self.names.iter().position(|name| name == WILDCARD || name.eq_ignore_ascii_case(client))
    }
}

/// The value that makes a commit wait for any `quorum` of the names.
pub(super) fn any_of(quorum: u32, names: &[String]) -> String {
    let quoted = names.iter().map(|name| if name == WILDCARD { name.clone() } else { quote_standby_name(name) });
    format!("ANY {quorum} ({})", quoted.collect::<Vec<_>>().join(", "))
}

fn split_names(list: &str) -> Vec<String> {
    let mut is_quoted = false;
    let words = list.split(|c: char| {
        is_quoted ^= c == '"';
        !is_quoted && (c.is_whitespace() || matches!(c, ',' | ')'))
    });
    let unquote = |word: &str| word.strip_circumfix('"', '"').unwrap_or(word).replace("\"\"", "\"");
    words.filter(|word| !word.is_empty()).map(unquote).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_the_setting_is_parsed() {
        for (text, quorum, by_priority, names) in [
            ("", 0, true, &[][..]),
            ("*", 1, true, &["*"]),
            ("2", 1, true, &["2"]),
            ("germany, b", 1, true, &["germany", "b"]),
            ("2(a,b)", 2, true, &["a", "b"]),
            ("First 1 ( germany )", 1, true, &["germany"]),
            ("any\t12 (*)", 12, false, &["*"]),
            (r#""any 2 (a)", "b, ""c""""#, 1, true, &["any 2 (a)", "b, \"c\""]),
        ] {
            let names = names.iter().map(ToString::to_string).collect();
            assert_eq!(StandbyNames::parse(text), StandbyNames { quorum, by_priority, names }, "{text}");
        }
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(&["ANY 2 (a, \"b \"\"c\", *)", "FIRST 1 (a)", "a,b"], |text| {
            StandbyNames::parse(text).priority(text)
        });
    }
}
