use std::io::{self, Read};

use proptest::prelude::{any, proptest};
use proptest::test_runner::{Config, RngSeed};

use super::*;

/// Reads a table whose header starts with `name`, and formats each row as `line:cell/cell`.
fn rows(source: impl Read) -> Result<Vec<String>, TableError> {
    let mut table = Table::from_reader(source, 4 * MIB)?;
    table.find_header(|names| (names[0] == "name").then_some(()));
    table.rows().map(|row| row.map(|row| format!("{}:{}", row.line, row.filled_cells().join("/")))).collect()
}

fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(to_bytes).collect()
}

#[test]
fn encoding_separator_and_title_do_not_change_the_rows() {
    for content in [
        "Title; \"draft\nname,n\n\"Šö, A\",1\n".into(),
        "\u{feff}sep=;\r\nname;n\r\nŠö, A;1\r\n;\r\n".into(),
        "\r# name|n\r Šö, A | 1".into(),
        utf16("\u{feff}\nname\tn\nŠö, A\t1", u16::to_le_bytes),
        utf16("\u{feff}\n\nŠö, A;1", u16::to_be_bytes),
    ] {
        assert_eq!(rows(&content[..]).unwrap(), ["3:Šö, A/1"], "{content:?}");
    }
}

#[test]
fn undecodable_bytes_are_refused_with_their_line() {
    for lines in [0, 3, 200, 40_000] {
        for ending in ["\n", "\r\n", "\r"] {
            let valid = format!("a,1{ending}").repeat(lines);
            let wide = utf16(&format!("\u{feff}{valid}b"), u16::to_le_bytes);
            for content in [
                [valid.as_bytes(), b"cl\xe9,2\n"].concat(),
                [valid.as_bytes(), b"b,\xc3"].concat(),
                [&wide[..], b"\x00\xd8,\x00"].concat(),
                [&wide[..], b","].concat(),
            ] {
                let error = rows(&content[..]).unwrap_err().to_string();
                assert_eq!(error, format!("line {}: {}", lines + 1, NotText::TABLE_MESSAGE));
                assert_eq!(decode(&content).unwrap_err().line, lines + 1);
            }
        }
    }
    assert_eq!(rows("\u{fffd},1".as_bytes()).unwrap(), ["1:\u{fffd}/1"]);
    assert_eq!(decode(&utf16("without a mark", u16::to_le_bytes)).unwrap_err().line, 1);
}

#[test]
fn the_keys_of_a_history_are_never_garbled() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let read = |content: &[u8]| {
        std::fs::write(&file, content).unwrap();
        read_history(file.path(), usize::MAX)
            .map(|history| history.operations().len())
            .map_err(|error| error.to_string())
    };
    for content in [
        &b"session,op,key,value,start_us,end_us,outcome\n1,write,cl\xe9,1,0,1,ok\n"[..],
        b"{:process 0 :type :invoke :f :write :value 1}\n{:process 1 :type :invoke :f :write :value \"\xe9\"}",
    ] {
        assert!(read(content).unwrap_err().starts_with(&format!("line 2: {}", NotText::MESSAGE)));
    }
    // In one of these, the preview that shows the format ends within a character.
    for prefix in ["", "a"] {
        let event = format!("{{:process 0 :type :invoke :f :write :value \"{prefix}{}\"}}", "é".repeat(70_000));
        assert_eq!(read(event.as_bytes()), Ok(1));
    }
}

#[test]
fn line_numbers_count_blank_lines_and_multiline_cells() {
    assert_eq!(rows(&b"name,n\n\n\"a\n\"\"b\",1\n\nc,2"[..]).unwrap(), ["3:a\n\"b/1", "6:c/2"]);
}

#[test]
fn characters_and_line_endings_may_span_chunks() {
    for padding in (8_184..8_193).chain(32_760..32_769).chain(65_528..65_537) {
        let first = "a".repeat(padding) + "\u{1d11e}";
        let text = format!("{first}\r\nb");
        for content in [utf16(&format!("\u{feff}{text}"), u16::to_le_bytes), text.into_bytes()] {
            assert!(rows(&content[..]).unwrap() == [format!("1:{first}"), "2:b".to_owned()], "{padding}");
        }
    }
}

#[test]
fn malformed_and_endless_input_is_refused() {
    let error = |source: &mut dyn Read| rows(source).unwrap_err().to_string();
    assert_eq!(error(&mut &b"a,1\n\n\"b,2\nc,3\n"[..]), "line 3: a quoted cell has no closing quote");
    assert!(error(&mut &b"PK\x03\x04\0\0"[..]).contains("save the table as CSV"));
    assert!(error(&mut io::repeat(b'a')).starts_with("line 1: the line is longer"));
    assert!(
        error(&mut "a\n".repeat(200).as_bytes().chain(io::repeat(b'a'))).starts_with("line 201: the row is longer")
    );
    assert!(Table::from_reader(&b"a,b\n"[..], 3).is_err());
    assert_eq!(file::read_limited(io::repeat(0), MIB).unwrap_err().kind(), io::ErrorKind::InvalidData);
}

#[test]
fn other_cells_decide_whether_a_comma_marks_decimals_or_thousands() {
    for (other, cell, expected) in [
        ("950", "81,250", Err(NumberError::Ambiguous)),
        ("0,950", "81,250", Ok(81.25)),
        ("9.5", "81,250", Ok(81_250.0)),
        ("1,000,000", "81,250", Ok(81_250.0)),
        ("9,5", "81.250", Ok(81_250.0)),
        ("950", "81.250", Ok(81.25)),
        ("", "1 234,5", Ok(1234.5)),
        ("", "1.5e3", Ok(1500.0)),
        ("", "1,2,3", Err(NumberError::Invalid)),
        ("", "NaN", Err(NumberError::Invalid)),
    ] {
        let mut format = NumberFormat::default();
        format.observe(other);
        assert_eq!(format.parse(cell), expected, "{cell} beside {other}");
    }
}

#[test]
fn excerpts_are_short_and_contain_no_password() {
    assert_eq!(excerpt("psql postgres://me:p@ss@db1/app"), "psql postgres://***@db1/app");
    assert_eq!(excerpt("PGPASSWORD='a b' psql"), "PGPASSWORD=***");
    assert_eq!(excerpt("a\x1b"), "a\\u{1b}");
    assert_eq!(excerpt(&"é".repeat(1000)), "é".repeat(60) + "...");
}

proptest! {
    #![proptest_config(Config { cases: 64, rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn quoted_cells_round_trip(cell in "a[a-cé,;|\t\n\" ]{0,12}z", separator in "[,;|\t]", wide in any::<bool>()) {
        let text = format!("name{separator}n\n\"{}\"{separator}1\n", cell.replace('"', "\"\""));
        let content = if wide { utf16(&format!("\u{feff}{text}"), u16::to_le_bytes) } else { text.into_bytes() };
        assert_eq!(rows(&content[..]).unwrap(), [format!("2:{cell}/1")]);
    }
}
