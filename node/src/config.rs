//! Parses the node's environment variables into typed settings.

mod base_url;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use labctl_network::delay::{Distribution, LinkDelays, MAX_FOLLOWERS, Uniform};

pub use base_url::BaseUrl;
pub use labctl_network::replication::{CatchUp, LinkOrder, ReplicationOrder, Role};
pub use labctl_network::variables::VariableError;
use labctl_network::variables::{self, Variables};

/// The settings of a node.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeConfig {
    /// `ROLE`.
    pub role: Role,
    /// `NODE_NAME`.
    pub name: String,
    /// `LISTEN_ADDR`.
    pub listen: SocketAddr,
    /// `FOLLOWERS`, in index order; empty on a follower.
    pub followers: Vec<BaseUrl>,
    /// `WRITE_QUORUM`. It may exceed the number of followers.
    pub write_quorum: u32,
    /// The delays of each follower's link; empty on a follower. They are set by `DELAY` (or `MIN_DELAY_MS` and
    /// `MAX_DELAY_MS`), `ACK_DELAY`, `FOLLOWER_DELAYS` and `FOLLOWER_ACK_DELAYS`.
    pub links: Vec<LinkDelays>,
    /// `REPLICATION_LINK`.
    pub link_order: LinkOrder,
    /// `REPLICATION_COHERENCE_MS`, which applies only to ordered links. `None` selects
    /// [`OrderedDirection::default_coherence`](labctl_network::delay::OrderedDirection::default_coherence).
    pub coherence: Option<Duration>,
    /// `DELAY_SEED`.
    pub delay_seed: Option<u64>,
    /// `REPLICATION_TIMEOUT_S`: more than zero and at most [`MAX_DURATION`](labctl_network::clock::MAX_DURATION).
    pub replication_timeout: Duration,
    /// `GLOBAL_REQUEST_TIMEOUT_S`: more than zero and at most [`MAX_DURATION`](labctl_network::clock::MAX_DURATION).
    pub request_timeout: Duration,
    /// `REPLICATION_ORDER`.
    pub order: ReplicationOrder,
    /// `REPLICATION_CATCH_UP`.
    pub catch_up: CatchUp,
    /// `TRACE_CAPACITY`: how many records the trace keeps.
    pub trace_capacity: usize,
}

impl NodeConfig {
    /// Reads and validates the variables, using `var` to look them up. Blank values are treated as unset, because
    /// Compose substitutes an empty string for an undefined variable.
    ///
    /// # Errors
    /// Reports the first missing or invalid variable.
    pub fn from_vars(var: impl Fn(&str) -> Option<String>) -> Result<Self, VariableError> {
        const ROLES: &str = "leader or follower";
        let vars = Variables(&var);
        let role: Role = vars.parsed("ROLE", ROLES)?.ok_or_else(|| VariableError::missing("ROLE", ROLES))?;
        let mut followers = followers(&vars)?;
        if role == Role::Follower {
            followers.clear();
        }
        let link_order = vars.parsed("REPLICATION_LINK", "independent or ordered")?.unwrap_or_default();
        Ok(Self {
            role,
            name: name(&vars)?.unwrap_or_else(|| role.to_string()),
            listen: listen_addr(&var)?,
            links: links(&vars, followers.len())?,
            followers,
            link_order,
            coherence: coherence(&vars, link_order)?,
            write_quorum: vars.parsed("WRITE_QUORUM", "an integer from 0 to 4294967295")?.unwrap_or(1),
            delay_seed: vars.delay_seed()?,
            replication_timeout: vars.timeout("REPLICATION_TIMEOUT_S")?.unwrap_or(Duration::from_secs(2)),
            request_timeout: vars.timeout("GLOBAL_REQUEST_TIMEOUT_S")?.unwrap_or(Duration::from_secs(5)),
            order: vars.parsed("REPLICATION_ORDER", "arrival or version")?.unwrap_or(ReplicationOrder::Arrival),
            catch_up: vars.parsed("REPLICATION_CATCH_UP", "off or snapshot")?.unwrap_or_default(),
            trace_capacity: trace_capacity(&vars)?.unwrap_or(1_000_000),
        })
    }

    /// Returns a warning if the settings are valid but probably unintended.
    pub fn warning(&self) -> Option<String> {
        let followers = self.followers.len();
        let impossible =
            self.role == Role::Leader && usize::try_from(self.write_quorum).is_ok_and(|quorum| quorum > followers);
        impossible.then(|| {
            format!(
                "WRITE_QUORUM={} exceeds the number of FOLLOWERS ({followers}): every write will be refused with 503",
                self.write_quorum
            )
        })
    }
}

/// Reads `LISTEN_ADDR`. The default is a loopback address, because the API has no authentication.
///
/// # Errors
/// Fails if the value is not a socket address.
pub fn listen_addr(var: impl Fn(&str) -> Option<String>) -> Result<SocketAddr, VariableError> {
    Ok(Variables(&var).address("LISTEN_ADDR")?.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 8000))))
}

/// Reads `CONTROL_ADDR`, on which a proxy accepts commands. The default is a loopback address.
///
/// # Errors
/// Fails if the value is not a socket address.
pub fn control_addr(var: impl Fn(&str) -> Option<String>) -> Result<SocketAddr, VariableError> {
    Ok(Variables(&var).address("CONTROL_ADDR")?.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 9000))))
}

/// Reads a Boolean variable: `1` is true, and `0`, blank or unset is false.
///
/// # Errors
/// Fails on any other value.
pub fn switch(name: &str, var: impl Fn(&str) -> Option<String>) -> Result<bool, VariableError> {
    let parsed = Variables(&var).get(name, "0 or 1", |text| match text {
        "0" => Some(false),
        "1" => Some(true),
        _ => None,
    })?;
    Ok(parsed.unwrap_or(false))
}

fn name(vars: &Variables<'_>) -> Result<Option<String>, VariableError> {
    vars.get("NODE_NAME", "1 to 64 characters without control characters", |text| {
        (text.chars().count() <= 64 && !text.contains(char::is_control)).then(|| text.to_owned())
    })
}

fn trace_capacity(vars: &Variables<'_>) -> Result<Option<usize>, VariableError> {
    vars.get("TRACE_CAPACITY", "an integer from 0 to 1000000000", |text| {
        text.parse().ok().filter(|&records| records <= 1_000_000_000)
    })
}

fn followers(vars: &Variables<'_>) -> Result<Vec<BaseUrl>, VariableError> {
    const FOLLOWERS: &str =
        "at most 1000 different base URLs separated by commas, such as http://f1:8000,http://f2:8000";
    let list = vars.text("FOLLOWERS");
    let mut seen = BTreeSet::new();
    let parse = |part: &str| {
        BaseUrl::parse(part.trim())
            // A follower listed twice would count twice towards the quorum.
            .filter(|url| seen.insert(url.clone()) && seen.len() <= usize::from(MAX_FOLLOWERS))
            .ok_or_else(|| VariableError::unexpected("FOLLOWERS", part, FOLLOWERS))
    };
    list.iter().flat_map(|list| list.split(',')).map(parse).collect()
}

/// Reads the delays of each link. A follower has no links, but still validates the variables as far as possible.
fn links(vars: &Variables<'_>, followers: usize) -> Result<Vec<LinkDelays>, VariableError> {
    let write = match vars.distribution("DELAY")? {
        Some(distribution) => distribution,
        None => delay_range(vars)?.into(),
    };
    let ack = vars.distribution("ACK_DELAY")?;
    let mut write_overrides = delays_by_follower(vars, "FOLLOWER_DELAYS", followers)?;
    let mut ack_overrides = delays_by_follower(vars, "FOLLOWER_ACK_DELAYS", followers)?;
    let link = |follower| LinkDelays {
        write: write_overrides.remove(&follower).unwrap_or_else(|| write.clone()),
        ack: ack_overrides.remove(&follower).or_else(|| ack.clone()),
    };
    Ok((0..followers).map(link).collect())
}

/// The uniform delay from `MIN_DELAY_MS` to `MAX_DELAY_MS`.
fn delay_range(vars: &Variables<'_>) -> Result<Uniform, VariableError> {
    let bound = |name| vars.get(name, "a number of milliseconds from 0 to 3600000", variables::delay_us);
    let (min, max) = (bound("MIN_DELAY_MS")?.unwrap_or(0), bound("MAX_DELAY_MS")?.unwrap_or(1_000_000));
    Uniform::from_us(min, max).ok_or_else(|| {
        let min = vars.text("MIN_DELAY_MS").unwrap_or_else(|| "0".to_owned());
        let max = vars.text("MAX_DELAY_MS").unwrap_or_else(|| "1000".to_owned());
        VariableError(format!("MIN_DELAY_MS={min} is not accepted: expected at most MAX_DELAY_MS={max}"))
    })
}

/// Parses `f1=DISTRIBUTION;f3=DISTRIBUTION` into a map keyed by follower index.
fn delays_by_follower(
    vars: &Variables<'_>,
    name: &str,
    followers: usize,
) -> Result<BTreeMap<usize, Distribution>, VariableError> {
    let mut delays = BTreeMap::new();
    let list = vars.text(name);
    let max_follower = if followers > 0 { followers } else { usize::from(MAX_FOLLOWERS) };
    for part in list.iter().flat_map(|list| list.split(';')) {
        let invalid = |reason: String| VariableError::delay(name, part, &reason);
        let (follower, text) = part
            .split_once('=')
            .ok_or_else(|| invalid("expected FOLLOWER=DISTRIBUTION, as in f3=1500+uniform(0,1000)".into()))?;
        let index = follower.trim().strip_prefix('f').and_then(|number| number.parse::<usize>().ok());
        let index = index
            .filter(|number| (1..=max_follower).contains(number))
            .ok_or_else(|| invalid(format!("the followers are f1 to f{max_follower}")))?;
        if delays.insert(index - 1, text.parse().map_err(invalid)?).is_some() {
            return Err(invalid(format!("f{index} is listed twice")));
        }
    }
    Ok(delays)
}

/// Reads the coherence time: how long a sampled delay stays in effect. The setting is valid only for ordered links.
fn coherence(vars: &Variables<'_>, link: LinkOrder) -> Result<Option<Duration>, VariableError> {
    let coherence = vars.coherence()?;
    if coherence.is_some() && link == LinkOrder::Independent {
        const NAME: &str = "REPLICATION_COHERENCE_MS";
        let reason = "it applies only to ordered links; set REPLICATION_LINK=ordered or unset this variable";
        return Err(VariableError::delay(NAME, &vars.text(NAME).unwrap_or_default(), reason));
    }
    Ok(coherence)
}
