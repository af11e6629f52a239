//! Assigns the passages of the notes to the report's sections.
//!
//! A section gets a paragraph with a marker, which is replaced after the page is laid out. The notes therefore never
//! reach Tera, and they also appear in a teacher's own layout.

use std::mem::replace;

use labctl_text::escape_xml;

use super::convert::Passage;
use super::output::{EMPTY_COMMENT, FIGURE_NUMBER, Text, literal, may_continue_block};
use crate::layout::document::{Block, Document, Section};
use crate::layout::escape::markdown_literal;

/// Precedes the report's style sheet if there are notes.
const STYLE: &str = include_str!("style.css");

const LABEL: &str = "Author's notes";
/// The title of the section for text without a heading.
const UNTITLED: &str = "Notes";
/// The author's sections precede the first of these that the report has, except for appendices and references, which come last.
const CLOSING_SECTIONS: [&str; 2] = ["Conclusions", "Files and reproduction"];
/// The author's section on the implementation follows this one, so that it precedes the results.
const SETUP_SECTION: &str = "System and setup";
/// The headings of the assignment's outline that the report calls otherwise.
const SYNONYMS: [(&str, &str); 4] = [
    ("System Architecture", "Architecture"),
    ("Performance Experiment Setup", "Workload and delay"),
    ("Results", "Write latency"),
    ("Consistency Check", "Consistency"),
];

/// The author's text for each marker in a document.
#[derive(Default)]
pub(crate) struct PlacedNotes {
    marker: String,
    /// One text per [`Place`] in the report, then one per section of the author's, then one per formula in their headings.
    texts: Vec<Text>,
}

/// The end of a section or subsection of the report.
struct Place {
    name: String,
    /// The level of its heading.
    level: usize,
    section: usize,
    /// The number of the section's blocks that precede this place.
    block: usize,
}

/// The places in the order of the page.
fn places(sections: &[Section]) -> Vec<Place> {
    let mut places = Vec::new();
    for (section, Section { heading, blocks, .. }) in sections.iter().enumerate() {
        for (start, block) in blocks.iter().enumerate() {
            if let Block::Heading { text, .. } = block {
                let body = blocks[start + 1..].iter().take_while(|block| !matches!(block, Block::Heading { .. }));
                places.push(Place { name: name(text), level: 3, section, block: start + 1 + body.count() });
            }
        }
        places.push(Place { name: name(heading), level: 2, section, block: blocks.len() });
    }
    places
}

impl PlacedNotes {
    pub(super) fn new(passages: &[Passage], marker: &str, document: &mut Document) -> Self {
        let sections = &mut document.sections;
        let places = places(sections);
        let (mut texts, openings) = distribute(passages, &places);
        let mut markers = Vec::new();
        for (index, text) in texts.iter_mut().enumerate() {
            if text.html.is_empty() {
                markers.push(None);
            } else {
                markers.push(Some(Block::paragraph(format!("{marker}{index}x"))));
                text.html = format!("<div class=\"notes\">\n{}</div>", text.html);
            }
        }
        let own_markers = markers.split_off(places.len());
        // Inserting from the end keeps the earlier places valid.
        for (place, marker) in places.iter().zip(markers).rev() {
            sections[place.section].blocks.splice(place.block..place.block, marker);
        }
        let closing = CLOSING_SECTIONS.iter().find_map(|title| position(&places, title));
        let mut closing = closing.map_or(sections.len(), |index| places[index].section);
        let mut results =
            position(&places, SETUP_SECTION).map_or(closing, |index| places[index].section + 1).min(closing);
        for (number, (first, text_marker)) in (1..).zip(openings.into_iter().zip(own_markers)) {
            let title = if first.level.is_some() { first.title.as_str() } else { UNTITLED };
            let mut heading = String::new();
            let mut rest = title;
            for (source, formula) in &first.formulas {
                if let Some((before, after)) = rest.split_once(source) {
                    heading += &format!("{before}{marker}{}x", texts.len());
                    texts.push(formula.clone());
                    rest = after;
                }
            }
            heading += rest;
            let section = Section { id: format!("notes-{number}"), heading, blocks: Vec::from_iter(text_marker) };
            if comes_last(title) {
                sections.push(section);
            } else if name(title).starts_with("implementation") {
                sections.insert(results, section);
                results += 1;
                closing += 1;
            } else {
                sections.insert(closing, section);
                closing += 1;
            }
        }
        for (number, section) in (1..).zip(sections) {
            section.heading = format!("{number}. {}", without_number(&section.heading, &[]));
        }
        Self { marker: marker.to_owned(), texts }
    }

    pub(crate) fn style(&self) -> &'static str {
        if self.texts.iter().all(|text| text.html.is_empty()) { "" } else { STYLE }
    }

    /// Numbers the figures of the text that `paragraph` stands for, if it is a marker. `last` is the latest number in use.
    pub(crate) fn number_figures(&mut self, paragraph: &str, last: &mut usize) {
        let index = paragraph.strip_prefix(&self.marker).and_then(|rest| rest.strip_suffix('x')?.parse().ok());
        if let Some(text) = index.and_then(|index: usize| self.texts.get_mut(index)) {
            let count = text.html.matches(FIGURE_NUMBER).count();
            *text = Text { html: numbered(&text.html, *last), markdown: numbered(&text.markdown, *last) };
            *last += count;
        }
    }

    pub(crate) fn insert_html(&self, page: String) -> String {
        self.insert(page, |text| &text.html)
    }

    pub(crate) fn insert_markdown(&self, page: String) -> String {
        self.insert(page, |text| &text.markdown)
    }

    /// Replaces each marker, along with any HTML paragraph around it.
    fn insert(&self, page: String, format: fn(&Text) -> &str) -> String {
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

fn numbered(text: &str, last: usize) -> String {
    let parts = text.split_inclusive(FIGURE_NUMBER).zip(last + 1..);
    parts.map(|(part, number)| part.replace(FIGURE_NUMBER, &number.to_string())).collect()
}

fn comes_last(title: &str) -> bool {
    let name = name(title);
    name.starts_with("appendix") || name.starts_with("appendice") || name == "reference" || name == "bibliography"
}

/// Returns the author's text for each place in the report, and then for each of the author's sections, with the
/// passages that open those sections.
fn distribute<'a>(passages: &'a [Passage], places: &[Place]) -> (Vec<Text>, Vec<&'a Passage>) {
    let mut texts = vec![Text::default(); places.len()];
    let mut openings = Vec::new();
    let mut label = LABEL.to_owned();
    // The heading and the index of the section that encloses the current passage.
    let mut open: Option<(&Passage, usize)> = None;
    // The number of that heading or of its latest numbered subheading.
    let mut previous = Vec::new();
    for (order, passage) in passages.iter().enumerate() {
        if let Some((parent, index)) = open
            && let (Some(outer), Some(level)) = (parent.level, passage.level)
            && outer < level
        {
            let title = without_number(&passage.title, &previous);
            if title != passage.title {
                previous = number(&passage.title);
            }
            let level = places.get(index).map_or(2, |place| place.level) + level - outer;
            append(&mut texts[index], &subheading(passage, title, level.min(6)), &mut label);
            append(&mut texts[index], &passage.body, &mut label);
            continue;
        }
        let named = position(places, &passage.title);
        let is_title = order == 1 && named.is_none() && has_title(passages, places);
        if (is_title || passage.level.is_none()) && passage.body.html.is_empty() {
            if is_title {
                label += &format!(": {}", passage.title);
            }
            continue;
        }
        let index = named.unwrap_or(texts.len());
        if named.is_none() {
            openings.push(passage);
            texts.push(Text::default());
        } else if !texts[index].html.is_empty() && may_continue_block(&passage.body.markdown) {
            // The omitted heading separated the two passages.
            texts[index].markdown.extend(["\n\n", EMPTY_COMMENT]);
        }
        append(&mut texts[index], &passage.body, &mut label);
        open = if is_title { None } else { Some((passage, index)) };
        previous = number(&passage.title);
    }
    (texts, openings)
}

/// Whether the first heading is the title of the file, so that the headings below it are sections.
fn has_title(passages: &[Passage], places: &[Place]) -> bool {
    let [_, first, others @ ..] = passages else { return false };
    let names_section = others.iter().any(|other| other.level == Some(2) && position(places, &other.title).is_some());
    first.level == Some(1)
        && others.iter().all(|other| other.level != Some(1))
        && others.iter().any(|other| !other.body.html.is_empty())
        && (first.body.html.is_empty() || names_section)
}

/// `title` is the heading without its number, which the report omits because it renumbers the sections.
fn subheading(passage: &Passage, title: &str, level: usize) -> Text {
    let Text { html, markdown } = &passage.heading;
    let number = &passage.title[..passage.title.len() - title.len()];
    let (html, markdown) = match (html.strip_prefix(number), markdown.strip_prefix(number)) {
        (Some(html), Some(markdown)) => (html.to_owned(), markdown.to_owned()),
        _ => (escape_xml(title), literal(title)),
    };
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

/// The index of the place that a heading names. A section takes precedence over a subsection, and both over a synonym.
fn position(places: &[Place], heading: &str) -> Option<usize> {
    let wanted = name(heading);
    let named = (0..places.len()).filter(|index| places[*index].name == wanted);
    named.min_by_key(|index| places[*index].level).or_else(|| {
        let (_, own) = SYNONYMS.iter().find(|(synonym, _)| name(synonym) == wanted)?;
        position(places, own)
    })
}

/// A heading without its number, letter case, punctuation and plural ending.
fn name(heading: &str) -> String {
    let letters = heading.chars().filter(|c| c.is_alphanumeric()).skip_while(char::is_ascii_digit);
    letters.collect::<String>().to_lowercase().trim_end_matches('s').to_owned()
}

/// The parts of the number at the start of a heading, such as `[2, 1]` for `2.1 Leader`.
fn number(heading: &str) -> Vec<u16> {
    let word = heading.split(' ').next().unwrap_or_default().trim_end_matches(['.', ')']);
    word.split('.').map(str::parse).collect::<Result<_, _>>().unwrap_or_default()
}

/// Removes a number such as `6.`, `3)` or `4.2.1`, but not a quantity as in `5 Followers` or `99.9 Percentile`. A number
/// such as `2.3` is a quantity unless it follows the `previous` number, here `2.2` or `2.2.1`.
fn without_number<'h>(heading: &'h str, previous: &[u16]) -> &'h str {
    let Some((word, text)) = heading.split_once(' ') else { return heading };
    let is_numbering = match (number(heading).as_slice(), previous) {
        ([], _) => false,
        _ if word.ends_with(['.', ')']) => true,
        ([section, part], [open, parts @ ..]) => {
            section == open && part.checked_sub(1) == Some(parts.first().copied().unwrap_or(0))
        }
        (parts, _) => parts.len() > 2,
    };
    if is_numbering { text.trim_start() } else { heading }
}
