//! Works out the meaning of a table's columns from their names.

use labctl_core::config::delays_file::{Unit, unit_of};
use labctl_core::input::excerpt;

const EXAMPLE: &str = "host,rtt_ms";
/// A line with a longer cell is prose rather than a header.
const MAX_NAME_BYTES: usize = 40;
const MAX_COLUMNS: usize = 500;

// Each list is separated by commas. A column matches if its name contains one of the entries as whole words.
const ROUND_TRIP: &str = "rtt,round trip,roundtrip,latency,delay,ping";
const ONE_WAY: &str = "one way,oneway,owd,half";
/// In order of preference. `host` comes late because monitoring agents use it for the machine that sends the probes.
const TARGET: &str = "target,destination,dest,dst,to,url,follower,replica,standby,peer,remote,\
                      host,hostname,node,server,instance,address,addr,ip,region,name";
const SOURCE: &str = "source,src,from,sender,origin,leader,primary";
const ROUND: &str = "round,timestamp,time";
const STATUS: [(&str, Status); 3] = [
    ("error,failed,lost,loss,timed out,code", Status::Failure),
    ("success,succeeded,ok,reachable,alive", Status::Success),
    ("status,result,outcome", Status::Text),
];

#[derive(Clone)]
pub(super) struct Columns {
    pub(super) names: Vec<String>,
    pub(super) host: usize,
    pub(super) delay: usize,
    pub(super) source: Option<usize>,
    pub(super) round: Option<usize>,
    /// Other columns that identify a machine. They must agree in all rows of one host.
    pub(super) identities: Vec<usize>,
    pub(super) statuses: Vec<(usize, Status)>,
    pub(super) unit: Unit,
    pub(super) is_one_way: bool,
}

/// How a column reports whether a probe succeeded.
#[derive(Clone, Copy)]
pub(super) enum Status {
    /// Zero or false means success.
    Failure,
    /// One or true means success.
    Success,
    /// A word, such as `Success` or `TimedOut`.
    Text,
}

impl Status {
    /// Whether the cell reports a success, or `None` if that is ambiguous.
    pub(super) fn is_success(self, cell: &str) -> Option<bool> {
        match (self, cell.to_lowercase().as_str()) {
            (
                _,
                "" | "ok" | "success" | "successful" | "succeeded" | "up" | "alive" | "reply" | "reachable" | "200",
            ) => Some(true),
            (Self::Text, "0" | "1") => None,
            (Self::Failure, cell) => {
                Some(matches!(cell.trim_matches(['0', '.', ',', '%', ' ']), "" | "-" | "false" | "f" | "no" | "none"))
            }
            (_, cell) => Some(matches!(cell, "1" | "true" | "t" | "yes")),
        }
    }
}

impl Columns {
    /// Returns `None` if the line is not a header with a delay column, and an error if it is one but is unusable.
    pub(super) fn recognize(header: &[&str]) -> Option<Result<Self, String>> {
        if header.len() > MAX_COLUMNS || header.iter().any(|name| name.len() > MAX_NAME_BYTES) {
            return None;
        }
        let has_unit = |name| !matches!(unit_of(name), Ok(None));
        let is_delay = |name| matches(name, ROUND_TRIP) || matches(name, ONE_WAY);
        let ranks: Vec<_> = header.iter().map(|name| (is_delay(name), has_unit(name))).collect();
        let best = ranks.iter().max().filter(|rank| **rank != (false, false))?;
        let mut delays = (0..header.len()).filter(|column| ranks[*column] == *best);
        Some(match (delays.next()?, delays.next()) {
            (delay, None) => Self::new(header, delay),
            (first, Some(second)) => {
                let [first, second] = [header[first], header[second]].map(excerpt);
                Err(format!("`{first}` and `{second}` may both be the round trip; keep one of these columns"))
            }
        })
    }

    fn new(header: &[&str], delay: usize) -> Result<Self, String> {
        let name = header[delay];
        let unit =
            unit_of(name)?.ok_or_else(|| format!("`{}` must name its unit, as in `{EXAMPLE}`", excerpt(name)))?;
        let find = |list: &'static str| {
            list.split(',').flat_map(move |words| {
                (0..header.len()).filter(move |column| *column != delay && matches(header[*column], words))
            })
        };
        let status = |column: usize| {
            STATUS
                .iter()
                .find(|(list, _)| column != delay && matches(header[column], list))
                .map(|(_, kind)| (column, *kind))
        };
        let host = find(TARGET).find(|column| !matches(header[*column], SOURCE));
        let host = host.ok_or_else(|| format!("one column must name the host, as in `{EXAMPLE}`"))?;
        Ok(Self {
            names: header.iter().map(|name| excerpt(name)).collect(),
            host,
            delay,
            source: find(SOURCE).next(),
            round: find(ROUND).next(),
            identities: find(TARGET)
                .chain(find(SOURCE))
                .filter(|column| *column != host && !matches(header[*column], "port"))
                .collect(),
            statuses: (0..header.len()).filter(|column| *column != host).filter_map(status).collect(),
            unit,
            is_one_way: matches(name, ONE_WAY),
        })
    }

    pub(super) fn description(&self) -> String {
        let meaning = if self.is_one_way { "half the round trip" } else { "the round trip" };
        format!(
            "`{}` is read as the follower, and `{}` as {meaning} in {}",
            self.names[self.host], self.names[self.delay], self.unit
        )
    }
}

/// Whether a name contains an entry of `list`. For example, `one way` matches `one_way_ms`, `One-way (ms)` and `oneWayMs`.
fn matches(name: &str, list: &str) -> bool {
    let mut spaced = String::from(" ");
    let mut previous = ' ';
    for c in name.chars() {
        if previous.is_lowercase() && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.extend(if c.is_alphanumeric() { c } else { ' ' }.to_lowercase());
        previous = c;
    }
    spaced.push(' ');
    list.split(',').any(|words| spaced.contains(&format!(" {words} ")))
}
