//! A PostgreSQL server with TLS and a `probe` role that has the minimum privileges.

use std::process::Command;

use super::link::Link;
use super::site::{PASSWORD, Process, Site, free_port, output};
use crate::require;
use crate::wait::wait_until;

/// `probe` must use SCRAM, and TLS unless it connects to the Unix socket. The primary logs statements to `primary.log`.
pub struct Postgres<'a> {
    pub port: u16,
    site: &'a Site,
    pub name: String,
    conninfo: String,
    process: Option<Process>,
}

impl<'a> Postgres<'a> {
    pub fn primary(site: &'a Site) -> Self {
        let initdb = require::postgres().join("initdb");
        output(&mut site.command(initdb, "-D primary -U admin --no-sync --wal-segsize=1"));
        let directory = site.path("");
        let config = format!(
            "listen_addresses = '127.0.0.1'\nunix_socket_directories = '{directory}'\nshared_buffers = 8MB\nfsync = off\n\
             wal_level = logical\nwal_keep_size = 64\nlog_statement = all\nlog_line_prefix = '%u '\nssl = on\n\
             password_encryption = 'scram-sha-256'\nssl_cert_file = '../server.crt'\nssl_key_file = '../server.key'\n\
             wal_retrieve_retry_interval = 100ms\ninclude_if_exists = 'extra.conf'\n"
        );
        site.write("primary/postgresql.conf", &config);
        let rules = "host all,replication admin,app 127.0.0.1/32 trust\n\
                     hostssl all probe 127.0.0.1/32 scram-sha-256\nlocal all probe scram-sha-256\n";
        site.write("primary/pg_hba.conf", rules);
        let primary = Self::start(site, "primary", "");
        primary.sql(&format!("CREATE ROLE probe LOGIN PASSWORD '{PASSWORD}' IN ROLE pg_read_all_stats"));
        primary
    }

    fn start(site: &'a Site, name: &str, conninfo: &str) -> Self {
        let mut server =
            Self { port: free_port(), site, name: name.to_owned(), conninfo: conninfo.to_owned(), process: None };
        server.restart();
        server
    }

    /// Stops the server without a checkpoint or any wait for its clients.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Starts a killed server, and waits until it accepts connections.
    pub fn restart(&mut self) {
        let Self { port, site, name, conninfo, .. } = &*self;
        let mut command = site.command(require::postgres().join("postgres"), &format!("-D {name} -p {port} -c"));
        self.process = Some(site.serve(name, *port, command.arg(format!("primary_conninfo={conninfo}"))));
        wait_until(&self.name, || self.client("pg_isready", "-q").status().unwrap().success());
    }

    /// Starts a standby behind a delayed link, and waits until it is streaming.
    pub fn add_standby(&self, name: &str, delay_ms: u64) -> (Self, Link) {
        output(&mut self.client("pg_basebackup", &format!("-D {name} -R -X fetch --no-sync --checkpoint=fast")));
        let link = Link::new(self.port, delay_ms);
        let standby = Self::start(
            self.site,
            name,
            &format!("host=127.0.0.1 port={} user=admin application_name={name}", link.port),
        );
        self.wait_for_sender(&format!("application_name = '{name}' AND replay_lsn IS NOT NULL"));
        (standby, link)
    }

    /// Waits until a streaming row of `pg_stat_replication` meets the condition.
    pub fn wait_for_sender(&self, condition: &str) {
        let query = format!("SELECT pid FROM pg_stat_replication WHERE state = 'streaming' AND {condition}");
        wait_until(condition, || !self.sql(&query).is_empty());
    }

    /// A client program that connects as the administrator.
    pub fn client(&self, program: &str, arguments: &str) -> Command {
        let arguments = format!("-h 127.0.0.1 -p {} -U admin {arguments}", self.port);
        let mut command = self.site.command(require::postgres().join(program), &arguments);
        command.env("PGDATABASE", "postgres").env("PGSSLMODE", "disable");
        command
    }

    pub fn sql(&self, statement: &str) -> String {
        output(self.client("psql", "-XAtc").arg(statement))
    }

    /// Runs each statement in its own transaction, in one session.
    pub fn script(&self, statements: impl IntoIterator<Item = impl AsRef<str>>) -> String {
        let mut psql = self.client("psql", "-XAtq -v ON_ERROR_STOP=1");
        for statement in statements {
            psql.args(["-c", statement.as_ref()]);
        }
        output(&mut psql)
    }

    /// Changes a setting, and waits until new connections see it.
    pub fn set(&self, name: &str, value: &str) {
        self.sql(&format!("ALTER SYSTEM SET {name} = '{value}'"));
        self.sql("SELECT pg_reload_conf()");
        wait_until(name, || self.sql(&format!("SHOW {name}")) == value);
    }

    pub fn url(&self) -> String {
        let ca = self.site.path("ca.crt");
        format!("postgres://probe:{PASSWORD}@localhost:{}/postgres?sslmode=verify-full&sslrootcert={ca}", self.port)
    }
}
