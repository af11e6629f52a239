//! Password-protected database servers on loopback that labctl does not manage, for the tests of `labctl measure`.

mod link;
mod patroni;
mod postgres;
mod redis;
mod site;

pub use link::Link;
pub use patroni::Patroni;
pub use postgres::Postgres;
pub use redis::Redis;
pub use site::{PASSWORD, Process, Site, free_port};
