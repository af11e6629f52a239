//! How each supported database counts a write quorum, survives failures and is configured.
//!
//! Each store is one [`StoreModel`] in its own file. Advice, limits and reports all use these definitions.

mod cassandra;
mod definition;
mod etcd;
mod kafka;
mod mongodb;
mod mysql;
mod postgres;
mod redis;
mod rules;
#[cfg(test)]
mod tests;

use std::str::FromStr;

pub use self::definition::{Instructions, SettingRequest, Step, StoreModel, Target};
pub use self::postgres::{check_standby_name, quote_standby_name};
pub use self::redis::{info_field, info_replicas};
pub use self::rules::Rules;
use super::accepted::{Accepted, either};
use super::accepts;

/// All stores. To add one, define it in a new file and list it here.
pub const STORES: &[StoreModel] = &[
    postgres::POSTGRES,
    redis::REDIS,
    redis::VALKEY,
    mongodb::MONGODB,
    mysql::MYSQL,
    kafka::KAFKA,
    cassandra::CASSANDRA,
    etcd::ETCD,
];

impl StoreModel {
    /// Looks up a store by its command-line name.
    pub fn named(name: &str) -> Option<&'static Self> {
        STORES.iter().find(|store| store.name == name)
    }
}

impl Rules {
    /// The rules for a kind of system. labnode and users' own nodes fail over by promotion.
    pub fn of(system_kind: &str) -> Self {
        StoreModel::named(system_kind).map_or(Self::Promotion, |store| store.rules)
    }
}

/// A store as a command-line argument.
#[derive(Debug, Clone, Copy)]
pub struct Store(pub &'static StoreModel);

accepts!(Store: either(&STORES.iter().map(|store| store.name).collect::<Vec<_>>()));

impl FromStr for Store {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        StoreModel::named(name).map(Self).ok_or_else(|| format!("the store must be {}", Self::accepted()))
    }
}
