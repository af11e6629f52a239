//! Lets a picture's file name have spaces, as the names of screenshots do. CommonMark would leave such a picture as text.

use pulldown_cmark::{Event, Parser, TagEnd};

use super::parse::GITHUB;

/// Rewrites `![alt](a b.png)` as `![alt](<a b.png>)`. The parser reports unused brackets separately, but never in a listing.
pub(super) fn enclose(source: &str) -> String {
    let mut result = String::new();
    let mut copied = 0;
    let mut is_in_alt = false;
    for (event, range) in Parser::new_ext(source, GITHUB).into_offset_iter() {
        match (event, &source[range.clone()]) {
            (Event::Text(_), "![") => is_in_alt = true,
            (Event::Text(_), "]") if is_in_alt => {
                is_in_alt = false;
                if let Some(name) = leading_name(&source[range.end..]) {
                    result += &format!("{}(<{name}>", &source[copied..range.end]);
                    copied = range.end + "(".len() + name.len();
                }
            }
            (Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell | TagEnd::Heading(_)), _) => {
                is_in_alt = false;
            }
            _ => {}
        }
    }
    result + &source[copied..]
}

/// The name in `(name.ext)` or `(name.ext "title")`. It may contain parentheses, as in `Screenshot (2).png`.
fn leading_name(text: &str) -> Option<&str> {
    let text = text.strip_prefix('(')?.split(['\n', ']', '<', '>']).next()?;
    text.match_indices([')', '"']).map(|(end, _)| text[..end].trim_end()).find(|name| has_extension(name))
}

fn has_extension(name: &str) -> bool {
    let stem = name.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    stem.len() < name.len() && stem.ends_with('.')
}
