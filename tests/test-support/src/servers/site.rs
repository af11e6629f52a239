//! A temporary directory with certificates, in which servers run.

use std::fs::{self, File};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

use crate::require;
use crate::wait::wait_until;

/// The password of the `probe` user on every server.
pub const PASSWORD: &str = "correct-horse-4711";

/// PostgreSQL and PgBouncer refuse to run as root.
const NOBODY: u32 = 65534;
const NEW_KEY: &str = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";

/// Contains `ca.crt`, and `server.crt` for the host name `localhost`, with their keys.
pub struct Site(TempDir);

impl Default for Site {
    fn default() -> Self {
        require::command("openssl", "version");
        // The path of a Unix socket must be short.
        let site = Self(tempfile::tempdir_in("/tmp").unwrap());
        chown(site.0.path(), geteuid().is_root().then_some(NOBODY), None).unwrap();
        site.self_sign("ca", "Test-CA");
        site.write("names.ext", "subjectAltName=DNS:localhost");
        site.issue("server", "server", "-extfile names.ext");
        site
    }
}

impl Site {
    pub fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    pub fn write(&self, name: &str, content: &str) {
        fs::write(self.path(name), content).unwrap();
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Creates `NAME.crt` and `NAME.key` for a self-signed CA.
    pub fn self_sign(&self, name: &str, common_name: &str) {
        self.openssl(&format!("req -x509 {NEW_KEY} -subj /CN={common_name} -keyout {name}.key -out {name}.crt"));
    }

    /// Creates `NAME.crt` and `NAME.key`, signed by `ca.crt`. `options` are passed to `openssl x509`.
    pub fn issue(&self, name: &str, common_name: &str, options: &str) {
        self.openssl(&format!("req {NEW_KEY} -subj /CN={common_name} -keyout {name}.key -out {name}.csr"));
        self.openssl(&format!(
            "x509 -req -in {name}.csr -CA ca.crt -CAkey ca.key -CAcreateserial -out {name}.crt {options}"
        ));
    }

    fn openssl(&self, arguments: &str) {
        output(&mut self.command("openssl", arguments));
    }

    /// An unprivileged command in this directory. `arguments` are separated by whitespace.
    pub fn command(&self, program: impl AsRef<Path>, arguments: &str) -> Command {
        let mut command = Command::new(program.as_ref());
        command.args(arguments.split_whitespace()).current_dir(self.0.path());
        command.env_clear().env("LC_ALL", "C").env("PATH", std::env::var("PATH").unwrap() + ":/usr/sbin");
        if geteuid().is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    /// Starts a process that logs to `NAME.log`.
    pub fn spawn(&self, name: &str, command: &mut Command) -> Process {
        let log = File::create(self.path(&format!("{name}.log"))).unwrap();
        let child = command.stdout(log.try_clone().unwrap()).stderr(log).spawn();
        Process(child.unwrap_or_else(|error| require::missing(name, &error.to_string())))
    }

    /// Starts a server, and waits until it listens on `port`.
    pub fn serve(&self, name: &str, port: u16, command: &mut Command) -> Process {
        let mut process = self.spawn(name, command);
        wait_until(name, || {
            assert!(process.0.try_wait().unwrap().is_none(), "{}", self.read(&format!("{name}.log")));
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        process
    }
}

/// A process that is stopped on drop.
pub struct Process(Child);

impl Process {
    /// Gives the process no chance to shut down.
    pub(super) fn kill(mut self) {
        let _ = self.0.kill();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // SIGQUIT is PostgreSQL's immediate shutdown, which also stops its child processes. Other programs may have
        // inherited an ignored SIGQUIT, and need the SIGTERM.
        if matches!(self.0.try_wait(), Ok(None)) {
            for signal in [Signal::QUIT, Signal::TERM] {
                let _ = kill_process(Pid::from_child(&self.0), signal);
            }
            let _ = self.0.wait();
        }
    }
}

/// Returns a port in the `TIME_WAIT` state, which a server can bind but the kernel does not assign to another test.
pub fn free_port() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _client = TcpStream::connect(address).unwrap();
    // A child that another test is spawning keeps copies of these sockets until `exec`, so a drop may not close them.
    // This end must close first to enter `TIME_WAIT`, and the listener must not be mistaken for the caller's server.
    listener.accept().unwrap().0.shutdown(Shutdown::Write).unwrap();
    drop(listener);
    wait_until("the listener to close", || TcpStream::connect(address).is_err());
    address.port()
}

/// Runs a command that must succeed, and returns its trimmed output.
pub(super) fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
