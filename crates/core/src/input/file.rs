//! Reads whole files within a size limit.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// One mebibyte, the unit of size limits.
pub const MIB: u64 = 1 << 20;

/// Reads a file of at most `max_bytes`.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] if the file exceeds the limit. A regular file is refused before any of it is read.
pub fn read_file(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    read_limited(open(path, max_bytes)?, max_bytes)
}

/// Reads a stream of at most `max_bytes`.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] as soon as the stream exceeds the limit.
pub(crate) fn read_limited(source: impl Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    source.take(max_bytes.saturating_add(1)).read_to_end(&mut content)?;
    if content.len() as u64 > max_bytes { Err(too_large(max_bytes)) } else { Ok(content) }
}

/// Opens a file unless it is known to be too large. A pipe reports no size, so the caller must also count what it reads.
pub(super) fn open(path: &Path, max_bytes: u64) -> io::Result<File> {
    let file = File::open(path)?;
    if file.metadata()?.len() > max_bytes { Err(too_large(max_bytes)) } else { Ok(file) }
}

/// Uses `InvalidData`, because labctl treats `FileTooLarge` as a system limit.
pub(super) fn too_large(max_bytes: u64) -> io::Error {
    let limit = if max_bytes >= MIB { format!("{} MiB", max_bytes / MIB) } else { format!("{max_bytes} bytes") };
    io::Error::new(io::ErrorKind::InvalidData, format!("the file is larger than the limit of {limit}"))
}
