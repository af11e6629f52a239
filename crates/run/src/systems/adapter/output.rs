//! What an adapter prints: answers on its standard output, line by line, and all else on its standard error, of which the end is
//! kept.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _};

use labctl_core::model::ignore_poison;

/// Why there is no further line.
#[derive(Debug)]
pub(super) enum NoLine {
    /// The stream has ended; what came after its last line.
    Ended(Vec<u8>),
    /// A line is longer than the limit; its beginning.
    TooLong(Vec<u8>),
    /// The stream cannot be read.
    Unreadable(io::Error),
}

/// How much of a line that is too long is kept.
const KEPT_OF_A_LINE: usize = 1024;

/// The next line, without its end; `limit` is asked, as the line grows, how many bytes it may have.
pub(super) async fn next_line(
    stream: &mut (impl AsyncBufRead + Unpin),
    limit: impl Fn() -> usize,
) -> Result<Vec<u8>, NoLine> {
    let mut line = Vec::new();
    loop {
        let bytes = stream.fill_buf().await.map_err(NoLine::Unreadable)?;
        if bytes.is_empty() {
            return Err(NoLine::Ended(line));
        }
        let end = bytes.iter().position(|byte| *byte == b'\n');
        line.extend_from_slice(&bytes[..end.unwrap_or(bytes.len())]);
        let used = end.map_or(bytes.len(), |end| end + 1);
        stream.consume(used);
        if line.len() > limit() {
            line.truncate(KEPT_OF_A_LINE);
            return Err(NoLine::TooLong(line));
        }
        if end.is_some() {
            return Ok(line);
        }
    }
}

/// How much of its standard error is kept.
const KEPT_BYTES: usize = 16 * 1024;

/// The end of a text that may be without end.
#[derive(Debug, Default)]
pub(super) struct Tail {
    bytes: VecDeque<u8>,
    /// How many bytes there were before those that are kept.
    dropped: u64,
}

impl Tail {
    /// Reads a stream to its end and keeps the end of it.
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

    /// What is kept, and how much is not.
    pub(super) fn text(&self) -> String {
        let (first, second) = self.bytes.as_slices();
        let kept = [first, second].concat();
        let text = String::from_utf8_lossy(&kept);
        match self.dropped {
            0 => text.into_owned(),
            dropped => format!("[{dropped} bytes left out]\n{text}"),
        }
    }

    /// The last line that is not indented: of a traceback, the error. `None` if it has said nothing.
    pub(super) fn last_words(&self) -> Option<String> {
        let text = self.text();
        let mut lines = text.lines().filter(|line| !line.trim().is_empty());
        let indented = lines.clone().next_back();
        lines.rfind(|line| !line.starts_with([' ', '\t'])).or(indented).map(|line| line.trim().to_owned())
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[tokio::test]
    async fn lines_are_read_one_by_one_and_what_follows_the_last_is_told() {
        let mut stream = &b"one\n\ntwo\r\nrest"[..];
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"one");
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"");
        assert_eq!(next_line(&mut stream, || 10).await.unwrap(), b"two\r");
        assert!(matches!(next_line(&mut stream, || 10).await, Err(NoLine::Ended(rest)) if rest == b"rest"));
        assert!(matches!(next_line(&mut stream, || 10).await, Err(NoLine::Ended(rest)) if rest.is_empty()));
    }

    #[tokio::test]
    async fn a_line_without_end_is_given_up() {
        let mut stream = tokio::io::BufReader::new(tokio::io::repeat(b'x'));
        let refused = next_line(&mut stream, || 100_000).await;
        assert!(matches!(refused, Err(NoLine::TooLong(beginning)) if beginning == [b'x'; KEPT_OF_A_LINE]));
        let mut stream = &b"123456\n"[..];
        assert!(next_line(&mut stream, || 6).await.is_ok());
        let mut stream = &b"1234567\n"[..];
        assert!(matches!(next_line(&mut stream, || 6).await, Err(NoLine::TooLong(line)) if line == b"1234567"));
    }

    fn said(text: &str) -> Tail {
        let mut tail = Tail::default();
        tail.push(text.as_bytes());
        tail
    }

    #[test]
    fn the_last_words_of_a_traceback_are_its_error() {
        let python = "Traceback (most recent call last):\n  File \"a.py\", line 1\n    x\nNameError: x\n";
        assert_eq!(said(python).last_words().as_deref(), Some("NameError: x"));
        let java = "Exception in thread \"main\" java.net.ConnectException: refused\n\tat a.B.main(B.java:7)\n";
        let expected = "Exception in thread \"main\" java.net.ConnectException: refused";
        assert_eq!(said(java).last_words().as_deref(), Some(expected));
        assert_eq!(said("  only this\n\n").last_words().as_deref(), Some("only this"));
        assert_eq!(said(" \n").last_words(), None);
    }

    #[tokio::test]
    async fn of_megabytes_the_end_is_kept() {
        let tail = Arc::<Mutex<Tail>>::default();
        let text = format!("{}\nthe end\n", "x".repeat(3_000_000));
        Tail::drain(text.as_bytes(), Arc::clone(&tail)).await;
        let tail = ignore_poison(tail.lock());
        assert_eq!(tail.bytes.len(), KEPT_BYTES);
        assert!(tail.text().starts_with("[2983625 bytes left out]\nxxx"), "{}", &tail.text()[..40]);
        assert_eq!(tail.last_words().as_deref(), Some("the end"));
    }
}
