//! Masks the values in an excerpt of a Compose file.

use super::credentials::{MASK, without_passwords};
use super::harmless::{is_harmless, is_prose};

const QUOTES: [char; 2] = ['"', '\''];

/// Settings whose values are paths, images and ports, except inside the settings in [`VARIABLES`].
const STRUCTURE: [&str; 5] = ["<<", "extends", "build", "image", "ports"];
const VARIABLES: [&str; 3] = ["environment", "args", "labels"];

/// Masks each value that is not known to be harmless. `excerpt` is a `services` table in block style, without comments.
pub fn masked_listing(excerpt: &str) -> String {
    let service_indent = excerpt.lines().nth(1).map_or(0, indent);
    let services: Vec<&str> = excerpt.lines().filter(|line| indent(line) == service_indent).map(key).collect();
    let mut listing = String::new();
    // The indentation of the open setting, and whether it belongs to `STRUCTURE`.
    let mut setting = (usize::MAX, false);
    for line in excerpt.lines() {
        if indent(line) <= service_indent {
            setting = (usize::MAX, false);
        } else if indent(line) <= setting.0 && !line.trim_start().starts_with('-') {
            setting = (indent(line), STRUCTURE.contains(&key(line)));
        }
        let is_structure = setting.1 && !VARIABLES.iter().any(|name| line.contains(name));
        listing += &if is_structure { without_passwords(line) } else { masked(line, &services) };
        listing.push('\n');
    }
    listing
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn key(line: &str) -> &str {
    line.split(':').next().unwrap_or_default().trim().trim_matches(QUOTES)
}

/// Masks `NAME: VALUE`, `- NAME=VALUE` or a value alone. A value may be a collection in flow style.
fn masked(entry: &str, services: &[&str]) -> String {
    let text = entry.trim_start_matches([' ', '-', '"', '\'']);
    let rest = text.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_.-<".contains(c));
    let mut name = &text[..text.len() - rest.len()];
    let mut value = match rest.trim_start_matches(QUOTES).strip_prefix([':', '=']) {
        Some(value) if rest.starts_with('=') || value.is_empty() || value.starts_with(' ') => value.trim_start(),
        // A variable without a value comes from `.env`.
        _ if rest.trim_matches(QUOTES).is_empty() && name == name.to_uppercase() && is_prose(name) => "",
        _ => {
            name = "";
            text
        }
    };
    value = value.trim_end().trim_matches(QUOTES);
    let start = if value.is_empty() { entry.len() } else { value.as_ptr().addr() - entry.as_ptr().addr() };
    let is_anchor = !rest.starts_with('=') && value.strip_prefix(['&', '*']).is_some_and(is_prose);
    let shown = if is_anchor || is_harmless(name, value, services) {
        value.to_owned()
    } else if VARIABLES.contains(&name) && value.starts_with(['{', '[']) && value.ends_with(['}', ']']) {
        let items: Vec<String> = items(&value[1..value.len() - 1]).map(|item| masked(item, services)).collect();
        format!("{}{}{}", &value[..1], items.join(","), &value[value.len() - 1..])
    } else {
        MASK.to_owned()
    };
    format!("{}{shown}{}", &entry[..start], &entry[start + value.len()..])
}

/// Splits a collection in flow style at the commas outside quotes.
fn items(collection: &str) -> impl Iterator<Item = &str> {
    let mut quote = None;
    collection.split(move |c| {
        if QUOTES.contains(&c) && quote.is_none_or(|open| open == c) {
            quote = quote.xor(Some(c));
        }
        c == ',' && quote.is_none()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_harmless_values_remain() {
        let excerpt = r#"services:
  kv-a: &base
    build:
      context: https://«me:pw»@example.org/kv.git
      args: {VERSION: 3, NPM: «swordfish», B: "«a, 12»" }
    image: my/kv:v1
    ports:
    - "8000:8000"
    environment:
    - WRITE_QUORUM=${W:-3}
    - "JWT_KEY=«1234»"
    - SIGNER='«a: b»'
    - FROM_DOTENV
    - OTHER=kv-b
  kv-b:
    <<: *base
    build: «{context: ., args: [A=b]}»
    environment:
      <<: *common
      "ROLE": follower
      image: «swordfish»
      FOLLOWERS: "http://f1:80,http://f2:80"
      DBPASS: "«é»"
      URL: postgres://app:${DB_PASSWORD}@db/app
      «swordfish]»
"#;
        let expected: Vec<&str> = excerpt.split(['«', '»']).step_by(2).collect();
        let listing = masked_listing(&excerpt.replace(['«', '»'], ""));
        assert_eq!(listing, expected.join(MASK));
        assert_eq!(masked_listing(&listing), listing);
    }
}
