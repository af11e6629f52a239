//! Serializes `summary.json`.
//!
//! Its structs borrow from the analysis and list the published fields, so the analysis can change without changing the format.

use std::collections::BTreeMap;
use std::io::{self, Write};

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::ExperimentName;
use labctl_metrics::{
    ClaimEvidence, ClaimFinding, ClientReads, ComparedExperiment, CostPerAck, Diagnosis, ExperimentAnalysis, Paired,
    SideBySide, SummaryRow,
};
use serde::Serialize;
use serde_json::ser::{Formatter, PrettyFormatter, Serializer};

use crate::exports::run_json::RunReport;
use crate::hypotheses::Hypothesis;
use crate::options::Presentation;
use crate::prose::method::method;
use crate::prose::warnings::{probe_advice, total_failures};
use crate::topics::topic::Finding;
use crate::topics::{FORMER_TOPICS, TOPICS};

/// Version of `summary.json`.
pub const SCHEMA: u32 = 3;

/// Significant digits of floating-point numbers. Rounding hides last-digit differences between math libraries, and no
/// result is accurate to nine digits.
const DIGITS: usize = 9;

/// `summary.json`.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Serialize)]
pub(crate) struct SummaryFile<'a> {
    /// Version of this format.
    #[cfg_attr(all(test, feature = "schema"), schemars(schema_with = "version_schema"))]
    schema: u32,
    /// The result over all rounds, as the terminal and the report state it.
    headline: &'a str,
    /// The rows of the summary table with their findings, over all rounds.
    rows: &'a [SummaryRow],
    /// The findings, joined into one paragraph.
    answer: String,
    /// A paragraph on confidence intervals, the workload and clocks.
    method: &'a str,
    /// Caveats that affect how the results should be read.
    warnings: &'a [String],
    /// Each topic's result over all rounds, in one sentence.
    #[cfg_attr(all(test, feature = "schema"), schemars(schema_with = "findings_schema"))]
    findings: &'a BTreeMap<&'static str, Option<String>>,
    /// The experiment reported on.
    experiment: &'a ExperimentName,
    /// The runs of every round, starting with the first, and in order of W.
    runs: Vec<RunReport<'a>>,
    /// Paired comparisons of the same writes at consecutive quorums, over all rounds.
    paired: &'a [Paired],
    /// The latency added per acknowledgement over all rounds, or `None` if no two runs can be compared.
    cost_per_ack: Option<CostPerAck>,
    /// The lab's hypotheses and their verdicts, over all rounds.
    claims: Vec<ClaimReport<'a>>,
    /// Defects detected in the leader, in the earliest round that shows any.
    diagnoses: &'a [Diagnosis],
    /// This experiment, followed by the others that have data. Empty if there are no others.
    experiments: &'a [ComparedExperiment],
    /// A comparison with other systems measured under the same conditions, if any.
    #[serde(flatten)]
    side_by_side: &'a SideBySide,
    /// The results of the workload's reads, per run and read quorum. Absent if there were none.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    client_reads: &'a [&'a ClientReads],
}

/// A claim and its evaluation.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema), schemars(rename = "Claim"))]
#[derive(Debug, Serialize)]
struct ClaimReport<'a> {
    /// The claim as the lab assignment states it.
    statement: &'a str,
    /// The result of the evaluation.
    finding: ClaimFinding,
    /// A short explanation of the finding.
    sentence: &'a str,
    /// The supporting measurements.
    evidence: &'a ClaimEvidence,
}

#[cfg(all(test, feature = "schema"))]
fn version_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "const": SCHEMA })
}

/// One sentence per topic, or null if the topic does not apply.
#[cfg(all(test, feature = "schema"))]
fn findings_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    use serde_json::{Map, Value, json};

    let sentence = |finding| match finding {
        Finding::None => None,
        Finding::Always(_) => Some(json!({ "type": "string" })),
        Finding::IfAny(_) => Some(json!({ "type": ["string", "null"] })),
    };
    let former = FORMER_TOPICS.map(|id| (id.to_owned(), json!({ "type": ["string", "null"] })));
    let topics = TOPICS.iter().filter_map(|topic| Some((topic.id.to_owned(), sentence(topic.finding)?)));
    let topics: Map<String, Value> = topics.chain(former).collect();
    let names: Vec<String> = topics.keys().cloned().collect();
    schemars::json_schema!({ "type": "object", "properties": topics, "required": names })
}

/// Returns the contents of `summary.json`, with fields in declaration order.
pub(crate) fn json(
    analysis: &ExperimentAnalysis,
    headline: &str,
    hypotheses: &[Hypothesis],
    warnings: &[String],
    presentation: &Presentation,
    client_reads: &[&ClientReads],
) -> Result<String, serde_json::Error> {
    let sentences = TOPICS.iter().filter_map(|topic| topic.sentence(analysis));
    let failures = total_failures(analysis).chain(probe_advice(analysis, presentation));
    let answer = Vec::from_iter(failures.chain(sentences)).join(" ");
    let method = &method(&analysis.runs);
    let with_finding = TOPICS.iter().filter(|topic| !matches!(topic.finding, Finding::None));
    let findings = with_finding.map(|topic| (topic.id, topic.finding(analysis)));
    let findings = &findings.chain(FORMER_TOPICS.map(|id| (id, None))).collect_btree();
    let claims = analysis.claims.iter().zip(hypotheses).map(|(claim, Hypothesis { statement, sentence, .. })| {
        ClaimReport { statement, finding: claim.finding, sentence, evidence: &claim.evidence }
    });
    to_json(&SummaryFile {
        schema: SCHEMA,
        headline,
        rows: &analysis.rows,
        answer,
        method,
        warnings,
        findings,
        experiment: &analysis.experiment,
        runs: analysis.all_rounds().map(RunReport::new).collect(),
        paired: &analysis.paired,
        cost_per_ack: analysis.cost_per_ack,
        claims: claims.collect(),
        diagnoses: &analysis.diagnoses,
        experiments: &analysis.experiments,
        side_by_side: &analysis.side_by_side,
        client_reads,
    })
}

fn to_json(value: &impl Serialize) -> Result<String, serde_json::Error> {
    let mut bytes = Vec::new();
    value.serialize(&mut Serializer::with_formatter(&mut bytes, Rounded(PrettyFormatter::new())))?;
    bytes.push(b'\n');
    String::from_utf8(bytes).map_err(serde::ser::Error::custom)
}

/// A pretty-printer that rounds floating-point numbers to [`DIGITS`] significant digits.
struct Rounded<'a>(PrettyFormatter<'a>);

impl Formatter for Rounded<'_> {
    fn write_f64<W: ?Sized + Write>(&mut self, writer: &mut W, value: f64) -> io::Result<()> {
        self.0.write_f64(writer, rounded(value))
    }

    fn begin_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.begin_array(writer)
    }

    fn end_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.end_array(writer)
    }

    fn begin_array_value<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        self.0.begin_array_value(writer, first)
    }

    fn end_array_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.end_array_value(writer)
    }

    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.begin_object(writer)
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.end_object(writer)
    }

    fn begin_object_key<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        self.0.begin_object_key(writer, first)
    }

    fn begin_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.begin_object_value(writer)
    }

    fn end_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0.end_object_value(writer)
    }
}

fn rounded(value: f64) -> f64 {
    let digits = DIGITS - 1;
    format!("{value:.digits$e}").parse().map_or(value, |rounded: f64| if rounded == 0.0 { 0.0 } else { rounded })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rounds_fractions_and_nothing_else() {
        let value =
            json!([0.1 + 0.2, 166.704_120_000_000_01, 1e-300, -0.0, 12_345_678_901_u64, null, "0.30000000000000004"]);
        let text = to_json(&value).unwrap();
        let parsed: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(parsed, json!([0.3, 166.70412, 1e-300, 0.0, 12_345_678_901_u64, null, "0.30000000000000004"]));
        assert!(text.ends_with("]\n"));
    }
}
