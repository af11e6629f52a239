//! Converts the line endings of a stream.

use std::io::{self, Read};

use super::decoder::Decoder;

/// A reader of text in which every line, including the last, ends with `\n`.
pub(super) struct Lines<'a> {
    text: Decoder<'a>,
    /// The last byte of `text` that was read.
    previous: u8,
}

impl<'a> Lines<'a> {
    pub(super) fn new(source: impl Read + 'a, max_bytes: u64) -> Self {
        Self { text: Decoder::new(source, max_bytes), previous: 0 }
    }

    /// Converts `bytes` in place, and returns their new length.
    fn convert(&mut self, bytes: &mut [u8]) -> usize {
        if self.previous != b'\r' && !bytes.contains(&b'\r') {
            self.previous = bytes[bytes.len() - 1];
            return bytes.len();
        }
        let mut length = 0;
        for index in 0..bytes.len() {
            let byte = bytes[index];
            if self.previous != b'\r' || byte != b'\n' {
                bytes[length] = if byte == b'\r' { b'\n' } else { byte };
                length += 1;
            }
            self.previous = byte;
        }
        length
    }
}

impl Read for Lines<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !buffer.is_empty() {
            let mut count = self.text.read(buffer)?;
            if count == 0 && matches!(self.previous, b'\r' | b'\n') {
                break;
            } else if count == 0 {
                buffer[0] = b'\n';
                count = 1;
            }
            let length = self.convert(&mut buffer[..count]);
            if length > 0 {
                return Ok(length);
            }
        }
        Ok(0)
    }
}
