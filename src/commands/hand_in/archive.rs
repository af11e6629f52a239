//! Writes the zip file. The same files and measurements always give the same bytes.

use std::fs::File;
use std::io::{self, Cursor, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context, ensure};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use labctl_core::data::Checksums;
use labctl_core::output::is_stream;
use labctl_core::paths::relative_path;
use labctl_run::sources::{Content, Inventory};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipArchive, ZipWriter};

/// Returns whether `path` is a zip file, and fails if it is any other file with content. A `.jar` or `.docx` file has the
/// same format, so a file with another extension must be an earlier hand-in.
pub(super) fn check_replaceable(path: &Path) -> anyhow::Result<bool> {
    if is_stream(path) || !path.metadata().is_ok_and(|file| file.len() > 0) {
        return Ok(false);
    }
    let has_extension = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"));
    let archive = ZipArchive::new(File::open(path).with_context(|| path.display().to_string())?);
    ensure!(
        archive.is_ok_and(|archive| {
            has_extension || archive.file_names().flatten().any(|name| name.ends_with(Checksums::FILE))
        }),
        "{} exists, and is not a zip file; choose another name, such as lab.zip",
        path.display()
    );
    Ok(true)
}

/// The entries are named by their paths from `top`. They carry the time of the latest measurement, so that build tools
/// notice a resubmission that is unpacked over an earlier one. A simulation has no time.
pub(super) fn pack(inventory: &Inventory, top: &Path, measured: Option<Timestamp>) -> anyhow::Result<Vec<u8>> {
    let time = measured.and_then(|time| DateTime::try_from(TimeZone::UTC.to_datetime(time)).ok());
    let options = SimpleFileOptions::default()
        .compression_method(CompressionMethod::Deflated)
        .last_modified_time(time.unwrap_or_default());
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, content) in &inventory.files {
        let name = relative_path(top, path);
        add(&mut zip, path, content, &name.to_string_lossy(), options).with_context(|| path.display().to_string())?;
    }
    Ok(zip.finish()?.into_inner())
}

/// Records no owner, and of the permissions only whether the file is executable.
fn add(
    zip: &mut ZipWriter<Cursor<Vec<u8>>>,
    path: &Path,
    content: &Content,
    name: &str,
    options: SimpleFileOptions,
) -> io::Result<()> {
    let metadata = path.metadata()?;
    let file_options = options
        .unix_permissions(if metadata.permissions().mode() & 0o100 == 0 { 0o644 } else { 0o755 })
        .large_file(metadata.len() > u64::from(u32::MAX / 2));
    match content {
        Content::Link(target) => Ok(zip.add_symlink(name, target.to_string_lossy(), options)?),
        Content::Text(text) => {
            zip.start_file(name, file_options)?;
            zip.write_all(text.as_bytes())
        }
        Content::OnDisk => {
            zip.start_file(name, file_options)?;
            io::copy(&mut File::open(path)?, zip).map(drop)
        }
    }
}
