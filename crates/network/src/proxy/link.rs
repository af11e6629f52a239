//! The settings and run-time state of a proxy's link.

use std::time::Duration;

use super::control::Order;
use crate::delay::{Distribution, OrderedDirection};
use crate::variables::{VariableError, Variables};

/// The target and delays of a proxy.
#[derive(Debug, Clone, PartialEq)]
pub struct ProxyConfig {
    /// `NODE_NAME`: the link's name, which selects its random streams. The default is `proxy`.
    pub name: String,
    /// `PROXY_TO`: the target's `HOST:PORT`, resolved for each connection.
    pub to: String,
    /// `WRITES_FROM`: the side that sends writes.
    pub writes_from: WriteSource,
    /// `DELAY`: the delay of writes. `None` means no delay.
    pub write_delay: Option<Distribution>,
    /// `ACK_DELAY`: the delay in the opposite direction. `None` means no delay.
    pub ack_delay: Option<Distribution>,
    /// `DELAY_SEED`. `None` selects a random seed.
    pub seed: Option<u64>,
    /// `REPLICATION_COHERENCE_MS`: how long a sampled delay stays in effect. `None` selects
    /// [`OrderedDirection::default_coherence`] for each direction.
    pub coherence: Option<Duration>,
}

/// The side of a link that sends writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteSource {
    /// The side that connects to the proxy: a client, or a leader that connects to its followers. When it closes the
    /// connection, its queued data is discarded.
    Dialer,
    /// The node behind the proxy: a leader to which its followers connect.
    Target,
}

const EXPECTED_TARGET: &str = "HOST:PORT of the node behind the proxy";

impl ProxyConfig {
    /// Reads and validates the variables. Blank values are treated as unset.
    ///
    /// # Errors
    /// Reports the first missing or invalid variable.
    pub fn from_vars(var: impl Fn(&str) -> Option<String>) -> Result<Self, VariableError> {
        let vars = Variables(&var);
        let to = vars
            .get("PROXY_TO", EXPECTED_TARGET, address)?
            .ok_or_else(|| VariableError::missing("PROXY_TO", EXPECTED_TARGET))?;
        Ok(Self {
            name: vars.text("NODE_NAME").unwrap_or_else(|| "proxy".to_owned()),
            to,
            writes_from: vars.get("WRITES_FROM", "dialer or target", source)?.unwrap_or(WriteSource::Dialer),
            write_delay: vars.distribution("DELAY")?,
            ack_delay: vars.distribution("ACK_DELAY")?,
            seed: vars.delay_seed()?,
            coherence: vars.coherence()?,
        })
    }

    /// Returns the delay models for writes and for acknowledgements. A direction without a delay is `None`.
    pub(super) fn directions(&self, seed: u64) -> [Option<OrderedDirection>; 2] {
        [(&self.write_delay, "write"), (&self.ack_delay, "ack")].map(|(delay, direction)| {
            Some(OrderedDirection::new(delay.clone()?, seed, &format!("{}/{direction}", self.name), self.coherence))
        })
    }
}

fn address(text: &str) -> Option<String> {
    let (host, port) = text.rsplit_once(':')?;
    (!host.is_empty() && port.parse::<u16>().is_ok()).then(|| text.to_owned())
}

fn source(text: &str) -> Option<WriteSource> {
    match text {
        "dialer" => Some(WriteSource::Dialer),
        "target" => Some(WriteSource::Target),
        _ => None,
    }
}

/// The state of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct LinkState {
    /// The most recent `pass`, `slow`, `cut` or `mute` command.
    mode: Order,
    /// The start of slot 0, or `None` before the first `epoch` command.
    epoch_us: Option<u64>,
    /// The number of `drop` commands so far.
    pub(super) drops: u64,
}

impl LinkState {
    pub(super) fn apply(&mut self, command: Order, now_us: u64) {
        match command {
            Order::Pass | Order::Slow { .. } | Order::Cut | Order::Mute => self.mode = command,
            Order::Epoch => self.epoch_us = Some(now_us),
            Order::Drop => self.drops += 1,
        }
    }

    /// Whether at least one direction is open.
    pub(super) fn is_open(&self) -> bool {
        self.mode != Order::Cut
    }

    /// Whether the direction selected by `carries_writes` is open.
    pub(super) fn passes(&self, carries_writes: bool) -> bool {
        self.is_open() && (carries_writes || self.mode != Order::Mute)
    }

    /// The extra write delay set by `slow`.
    pub(super) fn added_us(&self) -> u64 {
        if let Order::Slow { added_ms } = self.mode { u64::from(added_ms) * 1_000 } else { 0 }
    }

    /// The time since the start of slot 0. It is negative before slot 0 starts.
    pub(super) fn since_epoch_us(&self, now_us: u64) -> i64 {
        // All negative times map to slot 0, so the exact value does not matter.
        self.epoch_us.map_or(-1, |epoch_us| now_us.cast_signed() - epoch_us.cast_signed())
    }
}
