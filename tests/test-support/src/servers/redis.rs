//! A Redis server with TLS and a `probe` user that has the minimum privileges.

use super::link::Link;
use super::site::{PASSWORD, Process, Site, free_port, output};
use crate::require;
use crate::wait::wait_until;

/// The default user has the same password as `probe`. The Unix socket is `PORT.sock`.
pub struct Redis<'a> {
    pub port: u16,
    pub tls_port: u16,
    site: &'a Site,
    _process: Process,
}

impl<'a> Redis<'a> {
    /// `options` are additional arguments for `redis-server`.
    pub fn start(site: &'a Site, options: &str) -> Self {
        require::redis();
        let (port, tls_port) = (free_port(), free_port());
        let config = format!(
            "bind 127.0.0.1\nport {port}\nunixsocket {port}.sock\nsave ''\ndbfilename {port}.rdb\nrepl-diskless-sync no\n\
             tls-port {tls_port}\ntls-cert-file server.crt\ntls-key-file server.key\ntls-ca-cert-file ca.crt\n\
             tls-auth-clients no\nrequirepass {PASSWORD}\nmasterauth {PASSWORD}\n\
             user probe on >{PASSWORD} ~labctl:* +info +set +wait\n"
        );
        site.write(&format!("{port}.conf"), &config);
        let mut command = site.command("redis-server", &format!("{port}.conf {options}"));
        let server = Self { port, tls_port, site, _process: site.serve(&format!("redis-{port}"), port, &mut command) };
        // Redis opens its sockets one after another, and responds only when all of them are open.
        server.cli("PING");
        server
    }

    /// Starts a replica behind a delayed link, and waits until it is in sync.
    pub fn add_replica(&self, delay_ms: u64) -> (Self, Link) {
        let link = Link::new(self.port, delay_ms);
        let replica = Self::start(self.site, &format!("--replicaof 127.0.0.1 {}", link.port));
        wait_until("the replica", || replica.cli("INFO replication").contains("master_link_status:up"));
        (replica, link)
    }

    /// Runs a command as the administrator.
    pub fn cli(&self, command: &str) -> String {
        output(self.site.command("redis-cli", &format!("-p {} {command}", self.port)).env("REDISCLI_AUTH", PASSWORD))
    }

    pub fn url(&self) -> String {
        format!("redis://probe:{PASSWORD}@127.0.0.1:{}", self.port)
    }

    pub fn tls_url(&self) -> String {
        format!("rediss://probe:{PASSWORD}@localhost:{}?sslrootcert={}", self.tls_port, self.site.path("ca.crt"))
    }
}
