//! Recognizes a response that has a success status but reports a failed write. An `ok` rule replaces this convention.

use serde_json::Value;

const SUCCESS_FLAGS: [&str; 2] = ["success", "ok"];
const STATUS_FIELDS: [&str; 2] = ["status", "result"];
const FAILURE_WORDS: [&str; 5] = ["error", "fail", "failed", "failure", "timeout"];

/// A success flag decides if there is one, and otherwise a status. An `error` counts only as the sole field, because
/// it may otherwise describe a follower that the quorum did not need.
pub(super) fn reports_failure(body: &[u8]) -> bool {
    let Ok(Value::Object(fields)) = serde_json::from_slice(body) else { return false };
    if let Some(is_success) = SUCCESS_FLAGS.iter().find_map(|name| fields.get(*name)?.as_bool()) {
        return !is_success;
    }
    if let Some(status) = STATUS_FIELDS.iter().find_map(|name| fields.get(*name)?.as_str()) {
        return FAILURE_WORDS.iter().any(|word| status.eq_ignore_ascii_case(word));
    }
    fields.len() == 1 && fields.get("error").and_then(Value::as_str).is_some_and(|error| !error.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_explicit_failure_counts() {
        for (body, expected) in [
            (r#"{"success":false,"acks":1}"#, true),
            (r#"{"ok":false,"status":"stored"}"#, true),
            (r#"{"status":"FAILED"}"#, true),
            (r#"{"error":"quorum not reached"}"#, true),
            (r#"{"success":true,"error":"f3 is down"}"#, false),
            (r#"{"status":"ok","error":"f3 is down"}"#, false),
            (r#"{"acks":2,"error":"f3 is down"}"#, false),
            (r#"{"status":"no error"}"#, false),
            (r#"{"error":null,"followers":[{"ok":false}]}"#, false),
            (r#"{"error":""}"#, false),
            ("error", false),
            ("", false),
        ] {
            assert_eq!(reports_failure(body.as_bytes()), expected, "{body}");
        }
    }
}
