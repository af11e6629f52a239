//! Checks that all statements about one finding agree, wherever they appear.

use serde_json::Value;

use super::Pages;
use super::answers::is_only_possible;
use super::raw::{Level, Results, Run, Write};
use super::text::{self, Row, fields, integers};

pub(super) fn check(results: &Results, pages: &Pages) {
    let json: Value = serde_json::from_str(&pages.json).unwrap();
    let hypotheses = text::table(text::section(&pages.details, "The lab's hypotheses"));
    check_terminal(pages, &json);
    check_latency(pages, hypotheses[0].cell("Verdict"));
    check_rows(pages, &json);
    check_guarantees(results, pages, &json, &hypotheses[4]);
    check_warnings(results, pages);
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The terminal has the summary's headline and findings, and the warnings.
fn check_terminal(pages: &Pages, json: &Value) {
    let terminal = one_line(&pages.terminal);
    let summary = text::section(&pages.report, "Summary");
    let headline = json["headline"].as_str().unwrap();
    assert!(summary.contains(headline) && terminal.starts_with(headline), "{headline}");
    let warnings = pages.report.lines().filter_map(|line| line.strip_prefix("> **Warning:** "));
    // The terminal reports a run without any acknowledged write as soon as it ends.
    let warnings = warnings.filter(|warning| !warning.contains(" succeeded. The first error"));
    for statement in summary.lines().filter_map(|line| line.strip_prefix("- ")).chain(warnings) {
        assert!(terminal.contains(statement), "the terminal lacks: {statement}");
    }
}

fn check_latency(pages: &Pages, verdict: &str) {
    let conclusions = text::section(&pages.report, "Conclusions");
    assert_eq!(conclusions.contains("quorum increased latency"), verdict == "confirmed", "{verdict}: {conclusions}");
    assert_eq!(conclusions.contains("contradict the expectation"), verdict == "refuted", "{verdict}: {conclusions}");
    let denials: &[&str] = if verdict == "confirmed" {
        &["Mean write latency was"]
    } else if has_rise_without_interval(pages) {
        &["Mean write latency was", "clear rise", "Latency rose", "each additional acknowledgement", "measured slope"]
    } else {
        &["latency rose", "Latency rose", "each additional acknowledgement", "measured slope"]
    };
    for denial in denials {
        assert!(!pages.report.contains(denial), "{verdict}, but: {denial}");
    }
}

/// Whether the evidence for the first hypothesis is a higher mean that has no confidence interval.
fn has_rise_without_interval(pages: &Pages) -> bool {
    let hypotheses = text::table(text::section(&pages.details, "The lab's hypotheses"));
    hypotheses.first().is_some_and(|row| row.cell("Evidence").contains("the mean rose by"))
}

/// The summary table, the table on consistency and `summary.json` have the same counts.
fn check_rows(pages: &Pages, json: &Value) {
    let summary = text::table(text::section(&pages.report, "Summary"));
    let consistency = text::section(&pages.report, "Consistency");
    let counts = text::table(consistency.split("\n### ").next().unwrap());
    for (cells, row) in summary.iter().zip(json["rows"].as_array().unwrap()) {
        let quorum = cells.cell("W");
        assert_eq!(
            [quorum, cells.cell("Failed writes")],
            [row["quorum"].to_string(), row["failed_writes"].to_string()]
        );
        let values = &row["divergence"]["value"];
        let in_json = integers(&format!("{} {}", values["divergent"], values["compared"]));
        let in_body = counts.iter().find(|line| line.cell("W") == quorum);
        let in_body = in_body.map(|line| format!("{} {}", line.cell("Divergent"), line.cell("Values compared")));
        assert_eq!(integers(cells.cell("Divergent values")), in_json, "{cells:?}");
        assert_eq!(integers(&in_body.unwrap_or_default()), in_json, "{cells:?}");
        let caption = consistency.lines().find(|line| line.starts_with(&format!("W = {quorum}")));
        if in_json.first() > Some(&0) {
            assert!(!caption.unwrap().contains(": 0 of"), "{cells:?}: {caption:?}");
        }
    }
}

fn check_guarantees(results: &Results, pages: &Pages, json: &Value, at_n: &Row<'_>) {
    if results.is_nothing_written() {
        return;
    }
    let conclusions = text::sentences(text::section(&pages.report, "Conclusions"));
    let listed = |pattern| {
        let lists = conclusions.iter().filter_map(|sentence| fields(sentence, pattern));
        let mut quorums: Vec<usize> = lists.flat_map(|[list]| integers(list)).collect();
        quorums.sort_unstable();
        quorums
    };
    let guaranteed = listed("Convergence was guaranteed at W = {}");
    assert_eq!(guaranteed, quorums_in_state(json, "guaranteed"));
    assert_eq!(listed("The match at W = {} does not establish a guarantee"), quorums_in_state(json, "matched"));
    assert_eq!(results.quorums(Level::has_diverged), quorums_in_state(json, "diverged"));

    let is_guaranteed_at_n = guaranteed.contains(&(results.case.followers as usize));
    let finding = &json["claims"][4]["finding"];
    let verdict_at_n = at_n.cell("Verdict");
    let can_diverge = if results.case.is_users_node {
        results.quorums(Level::has_diverged).contains(&(results.case.followers as usize)) && verdict_at_n == "refuted"
    } else {
        verdict_at_n == "refuted" || is_only_possible(at_n.cell("Evidence"))
    };
    assert_eq!([finding == "confirmed", finding == "refuted"], [is_guaranteed_at_n, can_diverge]);
    assert!(!is_guaranteed_at_n || verdict_at_n == "not supported", "{verdict_at_n}");
    assert!(!is_guaranteed_at_n || !pages.details.contains("A loss is possible even at W = N"));
}

fn quorums_in_state(json: &Value, state: &str) -> Vec<usize> {
    let rows = json["rows"].as_array().unwrap().iter().filter(|row| row["consistency"]["state"] == state);
    rows.map(|row| row["quorum"].as_u64().unwrap() as usize).collect()
}

/// Whether a busy machine may have distorted a run: its trace does not show that the overhead is below 5% of the latency.
fn may_be_distorted(results: &Results, level: &Level) -> bool {
    let case = &results.case;
    level.runs.iter().filter(|run| run.took_time()).any(|run| {
        let mut latency_ms = 0.0;
        let mut delay_ms = 0.0;
        for write in run.acknowledged() {
            let own = run.messages.iter().filter(|message| Some(message.version) == write.version);
            let mut delays_us: Vec<u64> = own.map(|message| message.delay_us).collect();
            delays_us.sort_unstable();
            if delays_us.len() == case.followers as usize && !is_disturbed(run, write) {
                latency_ms += write.latency_ms();
                delay_ms += level.quorum.checked_sub(1).map_or(0.0, |index| delays_us[index] as f64 / 1000.0);
            }
        }
        let is_traced = !case.is_users_node && case.link != "ordered" && (latency_ms > 0.0 || level.quorum == 0);
        !is_traced || delay_ms < 0.95 * latency_ms
    })
}

/// Whether a write was in flight between the first fault and its end.
fn is_disturbed(run: &Run, write: &Write) -> bool {
    let is_after_start = run.faults.first().is_some_and(|fault| write.end_us() > fault.begun_us);
    is_after_start && run.faults.get(1).is_none_or(|recovery| write.start_us < recovery.begun_us)
}

/// Each condition has one warning, however many runs it affects.
fn check_warnings(results: &Results, pages: &Pages) {
    let runs = results.levels.iter().flat_map(|level| &level.runs);
    let is_busy = results.case.is_machine_busy && runs.clone().any(Run::took_time);
    let is_distorted = is_busy && results.levels.iter().any(|level| may_be_distorted(results, level));
    assert_eq!(pages.report.matches("was busy").count(), usize::from(is_distorted));
    assert_eq!(one_line(&pages.terminal).matches("Close other programs").count(), usize::from(is_distorted));
    assert!(!pages.report.contains("Close other programs"));
    let is_late = runs.clone().any(Run::is_behind_schedule);
    assert_eq!(pages.report.matches("writes were sent late").count(), usize::from(is_late));
}
