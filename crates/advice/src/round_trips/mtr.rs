//! The reports of mtr. Only the last hop of a route is used, and only if it is the target.

use std::net::IpAddr;

use serde::Deserialize;

use super::document::{JsonDocument, Ms};
use super::host::{MeasuredHost, ONLY_EXTREMES, RoundTripsProblem, plausible, whole};
use super::hosts::{MeasuredHosts, Reading, canonical};
use super::text::{TextTable, column_indexes};
use crate::gap::Gap;
use labctl_core::input::{NumberFormat, excerpt};

#[derive(Deserialize)]
struct Outer {
    report: Report,
}

#[derive(Deserialize)]
struct Report {
    mtr: Route,
    hubs: Vec<Hop>,
}

#[derive(Deserialize)]
struct Route {
    dst: String,
}

#[derive(Deserialize)]
struct Hop {
    host: String,
    #[serde(rename = "Loss%")]
    loss_percent: f64,
    #[serde(rename = "Snt")]
    sent: u32,
    #[serde(rename = "Best")]
    min: Ms,
    #[serde(rename = "Wrst")]
    max: Ms,
}

/// Reads one or more reports of `mtr --json`. Returns `None` if no document is from mtr.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<Reading>, RoundTripsProblem> {
    let mut hosts = MeasuredHosts::default();
    for document in documents.iter().filter(|document| document.has_any(&["report"])) {
        let Outer { report } = document.read("mtr")?;
        let hub = report
            .hubs
            .last()
            .ok_or_else(|| RoundTripsProblem::new(document.line, "mtr found no route to the target; try `ping`"))?;
        hub.add_to(&mut hosts, &report.mtr.dst, document.line)?;
    }
    Ok(hosts.finish("mtr", vec![ONLY_EXTREMES.to_owned()]))
}

/// Reads one or more reports of `mtr --csv`. Returns `None` for any other text.
pub(super) fn read(text: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let names = ["Mtr_Version", "Host", "Hop", "Ip", "Loss%", "Snt", "Best", "Wrst"];
    let Some(table) = TextTable::find(text, |header| column_indexes(header, names)) else { return Ok(None) };
    let [_, target, hop, ip, loss, sent, min, max] = table.columns;
    let mut hosts = MeasuredHosts::default();
    let mut rows = table.rows().peekable();
    while let Some(row) = rows.next() {
        let row = row?;
        let is_last = rows.peek().is_none_or(|next| {
            next.as_ref().is_ok_and(|next| next.cell(target) != row.cell(target) || next.cell(hop) == "1")
        });
        if !is_last {
            continue;
        }
        let number = |column| {
            let message = || format!("`{}` must be a number; save mtr's output unchanged", excerpt(row.cell(column)));
            NumberFormat::default().parse(row.cell(column)).map_err(|_| RoundTripsProblem::new(row.line, message()))
        };
        let ms = |column| plausible(number(column)?, row.line).map(Ms);
        let loss_percent = number(loss)?;
        let sent = u32::try_from(whole(number(sent)?)).unwrap_or(u32::MAX);
        let (min, max) = (ms(min)?, ms(max)?);
        let hub = Hop { host: row.cell(ip).to_owned(), loss_percent, sent, min, max };
        hub.add_to(&mut hosts, row.cell(target), row.line)?;
    }
    Ok(hosts.finish("mtr", vec![ONLY_EXTREMES.to_owned()]))
}

impl Hop {
    /// Records this last hop as the target. If the route ends at `???` or at a router, every probe counts as lost.
    fn add_to(&self, hosts: &mut MeasuredHosts, target: &str, line: usize) -> Result<(), RoundTripsProblem> {
        let address = |name: &str| name.parse::<IpAddr>().ok();
        let is_other = address(&self.host).zip(address(target)).is_some_and(|(hub, target)| hub != target);
        let is_gateway = self.host != target && self.host.trim_start_matches('_') == "gateway";
        let share = if self.host == "???" || is_other || is_gateway { 1.0 } else { self.loss_percent / 100.0 };
        let sent = u64::from(self.sent);
        let lost = whole(f64::from(self.sent) * share).min(sent);
        let answered = sent - lost;
        if answered == 0 {
            return hosts.add(MeasuredHost::with_lost(target, lost), line);
        }
        // `mtr -b` prints both the name and the address.
        if !self.host.split([' ', '(', ')']).any(|name| is_same_name(name, target)) {
            hosts.host(target, line)?.add_gap(Gap::UnconfirmedHost);
        }
        hosts.add(MeasuredHost::with_extremes(target, (answered, lost), (self.min.0, self.max.0)), line)
    }
}

/// Whether the hop has the target's name, possibly followed by its domain.
fn is_same_name(hop: &str, target: &str) -> bool {
    (canonical(hop) + ".").starts_with(&(canonical(target) + "."))
}
