//! Round trips between cloud regions from cloudping.co: a built-in table, and the JSON tables that the site exports.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::document::{JsonDocument, Ms};
use super::host::{MeasuredHost, RoundTripsProblem, refuse};
use super::hosts::{MeasuredHosts, Reading};
use labctl_core::input::excerpt;

/// Measured by CloudPing (cloudping.co) over the year to mid-2025. `regions.NOTICE` gives the origin and the terms.
const REGIONS: &str = include_str!("regions.csv");

/// The median and p90 round trip between two regions, in milliseconds.
///
/// # Errors
/// If a region is unknown. The message lists the known regions.
pub(crate) fn region_round_trips(from: &str, to: &str) -> Result<[f64; 2], String> {
    let rows = || REGIONS.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
    let found = rows().find(|row| row[..2] == [from, to]);
    let times = found.and_then(|row| Some([row.get(2)?.parse().ok()?, row.get(3)?.parse().ok()?]));
    times.ok_or_else(|| {
        let mut regions: Vec<String> = rows().map(|row| row[0].to_owned()).collect();
        regions.dedup();
        let unknown = if regions.iter().any(|region| region == from) { to } else { from };
        format!("the regions are {}, not `{}`", regions.join(", "), excerpt(unknown))
    })
}

#[derive(Deserialize)]
struct Table {
    metadata: Metadata,
    /// Indexed by source region, then by destination region.
    data: BTreeMap<String, BTreeMap<String, Ms>>,
}

#[derive(Deserialize)]
struct Metadata {
    percentile: String,
    unit: String,
}

/// Reads one table per percentile. Returns `None` if no document is a cloudping table.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<Reading>, RoundTripsProblem> {
    let mut pairs: BTreeMap<String, Vec<(f64, f64)>> = BTreeMap::new();
    for document in documents.iter().filter(|document| document.has_any(&["metadata"]) && document.has_any(&["data"])) {
        let Table { metadata, data } = document.read("cloudping")?;
        if metadata.unit != "milliseconds" {
            return refuse(document.line, format!("the unit must be milliseconds, not `{}`", excerpt(&metadata.unit)));
        }
        let percentile = metadata.percentile.strip_prefix("p_").and_then(|percentile| percentile.parse::<f64>().ok());
        let share = percentile.filter(|percentile| (0.0..=100.0).contains(percentile)).ok_or_else(|| {
            let message =
                "the table contains averages, not percentiles; ask for `percentile=p_50` and `percentile=p_99`";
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
    Ok(hosts.finish("cloudping", Vec::new()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_a_pair_of_regions_and_its_times() {
        for row in REGIONS.lines().skip(1) {
            let (from, to) = (row.split(',').next().unwrap(), row.split(',').nth(1).unwrap());
            let times = region_round_trips(from, to).unwrap();
            assert!(0.0 < times[0] && times[0] <= times[1], "{row}");
        }
        assert_eq!(region_round_trips("us-east-1", "eu-west-1").unwrap()[0], 69.622);
        assert!(region_round_trips("us-east-1", "mars").unwrap_err().ends_with("not `mars`"));
    }
}
