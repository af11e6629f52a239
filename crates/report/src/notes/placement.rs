//! Assigns the passages of the notes to the report's sections.
//!
//! A section gets a paragraph with a marker, which is replaced after the page is laid out. The notes therefore never
//! reach Tera, and they also appear in a teacher's own layout.

use std::mem::replace;

use labctl_text::escape_xml;

use super::convert::Passage;
use super::output::{Text, literal};
use crate::layout::document::{Block, Document, Section};
use crate::layout::escape::markdown_literal;

/// Precedes the report's style sheet if there are notes.
const STYLE: &str = include_str!("style.css");

const LABEL: &str = "Author's notes";
/// The title of the section for text without a heading.
const UNTITLED: &str = "Notes";
/// The author's sections precede the first of these that the report has.
const CLOSING_SECTIONS: [&str; 2] = ["Conclusions", "Files and reproduction"];

/// The author's text for each marker in a document.
#[derive(Default)]
pub(crate) struct PlacedNotes {
    marker: String,
    /// One text per section of the report, followed by one per section of the author's.
    texts: Vec<Text>,
}

impl PlacedNotes {
    pub(super) fn new(passages: &[Passage], marker: &str, document: &mut Document) -> Self {
        let sections = &mut document.sections;
        let names: Vec<String> = sections.iter().map(|section| name(&section.heading)).collect();
        let (texts, titles) = distribute(passages, &names);
        let mut own_sections = Vec::new();
        for (index, text) in texts.iter().enumerate() {
            let blocks =
                if text.html.is_empty() { Vec::new() } else { vec![Block::paragraph(format!("{marker}{index}x"))] };
            match index.checked_sub(names.len()) {
                None => sections[index].blocks.extend(blocks),
                Some(own) => {
                    own_sections.push(Section {
                        id: format!("notes-{}", own + 1),
                        heading: titles[own].to_owned(),
                        blocks,
                    });
                }
            }
        }
        let closing = CLOSING_SECTIONS.iter().find_map(|title| position(&names, title)).unwrap_or(names.len());
        sections.splice(closing..closing, own_sections);
        for (number, section) in (1..).zip(sections) {
            section.heading = format!("{number}. {}", without_number(&section.heading, ""));
        }
        Self { marker: marker.to_owned(), texts }
    }

    pub(crate) fn style(&self) -> &'static str {
        if self.texts.iter().all(|text| text.html.is_empty()) { "" } else { STYLE }
    }

    pub(crate) fn insert_html(&self, page: String) -> String {
        self.insert(page, |text| format!("<div class=\"notes\">\n{}</div>", text.html))
    }

    pub(crate) fn insert_markdown(&self, page: String) -> String {
        self.insert(page, |text| text.markdown.clone())
    }

    /// Replaces each marker, along with any HTML paragraph around it.
    fn insert(&self, page: String, format: fn(&Text) -> String) -> String {
        if self.texts.is_empty() {
            return page;
        }
        let mut parts = page.split(&self.marker);
        let mut filled = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (index, after) = part.split_once('x').unwrap_or(("", part));
            filled.truncate(filled.trim_end_matches("<p>").len());
            filled.extend(index.parse().ok().and_then(|index: usize| self.texts.get(index)).map(format));
            filled += after.trim_start_matches("</p>");
        }
        filled
    }
}

/// Returns the author's text for each of the report's sections, and then for each of the author's, with their titles.
fn distribute<'a>(passages: &'a [Passage], names: &[String]) -> (Vec<Text>, Vec<&'a str>) {
    let mut texts = vec![Text::default(); names.len()];
    let mut titles = Vec::new();
    let mut label = LABEL.to_owned();
    // The heading and the index of the section that encloses the current passage.
    let mut open: Option<(&Passage, usize)> = None;
    for (place, passage) in passages.iter().enumerate() {
        if let Some((parent, index)) = open
            && let (Some(outer), Some(level)) = (parent.level, passage.level)
            && outer < level
        {
            append(&mut texts[index], &subheading(passage, level - outer, &parent.title), &mut label);
            append(&mut texts[index], &passage.body, &mut label);
            continue;
        }
        let named = position(names, &passage.title);
        let is_title = place == 1 && named.is_none() && has_title(passages, names);
        if (is_title || passage.level.is_none()) && passage.body.html.is_empty() {
            if is_title {
                label += &format!(": {}", passage.title);
            }
            continue;
        }
        let index = named.unwrap_or(texts.len());
        if named.is_none() {
            titles.push(if passage.level.is_some() { passage.title.as_str() } else { UNTITLED });
            texts.push(Text::default());
        }
        append(&mut texts[index], &passage.body, &mut label);
        open = if is_title { None } else { Some((passage, index)) };
    }
    (texts, titles)
}

/// Whether the first heading is the title of the file, so that the headings below it are sections.
fn has_title(passages: &[Passage], names: &[String]) -> bool {
    let [_, first, others @ ..] = passages else { return false };
    let names_section = others.iter().any(|other| other.level == Some(2) && position(names, &other.title).is_some());
    first.level == Some(1)
        && others.iter().all(|other| other.level != Some(1))
        && others.iter().any(|other| !other.body.html.is_empty())
        && (first.body.html.is_empty() || names_section)
}

/// `depth` is 1 for a heading directly below that of its `section`. The report renumbers the section, so the heading loses
/// its own number.
fn subheading(passage: &Passage, depth: usize, section: &str) -> Text {
    let Text { html, markdown } = &passage.heading;
    let title = without_number(&passage.title, section);
    let number = &passage.title[..passage.title.len() - title.len()];
    let (html, markdown) = match (html.strip_prefix(number), markdown.strip_prefix(number)) {
        (Some(html), Some(markdown)) => (html.to_owned(), markdown.to_owned()),
        _ => (escape_xml(title), literal(title)),
    };
    let level = (2 + depth).min(6);
    Text {
        html: format!("<h{level}>{html}</h{level}>\n"),
        markdown: format!("{} {}", "#".repeat(level), markdown.replace('\n', " ")),
    }
}

/// A section's text starts with the label. Only the first label includes the file's title.
fn append(text: &mut Text, addition: &Text, label: &mut String) {
    if addition.html.is_empty() {
        return;
    }
    if text.html.is_empty() {
        let label = replace(label, LABEL.to_owned());
        text.html = format!("<p class=\"label\">{}</p>\n", escape_xml(&label));
        text.markdown = format!("*{}*", markdown_literal(&label));
    }
    text.html += &addition.html;
    text.markdown.extend(["\n\n", &addition.markdown]);
}

/// The index of the section that a heading names.
fn position(names: &[String], heading: &str) -> Option<usize> {
    let wanted = name(heading);
    names.iter().position(|name| *name == wanted)
}

/// A heading without its number, letter case, punctuation and plural ending.
fn name(heading: &str) -> String {
    let letters = without_number(heading, "").chars().filter(|c| c.is_alphanumeric()).skip_while(char::is_ascii_digit);
    letters.collect::<String>().to_lowercase().trim_end_matches('s').to_owned()
}

/// Removes a number such as `6.`, `3)` or `2.1`, but not a quantity as in `5 followers` or `1.5 seconds`. A number that
/// extends that of the enclosing `section` is no quantity.
fn without_number<'h>(heading: &'h str, section: &str) -> &'h str {
    let rest = heading.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ')'));
    let number = &heading[..heading.len() - rest.len()];
    let text = rest.trim_start();
    let is_dotted = number.split_once('.').is_some_and(|(first, _)| {
        !text.starts_with(char::is_lowercase) || section.split(['.', ')', ' ']).next() == Some(first)
    });
    if rest.starts_with(' ') && (number.ends_with(['.', ')']) || is_dotted) { text } else { heading }
}
