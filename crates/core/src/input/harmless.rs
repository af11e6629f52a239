//! Decides which values of variables, headers and commands may be shown.
//!
//! No list of the names of credentials is complete, so a value is shown only if its form is known to be harmless.

use std::net::IpAddr;

use super::credentials::{MASK, after_scheme, is_secret_name, is_switch};

const ROLES: [&str; 12] = [
    "leader",
    "follower",
    "primary",
    "replica",
    "master",
    "slave",
    "secondary",
    "standby",
    "backup",
    "node",
    "server",
    "localhost",
];

/// Log levels, deployments and quorums.
const MODES: [&str; 13] = [
    "trace",
    "debug",
    "info",
    "warn",
    "warning",
    "error",
    "development",
    "production",
    "test",
    "majority",
    "all",
    "sync",
    "async",
];

const UNITS: [&str; 12] = ["", "ns", "us", "ms", "s", "m", "h", "%", "k", "kb", "mb", "gb"];

/// The last words of names whose values are hosts or roles.
const HOST_WORDS: [&str; 7] = ["host", "hostname", "addr", "address", "addresses", "peer", "role"];

/// Headers whose values HTTP defines.
const HEADERS: [&str; 6] = ["accept", "accept-encoding", "cache-control", "connection", "content-type", "user-agent"];

/// A longer run of letters is more likely a generated key than a word.
const MAX_WORD_LETTERS: usize = 15;

/// Whether the value of the variable, header or option `name` may be shown. `services` are the project's host names.
pub(crate) fn is_harmless(name: &str, value: &str, services: &[&str]) -> bool {
    let value = &with_defaults(value.trim());
    if value.is_empty() || is_switch(value) || value[after_scheme(value, 0)..] == *MASK {
        return true;
    }
    if value.strip_prefix('$').is_some_and(|name| name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')) {
        return true;
    }
    // A credential may have a qualifier, as in `DB_PASSWORD_PROD`, but `KEY_COUNT` is about the keys of the store.
    let mut words = name.rsplit(['_', '-']).skip(1).filter(|word| !word.eq_ignore_ascii_case("key"));
    if is_secret_name(name) || words.any(is_secret_name) {
        return false;
    }
    if HEADERS.iter().any(|header| header.eq_ignore_ascii_case(name)) {
        return true;
    }
    let items = value.split([',', ';', ' ', '"', '\'']).map(|item| item.trim_matches(['[', ']']));
    items.filter(|item| !item.is_empty()).all(|item| {
        is_number(item)
            || is_role_or_mode(item)
            || services.contains(&item)
            || is_address(item)
            || names_hosts(name) && is_host(item)
    })
}

/// Whether a text consists of words and numbers, as in `semi-sync`, `Europe/Berlin` or `python:3.12-slim`.
pub(crate) fn is_prose(text: &str) -> bool {
    text.split(['-', '_', '.', '/', ':', ',', ' ']).all(is_word)
}

/// Whether a text is a path, or a file name such as `node.py`.
pub(crate) fn is_path(text: &str) -> bool {
    const MAX_EXTENSION_LETTERS: usize = 5;
    let first = text.strip_prefix('/').and_then(|rest| rest.split('/').next());
    let has_extension = text.rsplit_once('.').is_some_and(|(_, extension)| {
        (1..=MAX_EXTENSION_LETTERS).contains(&extension.len())
            && extension.bytes().all(|byte| byte.is_ascii_lowercase())
    });
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "-_./~ '’()".contains(c));
    is_plain
        && (has_extension || first.is_some_and(is_word) || ["./", "../", "~/"].iter().any(|to| text.starts_with(to)))
}

/// A number, or letters in one case, possibly capitalized.
fn is_word(text: &str) -> bool {
    let is_one_case = text.chars().skip(1).all(char::is_lowercase) || text.chars().all(char::is_uppercase);
    let is_letters = text.chars().all(char::is_alphabetic) && text.chars().count() <= MAX_WORD_LETTERS;
    is_letters && is_one_case || text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Replaces each `${NAME:-default}` by its default, and any other reference by a mask. References may be nested.
fn with_defaults(value: &str) -> String {
    let mut pieces = value.rsplit("${");
    let mut rest = pieces.next().unwrap_or_default().to_owned();
    for before in pieces {
        let (reference, after) = rest.split_once('}').unwrap_or(("-", &rest));
        let operator = reference.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_:".contains(c));
        rest = format!("{before}{}{after}", operator.strip_prefix(['-', '+']).unwrap_or(MASK));
    }
    rest
}

/// A number with an optional unit, a range such as `0-1000`, or a version.
fn is_number(text: &str) -> bool {
    let digits = text.trim_start_matches('v').trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '%');
    let unit = text.rsplit(|c: char| c.is_ascii_digit() || c == '.').next().unwrap_or_default();
    let is_plain = !digits.is_empty() && digits.chars().all(|c| c.is_ascii_digit() || "+-.".contains(c));
    let is_scientific = text.contains(['-', '.']) && text.parse::<f64>().is_ok_and(f64::is_finite);
    text == MASK || is_scientific || is_plain && UNITS.iter().any(|known| known.eq_ignore_ascii_case(unit))
}

/// Also accepts a numbered role, such as `follower-2` or `f2`.
fn is_role_or_mode(text: &str) -> bool {
    const MAX_NUMBER_CHARS: usize = 3;
    let word = text.trim_end_matches(|c: char| c.is_ascii_digit() || "-_".contains(c));
    let is_known = word == "f" || ROLES.iter().chain(&MODES).any(|known| known.eq_ignore_ascii_case(word));
    is_known && text.len() - word.len() <= MAX_NUMBER_CHARS
}

/// Whether a name such as `DB_HOST`, `FOLLOWERS` or `NODE_ID` announces hosts or roles.
fn names_hosts(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let mut words = name.rsplit(['_', '-']).map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit()));
    let is_among = |word: &str, known: &[&str]| known.contains(&word) || known.contains(&word.trim_end_matches('s'));
    match words.next() {
        Some(last) if is_among(last, &["id", "name", "type", "list"]) => words.any(|word| is_among(word, &ROLES)),
        Some(last) => is_among(last, &HOST_WORDS) || is_among(last, &ROLES),
        None => false,
    }
}

/// `HOST:PORT`, or a URL. A query, a user without a password and a generated path are common forms of a token.
fn is_address(text: &str) -> bool {
    let Some((scheme, rest)) = text.split_once("://") else {
        return text.parse::<IpAddr>().is_ok() || without_port(text).is_some_and(is_host);
    };
    let (user, rest) = rest.rsplit_once('@').unwrap_or((MASK, rest));
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    is_prose(&scheme.replace('+', "-"))
        && (user == MASK || user.split_once(':').is_some_and(|(user, password)| is_host(user) && password == MASK))
        && is_host(without_port(host).unwrap_or(host))
        && path.split('/').all(is_host)
}

fn without_port(address: &str) -> Option<&str> {
    let (host, port) = address.rsplit_once(':')?;
    (port == MASK || port.parse::<u16>().is_ok()).then_some(host)
}

/// An IP address, or words that may end in numbers, as in `kv-node2.local`.
fn is_host(text: &str) -> bool {
    let mut parts =
        text.split(['-', '_', '.']).map(|part| part.trim_end_matches(|c: char| c.is_ascii_digit() || c == '*'));
    text.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() || parts.all(is_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_shown(assignment: &str) -> bool {
        let (name, value) = assignment.split_once('=').unwrap();
        is_harmless(name, value, &["store"])
    }

    #[test]
    fn plain_settings_are_shown() {
        for assignment in [
            "WRITE_QUORUM=3",
            "WRITE_QUORUM=${W:-3}",
            "WRITE_QUORUM=${W:-${QUORUM:-majority}}",
            "MIN_DELAY=0.0001",
            "MIN_DELAY=1e-4",
            "QUORUM=$WRITE_QUORUM",
            "MAX_DELAY=1000ms",
            "NUM_KEYS=10",
            "KEY_COUNT=10",
            "WRITES_PER_KEY=10",
            "IS_LEADER=True",
            "KIND=follower-2",
            "ROLE=writer",
            "NODE_ID=replica-a",
            "DB=store",
            "DB_HOST=postgres",
            "BIND=0.0.0.0",
            "LISTEN=[::]:80",
            "FOLLOWERS=kv-a, kv-b",
            r#"FOLLOWER_URLS=["http://f1:8000", "http://f2:${PORT}/v1"]"#,
            "OTHERS=follower1:50051;follower2:50051",
            "DATABASE_URL=postgresql+asyncpg://app:${PASSWORD}@db:5432/app",
            "JWT_KEY=${JWT_KEY}",
            "JWT_KEY=${JWT_KEY:?set it}",
            "API_AUTH=disabled",
            "Authorization=Bearer ***",
            "Content-Type=text/plain; charset=utf-8",
        ] {
            assert!(is_shown(assignment), "{assignment}");
        }
    }

    #[test]
    fn every_other_value_is_masked() {
        for assignment in [
            "MODE=fast",
            "ANYTHING=swordfish",
            "DBPASS=123456",
            "ADMIN_PIN=1234",
            "KEY=1234",
            "JWT_KEY=leader",
            "SIGNER=${SIGNER:-swordfish}",
            "SIGNER=${A}swordfish",
            "SIGNER=${A:-${B:-swordfish}}",
            "DB_PASS=${DB_PASS:-1234}",
            "SIGNER=1234abcd",
            "SIGNER=master12345",
            "DB_HOST=a7f3k9x2q8",
            "URL=postgres://me:pw@db/x",
            "URL=https://abcdef@example.org/1",
            "URL=https://example.org/hooks/T0aB3xY9",
            "URL=https://example.org/?sig=abc",
            "WHO=admin:swordfish",
            "LOGIN=admin:12345",
            "DB_PASSWORD_PROD=918273",
            "SIGNER=$ecret",
            "SIGNER=é",
        ] {
            assert!(!is_shown(assignment), "{assignment}");
        }
    }
}
