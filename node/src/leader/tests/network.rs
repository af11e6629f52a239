//! A simulated network with the failures that replication must tolerate.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::{FOLLOWERS, config};
use crate::config::NodeConfig;
use crate::follower::Follower;
use crate::transport::{Transport, TransportError};
use crate::wire::{Replicate, Replicated};
use labctl_network::clock::Clock;

/// Delays and loses requests and responses. Its followers can crash and restart with an empty store.
pub(super) struct LossyNetwork {
    clock: Clock,
    config: NodeConfig,
    rng: Mutex<ChaCha8Rng>,
    loss: Mutex<f64>,
    followers: Vec<Mutex<Option<Arc<Follower>>>>,
    /// Each follower's deliveries in order, from which tests compute its expected contents.
    pub(super) reached: Mutex<Vec<Vec<Reached>>>,
}

/// An event at a follower. A write is recorded even if its response is lost.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Reached {
    Write {
        key: String,
        value: String,
        version: u64,
    },
    /// A restart, which discards all earlier writes.
    Restart,
}

impl LossyNetwork {
    pub(super) fn new(order: &str, clock: Clock, seed: u64) -> Arc<Self> {
        let config = config("follower", "independent", order, "off");
        let rng = Mutex::new(ChaCha8Rng::seed_from_u64(seed));
        let reached = Mutex::new(vec![Vec::new(); FOLLOWERS]);
        let network = Self { clock, config, rng, loss: Mutex::new(0.0), followers: vec![], reached };
        let followers = (0..FOLLOWERS).map(|_| Mutex::new(Some(network.new_follower()))).collect();
        Arc::new(Self { followers, ..network })
    }

    fn new_follower(&self) -> Arc<Follower> {
        Arc::new(Follower::new(self.config.clone(), self.clock))
    }

    pub(super) fn set_loss(&self, probability: f64) {
        *self.loss.lock().unwrap() = probability;
    }

    pub(super) fn kill(&self, follower: usize) {
        *self.followers[follower].lock().unwrap() = None;
    }

    pub(super) fn restart(&self, follower: usize) {
        self.reached.lock().unwrap()[follower].push(Reached::Restart);
        *self.followers[follower].lock().unwrap() = Some(self.new_follower());
    }

    pub(super) fn alive(&self, follower: usize) -> Option<Arc<Follower>> {
        self.followers[follower].lock().unwrap().clone()
    }

    /// Simulates a one-way trip of up to 30 ms. If the message is lost, the future never completes.
    async fn leg(&self) {
        let (lost, delay_ms) = {
            let loss = *self.loss.lock().unwrap();
            let mut rng = self.rng.lock().unwrap();
            (rng.random_bool(loss), rng.random_range(0..30_u64))
        };
        if lost {
            pending::<()>().await;
        }
        self.clock.sleep(Duration::from_millis(delay_ms)).await;
    }

    async fn round_trip<T>(&self, follower: usize, handle: impl FnOnce(&Follower) -> T) -> Result<T, TransportError> {
        self.leg().await;
        let follower = self.alive(follower).ok_or_else(|| TransportError::NoAnswer("dead".to_owned()))?;
        let response = handle(&follower);
        self.leg().await;
        Ok(response)
    }
}

impl Transport for LossyNetwork {
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>> {
        let (key_owned, value) = (key.to_string(), body.value.clone());
        let reached = Reached::Write { key: key_owned, value, version: body.version.unwrap_or_default() };
        self.round_trip(follower, move |alive| {
            self.reached.lock().unwrap()[follower].push(reached);
            alive.replicate(None, key, body)
        })
        .boxed()
    }

    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>> {
        self.round_trip(follower, |follower| Some(follower.started_us)).boxed()
    }
}
