use super::*;

/// The delays in a file's text, and the unit of its header.
fn parsed(text: &str) -> (Vec<f64>, Option<Unit>) {
    let measured = read(text.as_bytes()).unwrap();
    (measured.delays.iter().map(|delay| delay.get()).collect(), measured.unit)
}

fn refused(text: &str) -> (usize, String) {
    read(text.as_bytes()).unwrap_err()
}

#[test]
fn the_header_names_the_unit() {
    use Unit::{Microseconds, Milliseconds, Nanoseconds, Seconds};
    for (header, unit) in [
        ("latency_us", Some(Microseconds)),
        ("latency_\u{b5}s", Some(Microseconds)),
        ("lat [\u{3bc}s]", Some(Microseconds)),
        ("rtt (s)", Some(Seconds)),
        ("http_request_duration_seconds", Some(Seconds)),
        ("ms", Some(Milliseconds)),
        ("\"rtt, ms\"", Some(Milliseconds)),
        ("p99_ms_eu", Some(Milliseconds)),
        ("[ns]", Some(Nanoseconds)),
        ("durationNanos", Some(Nanoseconds)),
        ("# time in usec", Some(Microseconds)),
        ("delay", None),
        ("us_east", None),
        ("client's delay", None),
        ("second run", None),
        ("micro benchmark", None),
        ("5g_latency", None),
    ] {
        assert_eq!(parsed(&format!("{header}\n300\n700\n")).1, unit, "{header}");
    }
    let (line, message) = refused("latency_us (ms)\n1\n2\n");
    assert_eq!((line, message.contains("names microseconds and milliseconds")), (1, true), "{message}");
}

#[test]
fn delays_become_milliseconds() {
    assert_eq!(parsed("latency_us\n300\n12\n").0, [0.3, 0.012]);
    assert_eq!(parsed("rtt (s)\n0.0123\n2\n").0, [12.3, 2000.0]);
    assert_eq!(parsed("[ns]\n2500000\n1\n").0, [2.5, 0.000_001]);
    assert_eq!(parsed("12.5\n14\n").0, [12.5, 14.0]);
}

#[test]
fn a_file_is_read_however_it_was_saved() {
    let expected = (vec![12.5, 14.0], Some(Unit::Milliseconds));
    for text in [
        "\"rtt_ms\"\n\"12.5\"\n\"14\"\n",
        "rtt_ms,\n12.5,\n14,\n",
        "rtt_ms;\r\n12.5;\r\n14;\r\n",
        "rtt_ms\r12.5\r14\r",
        "\u{feff}rtt_ms\n\n12.5\n14",
        "Delays to db2\n\nrtt_ms\n12.5\n14\n",
        // pandas and R, with their index.
        ",rtt_ms\n0,12.5\n1,14\n",
        "\"\",\"rtt_ms\"\n\"1\",12.5\n\"2\",14\n",
    ] {
        assert_eq!(parsed(text), expected, "{text:?}");
        let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<u8> = marked.encode_utf16().flat_map(order).collect();
            assert_eq!(read(&bytes).unwrap().delays.len(), 2, "{text:?}");
        }
    }
    assert_eq!(parsed(",0\n0,12.5\n1,14\n"), (vec![12.5, 14.0], None));
}

#[test]
fn errors_name_the_line_and_the_cause() {
    for (text, line, cause) in [
        ("1,5\n2,5\n", 1, "a number must have a decimal point, not a comma as in `1,5`"),
        ("rtt\n3\n1,5\n", 3, "a number must have a decimal point"),
        ("a,b\n1,5\n", 2, "the file must have one column, but this line has 2: `1,5`"),
        ("1;2;3\n", 1, "this line has 3"),
        ("12.5 ms\n3\n", 1, "each line must be one number of milliseconds, not `12.5 ms`"),
        ("01. May\n3\n", 1, "not `01. May`"),
        ("us\n3\nx\n", 3, "each line must be one number of microseconds, not `x`"),
        ("s\n3\n-1\n", 3, "a delay in ms must be 0 to 3600000, not -1000"),
        ("version https://git-lfs.github.com/spec/v1\noid sha256:1\nsize 3\n", 1, "`git lfs pull`"),
    ] {
        let (number, message) = refused(text);
        assert!(number == line && message.contains(cause), "{text:?}: {number}: {message}");
    }
    assert_eq!(read(b"rtt\n1\n\xe9\n").unwrap_err().0, 3);
    assert_eq!(read(b"rtt (\xb5s)\n1\n").unwrap_err(), (1, crate::input::NotText::TABLE_MESSAGE.to_owned()));
}
