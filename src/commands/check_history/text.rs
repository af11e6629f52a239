//! Prints the result of checking one history.

use labctl_core::input::excerpt;
use labctl_core::programs::shell_word;
use labctl_history::{Analysis, Counterexample, Guarantee, GuaranteeResult, KeyResult, Limit};
use labctl_text::{count, listed};

use crate::terminal::output::{say, table_of_words};

const MAX_LISTED_KEYS: usize = 8;

pub(super) fn print(analysis: &Analysis) {
    let rows = analysis.guarantees.iter().map(row);
    let table = table_of_words(["Guarantee", "Result", "Eligible reads"], rows);
    say!("{}\n\n{}\n", summary(analysis), table.trim_fmt());
    say!("Eligible reads are those that could have shown a violation.");
    if analysis.guarantees[1..].iter().any(|result| result.undecided_keys > 0 && result.eligible_reads > 0) {
        say!("A key is partly checked if deletes or repeated values leave open which write a read saw.");
    }
    if analysis.guarantees.iter().any(|result| result.violations == 0) {
        say!("Finding no violation in one history does not prove that the system provides a guarantee.");
    }
    print_keys(analysis);
    // One anomaly often violates several guarantees, so equal examples are printed once.
    let examples: Vec<_> = counterexamples(analysis).collect();
    for group in examples.chunk_by(|(_, a), (_, b)| a == b) {
        let (_, example) = group[0];
        say!("\nCounterexample: {}", listed(group.iter().map(|(guarantee, _)| guarantee)));
        (1..).zip(example.steps()).for_each(|(number, step)| say!("  {number}. {step}"));
        example.explanation.iter().for_each(|sentence| say!("  {sentence}"));
        if analysis.keys.iter().any(|key| key.key == example.key && key.linearizable) {
            say!("  The key is still linearizable, because an operation starts at the same timestamp as another ends.");
            say!("  Linearizability treats the two as concurrent, whereas a session orders them.");
        }
    }
    print_initial_values(analysis);
}

fn print_initial_values(analysis: &Analysis) {
    let Some(value) = &analysis.suggested_initial else { return };
    let undecided: Vec<_> = analysis.keys.iter().filter(|key| key.needed_initial.is_some()).collect();
    if undecided.is_empty() {
        return say!("\n{}", initial_hint(value));
    }
    let noun = if undecided.len() == 1 { "key" } else { "keys" };
    say!("\nThe result depends on the initial value of the {noun} {}.", names(&undecided));
    say!("{}", initial_hint(value));
    say!("If keys start absent, pass --initial '', and the history is not linearizable.");
    if undecided.iter().any(|key| key.needed_initial.as_ref() != Some(value)) {
        say!("These keys need different initial values, so check each with --key.");
    }
}

pub(super) fn counterexamples(analysis: &Analysis) -> impl Iterator<Item = (Guarantee, &Counterexample)> {
    analysis.guarantees.iter().filter_map(|result| Some((result.guarantee, result.counterexample.as_ref()?)))
}

/// Explains why a guarantee without violations is not met. Completes "the guarantee is required, but".
pub(super) fn missing_evidence(result: &GuaranteeResult) -> String {
    let keys = count(result.undecided_keys as u64, "key");
    let read = match result.guarantee {
        Guarantee::Linearizable if result.undecided_keys > 0 => return format!("it is undecided on {keys}"),
        _ if result.undecided_keys > 0 => {
            return format!(
                "it could not be checked completely on {keys}; that needs a workload that only writes unique values"
            );
        }
        Guarantee::Linearizable => "or compare-and-set",
        Guarantee::NoStaleReads => "that starts after an acknowledged write",
        Guarantee::ReadYourWrites => "of a key that the same session has written",
        Guarantee::MonotonicReads => "of a key from which the same session has read a value",
    };
    format!("it was not tested: the history has no successful read {read}")
}

fn summary(analysis: &Analysis) -> String {
    let sizes = [
        (analysis.operations, "operation"),
        (analysis.sessions, "session"),
        (analysis.keys.len(), "key"),
        (analysis.reads, "successful read"),
        (analysis.ignored_reads, "unsuccessful read"),
        (analysis.unknown_writes, "write"),
    ];
    let [operations, sessions, keys, reads, ignored, unknown] = sizes.map(|(number, noun)| count(number as u64, noun));
    let ignored = if analysis.ignored_reads == 0 { String::new() } else { format!(", {ignored} (ignored)") };
    format!("{operations} by {sessions} on {keys}: {reads}{ignored}, {unknown} with an unknown outcome")
}

fn row(result: &GuaranteeResult) -> [String; 3] {
    [result.guarantee.to_string(), result.verdict(), result.eligible_reads.to_string()]
}

/// Names the keys that the counterexamples do not cover.
fn print_keys(analysis: &Analysis) {
    let violated: Vec<_> = analysis.keys.iter().filter(|key| key.is_violated()).collect();
    if violated.len() > 1 {
        say!("\nThese keys are not linearizable: {}.", names(&violated));
        say!("The earliest violation is shown below. Select another key with --key.");
    }
    for (limit, remedy) in [
        (Limit::Time, "Raise --time-limit, or use"),
        (Limit::Memory, "Raise --memory-limit if the machine has memory to spare, or use"),
        (Limit::Concurrency, "Use"),
    ] {
        let undecided: Vec<_> = analysis.keys.iter().filter(|key| key.limit == Some(limit)).collect();
        if !undecided.is_empty() {
            let noun = if undecided.len() == 1 { "key" } else { "keys" };
            say!("\nThe search reached its {} on the {noun} {}.", limit.noun(), names(&undecided));
            say!("{remedy} fewer concurrent clients per key.");
        }
    }
}

fn names(keys: &[&KeyResult]) -> String {
    let mut names: Vec<String> = keys.iter().take(MAX_LISTED_KEYS).map(|key| excerpt(&key.key)).collect();
    if keys.len() > MAX_LISTED_KEYS {
        names.push(count((keys.len() - MAX_LISTED_KEYS) as u64, "other"));
    }
    listed(names)
}

fn initial_hint(value: &str) -> String {
    let shown = excerpt(value);
    if ["nil", "null", "none"].contains(&value.to_ascii_lowercase().as_str()) {
        return format!(
            "Hint: if `{shown}` means that the key was absent, leave the cell empty or pass --initial {value}."
        );
    }
    let argument = if shown == value { shell_word(value) } else { "VALUE".to_owned() };
    format!("Hint: {shown} was found before any write had succeeded. If keys start with it, pass --initial {argument}.")
}
