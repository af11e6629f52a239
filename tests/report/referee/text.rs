//! Takes a report's Markdown apart.

/// The text of the section with this title.
pub(crate) fn section<'a>(markdown: &'a str, title: &str) -> &'a str {
    let (_, rest) = markdown.split_once(&format!(". {title}\n")).unwrap_or_else(|| panic!("no section {title}"));
    rest.split("\n## ").next().unwrap()
}

/// A row of a table, whose cells are found by the beginning of their column's heading.
#[derive(Debug)]
pub(super) struct Row<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Row<'a> {
    pub(super) fn get(&self, heading: &str) -> Option<&'a str> {
        self.0.iter().find(|(name, _)| name.starts_with(heading)).map(|(_, cell)| *cell)
    }

    pub(super) fn cell(&self, heading: &str) -> &'a str {
        self.get(heading).unwrap_or_else(|| panic!("no column `{heading}` in {self:?}"))
    }
}

/// The rows of a section's first table.
pub(super) fn table(section: &str) -> Vec<Row<'_>> {
    let lines = section.lines().skip_while(|line| !line.starts_with("| ")).take_while(|line| line.starts_with("| "));
    let mut lines = lines.map(|line| line.trim_matches('|').split(" | ").map(str::trim));
    let headings: Vec<&str> = lines.next().into_iter().flatten().collect();
    lines.skip(1).map(|cells| Row(headings.iter().copied().zip(cells).collect())).collect()
}

/// The sentences of the paragraphs and lists, without their full stops.
pub(super) fn sentences(text: &str) -> Vec<&str> {
    let prose = text.lines().filter(|line| !line.is_empty() && !line.starts_with(['|', '!', '*']));
    prose.flat_map(|line| line.trim_start_matches("- ").trim_end_matches('.').split(". ")).collect()
}

/// Matches a whole sentence against a pattern, and returns the text in place of each `{}`.
pub(super) fn fields<'a, const N: usize>(sentence: &'a str, pattern: &str) -> Option<[&'a str; N]> {
    let literals: Vec<&str> = pattern.split("{}").collect();
    assert_eq!(literals.len(), N + 1, "{pattern}");
    let mut rest = sentence.strip_circumfix(literals[0], literals[N])?;
    let mut found = Vec::new();
    for literal in &literals[1..N] {
        let (field, after) = rest.split_once(literal)?;
        found.push(field);
        rest = after;
    }
    found.push(rest);
    found.try_into().ok()
}

/// Finds the sentence of a text that matches a pattern.
pub(super) fn find<'a, const N: usize>(text: &'a str, pattern: &str) -> Option<[&'a str; N]> {
    sentences(text).into_iter().find_map(|sentence| fields(sentence, pattern))
}

/// The integers in a text, such as `[1, 1200, 3]` for `1 of 1,200 at W = 3`.
pub(super) fn integers(text: &str) -> Vec<usize> {
    let text = text.replace(',', "");
    text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok()).collect()
}

/// Whether `value` rounds to the printed number.
pub(super) fn rounds_to(value: f64, printed: &str) -> bool {
    let decimals = printed.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let number: f64 = printed.replace(',', "").parse().unwrap_or_else(|_| panic!("`{printed}` is not a number"));
    (number - value).abs() <= 0.5 / 10_f64.powi(decimals as i32) + 1e-6
}

#[track_caller]
pub(super) fn assert_number(printed: &str, value: f64, sentence: &str) {
    assert!(rounds_to(value, printed), "{printed} should be {value} in: {sentence}");
}
