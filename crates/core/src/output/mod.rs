//! Writes the files that a user asks for.
//!
//! A regular file is replaced atomically, so a full disk leaves its old content whole. The new file keeps the mode and,
//! if possible, the owner of the old one, and a symbolic link to it stays a link. Pipes, devices and `-` (standard
//! output) are written directly.

mod staged;
mod temporary;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};
use rustix::io::Errno;

pub use self::staged::StagedFile;
pub use self::temporary::remove_stale_files;

/// Linux's limit on the length of a chain of symbolic links.
const MAX_LINKS: usize = 40;

/// The reason that a file cannot be written.
#[derive(Debug, thiserror::Error)]
pub enum OutputError {
    #[error("{}: writing here would overwrite the input {}; choose another file", path.display(), input.display())]
    Input { path: PathBuf, input: PathBuf },
    #[error("{}: cannot write: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

impl OutputError {
    fn io(path: &Path, source: io::Error) -> Self {
        Self::Io { path: path.to_owned(), source }
    }
}

/// For callers whose own error names the file.
impl From<OutputError> for io::Error {
    fn from(error: OutputError) -> Self {
        match error {
            OutputError::Io { source, .. } => source,
            OutputError::Input { .. } => Self::other(error),
        }
    }
}

/// Checks a destination before any work is done. An input that is a directory protects every existing file below it.
///
/// # Errors
/// If `path` is one of the inputs under any name, a directory, a read-only file, or a file that cannot be created.
pub fn check(path: &Path, inputs: impl IntoIterator<Item: AsRef<Path>>) -> Result<(), OutputError> {
    if path == Path::new("-") {
        return Ok(());
    }
    check_writable(path).and_then(|()| check_creatable(path)).map_err(|source| OutputError::io(path, source))?;
    match inputs.into_iter().find(|input| overwrites(path, input.as_ref())) {
        Some(input) => Err(OutputError::Input { path: path.to_owned(), input: input.as_ref().to_owned() }),
        None => Ok(()),
    }
}

/// Writes a file, creating its directory if necessary.
///
/// # Errors
/// A regular file is unchanged after an error.
pub fn write(path: &Path, content: &[u8]) -> Result<(), OutputError> {
    write_all([(path, content)])
}

/// Writes several files. None is replaced until there has been room for all of them. Also removes the temporary files that
/// a killed labctl left in their directories.
///
/// # Errors
/// The regular files are unchanged after an error, because those that had been replaced are restored.
pub fn write_all<'a>(files: impl IntoIterator<Item = (impl AsRef<Path>, &'a [u8])>) -> Result<(), OutputError> {
    let mut staged = Vec::new();
    let mut folders = BTreeSet::new();
    for (path, content) in files {
        if !is_stream(path.as_ref())
            && let Ok(target) = target_of(path.as_ref())
            && folders.insert(folder_of(&target).to_owned())
        {
            remove_stale_files(folder_of(&target));
        }
        staged.push(StagedFile::new(path.as_ref(), content)?);
    }
    StagedFile::commit_all(staged)
}

/// The absolute path of the file that a write to `path` replaces or creates.
pub fn target_of(path: &Path) -> io::Result<PathBuf> {
    std::path::absolute(follow_links(path)?)
}

/// Whether `path` is a pipe, a device or an inherited file descriptor. Each write to a stream adds to its content.
pub fn is_stream(path: &Path) -> bool {
    is_standard_output(path)
        || path == Path::new("/dev/stderr")
        || ["/dev/fd", "/proc/self/fd"].iter().any(|descriptors| path.starts_with(descriptors))
        || fs::metadata(path).is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Formats rows as CSV. A field is quoted only if it needs to be.
pub fn csv_text(rows: impl IntoIterator<Item = impl IntoIterator<Item = impl AsRef<[u8]>>>) -> String {
    let mut csv = csv::WriterBuilder::new().flexible(true).from_writer(Vec::new());
    for row in rows {
        // A flexible writer to memory cannot fail.
        let _ = csv.write_record(row);
    }
    String::from_utf8_lossy_owned(csv.into_inner().unwrap_or_default())
}

/// Whether `path` is `-`, or another name of the file to which standard output is connected.
pub fn is_standard_output(path: &Path) -> bool {
    if path == Path::new("-") {
        return true;
    }
    let stdout = io::stdout().as_fd().try_clone_to_owned().and_then(|descriptor| File::from(descriptor).metadata());
    // A caller who discards both the file and the results has not asked for the file on standard output.
    path != Path::new("/dev/null") && matches!((fs::metadata(path), stdout), (Ok(a), Ok(b)) if is_same_file(&a, &b))
}

/// Flushes a directory's entries to disk, which syncing the files alone does not do (see fsync(2)). Succeeds on file
/// systems that cannot sync directories.
pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    match File::open(path).and_then(|folder| folder.sync_all()) {
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}

/// A rename would replace a read-only file, so its permissions are checked explicitly.
fn check_writable(path: &Path) -> io::Result<()> {
    if path.is_dir() || path.file_name().is_none() || path.as_os_str().as_encoded_bytes().ends_with(b"/") {
        return Err(io::Error::new(ErrorKind::IsADirectory, "this is a directory; give the name of a file"));
    }
    if path.is_file() { Ok(access(path, Access::WRITE_OK)?) } else { Ok(()) }
}

/// Tests a file that does not exist yet, by creating another in the nearest directory that exists.
fn check_creatable(path: &Path) -> io::Result<()> {
    match fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            temporary::create(nearest_existing_folder(&target_of(path)?), 0o600).map(drop)
        }
        found => found.map(drop),
    }
}

/// Skips `file` itself, which another process may have created since it was found to be missing.
fn nearest_existing_folder(file: &Path) -> &Path {
    file.ancestors().skip(1).find(|folder| folder.exists()).unwrap_or(Path::new("/"))
}

fn overwrites(path: &Path, input: &Path) -> bool {
    let (Ok(file), Ok(source)) = (fs::metadata(path), fs::metadata(input)) else { return false };
    if source.is_dir() {
        return matches!((path.canonicalize(), input.canonicalize()), (Ok(path), Ok(input)) if path.starts_with(&input));
    }
    file.is_file() && is_same_file(&file, &source)
}

fn is_same_file(a: &Metadata, b: &Metadata) -> bool {
    (a.dev(), a.ino()) == (b.dev(), b.ino())
}

/// The end of a chain of symbolic links. Unlike `canonicalize`, this accepts a link to a file that does not exist yet.
fn follow_links(path: &Path) -> io::Result<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        let Ok(target) = fs::read_link(&path) else { return Ok(path) };
        path = folder_of(&path).join(target);
    }
    Err(Errno::LOOP.into())
}

/// The directory that contains `path`, which is `.` for a bare name.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
