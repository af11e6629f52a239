//! The reports of mtr. Of each way, only the last hub counts, and only if it is the target.

use std::net::IpAddr;

use serde::Deserialize;

use super::document::{JsonDocument, Ms};
use super::host::{MeasuredHost, MeasuredHosts, ONLY_EXTREMES, RoundTrips, RoundTripsProblem, plausible, whole};
use super::text::{TextTable, places};

#[derive(Deserialize)]
struct Outer {
    report: Report,
}

#[derive(Deserialize)]
struct Report {
    mtr: Way,
    hubs: Vec<Hub>,
}

#[derive(Deserialize)]
struct Way {
    dst: String,
}

#[derive(Deserialize)]
struct Hub {
    host: String,
    #[serde(rename = "Loss%")]
    loss_percent: f64,
    #[serde(rename = "Snt")]
    sent: u32,
    #[serde(rename = "Best")]
    least: Ms,
    #[serde(rename = "Wrst")]
    greatest: Ms,
}

/// Reads what `mtr --json` has printed, once or several times. `None` if no document is one of mtr's.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let mut hosts = MeasuredHosts::default();
    for document in documents.iter().filter(|document| document.has_any(&["report"])) {
        let Outer { report } = document.read("mtr")?;
        let hub = report
            .hubs
            .last()
            .ok_or_else(|| RoundTripsProblem::new(document.line, "mtr has found no way to the target; try `ping`"))?;
        hosts.add(hub.to_host(&report.mtr.dst), document.line)?;
    }
    Ok(hosts.into_round_trips("mtr", vec![ONLY_EXTREMES.to_owned()]))
}

/// Reads what `mtr --csv` has printed, once or several times. `None` if the text has no such table.
pub(super) fn read(text: &str) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let names = ["Mtr_Version", "Host", "Hop", "Ip", "Loss%", "Snt", "Best", "Wrst"];
    let Some(table) = TextTable::find(text, |header| places(header, names)) else { return Ok(None) };
    let [_, target, hop, ip, loss, sent, least, greatest] = table.columns;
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
            let message = || format!("`{}` must be a number; save mtr's output unchanged", row.cell(column));
            row.number(column).ok_or_else(|| RoundTripsProblem::new(row.line, message()))
        };
        let ms = |column| plausible(number(column)?, row.line).map(Ms);
        let loss_percent = number(loss)?;
        let sent = u32::try_from(whole(number(sent)?)).unwrap_or(u32::MAX);
        let (least, greatest) = (ms(least)?, ms(greatest)?);
        let hub = Hub { host: row.cell(ip).to_owned(), loss_percent, sent, least, greatest };
        hosts.add(hub.to_host(row.cell(target)), row.line)?;
    }
    Ok(hosts.into_round_trips("mtr", vec![ONLY_EXTREMES.to_owned()]))
}

impl Hub {
    /// The target, if this last hub is it. mtr ends the way with `???` where the target does not answer.
    fn to_host(&self, target: &str) -> MeasuredHost {
        let address = |name: &str| name.parse::<IpAddr>().ok();
        let is_other = address(&self.host).zip(address(target)).is_some_and(|(hub, target)| hub != target);
        let share = if self.host == "???" || is_other { 1.0 } else { self.loss_percent / 100.0 };
        let sent = u64::from(self.sent);
        let lost = whole(f64::from(self.sent) * share).min(sent);
        let answered = sent - lost;
        if answered == 0 {
            return MeasuredHost::with_each(target, Vec::new(), lost);
        }
        MeasuredHost::with_extremes(target, (answered, lost), (self.least.0, self.greatest.0))
    }
}
