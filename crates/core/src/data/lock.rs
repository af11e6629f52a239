//! Who may write in a folder.

use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use super::DataError;

/// How long [`Lock::holder`] may keep a file locked, at most: a lock held for longer is in use.
const ASKING_LIMIT: Duration = Duration::from_millis(200);

/// What a lock begins with, before the number of the process that holds it or held it last.
const HOLDER: &str = "process ";

/// Holds a folder until dropped; the operating system lets go of it when labctl dies.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Makes the folder and locks the file of this name in it.
    pub fn take(root: &Path, name: &str) -> Result<Self, DataError> {
        let path = root.join(name);
        let io = |action| DataError::io(root, action);
        fs::create_dir_all(root).map_err(io("make the folder"))?;
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .map_err(io("write in the folder"))?;
        match lock_soon(&file) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let mut holder = String::new();
                // Who it is only helps; not to know changes nothing.
                let _ = file.read_to_string(&mut holder);
                return Err(DataError::Locked { path: root.to_owned(), holder: holder.trim().to_owned() });
            }
            Err(TryLockError::Error(source)) => return Err(io("lock the folder")(source)),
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
        Ok(Self { _file: file })
    }

    /// The process that holds the file of this name; `None` if it is not locked.
    pub fn holder(root: &Path, name: &str) -> Option<u32> {
        let mut file = File::open(root.join(name)).ok()?;
        // A shared lock: two that ask at once do not take each other for the holder.
        let Err(TryLockError::WouldBlock) = file.try_lock_shared() else {
            return None;
        };
        let mut text = String::new();
        file.read_to_string(&mut text).ok()?;
        text.strip_prefix(HOLDER)?.split(',').next()?.parse().ok()
    }
}

/// Locks a file, or finds out that another process keeps it locked: [`Lock::holder`] has it locked
/// for the moment of asking.
fn lock_soon(file: &File) -> Result<(), TryLockError> {
    let deadline = Instant::now() + ASKING_LIMIT;
    loop {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => thread::sleep(Duration::from_millis(1)),
            done => return done,
        }
    }
}

/// The command line of this process, its program without the folder: that says nothing about a run, but may say something
/// about whose machine it was. Bytes that are no UTF-8 are shown as U+FFFD: a path may have any, and neither JSON nor a
/// terminal can take them.
pub fn command_line() -> Vec<String> {
    let mut words = std::env::args_os();
    let program = words.next().map(|path| Path::new(&path).file_name().map_or_else(|| path.clone(), OsStr::to_owned));
    program.into_iter().chain(words).map(|word| word.to_string_lossy().into_owned()).collect()
}
