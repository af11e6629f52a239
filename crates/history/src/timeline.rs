//! Draws a counterexample as a timeline with one bar per operation.

use crate::counterexample::Counterexample;
use crate::error::{name, quoted};
use crate::operation::{Kind, Operation, Outcome};

const MARGIN: usize = 20;
const HEADER_HEIGHT: usize = 50;
const ROW_HEIGHT: usize = 44;
const LINE_HEIGHT: usize = 20;
const PLOT_WIDTH: usize = 520;
/// An upper estimate for the 14 px font.
const CHARACTER_WIDTH: usize = 8;

/// The layout of a counterexample. Distinct timestamps are evenly spaced, because only their order matters and a
/// decisive gap may be one microsecond in a history of minutes.
#[derive(Debug, Clone)]
pub struct Timeline {
    pub bars: Vec<Bar>,
    explanation: String,
}

/// One operation on a [`Timeline`].
#[derive(Debug, Clone)]
pub struct Bar {
    pub label: String,
    /// The start and end times in words.
    pub period: String,
    /// The horizontal extent, within 0 to 1.
    pub span: (f64, f64),
    pub kind: Kind,
    pub is_violation: bool,
}

impl Timeline {
    pub fn new(example: &Counterexample) -> Self {
        // A start sorts before an end with the same timestamp, so that concurrent operations visibly overlap.
        let events = |operation: &Operation<String>| [(operation.start, 0), (operation.end.unwrap_or(i64::MAX), 1)];
        let mut order: Vec<_> = example.operations.iter().flat_map(events).collect();
        order.sort_unstable();
        order.dedup();
        let position = |event| order.partition_point(|other| *other < event) as f64 / (order.len() - 1) as f64;
        let bar = |(number, operation): (usize, &Operation<String>)| Bar {
            label: format!("{number}. session {}: {}", name(&operation.session), action(operation)),
            period: example.period(operation),
            span: events(operation).map(position).into(),
            kind: operation.op,
            is_violation: number == example.violating_operation,
        };
        let explanation = format!("Key {}: {}", name(&example.key), example.explanation.join(" "));
        Self { bars: (1..).zip(&example.operations).map(bar).collect(), explanation }
    }

    /// Renders a standalone SVG image that includes the explanation.
    pub fn to_svg(&self, title: &str) -> String {
        let longest = self.bars.iter().flat_map(|bar| [bar.label.len(), bar.period.len()]).max().unwrap_or(0);
        let left = 2 * MARGIN + longest * CHARACTER_WIDTH;
        let (width, axis) = (left + PLOT_WIDTH + MARGIN, HEADER_HEIGHT + self.bars.len() * ROW_HEIGHT);
        let mut body = text(MARGIN, 30, r#"font-size="17" font-weight="bold""#, title);
        for (row, bar) in self.bars.iter().enumerate() {
            body += &bar.to_svg(left, HEADER_HEIGHT + row * ROW_HEIGHT, axis);
        }
        body += &format!(r#"<path d="M{left} {axis}h{PLOT_WIDTH}l-8 -4m8 4l-8 4" fill="none" stroke="dimgray"/>"#);
        body += &text(left, axis + LINE_HEIGHT, r#"font-size="12" fill="dimgray""#, "Time (not to scale)");
        let mut height = axis + 2 * LINE_HEIGHT + MARGIN / 2;
        for line in wrap(&self.explanation, (width - 2 * MARGIN) / CHARACTER_WIDTH) {
            body += &text(MARGIN, height, "", &line);
            height += LINE_HEIGHT;
        }
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"
 role="img" font-family="sans-serif" font-size="14">
<title>{}</title>
<rect width="100%" height="100%" fill="white"/>
{body}</svg>
"#,
            escape(title)
        )
    }
}

impl Bar {
    fn to_svg(&self, left: usize, top: usize, axis: usize) -> String {
        let [start, end] = [self.span.0, self.span.1].map(|share| left + (share * PLOT_WIDTH as f64) as usize);
        let (colour, style) = match self.kind {
            _ if self.is_violation => ("#d55e00", r#"font-weight="bold""#),
            Kind::Write => ("#0072b2", ""),
            Kind::Read => ("#009e73", ""),
        };
        [
            text(MARGIN, top + 12, style, &self.label),
            text(MARGIN, top + 28, r#"font-size="12" fill="dimgray""#, &self.period),
            format!(r#"<path d="M{end} {top}V{axis}" stroke="silver" stroke-dasharray="3"/>"#),
            format!(r#"<rect x="{start}" y="{top}" width="{}" height="24" rx="3" fill="{colour}"/>"#, end - start),
        ]
        .concat()
    }
}

fn action(operation: &Operation<String>) -> String {
    let verb = match (operation.op, operation.outcome) {
        (Kind::Read, _) => "read",
        (Kind::Write, Outcome::Fail) => "failed write",
        (Kind::Write, _) => "write",
    };
    format!("{verb} {}", operation.value.as_deref().map_or_else(|| "(absent)".to_owned(), quoted))
}

fn text(x: usize, y: usize, attributes: &str, content: &str) -> String {
    format!("<text x=\"{x}\" y=\"{y}\" {attributes}>{}</text>\n", escape(content))
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_inclusive(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() <= width => line.push_str(word),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}
