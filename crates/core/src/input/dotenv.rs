//! Reads `.env` files.

use std::collections::BTreeMap;

/// The assignments in the text of a `.env` file.
pub fn dotenv(text: &str) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        if let Some((name, value)) = line.trim_start_matches("export ").split_once('=') {
            variables.insert(name.trim().to_owned(), unquoted(value).to_owned());
        }
    }
    variables
}

/// As in Compose, a comment starts only after a space, and not inside quotes.
fn unquoted(value: &str) -> &str {
    for quote in ['"', '\''] {
        if let Some(inner) = value.trim_start().strip_prefix(quote) {
            return inner.split(quote).next().unwrap_or_default();
        }
    }
    value.split(" #").next().unwrap_or_default().trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_may_contain_a_number_sign() {
        let variables = dotenv("# A=0\r\nA=a#b # c\r\nexport B = 'a #b' # c\r\nC= # none\r\n");
        assert_eq!(Vec::from_iter(variables.values()), ["a#b", "a #b", ""]);
    }
}
