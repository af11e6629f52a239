//! Converts operations to Jepsen's invocation and completion events.

use std::io::{self, Write};

use crate::edn::to_edn;
use crate::history::{Entry, History};
use crate::operation::{Function, Outcome, TimeUnit};

/// At equal timestamps, invocations come first, so that the operations remain concurrent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Invocation,
    Completion,
}

/// Writes one event per line, with `[key value]` pairs as values.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(history: &History, out: &mut dyn Write) -> io::Result<()> {
    let processes = assign_processes(history);
    let mut events = Vec::with_capacity(2 * history.entries.len());
    for (position, entry) in history.entries.iter().enumerate() {
        events.extend([(entry.start, Phase::Invocation, position), (entry.end, Phase::Completion, position)]);
    }
    events.sort_unstable();
    for (index, (time, phase, position)) in events.into_iter().enumerate() {
        let entry = &history.entries[position];
        let event_type = match (phase, entry.outcome) {
            (Phase::Invocation, _) => "invoke",
            (_, Outcome::Ok) => "ok",
            (_, Outcome::Fail) => "fail",
            (_, Outcome::Unknown) => "info",
        };
        let (key, value) = (to_edn(&history.key(entry.key)), history.value(entry.value));
        let function = Function::of(entry.kind, entry.expected.is_some(), !value.is_absent());
        let value = match entry.expected {
            Some(expected) => format!("[{} {}]", to_edn(&history.value(expected)), to_edn(&value)),
            None if function == Function::Read && phase == Phase::Invocation => "nil".to_owned(),
            None => to_edn(&value),
        };
        let function = function.name();
        write!(out, "{{:index {index}, ")?;
        if history.time_unit == TimeUnit::Microseconds {
            write!(out, ":time {}, ", i128::from(time) * 1_000)?;
        }
        writeln!(
            out,
            ":process {}, :type :{event_type}, :f :{function}, :value [{key} {value}]}}",
            processes[position]
        )?;
    }
    Ok(())
}

/// Returns the process number of each entry. A Jepsen process must be strictly sequential, so a session continues under
/// a new number after an unknown outcome, or when an operation starts at the instant that the previous one ended.
fn assign_processes(history: &History) -> Vec<usize> {
    let mut latest: Vec<Option<(&Entry, usize)>> = vec![None; history.sessions.len()];
    let (mut processes, mut unused) = (Vec::with_capacity(history.entries.len()), 0);
    for entry in &history.entries {
        let slot = &mut latest[entry.session as usize];
        let process = slot.filter(|(previous, _)| previous.precedes(entry)).map_or(unused, |(_, process)| process);
        unused = unused.max(process + 1);
        *slot = Some((entry, process));
        processes.push(process);
    }
    processes
}
