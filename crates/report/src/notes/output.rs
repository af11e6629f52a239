//! Builds both formats of a text. The HTML is generated from parser events. The Markdown is a copy of the source, in which
//! only links, images and raw HTML are rewritten.

use std::collections::{BTreeSet, VecDeque};
use std::mem::take;
use std::ops::Range;

use labctl_core::collections::CollectBTree as _;
use labctl_text::escape_xml;
use pulldown_cmark::{Event, Parser, html};

use super::parse::{GITHUB, is_escaped};
use crate::layout::escape::markdown_literal;

/// Replaces omitted HTML in the Markdown, so that the text on both sides cannot combine into new syntax.
pub(super) const EMPTY_COMMENT: &str = "<!-- -->";

/// Stands for a figure's number, which depends on the figure's place in the report. No text file contains this character.
pub(super) const FIGURE_NUMBER: char = '\0';

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Text {
    pub(super) html: String,
    pub(super) markdown: String,
}

pub(super) struct Output<'a> {
    source: &'a str,
    pub(super) events: Vec<Event<'a>>,
    markdown: String,
    /// The position in the source from which copying continues.
    pub(super) copied: usize,
    /// The parts of the remaining source that are not to be copied, in order.
    omitted: VecDeque<Range<usize>>,
}

impl<'a> Output<'a> {
    pub(super) fn new(source: &'a str) -> Self {
        Self { source, events: Vec::new(), markdown: String::new(), copied: 0, omitted: VecDeque::new() }
    }

    pub(super) fn omit(&mut self, ranges: impl Iterator<Item = Range<usize>>) {
        self.omitted.extend(ranges);
        self.omitted.make_contiguous().sort_by_key(|range| range.start);
    }

    pub(super) fn push_html(&mut self, html: String) {
        self.events.push(Event::InlineHtml(html.into()));
    }

    /// Text in the source could become a tag, a listing or a link once the text around it has been rewritten, or in a viewer
    /// without formulas.
    pub(super) fn escape_delimiters(&mut self, text: Range<usize>) {
        for (position, delimiter) in delimiters(self.source, text) {
            match delimiter {
                '<' => self.replace(position..position + 1, "&lt;"),
                _ => self.replace(position..position, "\\"),
            }
        }
    }

    /// A viewer without formulas reads their contents as Markdown. A space prevents a tag or a link, and means nothing in a
    /// formula. A formula has no backticks, except for a pair that encloses it.
    pub(super) fn escape_formula(&mut self, formula: Range<usize>) {
        for (position, delimiter) in delimiters(self.source, formula) {
            match delimiter {
                '`' => {}
                '<' => self.replace(position + 1..position + 1, " "),
                _ => self.replace(position..position, " "),
            }
        }
    }

    /// Takes the output up to the position `end`.
    pub(super) fn finish(&mut self, end: usize) -> Text {
        self.replace(end..end, "");
        let mut html = String::new();
        html::push_html(&mut html, self.events.drain(..));
        Text { html, markdown: take(&mut self.markdown).trim_start_matches('\n').trim_end().to_owned() }
    }

    /// Copies the source up to `range` to the Markdown, followed by `text` in place of the range.
    pub(super) fn replace(&mut self, range: Range<usize>, text: &str) {
        let passed = self.omitted.partition_point(|span| span.start < range.start);
        for omitted in self.omitted.drain(..passed).chain([range]) {
            self.markdown += self.source.get(self.copied..omitted.start).unwrap_or_default();
            self.copied = self.copied.max(omitted.end);
        }
        self.markdown += text;
    }
}

/// The Markdown of a formula on one line. `source` includes the dollar signs.
pub(super) fn formula_markdown(source: &str) -> String {
    let mut output = Output::new(source);
    output.escape_formula(0..source.len());
    output.finish(source.len()).markdown.replace('\n', " ")
}

/// The characters in `range` that could start a tag, a listing or the URL of a link, with their positions.
fn delimiters(source: &str, range: Range<usize>) -> Vec<(usize, char)> {
    let mut found = Vec::new();
    for (offset, character) in source[range.clone()].char_indices() {
        let (before, rest) = source.split_at(range.start + offset);
        let is_delimiter = match character {
            '`' => true,
            '<' => may_be_tag(&rest[1..]),
            '(' | ':' => before.ends_with(']'),
            _ => false,
        };
        if is_delimiter && !is_escaped(source, before.len()) {
            found.push((before.len(), character));
        }
    }
    found
}

/// Whether the text after a `<` may be a tag or an autolink. `<=` and `<$` can only start an email address.
fn may_be_tag(text: &str) -> bool {
    let word = text.split([' ', '<']).next().unwrap_or_default();
    !text.starts_with([' ', '=', '$']) || word.contains('@')
}

/// Escapes text for HTML, and turns its bare URLs into links.
pub(super) fn with_links(text: &str) -> String {
    let mut html = String::new();
    for word in text.split_inclusive([' ', '(']) {
        let url = word.trim_end_matches([' ', '(', ')', '.', ',', ':', ';', '!', '?', '"', '\'']);
        if url.starts_with("http://") || url.starts_with("https://") {
            html += &format!("<a href=\"{0}\">{0}</a>{1}", escape_xml(url), escape_xml(&word[url.len()..]));
        } else {
            html += &escape_xml(word);
        }
    }
    html
}

/// Escapes text for Markdown, also within the brackets of a link.
pub(super) fn literal(text: &str) -> String {
    markdown_literal(text).replace('[', "\\[").replace(']', "\\]")
}

/// A figure's caption. It omits the number that the author may have typed, as in `Figure 2: Latency`.
pub(super) fn caption(text: &str) -> String {
    let numbered = ["Figure ", "Fig. "].iter().find_map(|label| text.strip_prefix(label));
    let rest = numbered.and_then(|rest| rest.trim_start_matches(|c: char| c.is_ascii_digit()).split_at_checked(2));
    let text = if let Some((". " | ": ", rest)) = rest { rest } else { text };
    format!("<strong>Figure {FIGURE_NUMBER}. {}</strong>", text.trim_end())
}

/// The part of a Markdown link after its text.
pub(super) fn link_end(url: &str, title: &str) -> String {
    if title.is_empty() || url.is_empty() {
        format!("]({url})")
    } else {
        format!("]({url} \"{}\")", markdown_literal(title).replace('"', "\\\""))
    }
}

/// Whether the text is indented or quoted, so that it could join a list or a footnote before it.
pub(super) fn may_continue_block(text: &str) -> bool {
    text.trim_start_matches('\n').starts_with([' ', '\t', '>'])
}

/// Disables the link definitions that were copied, such as repeated ones, which the parser does not report. An empty definition
/// before them takes precedence. The spaces keep a label with `^` or a backslash from changing the brackets' meaning.
pub(super) fn override_definitions(markdown: &mut String) {
    let parser = Parser::new_ext(markdown, GITHUB);
    let overrides: BTreeSet<String> =
        parser.reference_definitions().iter().map(|(label, _)| format!("[ {label} ]: <>\n\n")).collect_btree();
    markdown.insert_str(0, &String::from_iter(overrides));
}
