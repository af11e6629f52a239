//! Advisory locks that give one process write access to a directory or an output file.

use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::thread;
use std::time::{Duration, Instant};

use super::DataError;

/// How long to wait for the brief lock taken by [`Lock::holder`]. A lock held for longer has a real owner.
const RETRY_TIMEOUT: Duration = Duration::from_millis(200);

/// The prefix of a lock file. The ID of the current or most recent owner process follows it.
const HOLDER: &str = "process ";

/// Locks a directory until dropped. The operating system releases the lock if labctl dies.
#[derive(Debug)]
pub struct Lock {
    file: File,
    /// The lock file, if it is removed when the lock is released.
    temporary: Option<PathBuf>,
}

impl Drop for Lock {
    fn drop(&mut self) {
        if let Some(path) = &self.temporary {
            // The next owner reuses a file that could not be removed.
            let _ = fs::remove_file(path);
        }
    }
}

impl Lock {
    /// Creates the directory and locks the file `name` in it. On a file system without locks, it only warns.
    pub fn take(root: &Path, name: &str) -> Result<Self, DataError> {
        let path = root.join(name);
        let io = |action| DataError::io(root, action);
        fs::create_dir_all(root).map_err(io("create the folder"))?;
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .map_err(io("write in the folder"))?;
        match lock_with_retry(&file) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let mut holder = String::new();
                // The owner is only used in the error message, so a read failure is harmless.
                let _ = file.read_to_string(&mut holder);
                return Err(DataError::Locked { path: root.to_owned(), holder: holder.trim().to_owned() });
            }
            Err(TryLockError::Error(source)) => warn_once(root, &source),
        }
        let mut earlier = Vec::new();
        file.read_to_end(&mut earlier).map_err(io("read the lock in the folder"))?;
        if !earlier.is_empty() && !earlier.starts_with(HOLDER.as_bytes()) {
            return Err(DataError::ForeignLock { path });
        }
        let argv = command_line();
        file.set_len(0)
            .and_then(|()| file.rewind())
            .and_then(|()| writeln!(file, "{HOLDER}{}, `{}`", std::process::id(), argv.join(" ")))
            .map_err(io("write in the folder"))?;
        Ok(Self { file, temporary: None })
    }

    /// Like [`Self::take`], but leaves no file behind.
    pub fn take_temporary(root: &Path, name: &str) -> Result<Self, DataError> {
        loop {
            let mut lock = Self::take(root, name)?;
            // The previous owner may have removed the file after this process opened it. Some shared folders count no
            // links at all.
            let locked = lock.file.metadata().map_err(DataError::io(root, "lock the folder"))?;
            if locked.nlink() > 0 || fs::metadata(root.join(name)).is_ok_and(|named| named.ino() == locked.ino()) {
                lock.temporary = Some(root.join(name));
                return Ok(lock);
            }
        }
    }

    /// The ID of the process that holds the lock, or `None` if the file is not locked.
    pub fn holder(root: &Path, name: &str) -> Option<u32> {
        let mut file = File::open(root.join(name)).ok()?;
        // Use a shared lock so that concurrent callers do not mistake each other for the owner.
        let Err(TryLockError::WouldBlock) = file.try_lock_shared() else {
            return None;
        };
        let mut text = String::new();
        file.read_to_string(&mut text).ok()?;
        text.strip_prefix(HOLDER)?.split(',').next()?.parse().ok()
    }
}

fn warn_once(root: &Path, error: &std::io::Error) {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| tracing::warn!("cannot lock {}: {error}; run only one labctl here at a time", root.display()));
}

/// Locks a file, retrying briefly in case [`Lock::holder`] is inspecting it.
fn lock_with_retry(file: &File) -> Result<(), TryLockError> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => thread::sleep(Duration::from_millis(1)),
            done => return done,
        }
    }
}

/// The command line of this process. The program's directory is omitted because it is irrelevant to the run and may
/// identify the user. Invalid UTF-8 is replaced with U+FFFD so that the result is valid in JSON and on a terminal.
pub fn command_line() -> Vec<String> {
    let mut words = std::env::args_os();
    let program = words.next().map(|path| Path::new(&path).file_name().map_or_else(|| path.clone(), OsStr::to_owned));
    program.into_iter().chain(words).map(|word| word.to_string_lossy().into_owned()).collect()
}
