//! Checks that the sentences of `summary.json` on the first round quote the numbers beside them. `.ci/check-report`
//! recomputes those numbers from the raw files.

use std::panic::catch_unwind;

use serde_json::Value;

use super::text::{rounds_to, sentences};
use crate::experiments::simulated;

/// The lower and the upper bound of a value. They are equal unless it is a range.
type Range = [f64; 2];

const EXPERIMENTS: [&str; 7] =
    ["quorum", "follower-crash", "catch-up", "partition", "slow-follower", "leader-crash", "lab-ordered-failover"];

/// The beginning of each sentence that has one item per run, the condition for an item, and the values of an item.
const LISTS: [(&str, &str, &[&str]); 6] = [
    ("Latency over the whole run", "/latency/cut_off", &["/latency/cut_off", "/quorum", "/latency/mean_at_least_ms"]),
    ("Failed writes among", "", &["/faults/missed", "/faults/met", "/quorum"]),
    ("Acknowledged writes missing", "", &["/failover/lost", "/failover/acknowledged", "/quorum"]),
    ("Acknowledged writes that at least", "/lag/never_everywhere", &["/lag/never_everywhere", "/lag/n", "/quorum"]),
    (
        "Acknowledged writes lost in the leader failure",
        "",
        &[
            "/quorum",
            "/faults/leader_loss/most_advanced",
            "/faults/leader_loss/acknowledged",
            "/faults/leader_loss/random",
            "/faults/leader_loss/union",
        ],
    ),
    ("A read of", "", &["/staleness/at_ack/0/misses_write", "/staleness/at_ack/0/returns_older", "/quorum"]),
];

fn value(json: &Value, pointer: &str) -> Range {
    let value = json.pointer(pointer).unwrap_or(&Value::Null);
    let scale = if pointer.starts_with("/staleness") { 100.0 } else { 1.0 };
    ["lower", "upper"].map(|bound| value.get(bound).unwrap_or(value).as_f64().unwrap_or(0.0) * scale)
}

fn span(runs: &[Value], pointer: &str) -> Range {
    let values = runs.iter().filter_map(|run| run.pointer(pointer)?.as_f64());
    [values.clone().fold(f64::MAX, f64::min), values.fold(0.0, f64::max)]
}

fn total(runs: &[Value], pointer: &str) -> f64 {
    runs.iter().map(|run| value(run, pointer)[0]).sum()
}

/// The numbers of a sentence as printed, with `2 to 3` as one range.
fn numbers(sentence: &str) -> Vec<[&str; 2]> {
    let words: Vec<&str> = sentence.split(' ').map(|word| word.trim_matches(['(', ')', ',', ';', ':', '%'])).collect();
    let mut numbers: Vec<[&str; 2]> = Vec::new();
    for (index, word) in words.iter().enumerate().filter(|(_, word)| word.starts_with(|c: char| c.is_ascii_digit())) {
        match numbers.last_mut() {
            Some(range) if words[index - 1] == "to" => range[1] = word,
            _ => numbers.push([word, word]),
        }
    }
    numbers
}

/// The values with which the sentence's numbers must begin.
fn expected(summary: &Value, sentence: &str) -> Vec<Range> {
    let runs = summary["runs"].as_array().unwrap();
    if let Some((_, condition, pointers)) = LISTS.iter().find(|(start, ..)| sentence.starts_with(start)) {
        let listed = runs.iter().filter(|run| condition.is_empty() || value(run, condition)[0] > 0.0);
        return listed.flat_map(|run| pointers.iter().map(|pointer| value(run, pointer))).collect();
    }
    if sentence.starts_with("Each additional acknowledgement") {
        vec![value(summary, "/cost_per_ack/mean_ms")]
    } else if sentence.starts_with("Of ") {
        let [ok, failed, unknown] = ["n", "failed", "unknown"].map(|name| total(runs, &format!("/summary/{name}")));
        [ok + failed + unknown, failed, unknown].into_iter().filter(|count| *count > 0.0).map(|n| [n, n]).collect()
    } else if sentence.contains("follower values differed") {
        vec![span(runs, "/summary/diverged")]
    } else if sentence.starts_with("If the leader had failed") {
        let names: &[&str] =
            if sentence.contains("lost no") { &["random"] } else { &["most_advanced", "random", "union"] };
        let losses = names.iter().map(|name| value(&runs[0], &format!("/durability/loss/{name}/mean_writes")));
        [value(&runs[0], "/quorum")].into_iter().chain(losses).collect()
    } else if sentence.starts_with("Beyond the injected delays") {
        vec![span(runs, "/summary/overhead_p50_ms")]
    } else {
        assert!(is_supported(runs, sentence), "{sentence}");
        Vec::new()
    }
}

/// Checks a sentence whose numbers are not a plain list of values.
fn is_supported(runs: &[Value], sentence: &str) -> bool {
    let recovered = runs.iter().flat_map(|run| run["faults"]["returned"].as_array()).flatten();
    let caught_up: Vec<bool> = recovered.map(|follower| follower["caught_up"] == true).collect();
    if sentence.starts_with("Waiting for") {
        sentence.split("(W = ").skip(1).all(|item| {
            let [quorum, mean] = [0, 1].map(|index| numbers(item)[index][0]);
            let run = runs.iter().find(|run| run["quorum"].as_u64() == quorum.parse().ok()).unwrap();
            run["latency"]["cut_off"] == 0 && rounds_to(value(run, "/summary/mean_ms")[0], mean)
        })
    } else if sentence.starts_with("The slowest write") {
        // A run that a fault interrupted has no maximum.
        total(runs, "/latency/cut_off") > 0.0 || rounds_to(span(runs, "/latency/max_ms")[1], numbers(sentence)[1][0])
    } else if sentence.ends_with("succeeded despite the faults") {
        total(runs, "/faults/missed") > 0.0
    } else if sentence.contains("did not catch up") {
        caught_up.contains(&false)
    } else if sentence.contains("followers caught up") || sentence.contains("othing was sent again") {
        let resends = runs[0]["manifest"]["config"]["network"]["catch_up"] == "snapshot";
        caught_up.contains(&true) && resends == sentence.contains("caught up")
    } else if sentence.contains("every follower matched") {
        total(runs, "/summary/diverged") == 0.0
    } else if sentence == "It is unknown whether the followers converged" {
        runs.iter().all(|run| run["summary"]["diverged"].is_null())
    } else {
        sentence == "Differences caused by out-of-order writes are counted separately; a fault can also cause them"
    }
}

fn check(summary: &Value) {
    let findings = ["lag", "timelines"].map(|topic| summary["findings"][topic].as_str().unwrap());
    let findings = findings.into_iter().filter(|text| text.contains("never received") || text.contains("slowest"));
    for sentence in sentences(summary["answer"].as_str().unwrap()).into_iter().chain(findings) {
        let (printed, expected) = (numbers(sentence), expected(summary, sentence));
        assert!(printed.len() >= expected.len(), "{expected:?}: {sentence}");
        for (printed, value) in printed.iter().zip(&expected) {
            assert!(rounds_to(value[0], printed[0]) && rounds_to(value[1], printed[1]), "{expected:?}: {sentence}");
        }
    }
}

fn summary_of(experiment: &str) -> String {
    simulated(experiment, |experiment| experiment.quorums.retain(|quorum| [1, 5].contains(&quorum.get()))).json
}

#[test]
#[ignore = "slow"]
fn sentences_on_the_first_round_quote_the_numbers() {
    for experiment in EXPERIMENTS {
        let json = summary_of(experiment);
        assert!(!json.contains("may be distorted") && !json.contains("was saturated"), "{experiment}");
        check(&serde_json::from_str(&json).unwrap());
    }
}

#[test]
fn an_altered_number_or_an_unknown_sentence_is_rejected() {
    let json = summary_of("follower-crash");
    for (correct, wrong) in
        [("40 of 49 at", "41 of 49 at"), ("did not catch up", "slept"), ("took 209.2", "took 209.4")]
    {
        assert!(json.contains(correct), "{correct}");
        assert!(
            catch_unwind(|| check(&serde_json::from_str(&json.replace(correct, wrong)).unwrap())).is_err(),
            "{wrong}"
        );
    }
}
