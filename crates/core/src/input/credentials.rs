//! The one detector of credentials. Settings, quoted lines and command-line arguments all use it.

use std::ops::Range;

/// Values that select a mode, as in `AUTH=disabled`.
const SWITCHES: [&str; 22] = [
    "true", "false", "yes", "no", "on", "off", "0", "1", "none", "null", "enable", "enabled", "disable", "disabled",
    "required", "optional", "basic", "bearer", "token", "jwt", "trust", "md5",
];

/// The words that precede a credential in an `Authorization` header.
const SCHEMES: [&str; 3] = ["bearer ", "basic ", "token "];

const QUOTES: [char; 2] = ['"', '\''];
pub(crate) const MASK: &str = "***";

/// A part of a text that has the form of a credential.
pub(crate) struct Credential {
    /// The name that identified the credential, such as `API_TOKEN`.
    pub(crate) name: String,
    pub(crate) range: Range<usize>,
}

/// The credentials in a well-formed `text`, in order. `label` is the name of the header, variable or option.
pub(crate) fn credentials(label: &str, text: &str) -> Vec<Credential> {
    let mut found = Vec::new();
    if is_secret_name(label) {
        found.push(Credential { name: label.to_owned(), range: after_scheme(text, 0)..text.len() });
    } else {
        found.extend(url_passwords(text));
        found.extend(named_values(text).filter(|value| !value.is_ambiguous).map(|value| value.credential));
    }
    found.retain(|credential| !is_switch(&text[credential.range.clone()]));
    found.sort_by_key(|credential| credential.range.start);
    found
}

/// The name and value of each credential in one line of a settings file.
pub fn credentials_in_line(line: &str) -> Vec<(String, &str)> {
    let mut found = credentials("", line);
    // Some formats have no separator, as in `requirepass abc`.
    if let [name, value] = line.split_whitespace().collect::<Vec<_>>()[..]
        && name.chars().all(char::is_alphabetic)
        && let Some(start) = line.rfind(value)
        && is_secret_name(name)
    {
        found.push(Credential { name: name.to_owned(), range: start..start + value.len() });
    }
    let mut written = Vec::new();
    for credential in found.into_iter().filter(|credential| !is_ordinary(credential, line)) {
        let value = line[credential.range].trim_end_matches([',', '}', ']']);
        // A table, a list and a reference to a variable are no values.
        if !["", "["].contains(&value) && !value.starts_with(['{', '$']) && !is_switch(value) {
            written.push((credential.name, value));
        }
    }
    written
}

/// Masks the credentials in a URL, and everything after `password=` or a similar key.
///
/// The input may be malformed, so the end of a password is uncertain. The mask covers too much rather than too little.
pub fn without_passwords(line: &str) -> String {
    let mut masked = line.to_owned();
    if let Some(value) = named_values(line).find(|value| !is_ordinary(&value.credential, line)) {
        masked.replace_range(value.start.., MASK);
    }
    if let Some(start) = line.find("://").map(|scheme_end| scheme_end + "://".len())
        && let Some(end) = line.rfind('@').map(|end| end.min(masked.len()))
        && start < end
    {
        masked.replace_range(start..end, MASK);
    }
    masked
}

/// Whether a value in a message is a switch or a key of the store, as in `key=a` and `"itemKey": "k1"`.
fn is_ordinary(Credential { name, range }: &Credential, line: &str) -> bool {
    let value = &line[range.clone()];
    let is_workload_key = value.trim_end_matches(|c: char| c.is_ascii_digit()) == "k";
    is_switch(value) || is_workload_key || name.eq_ignore_ascii_case("key")
}

pub(crate) fn is_switch(value: &str) -> bool {
    SWITCHES.iter().any(|word| word.eq_ignore_ascii_case(value))
}

/// The password in each `scheme://user:password@host`.
fn url_passwords(text: &str) -> impl Iterator<Item = Credential> {
    text.match_indices("://").filter_map(|(index, separator)| {
        let start = index + separator.len();
        // A password may contain an unescaped `/` or `@`, so only the next URL or a space limits the search.
        let url = text[start..].split("://").next()?.split(char::is_whitespace).next()?;
        let (user, password) = url[..url.rfind('@')?].split_once(':')?;
        let start = start + user.len() + 1;
        (!user.contains('/')).then(|| Credential { name: "PASSWORD".to_owned(), range: start..start + password.len() })
    })
}

/// A value that follows the name of a credential.
struct NamedValue {
    credential: Credential,
    /// The start of the value, including any quote or scheme.
    start: usize,
    /// Whether the text also has an ordinary meaning, as in `auth:8080`, `PWD=/home` or `token=$TOKEN`.
    is_ambiguous: bool,
}

/// The values in `token=abc`, `--password 'a b'`, `"--token", "abc"`, `Authorization: Bearer abc` and `"secret": "abc"`.
fn named_values(text: &str) -> impl Iterator<Item = NamedValue> {
    text.match_indices(['=', ':', ' ', ',']).filter_map(move |(index, separator)| {
        let follows_option = matches!(separator, " " | ",");
        let before = if follows_option { &text[..index] } else { text[..index].trim_end_matches(' ') };
        let before = before.trim_end_matches(QUOTES);
        let name = &before[before.trim_end_matches(|c: char| c.is_ascii_alphanumeric() || "_-".contains(c)).len()..];
        if follows_option && !name.starts_with("--") || !is_secret_name(name) {
            return None;
        }
        let after = &text[index + 1..];
        let value = after.trim_start();
        if follows_option && value.trim_start_matches(QUOTES).starts_with('-') {
            return None;
        }
        let start = text.len() - value.len();
        let quote = value.chars().next().filter(|c| QUOTES.contains(c));
        let from = after_scheme(text, start + usize::from(quote.is_some()));
        let length = match quote {
            Some(quote) => text[from..].find(quote),
            None => text[from..].find(|c: char| c.is_whitespace() || "&;\"'".contains(c)),
        };
        let is_address = separator == ":" && !after.starts_with([' ', '"', '\'']);
        let is_directory = name.eq_ignore_ascii_case("pwd") && value.starts_with('/');
        let is_expression = value.starts_with(['.', '$', '(', '=']);
        let range = from..length.map_or(text.len(), |length| from + length);
        let credential = Credential { name: name.to_owned(), range };
        Some(NamedValue { credential, start, is_ambiguous: is_directory || is_address || is_expression })
    })
}

pub(super) fn after_scheme(text: &str, start: usize) -> usize {
    for scheme in SCHEMES {
        if text.get(start..start + scheme.len()).is_some_and(|word| word.eq_ignore_ascii_case(scheme)) {
            return start + scheme.len();
        }
    }
    start
}

/// Whether the name of a header, variable or option marks its value as a credential.
///
/// The end of the name decides, so `API_TOKEN` and `DBPASS` are credentials, and `TOKEN_FILE` is not.
pub fn is_secret_name(name: &str) -> bool {
    const ENDINGS: [&str; 18] = [
        "password",
        "passwords",
        "passwd",
        "passphrase",
        "passcode",
        "pass",
        "pwd",
        "pw",
        "secret",
        "secrets",
        "token",
        "auth",
        "authorization",
        "cookie",
        "credential",
        "credentials",
        "signature",
        "key",
    ];
    /// These count only as whole words, because ordinary words such as `spin` end in them.
    const WORDS: [&str; 9] = ["login", "creds", "pin", "salt", "pepper", "otp", "psk", "hmac", "jwt"];
    /// These tokens and keys identify a request or a position, and grant no access. `WRITES_PER_KEY` is a count.
    const OTHER_KINDS: [&str; 6] = ["idempotency", "deduplication", "fencing", "continuation", "page", "_per"];
    let name = name.to_ascii_lowercase().replace(['-', '.'], "_");
    let name = name.trim_end_matches(|c: char| !c.is_ascii_alphabetic()).trim_end_matches("_key_base");
    let kind = name.trim_end_matches("token").trim_end_matches("key").trim_end_matches('_');
    let last_word = name.rsplit('_').next().unwrap_or_default();
    let is_listed = WORDS.contains(&last_word) || ENDINGS.iter().any(|ending| name.ends_with(ending));
    is_listed && last_word != "bypass" && !OTHER_KINDS.iter().any(|other| kind.ends_with(other))
}
