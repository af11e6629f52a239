//! Finds the images and line breaks in raw HTML. The source's own tags never reach a report.

use labctl_core::input::excerpt;
use labctl_text::escape_xml;
use percent_encoding::percent_decode_str;

/// Tags that only arrange or emphasize their contents, as in `<p align="center"><img ...></p>`. They are omitted.
const WRAPPERS: [&str; 9] = ["center", "details", "div", "em", "figcaption", "figure", "p", "strong", "summary"];

/// `&amp;` is last, so that nothing is decoded twice.
const ENTITIES: [(&str, &str); 6] =
    [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&nbsp;", "\u{a0}"), ("&amp;", "&")];

pub(super) enum Piece {
    Text(String),
    Image(Image),
    LineBreak,
}

const IMAGE_EXTENSIONS: [&str; 5] = ["gif", "jpeg", "jpg", "png", "svg"];

/// An image in either syntax. Absent attributes are empty.
#[derive(Default)]
pub(super) struct Image {
    pub(super) source: String,
    pub(super) alt: String,
    pub(super) title: String,
    pub(super) width: String,
    pub(super) height: String,
}

impl Image {
    /// Whether `alt` describes the image. Editors fill it with the file's name, or leave it empty.
    pub(super) fn has_caption(&self) -> bool {
        let alt = self.alt.trim();
        let path = percent_decode_str(&self.source).decode_utf8_lossy();
        let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
        let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
        let extension = alt.rsplit_once('.').map_or_default(|(_, extension)| extension.to_ascii_lowercase());
        let is_other_file = !alt.contains(' ') && IMAGE_EXTENSIONS.contains(&extension.as_str());
        !["", &path, name, stem].contains(&alt) && !is_other_file
    }

    /// The text that replaces an image which cannot be shown.
    pub(super) fn placeholder(&self) -> String {
        format!("[image: {}]", if self.alt.is_empty() { excerpt(&self.source) } else { self.alt.clone() })
    }

    /// The tag that shows this image from `url`, which must be percent-encoded.
    pub(super) fn tag(&self, url: &str) -> String {
        let optional = [("title", &self.title), ("width", &self.width), ("height", &self.height)];
        let optional: String = optional.iter().map(|(name, value)| attribute(name, value)).collect();
        format!("<img src=\"{url}\" alt=\"{}\"{optional}>", attribute_value(&self.alt))
    }
}

/// Formats an attribute with its leading space, or nothing if the value is empty.
pub(super) fn attribute(name: &str, value: &str) -> String {
    if value.is_empty() { String::new() } else { format!(" {name}=\"{}\"", attribute_value(value)) }
}

/// In Markdown, a line break or a pipe would end a table's cell even within a tag.
fn attribute_value(text: &str) -> String {
    escape_xml(text).replace('\n', " ").replace('|', "&#124;")
}

/// Splits HTML into pieces, each with its position. Comments are omitted, and other tags are text.
pub(super) fn pieces(html: &str) -> Vec<(usize, Piece)> {
    let mut pieces = Vec::new();
    let mut text_start = 0;
    let last_comment_end = html.rfind("-->");
    for (start, _) in html.match_indices('<') {
        if start < text_start {
            continue;
        }
        let found = match html[start..].strip_prefix("<!") {
            Some(comment) if comment.starts_with("--") && Some(start) < last_comment_end => {
                comment.split_once("-->").map(|(_, rest)| (None, rest))
            }
            _ => known_tag(&html[start + 1..]),
        };
        if let Some((piece, rest)) = found {
            pieces.push((text_start, Piece::Text(decode(&html[text_start..start]))));
            pieces.extend(piece.map(|piece| (start, piece)));
            text_start = html.len() - rest.len();
        }
    }
    pieces.push((text_start, Piece::Text(decode(&html[text_start..]))));
    pieces
}

/// The image, if the HTML shows nothing else.
pub(super) fn lone_image(html: &str) -> Option<Image> {
    let mut pieces = pieces(html);
    pieces.retain(|(_, piece)| !matches!(piece, Piece::Text(text) if text.trim().is_empty()));
    if let Ok([(_, Piece::Image(image))]) = <[_; 1]>::try_from(pieces) { Some(image) } else { None }
}

/// Parses the text after a `<`. Returns the tag's meaning, if it has one, and the text after the tag.
fn known_tag(text: &str) -> Option<(Option<Piece>, &str)> {
    let (name, mut rest) = word(text.trim_start_matches('/'), "<>/");
    let name = name.to_ascii_lowercase();
    if !["img", "br"].contains(&name.as_str()) && !WRAPPERS.contains(&name.as_str()) {
        return None;
    }
    let mut image = Image::default();
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '/');
        if let Some(after) = rest.strip_prefix('>') {
            let piece = match name.as_str() {
                "img" => Some(Piece::Image(image)),
                "br" => Some(Piece::LineBreak),
                _ => None,
            };
            return Some((piece, after));
        }
        let (key, value, after) = parse_attribute(rest)?;
        match key.to_ascii_lowercase().as_str() {
            "src" => image.source = decode(value),
            "alt" => image.alt = decode(value),
            "title" => image.title = decode(value),
            "width" => image.width = decode(value),
            "height" => image.height = decode(value),
            _ => {}
        }
        rest = after;
    }
}

/// Returns the name and the value of the first attribute, and the text after it.
fn parse_attribute(text: &str) -> Option<(&str, &str, &str)> {
    let (key, rest) = word(text, "<>/=");
    let (value, rest) = match rest.trim_start().strip_prefix('=').map(str::trim_start) {
        Some(quoted) if quoted.starts_with(['"', '\'']) => quoted[1..].split_once(&quoted[..1])?,
        Some(unquoted) => word(unquoted, "<>"),
        None => ("", rest),
    };
    if key.is_empty() { None } else { Some((key, value, rest)) }
}

/// Splits `text` at the first white space or delimiter.
fn word<'a>(text: &'a str, delimiters: &str) -> (&'a str, &'a str) {
    text.split_at(text.find(|c: char| c.is_whitespace() || delimiters.contains(c)).unwrap_or(text.len()))
}

fn decode(text: &str) -> String {
    ENTITIES.iter().fold(text.to_owned(), |text, (entity, character)| text.replace(entity, character))
}
