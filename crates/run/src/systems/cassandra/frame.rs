//! The subset of Cassandra's native protocol that labctl needs, following `native_protocol_v4.spec`.

use super::level::Level;

/// The protocol version in a request. Responses also set the highest bit.
const VERSION: u8 = 4;
pub(super) const HEADER_BYTES: usize = 9;
/// The largest body that the protocol allows.
pub(super) const MAX_BODY_BYTES: usize = 256 * 1024 * 1024;

const STARTUP: u8 = 0x01;
const QUERY: u8 = 0x07;
const ERROR: u8 = 0x00;
const READY: u8 = 0x02;
const AUTHENTICATE: u8 = 0x03;
const RESULT: u8 = 0x08;
/// The result kind that contains rows.
const ROWS: i32 = 2;

/// The first request on a connection.
pub(super) fn startup() -> Vec<u8> {
    let mut body = 1_u16.to_be_bytes().to_vec();
    for text in ["CQL_VERSION", "3.0.0"] {
        put_string(&mut body, text);
    }
    request(STARTUP, &body)
}

/// A statement and its bound values, all of type `text`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Statement<'a> {
    pub(super) text: &'a str,
    pub(super) values: &'a [&'a str],
    pub(super) level: Level,
    /// The write timestamp in microseconds since the Unix epoch. `None` lets the coordinator assign it.
    pub(super) written_us: Option<i64>,
}

impl Statement<'_> {
    pub(super) fn request(&self) -> Vec<u8> {
        const HAS_VALUES: u8 = 0x01;
        const HAS_TIME: u8 = 0x20;
        let mut body = Vec::with_capacity(self.text.len() + 64);
        put_long_string(&mut body, self.text);
        body.extend(self.level.code().to_be_bytes());
        body.push(HAS_VALUES | if self.written_us.is_some() { HAS_TIME } else { 0 });
        body.extend(u16::try_from(self.values.len()).unwrap_or(u16::MAX).to_be_bytes());
        for value in self.values {
            put_long_string(&mut body, value);
        }
        body.extend(self.written_us.into_iter().flat_map(i64::to_be_bytes));
        request(QUERY, &body)
    }
}

fn request(opcode: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len()).unwrap_or(u32::MAX).to_be_bytes();
    // No flags are set. The stream ID is always 0, because only one request is in flight per connection.
    [&[VERSION, 0, 0, 0, opcode][..], &length, body].concat()
}

fn put_string(body: &mut Vec<u8>, text: &str) {
    body.extend(u16::try_from(text.len()).unwrap_or(u16::MAX).to_be_bytes());
    body.extend(text.as_bytes());
}

fn put_long_string(body: &mut Vec<u8>, text: &str) {
    body.extend(i32::try_from(text.len()).unwrap_or(i32::MAX).to_be_bytes());
    body.extend(text.as_bytes());
}

/// Parses a response header into its opcode and body length.
pub(super) fn header(bytes: [u8; HEADER_BYTES]) -> (u8, usize) {
    let [_, _, _, _, opcode, a, b, c, d] = bytes;
    (opcode, u32::from_be_bytes([a, b, c, d]) as usize)
}

/// The column values of one row, with `None` for null.
pub(super) type Row = Vec<Option<Vec<u8>>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum CqlReply {
    /// The handshake succeeded.
    Ready,
    /// The server requires authentication.
    Authenticate,
    /// The statement succeeded.
    Rows(Vec<Row>),
    Refused(CqlRefusal),
}

/// An error response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(super) struct CqlRefusal {
    code: i32,
    pub(super) message: String,
    /// For a write timeout, the number of replicas that had acknowledged the write.
    pub(super) acknowledged: Option<u32>,
}

impl CqlRefusal {
    const UNAVAILABLE: i32 = 0x1000;
    const WRITE_TIMEOUT: i32 = 0x1100;

    /// Whether too few replicas were alive for the consistency level, so that the write was not attempted.
    pub(super) const fn is_unavailable(&self) -> bool {
        self.code == Self::UNAVAILABLE
    }

    fn read(body: &mut Body<'_>) -> Option<Self> {
        let (code, message) = (body.int()?, body.string()?);
        // The count follows the consistency level.
        let acknowledged = if code == Self::WRITE_TIMEOUT { body.short().and_then(|_| body.int()) } else { None };
        let acknowledged = acknowledged.and_then(|replicas| u32::try_from(replicas).ok());
        Some(Self { code, message, acknowledged })
    }
}

/// Parses a response body. Returns `None` if it is malformed.
pub(super) fn answer(opcode: u8, body: &[u8]) -> Option<CqlReply> {
    let mut body = Body(body);
    match opcode {
        READY => Some(CqlReply::Ready),
        AUTHENTICATE => Some(CqlReply::Authenticate),
        ERROR => CqlRefusal::read(&mut body).map(CqlReply::Refused),
        RESULT if body.int()? == ROWS => body.rows().map(CqlReply::Rows),
        RESULT => Some(CqlReply::Rows(Vec::new())),
        _ => None,
    }
}

/// The unread part of a body.
struct Body<'a>(&'a [u8]);

impl<'a> Body<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, left) = self.0.split_at_checked(length)?;
        self.0 = left;
        Some(taken)
    }

    fn short(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    fn string(&mut self) -> Option<String> {
        let length = self.short()?;
        Some(String::from_utf8_lossy(self.take(length.into())?).into_owned())
    }

    /// Reads a column value. A negative length means null.
    fn value(&mut self) -> Option<Option<Vec<u8>>> {
        match usize::try_from(self.int()?) {
            Ok(length) => Some(Some(self.take(length)?.to_vec())),
            Err(_) => Some(None),
        }
    }

    /// Skips the column metadata and reads the rows.
    fn rows(&mut self) -> Option<Vec<Row>> {
        const GLOBAL_TABLES_SPEC: i32 = 0x01;
        const NO_METADATA: i32 = 0x04;
        let (flags, columns) = (self.int()?, usize::try_from(self.int()?).ok()?);
        if flags & NO_METADATA == 0 {
            let skip_table = |body: &mut Self| body.string().and_then(|_| body.string());
            if flags & GLOBAL_TABLES_SPEC != 0 {
                skip_table(self)?;
            }
            for _ in 0..columns {
                if flags & GLOBAL_TABLES_SPEC == 0 {
                    skip_table(self)?;
                }
                self.string()?;
                // labctl selects only primitive types, whose type IDs have no parameters.
                self.short()?;
            }
        }
        let rows = self.int()?;
        (0..rows).map(|_| (0..columns).map(|_| self.value()).collect()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_has_its_level_its_values_and_its_time() {
        let statement = Statement { text: "INSERT", values: &["k", "vw"], level: Level::Three, written_us: Some(258) };
        let expected = [
            &[4, 0, 0, 0, 7, 0, 0, 0, 34][..],
            &[0, 0, 0, 6],
            b"INSERT",
            &[0, 3, 0x21, 0, 2, 0, 0, 0, 1],
            b"k",
            &[0, 0, 0, 2],
            b"vw",
            &[0, 0, 0, 0, 0, 0, 1, 2],
        ];
        assert_eq!(statement.request(), expected.concat());
    }

    #[test]
    fn column_metadata_is_skipped() {
        let body = [
            &[0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 2, 0, 1][..],
            b"s\0\x01t\0\x01a\0\x0d\0\x01b\0\x02",
            &[0, 0, 0, 1, 0, 0, 0, 2],
            b"hi",
            &[255, 255, 255, 255],
        ]
        .concat();
        assert_eq!(answer(RESULT, &body), Some(CqlReply::Rows(vec![vec![Some(b"hi".to_vec()), None]])));
        assert_eq!(answer(RESULT, &body[..body.len() - 1]), None, "cut off");
        assert_eq!(answer(RESULT, &[0, 0, 0, 1]), Some(CqlReply::Rows(Vec::new())));
    }

    #[test]
    fn a_write_timeout_reports_the_acknowledgement_count() {
        let refusal = |code: u16, rest: &[u8]| {
            let body = [&[0, 0][..], &code.to_be_bytes(), &[0, 2], b"no", rest].concat();
            match answer(ERROR, &body) {
                Some(CqlReply::Refused(refusal)) => Some((refusal.is_unavailable(), refusal.acknowledged)),
                _ => None,
            }
        };
        assert_eq!(refusal(0x1100, &[0, 5, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0]), Some((false, Some(3))));
        assert_eq!(refusal(0x1000, &[0, 5, 0, 0, 0, 4, 0, 0, 0, 3]), Some((true, None)));
    }
}
