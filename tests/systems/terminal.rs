//! Drives a program through a pseudoterminal, and checks the output that depends on one.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{Read as _, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use labctl_test_support::lab::{Lab, SMALL};
use labctl_test_support::wait::wait_until;
use labctl_test_support::{program, require};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

const TIMEOUT: Duration = Duration::from_secs(60);

/// An experiment whose nodes never listen.
pub(crate) const SILENT_NODE: &str = "default = 'a'\n[experiment.a]\nsystem = 'mute'\nfollowers = 1\n\
    [system.mute]\nkind = 'http'\npreset = 'lab'\nstart = { command = ['sleep', '60'], start_limit_s = 4 }";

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

    /// Runs a script in a new session with a controlling terminal, as a terminal window does. `$0` is labctl.
    pub(crate) fn window(lab: &Lab, script: &str) -> Self {
        require::command("setsid", "--version");
        let mut command = Command::new("setsid");
        // The tests themselves may run under `nohup`, or in the background.
        command.args(["--ctty", "env", "--default-signal=HUP,INT", "sh", "-c", script, program::labctl()]);
        command.current_dir(lab.path("")).env("TERM", "xterm").env("TMPDIR", lab.temp_dir());
        Self::start(command)
    }

    fn read_until(&mut self, text: &str, is_shown: fn(&str, &str) -> bool) {
        let deadline = Instant::now() + TIMEOUT;
        while !is_shown(&self.shown, text) {
            let left = deadline.saturating_duration_since(Instant::now());
            let piece = self.screen.recv_timeout(left);
            assert!(piece.is_ok(), "it does not show {text:?}:\n{}", self.shown);
            let piece = piece.unwrap();
            self.shown.push_str(&String::from_utf8_lossy(&piece));
        }
    }

    /// Waits for the prompt `question`, then types `line`.
    pub(crate) fn answer(&mut self, question: &str, line: &str) {
        self.press(question, &format!("{line}\n"));
    }

    /// Waits for the prompt `question`, then types `keys` without Enter.
    pub(crate) fn press(&mut self, question: &str, keys: &str) {
        self.read_until(question, |shown, question| shown.ends_with(question));
        self.shown.clear();
        write!(self.keyboard, "{keys}").unwrap();
    }

    /// Closes the terminal at the first output after `text`, and waits for the command to exit.
    pub(crate) fn close_after(mut self, text: &str) -> ExitStatus {
        self.read_until(text, |shown, text| shown.contains(text));
        // The reading thread closes the last descriptor when it cannot send.
        drop((self.keyboard, self.screen));
        wait_until("the command to exit", || self.child.try_wait().unwrap().is_some());
        self.child.wait().unwrap()
    }

    /// Returns the exit status and the output since the last answer.
    pub(crate) fn end(mut self) -> (ExitStatus, String) {
        while let Ok(piece) = self.screen.recv_timeout(TIMEOUT) {
            self.shown.push_str(&String::from_utf8_lossy(&piece));
        }
        (self.child.wait().unwrap(), self.shown)
    }
}

/// Runs labctl on a terminal with 80 columns, and returns its lines without the progress display.
pub(crate) fn lines_at_80_columns(lab: &Lab, args: &[&str]) -> Vec<String> {
    let mut command = Command::new("sh");
    command.args(["-c", r#"stty cols 80 rows 24 && exec "$0" "$@""#, program::labctl()]).args(args);
    // If the variable `CI` is set, clap uses colours even on a dumb terminal.
    command.current_dir(lab.path("")).env("TERM", "dumb").env("NO_COLOR", "1");
    Terminal::start(command).end().1.lines().map(str::to_owned).collect()
}

#[test]
#[ignore = "slow"]
fn text_fits_the_terminal_and_keeps_its_words() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "--backend", "sim", "--no-report"]);
    let failing = ["run", "-e", "an-experiment-that-nobody-has-defined"];
    for args in [&["run", "--backend", "sim", "--resume"][..], &["check-consistency"], &failing] {
        let lines = lines_at_80_columns(&lab, args);
        assert!(lines.len() > 1 && lines.iter().all(|line| line.chars().count() <= 80), "{lines:#?}");
        let piped = lab.run(args);
        let shown = lines.join(" ");
        let words: Vec<&str> = shown.split_whitespace().collect();
        for word in piped.stdout.split_whitespace().filter(|word| !word.starts_with('─')) {
            assert!(words.contains(&word), "{word} is not in {lines:#?}");
        }
    }
    let script = ["completions", "zsh"];
    assert_eq!(lines_at_80_columns(&lab, &script), lab.ok(&script).lines().collect::<Vec<_>>());
}

#[test]
fn the_elapsed_time_keeps_counting_during_a_silent_step() {
    let lab = Lab::new(SILENT_NODE);
    let mut command = lab.command(&["probe", "--backend", "process"]);
    command.env("TERM", "xterm");
    let (_, shown) = Terminal::start(command).end();
    let seconds: BTreeSet<&str> =
        shown.split("working after ").skip(1).filter_map(|rest| rest.split(' ').next()).collect();
    assert!(seconds.len() >= 2, "{shown}");
}

#[test]
#[ignore = "needs setsid"]
fn bars_appear_only_in_the_foreground_and_without_a_pipe() {
    let lab = Lab::new(&SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 200\nmax_delay_ms = 200", 1));
    for (command, result) in [("run 1 --no-report", "W=1  20 ok"), ("explore --seeds 5 --out $$", "loss risk")] {
        for (ending, has_bars) in [("", true), (">log; cat log", true), ("| cat", false), ("& wait", false)] {
            let (_, shown) = Terminal::window(&lab, &format!(r#"set -m; "$0" {command} {ending}"#)).end();
            assert!(shown.contains(result), "{command} {ending}: {shown}");
            assert_eq!(shown.contains("\x1b[2K"), has_bars, "{command} {ending}: {shown:?}");
        }
    }
}

#[test]
#[ignore = "needs setsid"]
fn progress_lines_replace_the_bar_of_a_long_exploration() {
    let lab = Lab::new("default = 'lab'\n[experiment.lab]");
    let mut terminal = Terminal::window(&lab, r#""$0" explore --seeds 200000 --threads 1 | cat"#);
    terminal.read_until("labctl: still working after ", |shown, text| shown.contains(text));
    terminal.press("", "\x03");
    let (_, shown) = terminal.end();
    assert!(!shown.contains("\x1b[2K"), "{shown:?}");
}

#[test]
fn init_asks_again_after_an_arrow_key() {
    let lab = Lab::new("");
    let flags = "init --force --name mine --followers 2 --interface lab --quorum per_start --counts-leader --delays own \
        --min-delay-ms 0 --max-delay-ms 10";
    let mut terminal = Terminal::start(lab.command(&flags.split(' ').collect::<Vec<_>>()));
    terminal.answer("Number [1]: ", "");
    terminal.answer("{port}]: ", "python3 nod.py\x1b[D\x1b[D\x1b[De");
    let advice = "correct an answer with Backspace\r\n\
        Command that starts one node ({port} expands to the node's port) [python3 node.py {port}]: ";
    terminal.answer(advice, "python3\tmine.py");
    let (status, shown) = terminal.end();
    assert!(status.success(), "{shown}");
    assert!(lab.read("experiments.toml").contains(r#"["python3", "mine.py"]"#));
}

#[test]
fn the_error_after_ctrl_d_starts_on_a_new_line() {
    let lab = Lab::new("");
    let mut terminal = Terminal::start(lab.command(&["init", "--force"]));
    terminal.press("[mine]: ", "\x04");
    let (status, shown) = terminal.end();
    assert!(status.code() == Some(2) && shown.contains("\r\nlabctl: the input ended"), "{shown:?}");
}
