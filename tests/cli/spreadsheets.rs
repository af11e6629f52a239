//! Saved data after a spreadsheet or an editor has saved it again.

use std::collections::BTreeSet;
use std::fs;

use labctl_core::data::RunData;

use crate::lab::{Lab, files};

/// A run that has every kind of table. Constant delays make many events simultaneous.
fn saved_run(network: &str) -> (Lab, RunData) {
    let lab = Lab::new(&format!(
        "default = 'a'
         [experiment.a]
         backend = 'sim'
         followers = 3
         network = {{ {network} }}
         workload = {{ writes = 30, keys = 3 }}
         clients.read_share = 0.5
         reads.probe = 'on'
         fault = [{{ at = 10, until = 20, node = 'f2', kind = 'slow', delay_ms = 5 }}]"
    ));
    lab.ok(&["run", "1", "--no-report"]);
    let run = RunData::load(&lab.path("data/W1")).unwrap();
    assert!(!run.reads.is_empty() && !run.history.rows.is_empty() && run.faults.len() == 2);
    (lab, run)
}

/// Reverses the rows, and formats the table as a European spreadsheet does.
fn resave(table: &[u8], separator: u8) -> Vec<u8> {
    let mut reader = csv::Reader::from_reader(table);
    let mut builder = csv::WriterBuilder::new();
    let mut writer = builder.delimiter(separator).terminator(csv::Terminator::CRLF).from_writer(Vec::from("\u{feff}"));
    let header = reader.headers().unwrap().clone();
    writer.write_record(header.iter().map(str::to_uppercase)).unwrap();
    for row in reader.records().map(Result::unwrap).collect::<Vec<_>>().iter().rev() {
        writer.write_record(row.iter().map(|cell| cell.replace("true", "TRUE").replace("false", "FALSE"))).unwrap();
    }
    writer.write_record(header.iter().map(|_| "")).unwrap();
    writer.into_inner().unwrap()
}

#[test]
fn row_order_case_separators_and_byte_order_marks_do_not_matter() {
    for (network, separator) in [("order = 'version'", b';'), ("min_delay_ms = 50, max_delay_ms = 50", b'\t')] {
        let (lab, original) = saved_run(network);
        for (name, bytes) in files(&lab.path("data/W1")) {
            let changed = match name.extension().and_then(|extension| extension.to_str()) {
                Some("csv") => resave(&bytes, separator),
                _ => ["\u{feff}".as_bytes(), &bytes].concat(),
            };
            fs::write(lab.path("data/W1").join(name), changed).unwrap();
        }
        assert!(RunData::load(&lab.path("data/W1")).unwrap() == original, "{network}");
    }
}

/// Sorts a table by one column and then by others, so that the last column takes precedence.
fn sorted(table: &[u8], first: usize, is_descending: bool, then: &[usize]) -> Vec<u8> {
    let mut reader = csv::Reader::from_reader(table);
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(reader.headers().unwrap()).unwrap();
    let mut rows: Vec<_> = reader.records().map(Result::unwrap).collect();
    for column in [&[first], then].concat() {
        rows.sort_by_cached_key(|row| (row[column].parse::<i64>().ok(), row[column].to_owned()));
        if is_descending && column == first {
            rows.reverse();
        }
    }
    rows.iter().for_each(|row| writer.write_record(row).unwrap());
    writer.into_inner().unwrap()
}

#[test]
fn sorting_is_never_a_change() {
    // The end of a pause delivers many messages in one microsecond.
    for (seed, network) in [(1, "order = 'arrival'"), (2, "order = 'version'"), (3, "catch_up = 'snapshot'")] {
        let lab = Lab::new(&format!(
            "default = 'a'
             [experiment.a]
             backend = 'sim'
             seed = {seed}
             followers = 2
             network = {{ {network} }}
             workload = {{ writes = 40, keys = 5 }}
             fault = [{{ at = 10, until = 39, node = 'f2', kind = 'pause' }}]"
        ));
        lab.ok(&["run", "1", "--no-report"]);
        let run = lab.path("data/W1");
        let arrivals: Vec<_> = RunData::load(&run).unwrap().arrivals.iter().collect();
        let moments: BTreeSet<_> = arrivals.iter().map(|row| (row.follower, row.at_us, row.key.as_str())).collect();
        assert!(moments.len() < arrivals.len(), "{network}: no key has simultaneous arrivals");
        for (name, table) in files(&run).iter().filter(|(name, _)| name.extension() == Some("csv".as_ref())) {
            let columns = csv::Reader::from_reader(&table[..]).headers().unwrap().len();
            // Sorting by time and follower gives a chronological file in which only simultaneous arrivals have moved.
            let later_sorts: &[&[usize]] = if name.ends_with("arrivals.csv") { &[&[], &[4, 0]] } else { &[&[]] };
            for (column, is_descending) in (0..columns).flat_map(|column| [(column, false), (column, true)]) {
                for then in later_sorts {
                    fs::write(run.join(name), sorted(table, column, is_descending, then)).unwrap();
                    let error = RunData::load(&run).err();
                    assert!(error.is_none(), "{network}: {name:?} by {column}, {is_descending}, {then:?}: {error:?}");
                }
            }
            fs::write(run.join(name), table).unwrap();
        }
    }
}

#[test]
fn changes_that_cannot_be_undone_are_named() {
    let (lab, _) = saved_run("");
    let text = lab.read("data/W1/arrivals.csv");
    let header = text.lines().next().unwrap();
    let utf_16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let saved = RunData::load(&lab.path("data/W1")).unwrap();
    fs::write(lab.path("data/W1/arrivals.csv"), utf_16).unwrap();
    assert!(RunData::load(&lab.path("data/W1")).unwrap() == saved);
    for (content, cause) in [
        ([header.as_bytes(), b"\nf1,1,cl\xe9"].concat(), "arrivals.csv:2: the file is not UTF-8 text"),
        (format!("sep=,\n{text}").into(), "remove the `sep=` line"),
        (text.replace("true", "WAHR").into(), "arrivals.csv:2: expected `true` or `false`, not `WAHR`"),
        (format!("{header}\nf1,1,k0,true,1.23E+06,false\n").into(), "`at_us`: 1.23E+06 is not a plain whole number"),
    ] {
        fs::write(lab.path("data/W1/arrivals.csv"), content).unwrap();
        let error = RunData::load(&lab.path("data/W1")).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}
