//! Quotes user input in error messages.

const MAX_CHARS: usize = 60;
const MASK: &str = "***";

/// Returns the start of `text`, with passwords masked and control characters escaped.
pub fn excerpt(text: &str) -> String {
    let masked = without_passwords(text.trim());
    let mut chars = masked.chars();
    let mut excerpt = String::new();
    for c in chars.by_ref().take(MAX_CHARS) {
        if c.is_control() { excerpt.extend(c.escape_debug()) } else { excerpt.push(c) }
    }
    if chars.next().is_some() {
        excerpt.push_str("...");
    }
    excerpt
}

/// Masks the credentials in a URL, and everything after `password=` or a similar key.
///
/// The input may be malformed, so the end of a password is uncertain. The mask covers too much rather than too little.
pub fn without_passwords(line: &str) -> String {
    let mut masked = line.to_owned();
    if let Some(start) = password_start(line) {
        masked.replace_range(start.., MASK);
    }
    if let Some(start) = line.find("://").map(|scheme_end| scheme_end + "://".len())
        && let Some(end) = line.rfind('@').map(|end| end.min(masked.len()))
        && start < end
    {
        masked.replace_range(start..end, MASK);
    }
    masked
}

fn password_start(line: &str) -> Option<usize> {
    line.match_indices(['=', ':']).find_map(|(index, _)| {
        let before = line[..index].trim_end_matches([' ', '"']);
        let name = before.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c)).next()?;
        let is_secret = is_secret_name(name) || name.eq_ignore_ascii_case("pwd");
        is_secret.then(|| line.len() - line[index + 1..].trim_start().len())
    })
}

/// Whether the name of a header, variable or option suggests that its value is a credential.
///
/// The end of the name decides, so `API_TOKEN` is a credential and `TOKEN_FILE` is not. A plain `key` is a key of the
/// store.
pub fn is_secret_name(name: &str) -> bool {
    const ENDINGS: [&str; 13] = [
        "password",
        "passwd",
        "passphrase",
        "requirepass",
        "secret",
        "secrets",
        "token",
        "auth",
        "authorization",
        "cookie",
        "credential",
        "credentials",
        "signature",
    ];
    const KINDS_OF_KEY: [&str; 15] = [
        "api",
        "access",
        "private",
        "secret",
        "signing",
        "encryption",
        "license",
        "auth",
        "master",
        "admin",
        "app",
        "service",
        "subscription",
        "shared",
        "session",
    ];
    let name = name.to_ascii_lowercase().replace('-', "_");
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '_');
    let key_kind = name.strip_suffix("key").map(|kind| kind.trim_end_matches('_'));
    name == "pass"
        || ["_pass", "_pwd", "_pw", "secret_key_base"].iter().chain(&ENDINGS).any(|ending| name.ends_with(ending))
        || key_kind.is_some_and(|kind| KINDS_OF_KEY.iter().any(|known| kind.ends_with(known)))
}
