//! Converts bytes to text. Text is UTF-8, unless a byte order mark says that it is UTF-16.

use std::borrow::Cow;
use std::io::{self, Cursor, Read};
use std::path::Path;

use encoding_rs::{DecoderResult, UTF_8};

use super::file::{MIB, read_file, too_large};

const CHUNK_BYTES: usize = 64 * 1024;

/// The place at which a file stops being text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {}", Self::MESSAGE)]
pub struct NotText {
    pub line: usize,
    /// The byte offset in the result of [`decode_lossy`].
    pub offset: usize,
}

impl NotText {
    pub(crate) const MESSAGE: &str = "the file is not UTF-8 text; save it as UTF-8";
    /// The message for a file that may come from a spreadsheet.
    pub const TABLE_MESSAGE: &str = "the file is not UTF-8 text; save it as UTF-8 (\"CSV UTF-8\" in Excel)";

    /// The error at the end of the text that could be decoded.
    pub(super) fn after(text: &str) -> Self {
        Self { line: 1 + with_line_feeds(text).matches('\n').count(), offset: text.len() }
    }
}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decodes the content of a file whose text matters.
///
/// # Errors
/// If the content has an invalid byte or a zero character.
pub fn decode(content: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, _, is_malformed) = UTF_8.decode(content);
    let invalid = if is_malformed { text.find(['\0', char::REPLACEMENT_CHARACTER]) } else { text.find('\0') };
    match invalid {
        Some(offset) => Err(NotText::after(&text[..offset])),
        None => Ok(text),
    }
}

/// Decodes content that is only searched. Each invalid sequence becomes U+FFFD.
pub fn decode_lossy(content: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(content).0
}

/// Converts the line endings `\r\n` and `\r` to `\n`.
pub fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

/// Reads a text file of at most `max_bytes`, with `\n` line endings.
///
/// # Errors
/// If the file is unreadable, too large or not text.
pub fn read_text(file: &Path, max_bytes: u64) -> io::Result<String> {
    Ok(with_line_feeds(&decode(&read_file(file, max_bytes)?)?))
}

/// The text of a file that is only searched, or an empty string if it is not a readable, regular file of at most 1 MiB.
pub fn text_of(file: &Path) -> String {
    if file.is_file() {
        with_line_feeds(&decode_lossy(&read_file(file, MIB).unwrap_or_default()))
    } else {
        String::new()
    }
}

/// The error of a [`Decoder`], which follows all valid text. The caller therefore knows the line.
#[derive(Debug, thiserror::Error)]
#[error("{}", NotText::TABLE_MESSAGE)]
struct InvalidByte;

pub(super) fn is_invalid_byte(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|cause| cause.is::<InvalidByte>())
}

/// A reader that yields UTF-8. Unlike `encoding_rs_io`, it fails at invalid UTF-16 instead of replacing it.
pub(crate) struct Decoder<'a> {
    source: Box<dyn Read + 'a>,
    max_bytes: u64,
    bytes_read: u64,
    decoder: encoding_rs::Decoder,
    decoded: Cursor<String>,
    is_finished: bool,
    is_malformed: bool,
}

impl<'a> Decoder<'a> {
    pub(crate) fn new(source: impl Read + 'a, max_bytes: u64) -> Self {
        Self {
            source: Box::new(source),
            max_bytes,
            bytes_read: 0,
            decoder: UTF_8.new_decoder(),
            decoded: Cursor::default(),
            is_finished: false,
            is_malformed: false,
        }
    }

    fn next_chunk(&mut self) -> io::Result<String> {
        let mut bytes = Vec::with_capacity(CHUNK_BYTES);
        self.bytes_read += self.source.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut bytes)? as u64;
        if self.bytes_read > self.max_bytes {
            return Err(too_large(self.max_bytes));
        }
        let is_last = bytes.len() < CHUNK_BYTES;
        // Two bytes of UTF-16 need at most three in UTF-8.
        let mut text = String::with_capacity(2 * CHUNK_BYTES);
        let (result, _) = self.decoder.decode_to_string_without_replacement(&bytes, &mut text, is_last);
        self.is_malformed = result != DecoderResult::InputEmpty;
        self.is_finished = is_last || self.is_malformed;
        Ok(text)
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.is_finished && self.decoded.position() == self.decoded.get_ref().len() as u64 {
            self.decoded = Cursor::new(self.next_chunk()?);
        }
        match self.decoded.read(buffer)? {
            0 if self.is_malformed => Err(io::Error::new(io::ErrorKind::InvalidData, InvalidByte)),
            count => Ok(count),
        }
    }
}
