//! Reads an adapter's output with bounded memory: responses from standard output, and the tail of standard error.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _};

use labctl_core::model::ignore_poison;

/// Why a line could not be read.
#[derive(Debug)]
pub(super) enum LineError {
    /// The stream ended. Contains any unterminated last line.
    Ended(Vec<u8>),
    /// The line exceeded the limit. Contains its beginning.
    TooLong(Vec<u8>),
    Unreadable(io::Error),
}

/// How many bytes of an overlong line to keep for the error message.
const LINE_PREFIX_BYTES: usize = 1024;

/// Reads one line without its newline. `limit` is called repeatedly because it may change during the read.
pub(super) async fn next_line(
    stream: &mut (impl AsyncBufRead + Unpin),
    limit: impl Fn() -> usize,
) -> Result<Vec<u8>, LineError> {
    let mut line = Vec::new();
    loop {
        let bytes = stream.fill_buf().await.map_err(LineError::Unreadable)?;
        if bytes.is_empty() {
            return Err(LineError::Ended(line));
        }
        let end = bytes.iter().position(|byte| *byte == b'\n');
        line.extend_from_slice(&bytes[..end.unwrap_or(bytes.len())]);
        let used = end.map_or(bytes.len(), |end| end + 1);
        stream.consume(used);
        if line.len() > limit() {
            line.truncate(LINE_PREFIX_BYTES);
            return Err(LineError::TooLong(line));
        }
        if end.is_some() {
            return Ok(line);
        }
    }
}

/// How much of standard error to keep.
const KEPT_BYTES: usize = 16 * 1024;

/// The last bytes of an unbounded stream.
#[derive(Debug, Default)]
pub(super) struct Tail {
    bytes: VecDeque<u8>,
    /// The number of earlier bytes that were discarded.
    dropped: u64,
}

impl Tail {
    /// Reads a stream to its end, keeping only the tail.
    pub(super) async fn drain(mut stream: impl AsyncRead + Unpin, tail: Arc<Mutex<Self>>) {
        let mut buffer = vec![0; KEPT_BYTES];
        while let Ok(length @ 1..) = stream.read(&mut buffer).await {
            ignore_poison(tail.lock()).push(&buffer[..length]);
        }
    }

    fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
        let excess = self.bytes.len().saturating_sub(KEPT_BYTES);
        self.bytes.drain(..excess);
        self.dropped += excess as u64;
    }

    /// The retained text, preceded by the number of discarded bytes.
    pub(super) fn text(&self) -> String {
        let (first, second) = self.bytes.as_slices();
        let kept = [first, second].concat();
        let text = String::from_utf8_lossy(&kept);
        match self.dropped {
            0 => text.into_owned(),
            dropped => format!("[{dropped} bytes omitted]\n{text}"),
        }
    }

    /// The last unindented line, which in a stack trace is the error message. `None` if there was no output.
    pub(super) fn last_message(&self) -> Option<String> {
        let text = self.text();
        // Node.js ends a stack trace with the error's properties in braces, and with its own version.
        let mut lines = text.lines().filter(|line| !matches!(line.trim(), "" | "}") && !line.starts_with("Node.js v"));
        let indented = lines.clone().next_back();
        lines.rfind(|line| !line.starts_with([' ', '\t'])).or(indented).map(|line| line.trim().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[tokio::test]
    async fn an_unterminated_last_line_is_returned_in_the_error() {
        let mut stream = &b"one\n\ntwo\r\nrest"[..];
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"one");
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"");
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"two\r");
        assert_matches!(next_line(&mut stream, || 10).await, Err(LineError::Ended(rest)) if rest == b"rest");
        assert_matches!(next_line(&mut stream, || 10).await, Err(LineError::Ended(rest)) if rest.is_empty());
    }

    #[tokio::test]
    async fn an_endless_line_is_rejected() {
        let mut stream = tokio::io::BufReader::new(tokio::io::repeat(b'x'));
        let refused = next_line(&mut stream, || 100_000).await;
        assert_matches!(refused, Err(LineError::TooLong(beginning)) if beginning == [b'x'; LINE_PREFIX_BYTES]);
        let mut stream = &b"123456\n"[..];
        assert!(next_line(&mut stream, || 6).await.is_ok());
        let mut stream = &b"1234567\n"[..];
        assert_matches!(next_line(&mut stream, || 6).await, Err(LineError::TooLong(line)) if line == b"1234567");
    }

    fn tail_of(text: &str) -> Tail {
        let mut tail = Tail::default();
        tail.push(text.as_bytes());
        tail
    }

    #[test]
    fn the_error_is_extracted_from_a_stack_trace() {
        let python = "Traceback (most recent call last):\n  File \"a.py\", line 1\n    x\nNameError: x\n";
        assert_eq!(tail_of(python).last_message().as_deref(), Some("NameError: x"));
        let java = "Exception in thread \"main\" java.net.ConnectException: refused\n\tat a.B.main(B.java:7)\n";
        let expected = "Exception in thread \"main\" java.net.ConnectException: refused";
        assert_eq!(tail_of(java).last_message().as_deref(), Some(expected));
        let node = "Error: refused\n    at f (a.js:7:1) {\n  code: 'ECONNREFUSED'\n}\n\nNode.js v26.15.1\n";
        assert_eq!(tail_of(node).last_message().as_deref(), Some("Error: refused"));
        assert_eq!(tail_of("  only this\n\n").last_message().as_deref(), Some("only this"));
        assert_eq!(tail_of(" \n").last_message(), None);
    }

    #[tokio::test]
    async fn only_the_tail_of_long_output_is_kept() {
        let tail = Arc::<Mutex<Tail>>::default();
        let text = format!("{}\nthe end\n", "x".repeat(3_000_000));
        Tail::drain(text.as_bytes(), Arc::clone(&tail)).await;
        let tail = ignore_poison(tail.lock());
        assert_eq!(tail.bytes.len(), KEPT_BYTES);
        assert!(tail.text().starts_with("[2983625 bytes omitted]\nxxx"), "{}", &tail.text()[..40]);
        assert_eq!(tail.last_message().as_deref(), Some("the end"));
    }
}
