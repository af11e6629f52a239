//! The two steps of writing an output file: prepare the content, then put it in place.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::{
    OutputError, check_writable, folder_of, follow_links, is_standard_output, is_stream, sync_folder, temporary,
};

/// Content that is ready to replace a file. Dropping it leaves the file unchanged.
#[derive(Debug)]
pub struct StagedFile<'a> {
    path: PathBuf,
    content: &'a [u8],
    method: Method,
}

#[derive(Debug)]
enum Method {
    StandardOutput,
    Stream,
    /// The content is in `temporary`, which is next to `target`.
    Rename {
        temporary: NamedTempFile,
        target: PathBuf,
    },
    /// The file is writable, but its directory is not.
    InPlace,
}

/// A regular file before its replacement. `content` is `None` if it did not exist.
struct PreviousContent {
    path: PathBuf,
    content: Option<Vec<u8>>,
}

impl PreviousContent {
    /// Errors are ignored, because the one that made this necessary is reported.
    fn restore(self) {
        match self.content {
            Some(content) => drop(StagedFile::new(&self.path, &content).and_then(StagedFile::commit)),
            None => drop(fs::remove_file(&self.path)),
        }
    }
}

impl<'a> StagedFile<'a> {
    /// Prepares to write `content` to `path`, or to the file that `path` links to.
    ///
    /// # Errors
    /// If `path` is not writable, or there is no room for the content.
    pub fn new(path: &Path, content: &'a [u8]) -> Result<Self, OutputError> {
        let method = choose_method(path, content).map_err(|source| OutputError::io(path, source))?;
        Ok(Self { path: path.to_owned(), content, method })
    }

    /// Commits the files in order. After an error, it restores those that it has replaced.
    pub(super) fn commit_all(files: Vec<Self>) -> Result<(), OutputError> {
        let mut replaced = Vec::new();
        let count = files.len();
        for (number, file) in (1..).zip(files) {
            // Nothing can fail after the last file.
            let previous = if number < count { file.previous_content() } else { None };
            if let Err(error) = file.commit() {
                replaced.into_iter().for_each(PreviousContent::restore);
                return Err(error);
            }
            replaced.extend(previous);
        }
        Ok(())
    }

    /// `None` for a stream, and for a file that cannot be read.
    fn previous_content(&self) -> Option<PreviousContent> {
        let path = match &self.method {
            Method::StandardOutput | Method::Stream => return None,
            Method::Rename { target, .. } => target.clone(),
            Method::InPlace => self.path.clone(),
        };
        match fs::read(&path) {
            Ok(content) => Some(PreviousContent { path, content: Some(content) }),
            Err(error) if error.kind() == ErrorKind::NotFound => Some(PreviousContent { path, content: None }),
            Err(_) => None,
        }
    }

    /// Puts the content in place.
    ///
    /// # Errors
    /// If the file cannot be replaced. A pipe whose reader has left, as in `labctl ... | head`, is not an error.
    pub fn commit(self) -> Result<(), OutputError> {
        let Self { path, content, method } = self;
        let written = match method {
            Method::StandardOutput => io::stdout().write_all(content).and_then(|()| io::stdout().flush()),
            Method::Stream => File::options().append(true).open(&path).and_then(|mut file| file.write_all(content)),
            Method::Rename { temporary, target } => rename(temporary, &target, content),
            Method::InPlace => overwrite(&path, content),
        };
        match written {
            Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(OutputError::io(&path, error)),
            _ => Ok(()),
        }
    }
}

fn choose_method(path: &Path, content: &[u8]) -> io::Result<Method> {
    if is_standard_output(path) {
        return Ok(Method::StandardOutput);
    }
    if is_stream(path) {
        return Ok(Method::Stream);
    }
    check_writable(path)?;
    match write_next_to(follow_links(path)?, content) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied && path.is_file() => Ok(Method::InPlace),
        method => method,
    }
}

fn write_next_to(target: PathBuf, content: &[u8]) -> io::Result<Method> {
    let folder = folder_of(&target);
    fs::create_dir_all(folder)?;
    let previous = fs::metadata(&target).ok().filter(fs::Metadata::is_file);
    // The umask decides the mode of a new file. A replacement stays private until it has the previous file's mode.
    let temporary = temporary::create(folder, if previous.is_some() { 0o600 } else { 0o666 })?;
    let mut file = temporary.as_file();
    if let Some(previous) = previous {
        // Only root may keep another user's ownership, and some file systems have neither owners nor modes.
        let _ = fchown(file, Some(previous.uid()), Some(previous.gid()))
            .or_else(|_| fchown(file, None, Some(previous.gid())));
        let _ = file.set_permissions(previous.permissions());
    }
    file.write_all(content)?;
    file.sync_all()?;
    Ok(Method::Rename { temporary, target })
}

fn rename(temporary: NamedTempFile, target: &Path, content: &[u8]) -> io::Result<()> {
    match temporary.persist(target).map_err(|failure| failure.error) {
        Ok(_) => sync_folder(folder_of(target)),
        // A file that is mounted into a container, or another user's file in a sticky directory, cannot be renamed.
        Err(error) if matches!(error.kind(), ErrorKind::ResourceBusy | ErrorKind::PermissionDenied) => {
            overwrite(target, content)
        }
        Err(error) => Err(error),
    }
}

/// Grows the file before it changes any old byte, so that a full disk is noticed while the old content is still whole.
pub(super) fn overwrite(path: &Path, content: &[u8]) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    let old_length = file.metadata()?.len();
    let (head, tail) = content.split_at(content.len().min(usize::try_from(old_length).unwrap_or(usize::MAX)));
    if let Err(error) = file.write_all_at(tail, old_length) {
        file.set_len(old_length)?;
        return Err(error);
    }
    file.write_all_at(head, 0)?;
    file.set_len(content.len() as u64)?;
    file.sync_all()
}
