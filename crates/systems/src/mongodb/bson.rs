//! Converts between BSON (<https://bsonspec.org>) and JSON values.
//!
//! Commands can then be built with `json!` and replies parsed with serde. The `bson` crate would add 24 crates to every
//! build for the few types needed here. Timestamps and binary data, which must be sent back unchanged, are represented
//! as `{"$timestamp": integer}` and `{"$binary": [subtype, bytes...]}`.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

const DOUBLE: u8 = 0x01;
const STRING: u8 = 0x02;
const DOCUMENT: u8 = 0x03;
const ARRAY: u8 = 0x04;
const BINARY: u8 = 0x05;
const OBJECT_ID: u8 = 0x07;
const BOOLEAN: u8 = 0x08;
const DATE: u8 = 0x09;
const NULL: u8 = 0x0A;
const INT32: u8 = 0x10;
const TIMESTAMP: u8 = 0x11;
const INT64: u8 = 0x12;

/// Bounds recursion on malformed input. Real replies nest fewer than ten levels.
const MAX_DEPTH: usize = 32;

/// A position in the oplog: seconds in the upper 32 bits and a counter in the lower 32.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Timestamp {
    #[serde(rename = "$timestamp")]
    pub(super) value: u64,
}

/// Appends a document with the given fields, in order.
pub(super) fn encode<'a>(fields: impl IntoIterator<Item = (impl AsRef<str>, &'a Value)>, out: &mut Vec<u8>) {
    let start = out.len();
    out.extend([0; 4]);
    for (name, value) in fields {
        let type_offset = out.len();
        out.push(0);
        out.extend(name.as_ref().as_bytes());
        out.push(0);
        out[type_offset] = encode_value(value, out);
    }
    out.push(0);
    let length = length_prefix(out.len() - start);
    out[start..start + 4].copy_from_slice(&length);
}

pub(super) fn length_prefix(length: usize) -> [u8; 4] {
    i32::try_from(length).unwrap_or(i32::MAX).to_le_bytes()
}

/// Appends a value and returns its type code.
fn encode_value(value: &Value, out: &mut Vec<u8>) -> u8 {
    let mut put = |code, parts: &[&[u8]]| {
        parts.iter().for_each(|part| out.extend_from_slice(part));
        code
    };
    if let Some(timestamp) = value["$timestamp"].as_u64() {
        return put(TIMESTAMP, &[&timestamp.to_le_bytes()]);
    }
    if let Some(bytes) = value.get("$binary").and_then(|bytes| Vec::<u8>::deserialize(bytes).ok()) {
        return put(BINARY, &[&length_prefix(bytes.len().saturating_sub(1)), &bytes]);
    }
    match value {
        Value::Null => NULL,
        Value::Bool(flag) => put(BOOLEAN, &[&[u8::from(*flag)]]),
        Value::Number(number) => match number.as_i64() {
            Some(integer) => put(INT64, &[&integer.to_le_bytes()]),
            None => put(DOUBLE, &[&number.as_f64().unwrap_or(f64::NAN).to_le_bytes()]),
        },
        Value::String(text) => put(STRING, &[&length_prefix(text.len() + 1), text.as_bytes(), &[0]]),
        Value::Array(items) => {
            encode(items.iter().enumerate().map(|(index, item)| (index.to_string(), item)), out);
            ARRAY
        }
        Value::Object(fields) => {
            encode(fields, out);
            DOCUMENT
        }
    }
}

/// Parses a document. Returns `None` if it is malformed or contains an unsupported type.
pub(super) fn decode(bytes: &[u8]) -> Option<Value> {
    Reader(bytes).value(DOCUMENT, 0)
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn fixed<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn length(&mut self) -> Option<usize> {
        i32::from_le_bytes(self.fixed()?).try_into().ok()
    }

    /// Reads a string whose `length` includes its terminating zero.
    fn string(&mut self, length: usize) -> Option<String> {
        Some(String::from_utf8_lossy(self.take(length)?.strip_suffix(&[0])?).into_owned())
    }

    fn fields(&mut self, depth: usize) -> Option<Vec<(String, Value)>> {
        let length = self.length()?.checked_sub(4).filter(|_| depth < MAX_DEPTH)?;
        let mut body = Reader(self.take(length)?.strip_suffix(&[0])?);
        let mut fields = Vec::new();
        while let Some([code]) = body.fixed() {
            let name = body.string(body.0.iter().position(|byte| *byte == 0)? + 1)?;
            fields.push((name, body.value(code, depth + 1)?));
        }
        Some(fields)
    }

    fn value(&mut self, code: u8, depth: usize) -> Option<Value> {
        Some(match code {
            DOUBLE => f64::from_le_bytes(self.fixed()?).into(),
            STRING => self.length().and_then(|length| self.string(length))?.into(),
            DOCUMENT => Map::from_iter(self.fields(depth)?).into(),
            ARRAY => self.fields(depth)?.into_iter().map(|(_, item)| item).collect(),
            BINARY => json!({ "$binary": self.length().and_then(|length| self.take(length + 1))? }),
            OBJECT_ID => self.fixed::<12>()?.map(|byte| format!("{byte:02x}")).concat().into(),
            BOOLEAN => (self.fixed()? != [0]).into(),
            NULL => Value::Null,
            INT32 => i32::from_le_bytes(self.fixed()?).into(),
            TIMESTAMP => json!(Timestamp { value: u64::from_le_bytes(self.fixed()?) }),
            INT64 | DATE => i64::from_le_bytes(self.fixed()?).into(),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(document: &Value) -> Vec<u8> {
        let mut bytes = Vec::new();
        encode_value(document, &mut bytes);
        bytes
    }

    fn sample() -> Value {
        json!({
            "array": (0..12).collect::<Vec<_>>(), "scalars": [null, true, -1.5, i64::MIN, "ä\0"],
            "time": { "$timestamp": u64::MAX }, "nested": { "hash": { "$binary": [0, 1, 2] } },
        })
    }

    #[test]
    fn the_examples_of_the_specification_match() {
        assert_eq!(encoded(&json!({ "hello": "world" })), b"\x16\0\0\0\x02hello\0\x06\0\0\0world\0\0");
        let bytes = b"1\0\0\0\x04BSON\0&\0\0\0\x020\0\x08\0\0\0awesome\0\x011\x00333333\x14@\x102\0\xc2\x07\0\0\0\0";
        assert_eq!(decode(bytes), Some(json!({ "BSON": ["awesome", 5.05, 1986] })));
    }

    #[test]
    fn every_type_round_trips() {
        assert_eq!(decode(&encoded(&sample())), Some(sample()));
    }

    #[test]
    fn truncated_and_deeply_nested_documents_are_rejected() {
        let bytes = encoded(&sample());
        assert!((0..bytes.len()).all(|end| decode(&bytes[..end]).is_none()));
        let deep = (0..MAX_DEPTH).fold(json!({}), |inner, _| json!({ "a": inner }));
        assert_eq!(decode(&encoded(&deep)), None);
    }

    #[test]
    fn a_corrupt_byte_yields_a_document_or_an_error() {
        let original = encoded(&sample());
        for (offset, byte) in (0..original.len()).flat_map(|offset| [0, 3, 0x7f, 0xff].map(|byte| (offset, byte))) {
            let mut bytes = original.clone();
            bytes[offset] = byte;
            assert!(decode(&bytes).is_none_or(|value| value.is_object()));
        }
    }
}
