//! Detects a log whose dump lists the newest message first. Positions are compared from the oldest message, so one missing
//! message would make all others of such a log divergent.

use super::RunRecord;
use labctl_core::data::{WriteOutcome, WriteRow};
use labctl_core::model::NodeId;
use labctl_systems::SessionError;

/// Fails if the leader's last message was acknowledged before its first message was sent.
pub(super) fn check(record: &RunRecord) -> Result<(), SessionError> {
    let Some(dump) = record.settled.get(&NodeId::Leader) else { return Ok(()) };
    let mut messages: Vec<_> = dump.store.iter().collect();
    messages.sort_by_key(|(position, _)| (position.len(), *position));
    let [(_, first), .., (_, last)] = messages[..] else { return Ok(()) };
    let (Some(first), Some(last)) = (write_of(record, first), write_of(record, last)) else { return Ok(()) };
    if last.outcome != WriteOutcome::Ok || last.end() >= first.start_us {
        return Ok(());
    }
    let reason = format!(
        "the log begins with write {} and ends with the earlier write {}, but a dump must list the oldest message first; \
         for an HTTP node, reverse the list in `dump.entries`, as in `.messages | reverse[]`",
        first.write, last.write
    );
    Err(SessionError::new(NodeId::Leader, "dump", reason).lasting())
}

fn write_of<'a>(record: &'a RunRecord, message: &str) -> Option<&'a WriteRow> {
    record.writes.iter().find(|row| row.value == message)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::load::record::tests::OneStore;
    use crate::load::{NoFaults, Unwatched, record};
    use labctl_core::config::Experiment;
    use labctl_systems::Clock;

    #[tokio::test(start_paused = true)]
    async fn only_an_order_that_concurrency_cannot_explain_is_refused() {
        let session = OneStore { write_time: Duration::from_millis(5), ..OneStore::default() };
        let mut run = record(&session, &Experiment::default(), &NoFaults, &Clock::at_zero(), &Unwatched).await.unwrap();
        // Writes 0 to 9 are concurrent.
        for (writes, is_refused) in
            [(&[0, 50, 99][..], false), (&[9, 5, 0], false), (&[99], false), (&[99, 50, 0], true)]
        {
            let log =
                writes.iter().zip(9_999..).map(|(write, at)| (format!("#{at}").into(), format!("v{write}").into()));
            run.settled.get_mut(&NodeId::Leader).unwrap().store = log.collect();
            assert_eq!(check(&run).is_err(), is_refused, "{writes:?}");
        }
    }
}
