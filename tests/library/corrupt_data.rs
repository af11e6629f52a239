//! Damaged run directories must either be rejected with a file name and line, or be analyzed without a panic.
//! `tests/corpus/data` contains regression cases, with one directory per data file.

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};

use labctl_core::data::{DataError, RunData};
use labctl_metrics::{RunAnalysis, diagnose};
use proptest::prelude::*;
use proptest::sample::{Index, select};

const FILES: [&str; 6] = ["writes.csv", "replication.csv", "arrivals.csv", "faults.csv", "manifest.json", "f1.json"];

/// Unexpected values to put in a field.
const ODD: [&str; 16] = [
    "",
    "-1",
    "18446744073709551615",
    "9223372036854775807",
    "-9223372036854775808",
    "315360000000000",
    "1e309",
    "NaN",
    "\"",
    "\"a\nb\"",
    "f99",
    "leader",
    "failed",
    "restart",
    "\u{202e}\0",
    "null",
];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// A valid run with three followers, twenty writes and one fault, in a temporary directory.
fn valid_run() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let (from, to) = (root().join("tests/golden/data/W2"), folder.path().join("W2"));
    for part in ["", "at-last-ack"] {
        fs::create_dir_all(to.join(part)).unwrap();
        for entry in fs::read_dir(from.join(part)).unwrap().map(Result::unwrap) {
            if entry.path().is_file() {
                fs::copy(entry.path(), to.join(part).join(entry.file_name())).unwrap();
            }
        }
    }
    // With checksums, no mutation would reach the analysis.
    fs::remove_file(to.join(".checksums")).unwrap();
    fs::copy(root().join("tests/corpus/data/faults.csv/good-kill"), to.join("faults.csv")).unwrap();
    (folder, to)
}

fn load_and_analyse(run: &Path) -> Result<(), DataError> {
    analyse(&RunData::load(run)?);
    Ok(())
}

fn analyse(run: &RunData) {
    let figures = RunAnalysis::of(run, labctl_metrics::Depth::Report, None);
    let RunAnalysis { summary, latency, distribution, overhead, load, consistency, faults, failover, .. } = &figures;
    serde_json::to_string(&(summary, latency, distribution, overhead, load, consistency, faults, failover)).unwrap();
    let RunAnalysis { arrivals, polling, survival, timelines, manifest, .. } = &figures;
    serde_json::to_string(&(arrivals, polling, survival, timelines, manifest)).unwrap();
    let _ = diagnose(&run.manifest.config, figures.evidence.as_slice());
}

/// Asserts that the error is a single line that names the file.
fn check_refusal(error: &DataError, file: &str) {
    let text = error.to_string();
    assert!(text.contains(file) && !text.contains('\n'), "{file}: {text}");
    assert_matches!(error, DataError::Invalid { line, .. } if *line > 0, "{file}: {error:?}");
}

#[test]
fn corpus_files_are_accepted_or_rejected_as_named() {
    let (_folder, run) = valid_run();
    load_and_analyse(&run).unwrap();
    for file in FILES {
        let before = fs::read(run.join(file)).unwrap();
        let folder = root().join("tests/corpus/data").join(file);
        let mut judged = 0;
        for entry in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()) {
            fs::copy(&entry, run.join(file)).unwrap();
            let name = entry.file_name().unwrap().to_string_lossy().into_owned();
            match load_and_analyse(&run) {
                Ok(()) => assert!(name.starts_with("good-"), "{file}/{name} was accepted"),
                Err(error) => {
                    assert!(name.starts_with("bad-"), "{file}/{name}: {error}");
                    check_refusal(&error, file);
                }
            }
            judged += 1;
        }
        assert!(judged > 0, "{}", folder.display());
        fs::write(run.join(file), before).unwrap();
    }
}

/// A mutation of a file's bytes.
#[derive(Debug, Clone)]
enum Damage {
    /// Replaces a range of bytes.
    Bytes(Index, usize, Vec<u8>),
    /// Truncates the file.
    Cut(Index),
    /// Replaces a field delimited by commas, colons or line breaks.
    Field(Index, &'static str),
    /// Duplicates a line.
    Twice(Index),
}

fn damage() -> impl Strategy<Value = Damage> {
    prop_oneof![
        1 => (any::<Index>(), 0_usize..8, prop::collection::vec(any::<u8>(), 0..8))
            .prop_map(|(at, length, bytes)| Damage::Bytes(at, length, bytes)),
        1 => any::<Index>().prop_map(Damage::Cut),
        6 => (any::<Index>(), select(&ODD[..])).prop_map(|(at, text)| Damage::Field(at, text)),
        1 => any::<Index>().prop_map(Damage::Twice),
    ]
}

impl Damage {
    fn apply(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        match self {
            Self::Bytes(at, length, with) => {
                let at = at.index(bytes.len());
                let end = bytes.len().min(at + length);
                bytes.splice(at..end, with.iter().copied());
            }
            Self::Cut(at) => bytes.truncate(at.index(bytes.len())),
            Self::Field(at, text) => {
                let mut pieces: Vec<&[u8]> = bytes.split_inclusive(|byte| b",:\n".contains(byte)).collect();
                let at = at.index(pieces.len());
                let field = [text.as_bytes(), pieces[at].last().map_or(&[][..], std::slice::from_ref)].concat();
                pieces[at] = &field;
                return pieces.concat();
            }
            Self::Twice(at) => {
                let mut lines: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
                let at = at.index(lines.len());
                lines.insert(at, lines[at]);
                return lines.concat();
            }
        }
        bytes
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Each case tries eight mutations, because creating the valid run takes most of the time.
    #[test]
    fn corrupt_data_never_causes_a_panic(cases in prop::collection::vec((select(&FILES[..]), damage()), 8)) {
        let (_folder, run) = valid_run();
        for (file, damage) in cases {
            let before = fs::read(run.join(file)).unwrap();
            fs::write(run.join(file), damage.apply(before.clone())).unwrap();
            if let Err(error) = load_and_analyse(&run) {
                assert!(!error.to_string().contains('\n'), "{file} {damage:?}: {error}");
            }
            fs::write(run.join(file), before).unwrap();
        }
    }
}
