//! Drives an interactive program through a pseudoterminal.

use std::fs::{File, OpenOptions};
use std::io::{Read as _, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Terminal {
    child: Child,
    keyboard: File,
    screen: Receiver<Vec<u8>>,
    shown: String,
}

impl Terminal {
    /// Starts a command whose standard streams are a new terminal.
    pub(crate) fn start(mut command: Command) -> Self {
        let controller = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        // macOS cannot set this flag when it opens the terminal.
        fcntl_setfd(&controller, FdFlags::CLOEXEC).unwrap();
        grantpt(&controller).unwrap();
        unlockpt(&controller).unwrap();
        let name = ptsname(&controller, Vec::new()).unwrap();
        let name = Path::new(std::ffi::OsStr::from_bytes(name.to_bytes()));
        let open_device = || OpenOptions::new().read(true).write(true).open(name).unwrap();
        let child = command.stdin(open_device()).stdout(open_device()).stderr(open_device()).spawn().unwrap();
        // `command` holds descriptors that would keep the terminal open.
        drop(command);
        let keyboard = File::from(controller);
        let mut output = keyboard.try_clone().unwrap();
        let (send, screen) = channel();
        thread::spawn(move || {
            let mut buffer = [0; 4_096];
            // Reading from a closed terminal returns an error on Linux.
            while let Ok(count @ 1..) = output.read(&mut buffer) {
                if send.send(buffer[..count].to_vec()).is_err() {
                    return;
                }
            }
        });
        Self { child, keyboard, screen, shown: String::new() }
    }

    /// Waits for the prompt `question`, then types `line`.
    pub(crate) fn answer(&mut self, question: &str, line: &str) {
        let deadline = Instant::now() + TIMEOUT;
        while !self.shown.ends_with(question) {
            let left = deadline.saturating_duration_since(Instant::now());
            let piece = self.screen.recv_timeout(left);
            assert!(piece.is_ok(), "it does not ask {question:?}:\n{}", self.shown);
            let piece = piece.unwrap();
            self.shown.push_str(&String::from_utf8_lossy(&piece));
        }
        self.shown.clear();
        writeln!(self.keyboard, "{line}").unwrap();
    }

    /// Returns the exit status and the output since the last answer.
    pub(crate) fn end(mut self) -> (ExitStatus, String) {
        while let Ok(piece) = self.screen.recv_timeout(TIMEOUT) {
            self.shown.push_str(&String::from_utf8_lossy(&piece));
        }
        (self.child.wait().unwrap(), self.shown)
    }
}
