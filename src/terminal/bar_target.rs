//! The terminal on which progress bars are drawn.

use std::io;

use console::Term;
use indicatif::{ProgressDrawTarget, TermLike};
use rustix::fs::{FileType, fstat};
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;

/// indicatif's own default.
const REDRAWS_PER_S: u8 = 20;

/// Standard error, or a hidden target if that cannot show bars or another program may write to the same terminal.
pub(crate) fn bar_target() -> ProgressDrawTarget {
    if ProgressDrawTarget::stderr().is_hidden() || is_stdout_piped() || is_in_background() {
        return ProgressDrawTarget::hidden();
    }
    ProgressDrawTarget::term_like_with_hz(Box::new(InfallibleTerm(Term::buffered_stderr())), REDRAWS_PER_S)
}

/// Some shells build pipelines from sockets.
fn is_stdout_piped() -> bool {
    let file_type = fstat(io::stdout()).map(|status| FileType::from_raw_mode(status.st_mode));
    matches!(file_type, Ok(FileType::Fifo | FileType::Socket))
}

fn is_in_background() -> bool {
    tcgetpgrp(io::stderr()).is_ok_and(|foreground| foreground != getpgrp())
}

/// Ignores write errors. Every write to a closed terminal fails, and `MultiProgress::suspend` would then panic.
#[derive(Debug)]
struct InfallibleTerm(Term);

impl TermLike for InfallibleTerm {
    fn width(&self) -> u16 {
        self.0.width()
    }

    fn height(&self) -> u16 {
        self.0.height()
    }

    fn move_cursor_up(&self, lines: usize) -> io::Result<()> {
        self.0.move_cursor_up(lines).or(Ok(()))
    }

    fn move_cursor_down(&self, lines: usize) -> io::Result<()> {
        self.0.move_cursor_down(lines).or(Ok(()))
    }

    fn move_cursor_right(&self, columns: usize) -> io::Result<()> {
        self.0.move_cursor_right(columns).or(Ok(()))
    }

    fn move_cursor_left(&self, columns: usize) -> io::Result<()> {
        self.0.move_cursor_left(columns).or(Ok(()))
    }

    fn write_line(&self, text: &str) -> io::Result<()> {
        self.0.write_line(text).or(Ok(()))
    }

    fn write_str(&self, text: &str) -> io::Result<()> {
        self.0.write_str(text).or(Ok(()))
    }

    fn clear_line(&self) -> io::Result<()> {
        self.0.clear_line().or(Ok(()))
    }

    fn flush(&self) -> io::Result<()> {
        self.0.flush().or(Ok(()))
    }
}
