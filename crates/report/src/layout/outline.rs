//! Turns the rendered prose templates into the sections of a [`Document`].
//!
//! The prose is written once for both output formats, in a subset of Markdown: `## Section [id]`, `### Subsection`,
//! paragraphs, `- ` lists and `|` tables. `## Appendix: Title` starts an appendix. A line such as `:: figure latency` is
//! a directive that inserts generated content.

use tera::{Error, TeraResult};

use crate::layout::document::{Block, Document, Figure, Maps, Section, Table};

/// Appends the sections in `prose` to `document`. `expand` returns the blocks for a directive.
pub(crate) fn assemble(
    document: &mut Document,
    prose: &str,
    mut expand: impl FnMut(&str) -> TeraResult<Vec<Block>>,
) -> TeraResult<()> {
    let prose = format!("\n{prose}");
    let mut parts = prose.split("\n## ");
    if let Some(stray) = parts.next().and_then(|preamble| preamble.trim().lines().next()) {
        return Err(Error::message(format!(
            "outline.md must start with a `## Heading`, but starts with `{stray:.60}`"
        )));
    }
    for (index, part) in parts.enumerate() {
        let (heading, body) = part.split_once('\n').unwrap_or((part, ""));
        let (title, id) = match heading.trim().strip_suffix(']').and_then(|heading| heading.rsplit_once(" [")) {
            Some((title, id)) => (title, id.to_owned()),
            None => (heading.trim(), format!("section-{}", index + 1)),
        };
        let blocks = parse_blocks(body, &mut expand)?;
        if blocks.is_empty() {
            continue;
        }
        if let Some(title) = title.strip_prefix("Appendix: ") {
            let letter = ('A'..='Z').nth(document.appendices.len()).unwrap_or('Z');
            document.appendices.push(Section { id, heading: format!("Appendix {letter}. {title}"), blocks });
        } else {
            document.sections.push(Section {
                id,
                heading: format!("{}. {title}", document.sections.len() + 1),
                blocks,
            });
        }
    }
    Ok(())
}

/// Returns the items of a `- ` list, each on one line.
pub(crate) fn list_items(list: &str) -> Vec<String> {
    format!("\n{list}").split("\n- ").map(one_line).filter(|item| !item.is_empty()).collect()
}

pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn parse_blocks(body: &str, expand: &mut impl FnMut(&str) -> TeraResult<Vec<Block>>) -> TeraResult<Vec<Block>> {
    let mut blocks = Vec::new();
    // Whether the next line may continue the last block.
    let mut is_open = false;
    for line in body.lines().map(str::trim) {
        match line.strip_prefix(":: ") {
            Some(directive) => blocks.extend(expand(directive)?),
            None if line.is_empty() => {}
            None => add_line(&mut blocks, line, is_open)?,
        }
        is_open = !line.is_empty() && !line.starts_with(":: ");
    }
    Ok(blocks)
}

fn add_line(blocks: &mut Vec<Block>, line: &str, is_open: bool) -> TeraResult<()> {
    if let Some(text) = line.strip_prefix("### ") {
        blocks.push(Block::Heading { id: None, text: text.to_owned() });
    } else if let Some(item) = line.strip_prefix("- ") {
        match blocks.last_mut() {
            Some(Block::List { items }) => items.push(item.to_owned()),
            _ => blocks.push(Block::List { items: vec![item.to_owned()] }),
        }
    } else if line.starts_with('|') {
        let cells = split_row(line);
        match blocks.last_mut() {
            Some(Block::Table(table)) if is_open => add_row(table, cells)?,
            _ => blocks.push(Block::Table(Table::new("").text(&cells))),
        }
    } else {
        let open_text = match blocks.last_mut() {
            Some(Block::Paragraph { text }) if is_open => Some(text),
            Some(Block::List { items }) if is_open => items.last_mut(),
            _ => None,
        };
        match open_text {
            Some(text) => text.extend([" ", line]),
            None => blocks.push(Block::paragraph(line)),
        }
    }
    Ok(())
}

/// Splits a table row into cells. `\|` is a pipe within a cell.
fn split_row(line: &str) -> Vec<String> {
    // A line contains no line break, so one can stand for an escaped pipe.
    let line = line.replace("\\|", "\n");
    line.trim_matches('|').split('|').map(|cell| cell.trim().replace('\n', "|")).collect()
}

fn add_row(table: &mut Table, cells: Vec<String>) -> TeraResult<()> {
    if cells.len() != table.columns.len() {
        let (row, expected) = (cells.join(" | "), table.columns.len());
        return Err(Error::message(format!("the table row `{row:.60}` must have {expected} cells, like its header")));
    }
    let is_delimiter = cells.iter().all(|cell| cell.contains('-') && cell.trim_matches(['-', ':']).is_empty());
    if is_delimiter {
        table.columns.iter_mut().zip(cells).for_each(|(column, cell)| column.numeric = cell.ends_with(':'));
    } else {
        table.rows.push(cells);
    }
    Ok(())
}

/// Numbers the figures in the order of the `pages`. A paragraph may stand for text with further figures, so `in_paragraph`
/// receives each paragraph, and advances the latest number in use.
pub(crate) fn number_figures(pages: [&mut Document; 2], mut in_paragraph: impl FnMut(&str, &mut usize)) {
    let mut last = 0;
    for block in pages.into_iter().flat_map(|page| &mut page.sections).flat_map(|section| &mut section.blocks) {
        match block {
            Block::Figure(Figure { legend, .. }) | Block::Maps(Maps { legend, .. }) => {
                last += 1;
                legend.caption = format!("Figure {last}. {}", legend.caption);
            }
            Block::Paragraph { text } => in_paragraph(text, &mut last),
            _ => {}
        }
    }
}
