//! Converts a stream of text to UTF-8 with `\n` line endings.

use std::io::{self, Cursor, Read};
use std::path::Path;

use super::file::{MIB, read_file, too_large};

const CHUNK_BYTES: u64 = 64 * 1024;

/// The characters at 0x80 to 0x9f. All other bytes of Windows-1252 equal their code points.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    /// Bytes that are not valid UTF-8 are read as Windows-1252, which Excel writes by default.
    Utf8,
    Utf16(fn([u8; 2]) -> u16),
}

impl Encoding {
    /// Without a byte-order mark, UTF-16 is recognized by the zero byte in its first character.
    pub(crate) fn detect(start: &[u8]) -> Self {
        match start {
            [0xff, 0xfe, ..] | [1..=255, 0, ..] => Self::Utf16(u16::from_le_bytes),
            [0xfe, 0xff, ..] | [0, 1..=255, ..] => Self::Utf16(u16::from_be_bytes),
            _ => Self::Utf8,
        }
    }

    /// The length of `bytes` without a final character that may continue in the next chunk.
    fn complete_len(self, bytes: &[u8]) -> usize {
        let incomplete = match (self, bytes) {
            (Self::Utf8, _) => bytes.iter().rev().take(3).position(|byte| *byte >= 0xc0).map_or(0, |index| index + 1),
            (Self::Utf16(unit), [.., a, b]) if (0xd800..0xdc00).contains(&unit([*a, *b])) => 2,
            (Self::Utf16(_), _) => 0,
        };
        bytes.len() - incomplete
    }

    fn decode(self, bytes: &[u8]) -> String {
        if let Self::Utf16(unit) = self {
            return String::from_utf16_lossy(&bytes.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>());
        }
        let mut text = String::with_capacity(bytes.len());
        for chunk in bytes.utf8_chunks() {
            text.push_str(chunk.valid());
            text.extend(chunk.invalid().iter().map(|byte| {
                WINDOWS_1252.chars().nth(usize::from(byte.wrapping_sub(0x80))).unwrap_or(char::from(*byte))
            }));
        }
        text
    }
}

/// Decodes UTF-8, UTF-16 or Windows-1252 in the same way as a [`Table`](super::Table).
pub fn decode_text(content: &[u8]) -> String {
    // Reading from memory without a size limit cannot fail.
    io::read_to_string(Decoder::new(content, u64::MAX)).unwrap_or_default()
}

/// A warning if the `content` of `file` is read as Windows-1252, which may be the wrong code page.
#[doc(hidden)]
pub fn encoding_warning(file: &Path, content: &[u8]) -> Option<String> {
    if matches!(Encoding::detect(content), Encoding::Utf16(_)) {
        return None;
    }
    let line = 1 + content.split(|byte| *byte == b'\n').position(|line| str::from_utf8(line).is_err())?;
    Some(format!("{}:{line}: read as Windows-1252, which may garble letters; save the file as UTF-8", file.display()))
}

/// A file's text, or an empty string if it is not a readable, regular file of at most 1 MiB.
#[doc(hidden)]
pub fn text_of(file: &Path) -> String {
    if file.is_file() { decode_text(&read_file(file, MIB).unwrap_or_default()) } else { String::new() }
}

/// Whether a small file is UTF-16 text, which other programs may not read.
pub fn is_utf16(file: &Path) -> bool {
    file.is_file() && matches!(Encoding::detect(&read_file(file, MIB).unwrap_or_default()), Encoding::Utf16(_))
}

/// A reader that yields UTF-8 without a byte-order mark. Every line, including the last, ends with `\n`.
pub(super) struct Decoder<'a> {
    source: Box<dyn Read + 'a>,
    max_bytes: u64,
    bytes_read: u64,
    encoding: Option<Encoding>,
    undecoded: Vec<u8>,
    decoded: Cursor<String>,
    after_carriage_return: bool,
    finished: bool,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(source: impl Read + 'a, max_bytes: u64) -> Self {
        Self {
            source: Box::new(source),
            max_bytes,
            bytes_read: 0,
            encoding: None,
            undecoded: Vec::new(),
            decoded: Cursor::default(),
            after_carriage_return: false,
            finished: false,
        }
    }

    fn next_chunk(&mut self) -> io::Result<String> {
        let count = self.source.by_ref().take(CHUNK_BYTES).read_to_end(&mut self.undecoded)? as u64;
        self.bytes_read += count;
        if self.bytes_read > self.max_bytes {
            return Err(too_large(self.max_bytes));
        }
        self.finished = count < CHUNK_BYTES;

        let is_first = self.encoding.is_none();
        let encoding = *self.encoding.get_or_insert_with(|| Encoding::detect(&self.undecoded));
        let end = if self.finished { self.undecoded.len() } else { encoding.complete_len(&self.undecoded) };
        let mut text = encoding.decode(self.undecoded.drain(..end).as_slice());

        if (is_first && text.starts_with('\u{feff}')) || (self.after_carriage_return && text.starts_with('\n')) {
            text.remove(0);
        }
        self.after_carriage_return = text.ends_with('\r');
        if text.contains('\r') {
            text = text.replace("\r\n", "\n").replace('\r', "\n");
        }
        if self.finished && !text.ends_with('\n') {
            text.push('\n');
        }
        Ok(text)
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.finished && self.decoded.position() == self.decoded.get_ref().len() as u64 {
            self.decoded = Cursor::new(self.next_chunk()?);
        }
        self.decoded.read(buffer)
    }
}
