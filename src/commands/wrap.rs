//! Wraps prose for the terminal.

/// The maximum width of the output of `compare` and `explore`.
pub(super) const WIDTH: u16 = 120;

/// Breaks each line that exceeds [`WIDTH`] at spaces. A single longer word, such as a path, stays intact.
pub(super) fn wrap(text: &str) -> String {
    let mut lines = Vec::new();
    for mut line in text.lines() {
        while let Some((limit, _)) = line.char_indices().nth(WIDTH.into())
            && let Some(space) = line[..limit].rfind(' ').or_else(|| line.find(' '))
        {
            lines.push(&line[..space]);
            line = &line[space + 1..];
        }
        lines.push(line);
    }
    lines.join("\n")
}
