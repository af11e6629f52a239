//! The generated figures, tables and paragraphs of each topic, which the prose templates place with directives.

use labctl_metrics::ExperimentAnalysis;
use labctl_text::list_of_choices;
use tera::{Error, TeraResult};

use crate::ReportError;
use crate::layout::document::Block;
use crate::layout::figures::Figures;
use crate::topics::TOPICS;
use crate::topics::topic::{Chapter, Inputs, Topic};

/// The blocks that have not been placed yet. Each block is placed at most once, so an appendix receives whatever the
/// main sections did not use.
pub(crate) struct Exhibits(Vec<(&'static Topic, Vec<Block>)>);

impl Exhibits {
    pub(crate) fn new(
        analysis: &ExperimentAnalysis,
        inputs: Inputs<'_>,
        figures: &mut Figures,
    ) -> Result<Self, ReportError> {
        let mut exhibits = Vec::new();
        for topic in TOPICS {
            exhibits.push((topic, topic.render(analysis, inputs, figures)?));
        }
        Ok(Self(exhibits))
    }

    /// Removes and returns the blocks that a directive selects. A topic that does not apply to the experiment has none.
    pub(crate) fn take(&mut self, directive: &str) -> TeraResult<Vec<Block>> {
        let (kind, name) = directive.split_once(' ').map_or((directive, ""), |(kind, name)| (kind, name.trim()));
        let (is_selected, limit): (fn(&Block) -> bool, usize) = match kind {
            "figure" => (Block::is_picture, 1),
            "table" => (|block| matches!(block, Block::Table(_)), 1),
            "text" => (|block| matches!(block, Block::Paragraph { .. }), usize::MAX),
            "all" => (|_| true, usize::MAX),
            "command" => return Ok(take_through_listing(self.blocks_of(name, directive)?)),
            "rest" => {
                let Some((_, chapter)) = Chapter::NAMED.iter().find(|(known, _)| *known == name) else {
                    return Err(invalid_directive(directive, &list_of_choices(Chapter::NAMED.map(|(name, _)| name))));
                };
                return Ok(self.take_chapter(*chapter));
            }
            _ => {
                let expected = "figure, table, text, command, all or rest, followed by a name";
                return Err(invalid_directive(directive, expected));
            }
        };
        Ok(self.blocks_of(name, directive)?.extract_if(.., |block| is_selected(block)).take(limit).collect())
    }

    fn blocks_of(&mut self, name: &str, directive: &str) -> TeraResult<&mut Vec<Block>> {
        match self.0.iter_mut().find(|(topic, _)| topic.id == name) {
            Some((_, blocks)) => Ok(blocks),
            None => Err(invalid_directive(directive, &list_of_choices(TOPICS.iter().map(|topic| topic.id)))),
        }
    }

    fn take_chapter(&mut self, chapter: Chapter) -> Vec<Block> {
        let mut taken = Vec::new();
        for (topic, blocks) in
            self.0.iter_mut().filter(|(topic, blocks)| topic.chapter == chapter && !blocks.is_empty())
        {
            taken.push(Block::Heading { id: Some(topic.id), text: topic.heading.to_owned() });
            taken.append(blocks);
        }
        taken
    }
}

fn invalid_directive(directive: &str, expected: &str) -> Error {
    Error::message(format!("invalid directive `:: {directive:.60}`: expected {expected}"))
}

/// Removes the first code listing and the blocks that introduce it.
fn take_through_listing(blocks: &mut Vec<Block>) -> Vec<Block> {
    let end = blocks.iter().position(|block| matches!(block, Block::Code { .. })).map_or(0, |index| index + 1);
    blocks.drain(..end).collect()
}
