//! Splits the text of an `experiments.toml` by experiment, keeping the comments that a TOML parser discards.

use crate::model::ExperimentName;

/// The text from one `[experiment.NAME]` header to the next, starting with the comment above the header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section<'t> {
    pub name: ExperimentName,
    pub text: &'t str,
}

impl<'t> Section<'t> {
    /// The first line of the comment above the header.
    pub fn purpose(&self) -> Option<&'t str> {
        let comment = self.text.lines().map_while(|line| line.trim_start().strip_prefix('#'));
        comment.map(str::trim).find(|line| line.contains(char::is_alphanumeric))
    }
}

/// The sections of `text`, in order. An experiment that is defined only by subtables or dotted keys has no section.
pub fn sections(text: &str) -> Vec<Section<'_>> {
    let mut starts = Vec::new();
    let (mut offset, mut comment_start) = (0, 0);
    for line in text.split_inclusive('\n') {
        offset += line.len();
        starts.extend(header_name(line).map(|name| (name, comment_start)));
        if !line.trim_start().starts_with('#') {
            comment_start = offset;
        }
    }
    let ends = starts.iter().skip(1).map(|(_, start)| *start).chain([text.len()]);
    let bounds = starts.iter().zip(ends);
    bounds.map(|((name, start), end)| Section { name: name.clone(), text: text[*start..end].trim_end() }).collect()
}

fn header_name(line: &str) -> Option<ExperimentName> {
    line.trim_start().strip_prefix("[experiment.")?.split_once(']')?.0.parse().ok()
}
