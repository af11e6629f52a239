//! The password file. See <https://www.postgresql.org/docs/current/libpq-pgpass.html>.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use labctl_core::input::{decode_lossy, read_file};

const MAX_BYTES: u64 = 1 << 20;

/// Returns the password for a host, port, database and user, or the reason why the file cannot be used.
pub(super) fn look_up(file: &str, key: [&str; 4]) -> Result<Option<String>, String> {
    let unreadable = |error| format!("cannot read {file}: {error}");
    let metadata = fs::metadata(file).map_err(unreadable)?;
    if !metadata.is_file() || metadata.permissions().mode() & 0o077 != 0 {
        return Err(format!("{file} was ignored, because it must be a regular file with permissions 0600"));
    }
    let content = read_file(Path::new(file), MAX_BYTES).map_err(unreadable)?;
    Ok(find(&decode_lossy(&content), key))
}

fn find(content: &str, key: [&str; 4]) -> Option<String> {
    content.lines().find_map(|mut line| {
        for expected in key {
            let (value, rest) = split_field(line);
            line = rest.filter(|_| line.starts_with("*:") || value == expected)?;
        }
        Some(split_field(line).0)
    })
}

/// Returns the unescaped first field, and the text after its colon.
fn split_field(line: &str) -> (String, Option<&str>) {
    let (mut value, mut chars) = (String::new(), line.chars());
    while let Some(c) = chars.next() {
        match c {
            ':' => return (value, Some(chars.as_str())),
            '\\' => value.push(chars.next().unwrap_or(c)),
            _ => value.push(c),
        }
    }
    (value, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_matching_line_wins() {
        let content =
            "#db1:*:*:*:comment\ndb1:*:*:ann\n\\*:*:*:*:star\n\\:\\:1:5432:*:ann:a\\:b\\\\\r\n*:*:app:ann:any";
        let password = |host, user| find(content, [host, "5432", "app", user]);
        assert_eq!(password("::1", "ann").as_deref(), Some("a:b\\"));
        assert_eq!(password("db1", "ann").as_deref(), Some("any"));
        assert_eq!(password("db1", "bob"), None);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(&["# a\nh:*:d\\:b:u:p\\\\w"], |text| {
            find(text, ["h", "1", "d:b", "u"])
        });
    }
}
