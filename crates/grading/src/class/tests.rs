use std::assert_matches;
use std::fs;

use super::repository::without_credentials;
use super::roster::{Roster, Source, Submission};

/// Reads a class list next to the folders subs/{anna,omar,starter}, and returns `student=source` for each row.
fn read(list: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
    let base = tempfile::tempdir().unwrap();
    for name in ["anna", "omar", "starter"] {
        fs::create_dir_all(base.path().join("subs").join(name)).unwrap();
    }
    fs::write(base.path().join("class.csv"), list).unwrap();
    Roster::read(&base.path().join("class.csv")).map(rows).map_err(|error| format!("{error:#}"))
}

fn rows(roster: Roster) -> Vec<String> {
    let row = |Submission { student, source, .. }| match source {
        Source::Folder(folder) => format!("{student}={}", folder.file_name().unwrap().display()),
        Source::Repository(url) => format!("{student}={url}"),
        Source::Unavailable(_) => format!("{student}=?"),
    };
    roster.submissions.into_iter().map(row).collect()
}

#[test]
fn columns_are_found_by_their_headings() {
    for list in [
        "assignment_name,starter_code_url,github_username,roster_identifier,student_repository_name,student_repository_url\n\
         lab4,subs/starter,ab1,Anna Berg,lab4-ab1,subs/anna\nlab4,subs/starter,Omar,,lab4-omar,subs/omar",
        "Timestamp,Name,Link to your repository\n2026/01/05 10:00,Anna Berg,subs/anna\n2026/01/05 10:00,Omar,subs/omar",
        "sep=;\r\nLab 4\r\nFolder;First name;Last name\r\nsubs/anna;Anna;Berg\r\n;;\r\nsubs/omar;Omar;\r\n",
        "Name\tSurname\tRepo\rAnna\tBerg\tsubs/anna\rName\tSurname\tRepo\rOmar\t\tsubs/omar\r",
        "id,student,folder\n#N/A,Anna Berg,subs/anna\n#REF!,Omar,subs/omar",
        "```csv\nstudent,folder\nAnna Berg,subs/anna\nOmar,subs/omar\n```",
        "Nume,repository\nAnna Berg,subs/anna\nOmar,subs/omar",
        "Anna Berg,subs/anna\nOmar,subs/omar",
        "```csv\nAnna Berg,subs/anna\nOmar,subs/omar\n```",
        "# lab 4\nAnna Berg subs/anna\nsubs/omar Omar",
    ] {
        assert_eq!(read(list).unwrap(), ["Anna Berg=anna", "Omar=omar"], "{list}");
    }
}

#[test]
fn names_survive_quoting_and_encoding() {
    let list = "student,folder\n\"Berg, Zo\u{eb}\",subs/anna\n\"Berg, \"\"O\"\"\",subs/omar\n";
    let utf16 = format!("\u{feff}{list}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [list.as_bytes().to_vec(), utf16] {
        assert_eq!(read(bytes).unwrap(), ["Berg, Zo\u{eb}=anna", "Berg, \"O\"=omar"]);
    }
}

#[test]
fn no_student_disappears_or_merges() {
    let list = "Anna,subs/ana\nOmar,subs/omar\nEve,\nOmar,https://git.example/o\ngit@git.example:lab/bob.git\nnobody";
    let expected = [
        "Anna=?",
        "Omar=omar",
        "Eve=?",
        "Omar (line 4)=https://git.example/o",
        "bob=git@git.example:lab/bob.git",
        "nobody=?",
    ];
    assert_eq!(read(list).unwrap(), expected);
}

#[test]
fn doubtful_rows_cause_a_warning() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (list, expected) in [
        ("student,url\nAnna,https://git.example/a\nTotal,", "Total cannot be graded: line 3 has no repository"),
        ("Anna,https://git.example/a\nOmar,https://git.example/o,late", "cells of line 2 are joined into one name"),
    ] {
        fs::write(&file, list).unwrap();
        let warnings = Roster::read(file.path()).unwrap().warnings;
        assert_matches!(&warnings[..], [warning] if warning.contains(expected));
    }
}

#[test]
fn a_list_that_is_not_unicode_is_refused() {
    let error = read(b"student,url\nZo\xeb,https://git.example/z\n").unwrap_err().to_string();
    assert_eq!(error, "line 2: the file is not UTF-8 text; save it as UTF-8 (\"CSV UTF-8\" in Excel)");
}

#[test]
fn ambiguous_lists_are_rejected() {
    for (list, expected) in [
        ("anna,subs/starter,subs/anna", "line 1 contains several repositories or folders"),
        ("name,repository,folder\nanna,subs/starter,subs/anna", "which column contains the submission"),
        ("Lab 4,https://git.example/lab\nstudent,folder\nAnna,subs/anna", "a line above this header"),
        ("when,who,folder\ntoday,anna,subs/anna", "which column names the student"),
        ("student,folder\nBerg, Anna,subs/anna", "line 2 has more cells than the header"),
        ("student,folder\n\"Anna,subs/anna\nOmar,subs/omar", "no closing quote"),
        ("student,folder\n", "no submissions found"),
    ] {
        let error = read(list).unwrap_err();
        assert!(error.contains(expected), "{list}: {error}");
    }
}

#[test]
fn an_archive_that_was_not_unpacked_is_listed() {
    let class = tempfile::tempdir().unwrap();
    for name in ["anna", "__MACOSX"] {
        fs::create_dir(class.path().join(name)).unwrap();
    }
    for name in ["anna.zip", "omar.zip", "notes.txt"] {
        fs::write(class.path().join(name), "").unwrap();
    }
    assert_eq!(rows(Roster::read(class.path()).unwrap()), ["anna=anna", "omar.zip=?"]);
}

#[test]
fn access_tokens_are_removed_from_urls() {
    assert_eq!(without_credentials("https://teacher:token@git.example/a@b"), "https://git.example/a@b");
    assert_eq!(without_credentials("ssh://git@git.example/a"), "ssh://git@git.example/a");
}
