//! Round trips between the regions of a cloud, as cloudping.co measures them: a table that labctl has, and the tables of its website,
//! one percentile a file.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::document::{JsonDocument, Ms};
use super::host::{MeasuredHost, MeasuredHosts, RoundTrips, RoundTripsProblem, refuse};

/// Measured by CloudPing (cloudping.co) over the year to mid-2025; from commonwarexyz/monorepo, examples/simulator.
const REGIONS: &str = include_str!("regions.csv");

/// The round trip from one region to another: its median and its 90th percentile, each as share and milliseconds.
///
/// # Errors
/// Names the regions that are known.
pub fn region_round_trips(from: &str, to: &str) -> Result<Vec<(f64, f64)>, String> {
    let rows = || REGIONS.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
    let found = rows().find(|row| row[..2] == [from, to]);
    let times = found.and_then(|row| Some((row.get(2)?.parse().ok()?, row.get(3)?.parse().ok()?)));
    times.map(|(median, p90)| vec![(0.5, median), (0.9, p90)]).ok_or_else(|| {
        let mut regions: Vec<String> = rows().map(|row| row[0].to_owned()).collect();
        regions.dedup();
        let unknown = if regions.iter().any(|region| region == from) { to } else { from };
        format!("the regions are {}, not `{unknown}`", regions.join(", "))
    })
}

#[derive(Deserialize)]
struct Table {
    metadata: Metadata,
    /// By the region that asks, then by the one that answers.
    data: BTreeMap<String, BTreeMap<String, Ms>>,
}

#[derive(Deserialize)]
struct Metadata {
    percentile: String,
    unit: String,
}

/// Reads one or more tables, each of another percentile. `None` if no document is one.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let mut pairs: BTreeMap<String, Vec<(f64, f64)>> = BTreeMap::new();
    for document in documents.iter().filter(|document| document.has_any(&["metadata"]) && document.has_any(&["data"])) {
        let Table { metadata, data } = document.read("cloudping")?;
        if metadata.unit != "milliseconds" {
            return refuse(document.line, format!("the unit must be milliseconds, not `{}`", metadata.unit));
        }
        let percentile = metadata.percentile.strip_prefix("p_").and_then(|percentile| percentile.parse::<f64>().ok());
        let share = percentile.ok_or_else(|| {
            let message =
                "the table holds averages, which are no quantiles; ask for `percentile=p_50` and `percentile=p_99`";
            RoundTripsProblem::new(document.line, message)
        })? / 100.0;
        for (from, row) in data {
            for (to, Ms(ms)) in row {
                let quantiles = pairs.entry(format!("{from} -> {to}")).or_default();
                quantiles.retain(|(other, _)| other.total_cmp(&share).is_ne());
                quantiles.push((share, ms));
            }
        }
    }
    let mut hosts = MeasuredHosts::default();
    for (name, quantiles) in pairs {
        hosts.add(MeasuredHost::with_quantiles(&name, quantiles), 1)?;
    }
    Ok(hosts.into_round_trips("cloudping", Vec::new()))
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_a_pair_of_regions_and_its_times() {
        for row in REGIONS.lines().skip(1) {
            let (from, to) = (row.split(',').next().unwrap(), row.split(',').nth(1).unwrap());
            let times = region_round_trips(from, to).unwrap();
            assert!(0.0 < times[0].1 && times[0].1 <= times[1].1, "{row}");
        }
        assert_eq!(region_round_trips("us-east-1", "eu-west-1").unwrap()[0].1, 69.622);
        assert!(region_round_trips("us-east-1", "mars").unwrap_err().ends_with("not `mars`"));
    }
}
