//! Parses libpq's `host=db1 dbname='my app'` form.
//!
//! See <https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING-KEYWORD-VALUE>.

/// Whether the text starts with `keyword=`.
pub(crate) fn is_connection_string(text: &str) -> bool {
    text.split_once('=').is_some_and(|(keyword, _)| is_keyword(keyword.trim()))
}

pub(crate) fn is_keyword(word: &str) -> bool {
    (1..=32).contains(&word.len()) && word.chars().all(|c| c.is_ascii_alphabetic() || c == '_')
}

/// The keywords and values in their order, or `None` if the text is malformed.
pub(crate) fn parse(mut text: &str) -> Option<Vec<(String, String)>> {
    let mut pairs = Vec::new();
    while !text.trim().is_empty() {
        let (keyword, rest) = text.split_once('=').filter(|(keyword, _)| is_keyword(keyword.trim()))?;
        let (value, rest) = split_value(rest.trim_start())?;
        pairs.push((keyword.trim().to_owned(), value));
        text = rest;
    }
    Some(pairs)
}

fn split_value(text: &str) -> Option<(String, &str)> {
    let quoted = text.strip_prefix('\'');
    let (mut value, mut chars) = (String::new(), quoted.unwrap_or(text).chars());
    loop {
        match (chars.next(), quoted) {
            (Some('\\'), _) => value.extend(chars.next()),
            (None, Some(_)) => return None,
            (Some('\''), Some(_)) | (None, None) => break,
            (Some(c), None) if c.is_ascii_whitespace() => break,
            (Some(c), _) => value.push(c),
        }
    }
    Some((value, chars.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_can_be_quoted_and_escaped() {
        let pairs = [("host", "db1"), ("dbname", "my app's"), ("user", ""), ("password", r"a b\=c")];
        let expected = pairs.map(|(keyword, value)| (keyword.to_owned(), value.to_owned())).to_vec();
        assert_eq!(parse(r" host = db1 dbname='my app\'s' user='' password=a\ b\\=c "), Some(expected));
        assert_eq!(["host='db1", "host=db1 app", "host=db1 app port=1"].map(parse), [None, None, None]);
    }
}
