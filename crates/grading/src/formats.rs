//! What places where courses mark read: one small writer each, all out of the same checks.

use std::env;
use std::fmt::Write as _;

use serde_json::{Value, json};

use super::verdict::{CheckReport, CheckVerdict, NodeReport};
use labctl_core::config::Marking;

/// Judged nodes, and what their checks are worth.
#[derive(Clone, Copy)]
pub struct MarkedNodes<'a> {
    pub nodes: &'a [NodeReport],
    pub marking: &'a Marking,
}

/// A form of the result.
pub struct OutputFormat {
    pub name: &'static str,
    pub write: fn(MarkedNodes<'_>) -> String,
}

/// Every form, in the order in which messages name them. A new one is a function and a line here.
pub const OUTPUTS: &[OutputFormat] = &[
    OutputFormat { name: "json", write: |of| pretty(&json!(of.nodes)) },
    OutputFormat { name: "csv", write: csv },
    OutputFormat { name: "markdown", write: markdown },
    OutputFormat { name: "junit", write: junit },
    OutputFormat { name: "gradescope", write: gradescope },
    OutputFormat { name: "classroom50", write: classroom50 },
    OutputFormat { name: "vpl", write: vpl },
];

/// The text that Classroom 50 shows of a test at most, and what Gradescope's readers read.
const MAX_OUTPUT: usize = 1_500;

fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

fn passes(check: &CheckReport) -> bool {
    check.verdict == CheckVerdict::Passes
}

impl<'a> MarkedNodes<'a> {
    /// Why a check did not pass, in lines, unless students are not to see that.
    fn reason(self, node: &NodeReport, check: &CheckReport) -> Vec<String> {
        if self.marking.hide_reasons.contains(&check.check) && !passes(check) {
            return vec!["your teacher does not show why".to_owned()];
        }
        check.lines(&node.repeat)
    }

    /// The same as one text.
    fn output(self, node: &NodeReport, check: &CheckReport) -> String {
        let text = self.reason(node, check).join("\n");
        match text.char_indices().nth(MAX_OUTPUT) {
            Some((end, _)) => format!("{}...", &text[..end]),
            None => text,
        }
    }

    /// The checks that give points, with what they are worth.
    fn marked(self) -> impl Iterator<Item = (&'a NodeReport, &'a CheckReport, u32)> {
        let of = |node: &'a NodeReport| node.checks.iter().map(move |check| (node, check));
        let worth = move |(node, check): (&'a NodeReport, &'a CheckReport)| {
            let points = self.marking.points(check.check, check.is_required);
            (points > 0 && check.applies()).then_some((node, check, points))
        };
        self.nodes.iter().flat_map(of).filter_map(worth)
    }

    /// The points of all nodes, and the most that they could have.
    fn points(self) -> (u32, u32) {
        let points = self.nodes.iter().map(|node| node.points(self.marking));
        points.fold((0, 0), |(had, all), (has, most)| (had + has, all + most))
    }
}

fn csv(of: MarkedNodes<'_>) -> String {
    let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
    let mut text = "node,check,required,verdict,failed,tried,seconds,points,most_points,reason\n".to_owned();
    for node in of.nodes {
        for check in &node.checks {
            let worth = if check.applies() { of.marking.points(check.check, check.is_required) } else { 0 };
            // Writing to a string cannot fail.
            let _ = writeln!(
                text,
                "{},{},{},{},{},{},{:.1},{},{worth},{}",
                quoted(&node.node),
                check.check,
                check.is_required,
                check.verdict.word(),
                check.failed_seeds.len(),
                check.seeds.len(),
                check.seconds,
                if passes(check) { worth } else { 0 },
                quoted(&check.lines(&node.repeat).join("; ")),
            );
        }
    }
    text
}

fn markdown(of: MarkedNodes<'_>) -> String {
    let mut text = String::new();
    for node in of.nodes {
        let (points, most) = node.points(of.marking);
        let name = escaped_markdown(&node.node);
        let _ = writeln!(text, "## {name}: {}, {points} of {most} points\n", node.verdict().word());
        text.push_str("| check | |\n|---|---|\n");
        for check in &node.checks {
            let advice = if check.is_required { "" } else { " (advice)" };
            let _ = writeln!(text, "| {}{advice} | {} |", check.title, check.verdict.word());
        }
        for check in node.checks.iter().filter(|check| !passes(check)) {
            let lines = of.reason(node, check).join("\n").replace("```", "'''");
            let _ = writeln!(text, "\n**{}** {}\n\n```text\n{lines}\n```", check.title, check.times());
        }
        text.push('\n');
    }
    text
}

/// Text that Markdown takes as it is.
fn escaped_markdown(text: &str) -> String {
    text.chars().flat_map(|c| c.is_ascii_punctuation().then_some('\\').into_iter().chain([c])).collect()
}

/// JUnit, as GitLab and the actions of GitHub read it: a student's fault is a `failure`, and what was not judged is `skipped`.
fn junit(of: MarkedNodes<'_>) -> String {
    let mut text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n".to_owned();
    for node in of.nodes {
        let is_failure = |check: &&CheckReport| check.is_required && matches!(check.verdict, CheckVerdict::Fails(_));
        let is_skipped = |check: &&CheckReport| {
            matches!(check.verdict, CheckVerdict::NotJudged { .. } | CheckVerdict::DoesNotApply { .. })
        };
        let name = escaped_xml(&node.node);
        let _ = writeln!(
            text,
            "<testsuite name=\"{name}\" tests=\"{}\" failures=\"{}\" skipped=\"{}\">",
            node.checks.len(),
            node.checks.iter().filter(is_failure).count(),
            node.checks.iter().filter(is_skipped).count(),
        );
        for check in &node.checks {
            let reason = escaped_xml(&of.output(node, check));
            let inner = match &check.verdict {
                CheckVerdict::Fails(_) if check.is_required => {
                    let first = reason.lines().find(|line| line.starts_with("got:")).or(reason.lines().next());
                    let message = first.unwrap_or_default().trim_start_matches("got:").trim();
                    format!("<failure type=\"{}\" message=\"{message}\">{reason}</failure>", check.check)
                }
                CheckVerdict::Fails(_) => format!("<system-out>advice:\n{reason}</system-out>"),
                CheckVerdict::NotJudged { .. } | CheckVerdict::DoesNotApply { .. } => {
                    format!("<skipped message=\"{reason}\"/>")
                }
                CheckVerdict::Passes => String::new(),
            };
            let _ = writeln!(
                text,
                "<testcase classname=\"{name}\" name=\"{}\" time=\"{:.1}\">{inner}</testcase>",
                escaped_xml(&check.title),
                check.seconds,
            );
        }
        let (points, most) = node.points(of.marking);
        let _ = writeln!(text, "<system-out>{points} of {most} points</system-out>\n</testsuite>");
    }
    text + "</testsuites>\n"
}

/// Text for XML 1.0, which has no place for most control characters.
fn escaped_xml(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\n' | '\t' => escaped.push(c),
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

/// `results.json` of Gradescope. A test that is not judged has no status, and its reason as output.
fn gradescope(of: MarkedNodes<'_>) -> String {
    let tests = of.marked().map(|(node, check, points)| {
        let mut test = json!({
            "name": check.title,
            "score": if passes(check) { points } else { 0 },
            "max_score": points,
            "output": of.output(node, check),
            "output_format": "text",
        });
        if !matches!(check.verdict, CheckVerdict::NotJudged { .. }) {
            test["status"] = json!(if passes(check) { "passed" } else { "failed" });
        }
        test
    });
    let seconds: f64 = of.nodes.iter().flat_map(|node| &node.checks).map(|check| check.seconds).sum();
    pretty(&json!({ "execution_time": seconds.round(), "tests": tests.collect::<Vec<_>>() }))
}

/// `result.json` of Classroom 50, whose runner says in variables whose work it is.
fn classroom50(of: MarkedNodes<'_>) -> String {
    let variable = |name: &str| env::var(name).unwrap_or_default();
    let tests = of.marked().map(|(node, check, points)| {
        json!({
            "test-name": check.title,
            "passed": passes(check),
            "score": if passes(check) { points } else { 0 },
            "max-score": points,
            "output": of.output(node, check),
        })
    });
    let (score, most) = of.points();
    pretty(&json!({
        "schema": "classroom50/result/v1",
        "classroom": variable("CLASSROOM"),
        "assignment": variable("ASSIGNMENT"),
        "assignment_type": variable("ASSIGNMENT_TYPE"),
        "owner": variable("OWNER"),
        "submission": variable("SUBMISSION_TAG"),
        "commit": variable("COMMIT_URL"),
        "release": variable("RELEASE_URL"),
        "review": variable("REVIEW_URL"),
        "datetime": jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        "score": score,
        "max-score": most,
        "tests": tests.collect::<Vec<_>>(),
    }))
}

/// Lines for Moodle's Virtual Programming Lab, whose grades go from 0 to 100 unless a teacher says otherwise.
fn vpl(of: MarkedNodes<'_>) -> String {
    let mut text = String::new();
    for (node, check, _) in of.marked() {
        let _ = writeln!(text, "Comment :=>>- {}: {}", check.title, check.verdict.word());
        for line in of.reason(node, check) {
            let _ = writeln!(text, "Comment :=>>> {}", line.replace('\n', " "));
        }
    }
    let (points, most) = of.points();
    let _ = writeln!(text, "Grade :=>> {}", 100 * points / most.max(1));
    text
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use crate::CHECKS;
    use labctl_core::config::CheckName;

    fn written(name: &str, marking: &Marking) -> String {
        let fails = || CheckVerdict::fails("a write of k = <b>\"&\u{7}", "ok", "r", Some("u"));
        let check = |name: CheckName, verdict, failed: &[u64]| CheckReport {
            seeds: vec![7, 8, 9],
            failed_seeds: failed.to_vec(),
            ..CHECKS.iter().find(|check| check.name == name).unwrap().report(verdict)
        };
        let checks = vec![
            check(CheckName::ReadAfterWrite, CheckVerdict::Passes, &[]),
            check(CheckName::Replication, fails(), &[7, 9]),
            check(CheckName::AtOnce, CheckVerdict::not_judged("busy"), &[]),
            check(CheckName::Values, fails(), &[8]),
        ];
        let nodes = [NodeReport { node: "a|da".into(), repeat: "labctl conformance ada".into(), checks }];
        (OUTPUTS.iter().find(|output| output.name == name).unwrap().write)(MarkedNodes { nodes: &nodes, marking })
    }

    #[test]
    fn marks_count_what_the_contract_asks_for() {
        let marking = Marking::default();
        let gradescope: Value = serde_json::from_str(&written("gradescope", &marking)).unwrap();
        let scores: Vec<_> = gradescope["tests"].as_array().unwrap().iter().map(|test| &test["score"]).collect();
        assert_eq!(scores, [1, 0, 0]);
        assert_eq!(gradescope["tests"][2].get("status"), None, "not judged");
        let repeat = "labctl conformance ada --only replication --seed 7";
        assert!(gradescope["tests"][1]["output"].as_str().unwrap().contains(repeat));
        let classroom: Value = serde_json::from_str(&written("classroom50", &marking)).unwrap();
        assert_eq!((&classroom["score"], &classroom["max-score"]), (&json!(1), &json!(3)));
        assert!(written("vpl", &marking).ends_with("Grade :=>> 33\n"));
    }

    #[test]
    fn a_teacher_says_what_checks_are_worth_and_whose_reasons_stay_hidden() {
        let points = [(CheckName::ReadAfterWrite, 3), (CheckName::Values, 2), (CheckName::AtOnce, 0)];
        let points = points.map(|(check, points)| (check, points.try_into().unwrap()));
        let marking = Marking { points: points.into(), hide_reasons: vec![CheckName::Replication] };
        assert!(written("vpl", &marking).ends_with("Grade :=>> 50\n"), "3 of 6");
        for format in ["vpl", "junit", "gradescope", "classroom50", "markdown"] {
            let text = written(format, &marking);
            assert!(text.contains("your teacher does not show why") && !text.contains("--only replication"), "{text}");
        }
        assert!(written("csv", &marking).contains("--only replication"), "that file is the teacher's");
    }

    #[test]
    fn what_nodes_answer_stays_text() {
        let marking = Marking::default();
        let junit = written("junit", &marking);
        assert!(junit.contains("a write of k = &lt;b&gt;&quot;&amp;\u{fffd}\n"), "{junit}");
        assert!(junit.contains("failures=\"1\" skipped=\"1\""), "{junit}");
        let markdown = written("markdown", &marking);
        assert!(markdown.starts_with("## a\\|da: fails, 1 of 3 points\n"), "{markdown}");
        assert_eq!(written("csv", &marking).lines().count(), 5);
    }
}
