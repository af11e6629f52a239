//! The JSON record, from which all other grade files are rendered.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context;
use labctl_core::input::{MIB, read_text};
use labctl_core::model::sha256;
use serde_json::{Value, json};

use super::platforms::pretty;
use crate::grade::Grade;

pub(super) const MAX_FILE_BYTES: u64 = 256 * MIB;
const CHECKSUM_DIGITS: usize = 16;

/// Each grade has a checksum, so that an edited record differs from the text that its grades produce.
pub(super) fn text(grades: &[Grade]) -> String {
    let mut entries = Vec::new();
    for grade in grades {
        let mut entry = json!(grade);
        entry["checksum"] = json!(sha256(entry.to_string().as_bytes())[..CHECKSUM_DIGITS]);
        entries.push(entry);
    }
    pretty(&Value::Array(entries))
}

/// Reads the grades that `--write json=FILE` saved. A file that does not exist yet contains none.
pub(crate) fn read_grades(file: &Path) -> anyhow::Result<Vec<Grade>> {
    let json = match read_text(file, MAX_FILE_BYTES) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        json => json?,
    };
    let mut grades: Vec<Grade> = serde_json::from_str(&json).context("the file was not written by --write json")?;
    let folder = file.canonicalize().ok().and_then(|file| Some(file.parent()?.to_owned()));
    grades.iter_mut().for_each(|grade| grade.record_folder.0.clone_from(&folder));
    Ok(grades)
}
