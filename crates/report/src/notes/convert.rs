//! Converts the notes to both output formats in one pass over the parser's events.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::mem::take;
use std::ops::Range;
use std::path::Path;
use std::slice;

use labctl_core::input::excerpt;
use labctl_text::escape_xml;
use pulldown_cmark::{CodeBlockKind, Event, LinkType, Parser, Tag, TagEnd};
use pulldown_latex::config::DisplayMode;

use super::delimiters::unrecognized_formula;
use super::error::{NotesError, warning_at};
use super::mathml::{FormulaError, typeset};
use super::output::{
    EMPTY_COMMENT, Output, Text, caption, formula_markdown, link_end, literal, may_continue_block,
    override_definitions, with_links,
};
use super::parse::{self, GITHUB, Spanned, formula_source, plain, split_element, without_backticks};
use super::project::{Project, Target, heading_fragment};
use super::tags::{self, Image, Piece, attribute};

/// Lets a wide table scroll on a screen, as the report's own tables do.
const SCROLL: &str = "<div class=\"scroll\" tabindex=\"0\" role=\"group\" aria-label=\"Table\">";

/// A heading and the text up to the next heading.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Passage {
    /// The heading's level, or `None` for the text before the first heading.
    pub(super) level: Option<usize>,
    /// The heading without markup.
    pub(super) title: String,
    /// The formulas in the title, each with its source.
    pub(super) formulas: Vec<(String, Text)>,
    pub(super) heading: Text,
    pub(super) body: Text,
}

pub(super) struct Converter<'a> {
    path: &'a Path,
    source: &'a str,
    line_ends: Vec<usize>,
    project: &'a mut Project,
    warnings: Vec<String>,
    output: Output<'a>,
    is_in_link: bool,
    /// The formulas that were typeset since the start of the latest heading, each with its source.
    formulas: Vec<(String, Text)>,
    /// The fragments that links refer to, in lower case.
    linked: BTreeSet<String>,
}

impl<'a> Converter<'a> {
    pub(super) fn new(path: &'a Path, source: &'a str, project: &'a mut Project) -> Self {
        Self {
            path,
            source,
            line_ends: source.match_indices('\n').map(|(end, _)| end).collect(),
            project,
            warnings: Vec::new(),
            output: Output::new(source),
            is_in_link: false,
            formulas: Vec::new(),
            linked: BTreeSet::new(),
        }
    }

    /// Returns the passages and the warnings.
    pub(super) fn run(mut self) -> Result<(Vec<Passage>, Vec<String>), NotesError> {
        let parser = Parser::new_ext(self.source, GITHUB);
        // Every link is rewritten with its URL, so the definitions are not needed, except to end a list before a listing.
        let definitions = parser.reference_definitions().iter().map(|(_, definition)| definition.span.clone());
        self.output.omit(definitions.filter(|span| !may_continue_block(&self.source[span.end..])));
        let events = parse::events(self.source);

        let mut passages = Vec::new();
        let mut passage = Passage::default();
        let mut rest = events.as_slice();
        while let Some((block, after)) = split_element(rest) {
            if let [(Event::Start(Tag::Heading { level, .. }), range), inner @ .., _] = block
                && let (Some((_, first)), Some((_, last))) = (inner.first(), inner.last())
            {
                passages.push(Passage { body: self.output.finish(range.start), ..passage });
                // The position of an escaped character excludes its backslash.
                self.output.copied = first.start - usize::from(self.source[..first.start].ends_with('\\'));
                self.formulas.clear();
                self.convert(inner)?;
                let heading = self.output.finish(last.end);
                passage = Passage {
                    level: Some(*level as usize),
                    title: plain(inner),
                    formulas: take(&mut self.formulas),
                    heading,
                    body: Text::default(),
                };
                self.output.copied = range.end;
            } else {
                self.convert(block)?;
                self.close_fence(block);
            }
            rest = after;
        }
        passages.push(Passage { body: self.output.finish(self.source.len()), ..passage });
        for passage in &mut passages {
            override_definitions(&mut passage.body.markdown);
            self.add_anchor(passage);
        }
        self.warnings.dedup();
        Ok((passages, self.warnings))
    }

    /// Keeps a link to a heading working, although the report changes the heading's number.
    fn add_anchor(&self, passage: &mut Passage) {
        let fragment = heading_fragment(&passage.title);
        if passage.level.is_some() && self.linked.contains(&fragment.to_lowercase()) {
            let anchor = format!("<a id=\"{}\"></a>", &fragment[1..]);
            passage.body.html.insert_str(0, &anchor);
            passage.body.markdown.insert_str(0, &format!("{anchor}\n\n"));
        }
    }

    /// Closes a listing that runs to the end of the file, because it would otherwise contain the rest of the report.
    fn close_fence(&mut self, block: &[Spanned<'a>]) {
        let [(Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(_))), range), ..] = block else { return };
        let listing = &self.source[range.clone()];
        if listing.lines().count() <= plain(block).lines().count() + 1 {
            let fence: String = listing.chars().take_while(|c| listing.starts_with(*c)).collect();
            self.output.replace(range.end..range.end, &fence);
        }
    }

    fn convert(&mut self, mut rest: &[Spanned<'a>]) -> Result<(), NotesError> {
        while let [(event, range), after @ ..] = rest {
            if let Event::Start(tag @ (Tag::Link { .. } | Tag::Image { .. } | Tag::HtmlBlock | Tag::CodeBlock(_))) =
                event
                && let Some((element, after)) = split_element(rest)
            {
                self.element(tag, range.clone(), element)?;
                rest = after;
                continue;
            }
            if let (Event::Start(Tag::Paragraph), [(Event::Start(Tag::Image { dest_url, .. }), _), ..]) = (event, after)
                && let Some((image, [(Event::End(TagEnd::Paragraph), _), after @ ..])) = split_element(after)
                && (Image { source: dest_url.to_string(), alt: plain(image), ..Image::default() }).has_caption()
            {
                self.figure(image)?;
                rest = after;
                continue;
            }
            match event {
                Event::Text(text) => {
                    self.output.push_html(if self.is_in_link { escape_xml(text) } else { with_links(text) });
                    self.output.escape_delimiters(range.clone());
                    if let Some((position, error)) = unrecognized_formula(self.source, range.clone()) {
                        self.warn_about_formula(position, &error);
                    }
                }
                Event::InlineMath(_) | Event::DisplayMath(_) => {
                    self.output.escape_formula(range.clone());
                    let html = self.formula(event, range).html;
                    self.output.push_html(html);
                }
                Event::InlineHtml(html) => {
                    let markdown = self.raw_html(html, range.start, literal)?;
                    self.output.replace(range.clone(), if markdown.is_empty() { EMPTY_COMMENT } else { &markdown });
                }
                Event::Start(Tag::Table(_)) => self.output.events.extend([Event::Html(SCROLL.into()), event.clone()]),
                Event::End(TagEnd::Table) => self.output.events.extend([event.clone(), Event::Html("</div>\n".into())]),
                // The library would number the footnotes of each passage separately.
                Event::FootnoteReference(name) => self.output.push_html(format!("<sup>{}</sup>", escape_xml(name))),
                Event::Start(Tag::FootnoteDefinition(name)) => {
                    self.output.push_html(format!("<div class=\"footnote\"><sup>{}</sup>", escape_xml(name)));
                }
                _ => self.output.events.push(event.clone()),
            }
            rest = after;
        }
        Ok(())
    }

    /// Converts an element that is handled as a whole. `element` includes its start and its end.
    fn element(&mut self, tag: &Tag<'a>, mut range: Range<usize>, element: &[Spanned<'a>]) -> Result<(), NotesError> {
        // The parser's position for `[label][]` omits the empty brackets.
        if let Tag::Link { link_type: LinkType::Collapsed, .. } | Tag::Image { link_type: LinkType::Collapsed, .. } =
            tag
            && self.source[range.end..].starts_with("[]")
        {
            range.end += 2;
        }
        match tag {
            Tag::Link { link_type: LinkType::Autolink | LinkType::Email, dest_url, .. } => {
                if dest_url.contains(':') && !matches!(Target::parse(dest_url), Target::Web(_)) {
                    let text = &self.source[range.clone()];
                    self.output.push_html(escape_xml(text));
                    self.output.replace(range, &literal(text));
                } else {
                    self.output.events.extend(element.iter().map(|(event, _)| event.clone()));
                }
            }
            Tag::Link { dest_url, title, .. } => self.link(dest_url, title, range, &element[1..element.len() - 1])?,
            Tag::Image { dest_url, title, .. } => {
                let image = Image {
                    source: dest_url.to_string(),
                    alt: plain(element),
                    title: title.to_string(),
                    ..Image::default()
                };
                let markdown = match self.image(&image, range.start)? {
                    Some(url) => format!("![{}{}", literal(&image.alt), link_end(&url, title)),
                    None => literal(&image.placeholder()),
                };
                self.output.replace(range, &markdown);
            }
            Tag::HtmlBlock => self.html_block(&plain(element), range)?,
            _ if parse::is_math_listing(tag) => match self.mathml(&plain(element), DisplayMode::Block, range.start) {
                Some(html) => self.output.push_html(html + "\n"),
                None => self.output.events.extend(element.iter().map(|(event, _)| event.clone())),
            },
            _ => self.output.events.extend(element.iter().map(|(event, _)| event.clone())),
        }
        Ok(())
    }

    /// Converts a pair of dollar signs, which stays text unless it encloses a valid formula.
    fn formula(&mut self, event: &Event<'_>, range: &Range<usize>) -> Text {
        let source = formula_source(event).unwrap_or_default();
        let mut text = Text { html: escape_xml(&source), markdown: formula_markdown(&source) };
        let mode = if matches!(event, Event::DisplayMath(_)) { DisplayMode::Block } else { DisplayMode::Inline };
        if let Event::InlineMath(latex) | Event::DisplayMath(latex) = event
            && parse::is_formula(self.source, latex, range)
            && let Some(html) = self.mathml(without_backticks(latex), mode, range.start)
        {
            text.html = html;
            self.formulas.push((source, text.clone()));
        }
        text
    }

    /// Converts an image with a caption that is alone in its paragraph. The Markdown stays on one line, which needs no prefix within a list.
    fn figure(&mut self, image: &[Spanned<'a>]) -> Result<(), NotesError> {
        self.output.push_html("<figure>".to_owned());
        self.convert(image)?;
        let mut alt = Text::default();
        for part @ (event, range) in image {
            let text = if matches!(event, Event::InlineMath(_) | Event::DisplayMath(_)) {
                self.formula(event, range)
            } else {
                let text = plain(slice::from_ref(part));
                Text { html: escape_xml(&text), markdown: literal(&text) }
            };
            alt.html += &text.html;
            alt.markdown += &text.markdown;
        }
        self.output.push_html(format!("<figcaption>{}</figcaption></figure>\n", caption(&alt.html)));
        self.output.replace(self.output.copied..self.output.copied, &format!("<br>{}", caption(&alt.markdown)));
        Ok(())
    }

    fn mathml(&mut self, latex: &str, mode: DisplayMode, position: usize) -> Option<String> {
        typeset(latex, mode).inspect_err(|error| self.warn_about_formula(position, error)).ok()
    }

    fn warn_about_formula(&mut self, position: usize, error: &FormulaError) {
        self.warn(position, &format!("report.html shows the formula as its source: {error}"));
    }

    fn link(&mut self, url: &str, title: &str, range: Range<usize>, text: &[Spanned<'a>]) -> Result<(), NotesError> {
        let (url, class) = match Target::parse(url) {
            Target::Web(url) => (url, ""),
            Target::Fragment(url) => {
                self.linked.insert(url.to_lowercase());
                (url, "")
            }
            Target::File(path, fragment) => (self.project.url(&path) + &fragment, "file"),
            Target::Unsupported => {
                self.warn(range.start, "the link is ignored; use http, https, mailto or a relative path");
                (String::new(), "")
            }
        };
        let attributes = [attribute("href", &url), attribute("title", title), attribute("class", class)];
        self.output.push_html(format!("<a{}>", attributes.concat()));
        self.is_in_link = true;
        self.convert(text)?;
        self.is_in_link = false;
        self.output.push_html("</a>".to_owned());
        let text_end = text.last().map_or(range.start + 1, |(_, last)| last.end);
        self.output.replace(text_end..range.end, &link_end(&url, title));
        Ok(())
    }

    /// Adds an image to the HTML, and returns its URL for the Markdown if it has one.
    fn image(&mut self, image: &Image, position: usize) -> Result<Option<String>, NotesError> {
        let name = excerpt(&image.source);
        let found = match Target::parse(&image.source) {
            Target::Web(url) => {
                self.warn(position, &format!("report.html only links to {name}; to show it, save it in the project"));
                let text = escape_xml(&image.placeholder());
                self.output.push_html(if self.is_in_link {
                    text
                } else {
                    format!("<a{}>{text}</a>", attribute("href", &url))
                });
                return Ok(Some(url));
            }
            Target::File(path, _) => self.project.image(&path),
            _ => Err(io::Error::other("expected a path relative to the project's directory")),
        };
        match found {
            Ok(file) => {
                self.output.push_html(image.tag(&file.data_url));
                Ok(Some(file.url))
            }
            Err(source) if source.kind() == ErrorKind::InvalidData => Err(NotesError::ImageTooLarge {
                path: self.path.to_owned(),
                line: self.line(position),
                image: name,
                source,
            }),
            Err(error) => {
                self.warn(position, &format!("cannot show the image {name}: {error}"));
                self.output.push_html(escape_xml(&image.placeholder()));
                Ok(None)
            }
        }
    }

    /// Writes the block as one line of Markdown, which needs no prefix within a list or a quotation.
    fn html_block(&mut self, html: &str, range: Range<usize>) -> Result<(), NotesError> {
        let first_event = self.output.events.len();
        let figure = tags::lone_image(html).filter(Image::has_caption);
        let caption = figure.map(|image| caption(&escape_xml(&image.alt).replace('\n', " ")));
        self.output.push_html(if caption.is_some() { "<figure>" } else { "<p>" }.to_owned());
        let mut contents = self.raw_html(html, range.start, escape_xml)?.replace('\n', " ");
        if let Some(caption) = caption {
            self.output.push_html(format!("<figcaption>{caption}</figcaption></figure>\n"));
            contents = format!("{}<br>{caption}", contents.trim());
        } else {
            self.output.push_html("</p>\n".to_owned());
        }
        let line = if contents.trim().is_empty() {
            self.output.events.truncate(first_event);
            format!("{EMPTY_COMMENT}\n")
        } else {
            // A block of HTML continues up to a blank line, unless it starts with a comment.
            let is_followed = self.source[range.end..].lines().next().is_some_and(|next| !next.trim().is_empty());
            format!("{}<p>{}</p>\n", if is_followed { EMPTY_COMMENT } else { "" }, contents.trim())
        };
        self.output.replace(range, &line);
        Ok(())
    }

    /// Adds the meaning of raw HTML to the page, and returns its Markdown, in which text is escaped with `escape`.
    fn raw_html(&mut self, html: &str, position: usize, escape: fn(&str) -> String) -> Result<String, NotesError> {
        let mut markdown = String::new();
        for (offset, piece) in tags::pieces(html) {
            match piece {
                Piece::Text(text) => {
                    // Without a closing tag, it may be ordinary text, such as `List<String>`.
                    if text.contains("</") {
                        self.warn(position + offset, "HTML is shown as text; use Markdown instead");
                    }
                    self.output.push_html(escape_xml(&text));
                    markdown += &escape(&text);
                }
                Piece::Image(image) => {
                    let url = self.image(&image, position + offset)?;
                    markdown += &url.map_or_else(|| escape(&image.placeholder()), |url| image.tag(&url));
                }
                Piece::LineBreak => {
                    self.output.push_html("<br>".to_owned());
                    markdown += "<br>";
                }
            }
        }
        Ok(markdown)
    }

    fn line(&self, position: usize) -> usize {
        self.line_ends.partition_point(|end| *end < position) + 1
    }

    fn warn(&mut self, position: usize, problem: &str) {
        self.warnings.push(warning_at(self.path, self.line(position), problem));
    }
}
