//! Lays out a [`Document`] as HTML or Markdown.

use serde::Serialize;
use tera::{Context, TeraResult};

use crate::charts;
use crate::layout::document::{Document, Link};
use crate::layout::templates::{HTML, MARKDOWN, Templates};

/// The variables available to a layout template.
#[derive(Serialize)]
struct LayoutInput<'a> {
    document: &'a Document,
    /// A link to the report's other page, if it has one.
    other_page: Option<Link>,
    /// CSS colour declarations for the light and dark themes.
    light: String,
    dark: String,
    style: &'a str,
}

/// Renders a self-contained HTML page with the built-in layout.
pub fn html(document: &Document) -> TeraResult<String> {
    render(&Templates::default(), HTML, document, None, "")
}

/// Renders Markdown with the built-in layout. Figures refer to PNG files in the same directory.
pub fn markdown(document: &Document) -> TeraResult<String> {
    render(&Templates::default(), MARKDOWN, document, None, "")
}

/// `base_style` precedes the templates' style sheet.
pub(crate) fn render(
    templates: &Templates,
    layout: &str,
    document: &Document,
    other_page: Option<Link>,
    base_style: &str,
) -> TeraResult<String> {
    let (light, dark) = charts::variables();
    let input = LayoutInput { document, other_page, light, dark, style: &[base_style, templates.style()].concat() };
    templates.layout(layout)?.render(layout, &Context::from_serialize(&input)?)
}
