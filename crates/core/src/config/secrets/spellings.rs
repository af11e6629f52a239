//! Finds a credential in a text, however the program that quoted it has escaped its characters.
//!
//! Programs disagree on which characters to escape, and a log may escape a text twice. Each character is therefore
//! matched separately, and backslashes are ignored: `/` also matches `\/`, `\\\/`, `%2F` and `\u002f`.

/// Three levels of escaping put seven backslashes before a quote.
const MAX_BACKSLASHES: usize = 8;
/// Ends a text that was truncated for a message, possibly in the middle of a credential.
const ELLIPSIS: &[u8] = b"...";
/// The number of characters by which the start of a truncated credential is recognized.
const MIN_TRUNCATED_CHARS: usize = 4;

/// The spellings of each character of one credential, without their backslashes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Spellings(Vec<Vec<Vec<u8>>>);

impl Spellings {
    pub(super) fn of(credential: &str) -> Self {
        Self(credential.chars().map(spellings).collect())
    }

    /// The bytes with which an occurrence can start.
    pub(super) fn first_bytes(&self) -> impl Iterator<Item = u8> {
        let firsts = self.0.iter().take(1).flatten().map(|spelling| spelling.first().copied());
        // An empty spelling is a backslash, after which any byte may follow.
        firsts.flat_map(|first| first.map_or(0..=u8::MAX, |byte| byte..=byte)).chain(*b"\\UX")
    }

    /// The length of the credential, or of its truncated start, if `text` begins with it.
    pub(super) fn length_at(&self, text: &[u8]) -> Option<usize> {
        // Most positions of a long log fail this test, which needs no allocation.
        if self.0.first()?.iter().all(|spelling| matched(text, 0, spelling).is_err()) {
            return None;
        }
        let mut ends = vec![0];
        let mut truncated = None;
        for (count, spellings) in self.0.iter().enumerate() {
            for start in std::mem::take(&mut ends) {
                for spelling in spellings {
                    match matched(text, start, spelling) {
                        Ok(end) if !ends.contains(&end) => ends.push(end),
                        Err(end) if count >= MIN_TRUNCATED_CHARS && text[end..].starts_with(ELLIPSIS) => {
                            truncated = truncated.max(Some(end));
                        }
                        _ => {}
                    }
                }
            }
            if ends.is_empty() {
                return truncated;
            }
        }
        ends.into_iter().chain(truncated).max().filter(|length| *length > 0)
    }
}

/// The end of `spelling` if it occurs at `position`, or else the position of the first difference.
fn matched(text: &[u8], mut position: usize, spelling: &[u8]) -> Result<usize, usize> {
    // Hexadecimal digits occur in either case.
    let is_escape = spelling.len() > 1;
    for expected in spelling {
        position += text[position..].iter().take(MAX_BACKSLASHES).take_while(|byte| **byte == b'\\').count();
        match text.get(position) {
            Some(byte) if byte == expected || is_escape && byte.eq_ignore_ascii_case(expected) => position += 1,
            _ => return Err(position),
        }
    }
    Ok(position)
}

fn spellings(c: char) -> Vec<Vec<u8>> {
    let plain = c.to_string();
    if c.is_ascii_alphanumeric() {
        return vec![plain.into_bytes()];
    }
    let code = u32::from(c);
    let mut all: Vec<String> = vec![
        plain.replace('\\', ""),
        // JSON, Python and Rust.
        c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("u{unit:04x}")).collect(),
        format!("x{code:02x}"),
        format!("u{{{code:x}}}"),
        // A URL, encoded once or twice.
        plain.bytes().map(|byte| format!("%{byte:02x}")).collect(),
        plain.bytes().map(|byte| format!("%25{byte:02x}")).collect(),
        // The bytes of a shell's `$'...'`.
        plain.bytes().map(|byte| format!("x{byte:02x}")).collect(),
        plain.bytes().map(|byte| format!("{byte:03o}")).collect(),
        // Many servers decode headers as Latin-1.
        plain.bytes().map(char::from).collect(),
        plain.bytes().map(|byte| format!("u{byte:04x}")).collect(),
        // An HTML error page.
        format!("&#{code};"),
        format!("&#x{code:x};"),
    ];
    let special: &[&str] = match c {
        ' ' => &["+"],
        '\'' => &["'''", "'\"'\"'", "&apos;"],
        '"' => &["&quot;"],
        '&' => &["&amp;"],
        '<' => &["&lt;"],
        '>' => &["&gt;"],
        '\n' => &["n", " "],
        '\r' => &["r", " "],
        '\t' => &["t", " "],
        _ => &[],
    };
    all.extend(special.iter().map(|spelling| (*spelling).to_owned()));
    all.into_iter().map(String::into_bytes).collect()
}
