//! Renders the lanes of a counterexample as SVG.

use labctl_text::{escape_xml, wrap};

use super::lanes::{Item, Lanes, Role};
use crate::counterexample::Counterexample;
use crate::operation::Kind;

const MARGIN: usize = 20;
const HEADER_HEIGHT: usize = 50;
const LANE_HEIGHT: usize = 34;
const BAR_HEIGHT: usize = 24;
const LINE_HEIGHT: usize = 20;
const MIN_PLOT_WIDTH: usize = 680;
/// An upper estimate for the 14 px font.
const CHARACTER_WIDTH: usize = 8;
const NOTE_STYLE: &str = r#"font-size="12" fill="dimgray""#;

pub(super) fn render(example: &Counterexample, title: &str) -> String {
    let lanes = Lanes::new(example);
    let left = MARGIN + CHARACTER_WIDTH * lanes.names.iter().map(|name| name.chars().count()).max().unwrap_or(0);
    let right = left + lanes.width.max(MIN_PLOT_WIDTH);
    let (width, axis) = (right + MARGIN, HEADER_HEIGHT + lanes.names.len() * LANE_HEIGHT);

    let mut body = text(MARGIN, 30, r#"font-size="17" font-weight="bold""#, title);
    let mut bars = String::new();
    for (row, lane) in lanes.names.iter().enumerate() {
        let top = HEADER_HEIGHT + row * LANE_HEIGHT;
        body += &text(MARGIN, top + 17, "", lane);
        body += &format!(r#"<path d="M{left} {}H{right}" stroke="whitesmoke"/>"#, top + BAR_HEIGHT / 2);
        for item in lanes.items.iter().filter(|item| item.lane == *lane) {
            body += &guides(item, left, right, top, axis);
            bars += &bar(item, left, top);
        }
    }
    body += &bars;
    body += &format!(r#"<path d="M{left} {axis}H{right}l-8 -4m8 4l-8 4" fill="none" stroke="dimgray"/>"#);

    let (mut height, columns) = (axis + LINE_HEIGHT, (width - 2 * MARGIN) / CHARACTER_WIDTH);
    let steps = (1..).zip(example.steps()).map(|(number, step)| format!("{number}. {step}"));
    let explanation = example.explanation.join(" ");
    let paragraphs = steps.chain([explanation]).map(|paragraph| (paragraph, ""));
    for (paragraph, style) in [(legend(example, &lanes), NOTE_STYLE)].into_iter().chain(paragraphs) {
        for line in wrap(&paragraph, columns) {
            body += &text(MARGIN, height, style, line);
            height += LINE_HEIGHT;
        }
        height += LINE_HEIGHT / 4;
    }
    format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"
 role="img" font-family="sans-serif" font-size="14">
<title>{}</title>
<rect width="100%" height="100%" fill="white"/>
{body}</svg>
"#,
        escape_xml(title)
    )
}

fn legend(example: &Counterexample, lanes: &Lanes) -> String {
    let mut legend = "Time is not to scale. The violating operation is orange.".to_owned();
    if !example.context.neighbours.is_empty() {
        legend += " Grey bars are neighbouring operations on the key.";
    }
    if lanes.items.iter().any(|item| item.is_open) {
        legend += " A dotted tail marks an unknown outcome.";
    }
    if example.context.omitted > 0 {
        legend += &format!(" Operations in this period that are not shown: {}.", example.context.omitted);
    }
    legend
}

/// The colours of a bar and of its label.
fn colours(role: Role) -> (&'static str, &'static str) {
    match role {
        Role::Violation => ("#c45500", "white"),
        Role::Evidence(Kind::Write) => ("#0072b2", "white"),
        Role::Evidence(Kind::Read) => ("#00805d", "white"),
        Role::Neighbour => ("#dddddd", "black"),
        Role::Nemesis => ("#8e4a8b", "white"),
    }
}

/// The lines behind the bars: the instant of a fault, the period of the violation, and the tail of an open operation.
fn guides(item: &Item, left: usize, right: usize, top: usize, axis: usize) -> String {
    let ([start, end], (colour, _)) = (item.span.map(|x| left + x), colours(item.role));
    match item.role {
        Role::Nemesis => format!(r#"<path d="M{start} {top}V{axis}" stroke="{colour}" stroke-dasharray="4"/>"#),
        Role::Violation => {
            format!(r#"<path d="M{start} {HEADER_HEIGHT}H{end}V{axis}H{start}z" fill="{colour}" opacity="0.1"/>"#)
        }
        _ if item.is_open => {
            let (y, colour) = (top + BAR_HEIGHT / 2, if item.role == Role::Neighbour { "gray" } else { colour });
            format!(r#"<path d="M{end} {y}H{right}" stroke="{colour}" stroke-width="2" stroke-dasharray="2 4"/>"#)
        }
        _ => String::new(),
    }
}

fn bar(item: &Item, left: usize, top: usize) -> String {
    let ([start, end], (fill, ink)) = (item.span.map(|x| left + x), colours(item.role));
    format!(
        r#"<g><title>{}</title><rect x="{start}" y="{top}" width="{}" height="{BAR_HEIGHT}" rx="3" fill="{fill}"/>{}</g>"#,
        escape_xml(&item.tooltip),
        end - start,
        text(start + 6, top + 16, &format!(r#"font-size="12" fill="{ink}""#), &item.label)
    )
}

fn text(x: usize, y: usize, attributes: &str, content: &str) -> String {
    format!("<text x=\"{x}\" y=\"{y}\" {attributes}>{}</text>\n", escape_xml(content))
}
