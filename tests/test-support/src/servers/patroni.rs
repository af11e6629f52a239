//! A Patroni cluster with its own etcd. Its members are named pg1, pg2 and so on, and pg1 starts as the leader.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::site::{Process, Site, free_port, output};
use crate::require;
use crate::wait::wait_until;

pub struct Patroni<'a> {
    site: &'a Site,
    /// A loopback address of its own, so that pg1's API can have the default port.
    host: String,
    members: Vec<Member>,
    etcd_port: u16,
    _etcd: Process,
}

struct Member {
    name: String,
    port: u16,
    api_port: u16,
    process: Option<Process>,
    /// The WAL senders that [`Patroni::withhold_data`] has stopped.
    stopped: Vec<Pid>,
}

impl<'a> Patroni<'a> {
    /// `config` is the dynamic configuration, and `tags` has the tags of each standby.
    pub fn start(site: &'a Site, config: &Value, tags: &[Value]) -> Self {
        require::etcd();
        let etcd_port = free_port();
        let client = format!("http://127.0.0.1:{etcd_port}");
        let peer = format!("http://127.0.0.1:{}", free_port());
        let options = format!(
            "--listen-client-urls {client} --advertise-client-urls {client} --listen-peer-urls {peer} \
             --initial-advertise-peer-urls {peer} --initial-cluster default={peer}"
        );
        let etcd = site.serve("etcd", etcd_port, &mut site.command("etcd", &options));
        let host = format!("127.{}.{}.1", etcd_port >> 8, etcd_port & 0xff);
        let mut cluster = Self { site, host, members: Vec::new(), etcd_port, _etcd: etcd };

        let mut config = config.clone();
        for (key, seconds) in [("ttl", 60), ("loop_wait", 1), ("retry_timeout", 25)] {
            config[key] = seconds.into();
        }
        cluster.add_member(8008, &config, &json!({}));
        wait_until("the leader", || {
            cluster.is_primary(0) && cluster.get(0, "cluster")["members"][0]["role"] == "leader"
        });
        for tags in tags {
            cluster.add_member(free_port(), &config, tags);
        }
        cluster.settle();
        cluster
    }

    fn add_member(&mut self, api_port: u16, config: &Value, tags: &Value) {
        let name = format!("pg{}", self.members.len() + 1);
        let port = free_port();
        let api = format!("{}:{api_port}", self.host);
        let address = format!("{}:{port}", self.host);
        let file = json!({
            "scope": "lab",
            "name": name,
            "tags": tags,
            "etcd3": { "host": format!("127.0.0.1:{}", self.etcd_port) },
            "watchdog": { "mode": "off" },
            "restapi": { "listen": api, "connect_address": api },
            "bootstrap": { "initdb": ["no-sync", { "wal-segsize": "1" }, { "encoding": "UTF8" }], "dcs": config },
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": self.site.path(&name),
                "bin_dir": require::postgres(),
                "pgpass": self.site.path(&format!("{name}.pass")),
                "basebackup": [{ "checkpoint": "fast" }, "no-sync"],
                "authentication": { "superuser": { "username": "admin" }, "replication": { "username": "replicator" } },
                "parameters": { "unix_socket_directories": self.site.path(""), "shared_buffers": "8MB", "fsync": "off" },
                "pg_hba": ["host all,replication all 127.0.0.0/8 trust"],
            },
        });
        self.site.write(&format!("{name}.yml"), &file.to_string());
        self.members.push(Member { name, port, api_port, process: None, stopped: Vec::new() });
        self.restart(self.members.len() - 1);
    }

    pub fn restart(&mut self, index: usize) {
        let member = &mut self.members[index];
        let mut command = self.site.command("patroni", &format!("{}.yml", member.name));
        member.process = Some(self.site.spawn(&member.name, &mut command));
    }

    /// Kills Patroni and PostgreSQL, and removes the member's keys from etcd instead of waiting for their `ttl`.
    pub fn crash(&mut self, index: usize) {
        let was_primary = self.is_primary(index);
        self.kill(index);
        let member = format!("members/{}", self.members[index].name);
        let keys = if was_primary { &[&*member, "leader"][..] } else { &[&*member] };
        for key in keys {
            let arguments =
                format!("--endpoints 127.0.0.1:{} --command-timeout 60s del /service/lab/{key}", self.etcd_port);
            output(self.site.command("etcdctl", &arguments).env("ETCDCTL_API", "3"));
        }
    }

    fn kill(&mut self, index: usize) {
        let member = &mut self.members[index];
        let Some(process) = member.process.take() else { return };
        process.kill();
        let file =
            std::fs::read_to_string(self.site.path(&format!("{}/postmaster.pid", member.name))).unwrap_or_default();
        if let Some(postmaster) = file.lines().next().and_then(parse_pid) {
            let _ = kill_process(postmaster, Signal::QUIT);
        }
        for sender in member.stopped.drain(..) {
            let _ = kill_process(sender, Signal::KILL);
        }
        wait_until("the server to stop", || TcpStream::connect((&*self.host, member.port)).is_err());
    }

    /// Keeps pg1 from sending anything more to a standby, until pg1 crashes.
    pub fn withhold_data(&mut self, standby: usize) {
        let name = &self.members[standby].name;
        let pid = self.sql(0, &format!("SELECT pid FROM pg_stat_replication WHERE application_name = '{name}'"));
        let sender = parse_pid(&pid).unwrap();
        kill_process(sender, Signal::STOP).unwrap();
        self.members[0].stopped.push(sender);
    }

    /// Waits until every standby streams from pg1, and Patroni has stopped changing their roles.
    pub fn settle(&self) {
        let streaming = "SELECT count(replay_lsn) FROM pg_stat_replication WHERE state = 'streaming'";
        wait_until("the standbys", || {
            sleep(Duration::from_millis(500));
            self.sql(0, streaming) == (self.members.len() - 1).to_string()
        });
        wait_until("stable roles", || {
            let roles = self.roles();
            !self.happens_within(4, || self.roles() != roles)
        });
    }

    fn roles(&self) -> Vec<Value> {
        let cluster = self.get(0, "cluster");
        let members = cluster["members"].as_array().into_iter().flatten();
        let mut roles: Vec<Value> = members.map(|member| json!([member["role"], member["state"]])).collect();
        roles.push(self.sql(0, "SHOW synchronous_standby_names").into());
        roles
    }

    /// Whether an event happens before every running member has completed a number of cycles. Unlike a fixed time, this
    /// leaves Patroni the same chance to act on a busy machine.
    pub fn happens_within(&self, cycles: usize, mut event: impl FnMut() -> bool) -> bool {
        let running: Vec<usize> =
            (0..self.members.len()).filter(|index| self.members[*index].process.is_some()).collect();
        for _ in 0..cycles {
            let before: Vec<_> = running.iter().map(|index| (*index, self.last_cycle(*index))).collect();
            wait_until("a cycle of Patroni", || {
                sleep(Duration::from_millis(500));
                before.iter().all(|(index, time)| self.last_cycle(*index) > *time)
            });
            if event() {
                return true;
            }
        }
        false
    }

    fn last_cycle(&self, index: usize) -> Option<u64> {
        self.get(index, "patroni")["dcs_last_seen"].as_u64()
    }

    /// The response of a member's REST API, or null.
    pub fn get(&self, index: usize, path: &str) -> Value {
        let mut response = String::new();
        if let Ok(mut stream) = TcpStream::connect((&*self.host, self.members[index].api_port)) {
            let _ = write!(stream, "GET /{path} HTTP/1.0\r\n\r\n").and_then(|()| stream.read_to_string(&mut response));
        }
        let (_, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        serde_json::from_str(body).unwrap_or_default()
    }

    pub fn is_primary(&self, index: usize) -> bool {
        let status = self.get(index, "patroni");
        status["role"] == "primary" && status["state"] == "running"
    }

    /// A psql that runs one statement.
    pub fn psql(&self, index: usize, user: &str, statement: &str) -> Command {
        let arguments = format!("-h {} -p {} -U {user} -d postgres -XAtqc", self.host, self.members[index].port);
        let mut command = self.site.command(require::postgres().join("psql"), &arguments);
        command.arg(statement);
        command
    }

    /// Runs a statement as the administrator, without waiting for any standby.
    pub fn sql(&self, index: usize, statement: &str) -> String {
        output(self.psql(index, "admin", statement).env("PGOPTIONS", "-c synchronous_commit=local"))
    }

    /// Runs a command line in which patronictl is configured.
    pub fn shell(&self, line: &str) {
        output(self.site.command("sh", "-c").arg(line).env("PATRONICTL_CONFIG_FILE", self.site.path("pg1.yml")));
    }

    /// The URL of pg1.
    pub fn url(&self, user: &str) -> String {
        format!("postgres://{user}@{}:{}/postgres", self.host, self.members[0].port)
    }

    pub fn api_url(&self, index: usize) -> String {
        format!("http://{}:{}", self.host, self.members[index].api_port)
    }
}

impl Drop for Patroni<'_> {
    fn drop(&mut self) {
        for index in 0..self.members.len() {
            self.kill(index);
            if std::thread::panicking() {
                let log = self.site.read(&format!("{}.log", self.members[index].name));
                let lines: Vec<&str> = log.lines().collect();
                eprintln!("{}\n", lines[lines.len().saturating_sub(40)..].join("\n"));
            }
        }
    }
}

fn parse_pid(text: &str) -> Option<Pid> {
    Pid::from_raw(text.parse().ok().filter(|pid| *pid > 0)?)
}
