//! Graceful shutdown on SIGINT, SIGTERM and SIGHUP.

use std::future::pending;
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::{env, io, thread};

use anyhow::Context;
use labctl_core::platform::read_proc;
use labctl_grading::STOPS_WITH_PARENT;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::terminal::output::note;

/// The step that labctl will finish before it exits, shown in the message after Ctrl-C. Clones share the value.
#[derive(Debug, Clone)]
pub(super) struct Activity(Arc<watch::Sender<&'static str>>);

impl Activity {
    /// `doing` completes the sentences "interrupted; ..." and "still ...".
    pub(super) fn new(doing: &'static str) -> Self {
        Self(Arc::new(watch::Sender::new(doing)))
    }

    pub(super) fn set(&self, doing: &'static str) {
        self.0.send_replace(doing);
    }

    fn get(&self) -> &'static str {
        *self.0.borrow()
    }
}

/// Handles the signals only once a command has something to clean up. Until then, they end labctl at once.
pub(super) struct Interrupts {
    pub(super) activity: Activity,
    token: OnceLock<CancellationToken>,
}

impl Interrupts {
    pub(super) fn new() -> Self {
        Self { activity: Activity::new("exiting"), token: OnceLock::new() }
    }

    /// See [`cancel_on_signal`].
    pub(super) fn token(&self) -> anyhow::Result<CancellationToken> {
        if let Some(token) = self.token.get() {
            return Ok(token.clone());
        }
        let token = cancel_on_signal(self.activity.clone())?;
        Ok(self.token.get_or_init(|| token).clone())
    }
}

/// Returns a token that SIGINT, SIGTERM or SIGHUP cancels. These signals no longer terminate the process, so a second
/// Ctrl-C cannot interrupt the cleanup. SIGHUP stays ignored under `nohup`.
pub(super) fn cancel_on_signal(activity: Activity) -> anyhow::Result<CancellationToken> {
    let mut interrupt = signal(SignalKind::interrupt()).context("cannot listen for SIGINT")?;
    let mut terminate = signal(SignalKind::terminate()).context("cannot listen for SIGTERM")?;
    let hangup = (!is_hangup_ignored()).then(|| signal(SignalKind::hangup()));
    let mut hangup = hangup.transpose().context("cannot listen for SIGHUP")?;
    let cancel = CancellationToken::new();
    let token = cancel.clone();
    if env::var_os(STOPS_WITH_PARENT).is_some() {
        cancel_at_end_of_input(cancel.clone()).context("cannot watch the parent process")?;
    }
    tokio::spawn(async move {
        loop {
            tokio::select! {
                biased;
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
                _ = receive(hangup.as_mut()) => {}
            }
            if token.is_cancelled() {
                note!("still {}", activity.get());
            } else {
                let doing = activity.get();
                // Printing can block or fail, which must not delay the shutdown.
                token.cancel();
                note!("interrupted; {doing}");
            }
        }
    });
    Ok(cancel)
}

/// A detached thread reads the input, because a blocked task would delay the runtime's shutdown.
fn cancel_at_end_of_input(cancel: CancellationToken) -> io::Result<()> {
    let watch = move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        cancel.cancel();
    };
    thread::Builder::new().spawn(watch).map(drop)
}

async fn receive(signal: Option<&mut Signal>) -> Option<()> {
    match signal {
        Some(signal) => signal.recv().await,
        None => pending().await,
    }
}

/// Whether labctl inherited SIGHUP as ignored. Safe Rust cannot call sigaction(2), so this reads the kernel's mask. Without
/// procfs, it tests a shell, which inherits the same disposition.
fn is_hangup_ignored() -> bool {
    let Ok(status) = read_proc("self/status") else {
        return Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).status().is_ok_and(|status| status.success());
    };
    let mask = status.lines().find_map(|line| u128::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    // SIGHUP is signal 1, which is the lowest bit.
    mask.is_some_and(|mask| mask & 1 == 1)
}
