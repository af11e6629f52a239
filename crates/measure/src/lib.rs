//! Measures what each write quorum would cost on a running PostgreSQL, Redis or Valkey cluster.
//!
//! The method needs only a connection to the primary. Each round makes a small write that waits for no quorum, and then
//! polls the primary until every replica has acknowledged that write. One round therefore gives the latency of every W.
//!
//! [`database`] resolves a URL, and a [`Sampler`] fills a [`Measurement`] with the cluster's [`Configuration`] and the
//! samples. An [`Assessment`] is a pure function of that measurement: it checks the current setting against the user's
//! limits, and finds the smallest change that meets them. Start reading at `sampler.rs`, and then `assessment.rs`.
//!
//! This crate runs against production servers, so it deliberately shares no client code with `labctl-run`, whose sessions
//! reconfigure and promote nodes. Everything that it can send is in `postgres/statements.rs`, `postgres/patroni/api.rs`
//! and `redis/commands.rs`.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod advisor;
mod assessment;
mod client;
mod configuration;
mod conninfo;
mod current;
mod error;
mod evidence;
mod fallback;
mod latency;
mod measurement;
mod output;
mod postgres;
mod probe_user;
mod redis;
mod report;
mod sampler;
mod saved;
#[cfg(test)]
mod tests;
mod timeline;
mod tls;
mod transport;
mod url;

pub use assessment::Assessment;
pub use client::{Client, Database, Positions, Write};
pub use configuration::Configuration;
pub use current::Current;
pub use error::Error;
pub use evidence::STOPPED_EARLY;
pub use measurement::{Cluster, Measurement, Policy, Round, Standby};
pub use sampler::{MAX_DURATION, MAX_RATE, Sampler, Schedule};
pub use url::ConnectOptions;

/// Resolves a URL or a libpq connection string to a database, without connecting to it.
///
/// # Errors
/// If the URL or an option is invalid. The message never quotes the URL, which may contain a password.
pub fn database(url: &str, options: &ConnectOptions) -> Result<Box<dyn Database>, Error> {
    let url = url::Url::parse(url, options)?;
    match url.scheme.as_str() {
        "postgres" | "postgresql" => Ok(Box::new(postgres::Hosts::new(url, options)?)),
        "redis" | "rediss" | "redis+unix" | "valkey" | "valkeys" | "valkey+unix" | "unix" => {
            Ok(Box::new(redis::Settings::new(url, options)?))
        }
        _ => Err(Error::invalid(url::EXPECTED)),
    }
}
