//! The subset of Cassandra's native protocol that labctl needs, following `native_protocol_v4.spec`.

use super::level::Level;

/// The protocol version in a request. Responses also set the highest bit.
const VERSION: u8 = 4;
pub(super) const HEADER_BYTES: usize = 9;
/// The largest body that the protocol allows.
const MAX_BODY_BYTES: usize = 256 * 1024 * 1024;

const STARTUP: u8 = 0x01;
const QUERY: u8 = 0x07;
const ERROR: u8 = 0x00;
const READY: u8 = 0x02;
const AUTHENTICATE: u8 = 0x03;
const RESULT: u8 = 0x08;
/// The header flag that announces a list of warnings at the start of the body.
const HAS_WARNINGS: u8 = 0x08;

// Result kinds.
const VOID: i32 = 1;
const ROWS: i32 = 2;
const SCHEMA_CHANGE: i32 = 5;

/// Pages must be small, because a node builds each page in its small JVM heap. With the largest values, a page of this
/// many rows is 6.4 MiB.
const PAGE_ROWS: i32 = 100;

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
    /// The request for the first page of the result, or for the page after `paging_state`.
    pub(super) fn request(&self, paging_state: Option<&[u8]>) -> Vec<u8> {
        const HAS_VALUES: u8 = 0x01;
        const HAS_PAGE_SIZE: u8 = 0x04;
        const HAS_PAGING_STATE: u8 = 0x08;
        const HAS_TIME: u8 = 0x20;
        let mut body = Vec::with_capacity(self.text.len() + 64);
        put_bytes(&mut body, self.text.as_bytes());
        body.extend(self.level.code().to_be_bytes());
        // Only writes have a timestamp, and they return no rows.
        let (flag, option) = match self.written_us {
            Some(timestamp) => (HAS_TIME, timestamp.to_be_bytes().to_vec()),
            None => (HAS_PAGE_SIZE, PAGE_ROWS.to_be_bytes().to_vec()),
        };
        body.push(HAS_VALUES | flag | paging_state.map_or(0, |_| HAS_PAGING_STATE));
        body.extend(u16::try_from(self.values.len()).unwrap_or(u16::MAX).to_be_bytes());
        for value in self.values {
            put_bytes(&mut body, value.as_bytes());
        }
        body.extend(option);
        if let Some(state) = paging_state {
            put_bytes(&mut body, state);
        }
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

fn put_bytes(body: &mut Vec<u8>, bytes: &[u8]) {
    body.extend(i32::try_from(bytes.len()).unwrap_or(i32::MAX).to_be_bytes());
    body.extend(bytes);
}

/// The header of a response.
pub(super) struct Header {
    flags: u8,
    opcode: u8,
    pub(super) length: usize,
}

impl Header {
    /// Returns `None` if the body is too long or a flag is set that labctl did not ask for, such as compression.
    pub(super) fn parse(bytes: [u8; HEADER_BYTES]) -> Option<Self> {
        let [_, flags, _, _, opcode, length @ ..] = bytes;
        let length = u32::from_be_bytes(length) as usize;
        (length <= MAX_BODY_BYTES && flags & !HAS_WARNINGS == 0).then_some(Self { flags, opcode, length })
    }

    /// Returns `None` if the body is malformed.
    pub(super) fn parse_body(&self, body: &[u8]) -> Option<CqlReply> {
        let mut body = Body(body);
        if self.flags & HAS_WARNINGS != 0 {
            for _ in 0..body.short()? {
                body.string()?;
            }
        }
        match self.opcode {
            READY => Some(CqlReply::Ready),
            AUTHENTICATE => Some(CqlReply::Authenticate),
            ERROR => CqlRefusal::read(&mut body).map(CqlReply::Refused),
            RESULT => match body.int()? {
                ROWS => body.page(),
                VOID | SCHEMA_CHANGE => Some(CqlReply::Page { rows: Vec::new(), paging_state: None }),
                _ => None,
            },
            _ => None,
        }
    }
}

/// The column values of one row, with `None` for null.
pub(super) type Row = Vec<Option<Vec<u8>>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum CqlReply {
    /// The handshake succeeded.
    Ready,
    /// The server requires authentication.
    Authenticate,
    /// The statement succeeded. `paging_state` is present if more rows follow.
    Page {
        rows: Vec<Row>,
        paging_state: Option<Vec<u8>>,
    },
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

    /// Whether the write is known to have missed its consistency level. Any other error leaves its outcome unknown.
    pub(super) const fn missed_level(&self) -> bool {
        matches!(self.code, Self::UNAVAILABLE | Self::WRITE_TIMEOUT)
    }

    fn read(body: &mut Body<'_>) -> Option<Self> {
        let (code, message) = (body.int()?, body.string()?);
        // In the message body, the acknowledgement count comes after the consistency level.
        let acknowledged = if code == Self::WRITE_TIMEOUT { body.short().and_then(|_| body.int()) } else { None };
        let acknowledged = acknowledged.and_then(|replicas| u32::try_from(replicas).ok());
        Some(Self { code, message, acknowledged })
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
    fn page(&mut self) -> Option<CqlReply> {
        const GLOBAL_TABLES_SPEC: i32 = 0x01;
        const HAS_MORE_PAGES: i32 = 0x02;
        const NO_METADATA: i32 = 0x04;
        let (flags, columns) = (self.int()?, usize::try_from(self.int()?).ok().filter(|count| *count > 0)?);
        let paging_state = if flags & HAS_MORE_PAGES == 0 { None } else { Some(self.value()??) };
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
        let rows = (0..self.int()?).map(|_| (0..columns).map(|_| self.value()).collect()).collect::<Option<_>>()?;
        Some(CqlReply::Page { rows, paging_state })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(opcode: u8, body: &[u8]) -> Option<CqlReply> {
        Header { flags: 0, opcode, length: body.len() }.parse_body(body)
    }

    fn last_page(rows: Vec<Row>) -> CqlReply {
        CqlReply::Page { rows, paging_state: None }
    }

    #[test]
    fn rows_and_the_paging_state_are_read_after_a_warning() {
        let body = b"\0\x01\0\x04slow\0\0\0\x02\0\0\0\x06\0\0\0\x01\0\0\0\x01p\0\0\0\x01\0\0\0\x01v";
        let parse = |flags| Header::parse([0x84, flags, 0, 0, RESULT, 0, 0, 0, 34])?.parse_body(body);
        let page = CqlReply::Page { rows: vec![vec![Some(b"v".to_vec())]], paging_state: Some(b"p".to_vec()) };
        assert_eq!(parse(HAS_WARNINGS), Some(page));
        assert_eq!(
            [parse(0), parse(HAS_WARNINGS | 1)],
            [None, None],
            "a misread body must not look like an empty table"
        );
    }

    #[test]
    fn a_query_requests_one_page() {
        let query = Statement { text: "SELECT", values: &[], level: Level::One, written_us: None };
        assert!(query.request(None).ends_with(b"\x05\0\0\0\0\0\x64"));
        assert!(query.request(Some(b"p")).ends_with(b"\x0d\0\0\0\0\0\x64\0\0\0\x01p"));
    }

    #[test]
    fn a_write_encodes_consistency_level_values_and_timestamp() {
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
        assert_eq!(statement.request(None), expected.concat());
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
        assert_eq!(reply(RESULT, &body), Some(last_page(vec![vec![Some(b"hi".to_vec()), None]])));
        assert_eq!(reply(RESULT, &body[..body.len() - 1]), None, "cut off");
        assert_eq!(reply(RESULT, &[0, 0, 0, 1]), Some(last_page(Vec::new())));
    }

    #[test]
    fn a_write_timeout_reports_the_acknowledgement_count() {
        let refusal = |code: u16, rest: &[u8]| {
            let body = [&[0, 0][..], &code.to_be_bytes(), &[0, 2], b"no", rest].concat();
            match reply(ERROR, &body) {
                Some(CqlReply::Refused(refusal)) => {
                    Some((refusal.is_unavailable(), refusal.missed_level(), refusal.acknowledged))
                }
                _ => None,
            }
        };
        assert_eq!(refusal(0x1100, &[0, 5, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0]), Some((false, true, Some(3))));
        assert_eq!(refusal(0x1000, &[0, 5, 0, 0, 0, 4, 0, 0, 0, 3]), Some((true, true, None)));
        assert_eq!(refusal(0x0000, &[]), Some((false, false, None)), "a server error has an unknown outcome");
    }
}
