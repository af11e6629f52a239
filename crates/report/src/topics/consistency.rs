//! What the followers held, and why not what the leader held.

use crate::charts::Hue;
use crate::charts::grid::{self, Map, MapCell, MapRow, QuorumMaps};
use crate::document::{Block, Maps, Table};
use crate::labels;
use crate::model::{MomentReport, Report, RunReport};
use crate::number::{bounds, count, fixed, grouped, listed, maybe, ms, percent};
use crate::several_runs::evenly;
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Bounds, Cause, Cell, Counts, FollowerConsistency, Need, Verdict};

/// Most quorums that have maps.
const MAX_QUORUMS: usize = 8;

/// Most pairs that the table of causes lists.
const MAX_CAUSES: usize = 200;

pub(super) const TOPIC: Topic = Topic {
    file: Some("consistency_maps.png"),
    needs: &[Need::Stores],
    finding: Finding::Always(|report| finding(&report.runs)),
    answer: |report| Some(format!("{}.", finding(&report.runs))),
    ..Topic::new("consistency", "Divergent values and their causes", Chapter::Consistency, blocks)
};

fn blocks(report: &Report, page: &mut Page<'_>) -> Blocks {
    let runs = &report.runs;
    let letters = used_letters(runs);
    let erased = if letters.iter().any(|(letter, _)| *letter == "E") { "E erased, " } else { "" };
    let subtitle = format!(
        "A cell is a follower's value for a key. Filled: older. Hollow: missing. \
         L lagging, O out of order, X lost, {erased}F foreign, ? unexplained."
    );
    let quorums: Vec<QuorumMaps> = evenly(runs, MAX_QUORUMS).into_iter().map(quorum_maps).collect();
    let headings = ["When the last write was acknowledged", last_heading(is_over(runs))];
    let legend = page.picture(&subtitle, |title, subtitle| grid::scene(&quorums, headings, title, subtitle));
    let (id, caption, file) = (legend.id, legend.caption, legend.file);
    let maps = Maps { id, caption, reading: reading(runs), file, letters, quorums };
    let mut blocks = vec![Block::Table(totals(runs)), Block::Maps(maps)];
    blocks.extend(causes_sentence(runs).map(Block::paragraph));
    blocks.extend(Block::details("Each divergent value and its cause", causes(runs)));
    Ok(blocks)
}

/// What the maps of the last dumps are called.
const fn last_heading(is_over: bool) -> &'static str {
    if is_over { "After replication had finished" } else { "At the end" }
}

/// What the followers ended with.
fn finding(runs: &[RunReport]) -> String {
    let Some(outcome) = outcome(runs) else {
        return "It is unknown whether the followers converged".to_owned();
    };
    format!("{}{outcome}", if is_over(runs) { "After replication had finished, " } else { "At the end, " })
}

/// How followers ended in the runs of which that is known. No W is told apart: it keeps no follower at what the leader holds.
fn outcome(runs: &[RunReport]) -> Option<String> {
    let judged: Vec<&RunReport> = judged(runs).collect();
    let totals = || judged.iter().map(|run| run.consistency.settled.total);
    let (least, most) = (totals().map(Counts::differing).min()?, totals().max_by_key(|total| total.differing())?);
    let quorums = listed(judged.iter().map(|run| run.quorum));
    let at = if judged.len() == runs.len() { String::new() } else { format!(" at W = {quorums}") };
    if most.differing() == 0 {
        return Some(format!("every follower matched the leader{at}{}", chance(runs)));
    }
    let range = bounds(Bounds { lower: least, upper: most.differing() }, grouped);
    Some(format!("{range} of {} follower values differed from the leader's{at}", grouped(most.pairs())))
}

/// The runs of which it is known how their followers ended.
fn judged(runs: &[RunReport]) -> impl Iterator<Item = &RunReport> {
    runs.iter().filter(|run| run.consistency.verdict != Verdict::Unknown)
}

/// Whether nothing could change any more in these runs.
fn is_over(runs: &[RunReport]) -> bool {
    judged(runs).count() > 0 && judged(runs).all(|run| run.manifest.is_nothing_in_flight())
}

/// What the model says of a highest W at which nothing differed: that may have been luck.
fn chance(runs: &[RunReport]) -> String {
    let lucky = |run: &&RunReport| run.consistency.verdict == Verdict::Consistent;
    let expected = runs.last().filter(lucky).and_then(|run| Some((run.quorum, run.expected.as_ref()?.chance_of_any)));
    expected.filter(|(_, chance)| *chance > 0.0).map_or_else(String::new, |(quorum, chance)| {
        format!("; in simulation, {} of runs diverge at W = {quorum}", percent(chance))
    })
}

/// Counts at both moments, beside what the model expects.
fn totals(runs: &[RunReport]) -> Table {
    let row = |run: &RunReport| {
        let expected = run.expected.as_ref();
        vec![
            run.quorum.to_string(),
            grouped(run.consistency.settled.total.pairs()),
            maybe(run.summary.behind_at_last_ack, grouped),
            maybe(expected, |e| fixed(e.behind_at_last_ack.mean, 1)),
            maybe(run.summary.diverged, grouped),
            maybe(expected, |e| format!("{} ({} to {})", fixed(e.diverged.mean, 1), e.diverged.low, e.diverged.high)),
            maybe(expected, |e| percent(e.chance_of_any)),
            labels::verdict(run.consistency.verdict).to_owned(),
        ]
    };
    let trials = runs.iter().find_map(|run| run.expected.as_ref()).map(|expected| {
        format!(
            " Expected values are means over {}, with the central 95% in parentheses.",
            count(u64::from(expected.trials), "simulated run")
        )
    });
    let end = if is_over(runs) { "after replication had finished" } else { "at the end" };
    Table::new(format!(
        "Follower values that differed from the leader's when the last write was acknowledged (behind) and {end} \
         (divergent).{}",
        trials.unwrap_or_default()
    ))
    .numbers(&["W", "values", "behind", "behind, expected"])
    .numbers(&["divergent", "divergent, expected", "runs that diverge, expected"])
    .text(&["verdict"])
    .rows(runs.iter().map(row))
}

fn reading(runs: &[RunReport]) -> String {
    let text = "Each cell is one follower's value for one key. Blank cells match the leader, filled cells are \
        older, and outlined cells are missing. The letter gives the cause.";
    let partial =
        runs.iter().any(|run| run.consistency.settled.is_partial() || run.consistency.at_last_ack.is_partial());
    if partial {
        format!("{text} The maps show only an excerpt of the keys on which a follower differs.")
    } else {
        text.to_owned()
    }
}

fn used_letters(runs: &[RunReport]) -> Vec<(&'static str, &'static str)> {
    let moments = || runs.iter().flat_map(|run| [&run.consistency.at_last_ack, &run.consistency.settled]);
    let used =
        |letter: &str| moments().any(|moment| moment.differing.iter().any(|cell| labels::letter(cell) == letter));
    labels::LETTERS.into_iter().filter(|(letter, _)| used(letter)).collect()
}

fn quorum_maps(run: &RunReport) -> QuorumMaps {
    let consistency = &run.consistency;
    QuorumMaps {
        quorum: run.quorum,
        hue: Hue::of_quorum(run.quorum).name(),
        maps: [
            map("At the last acknowledgement", &consistency.at_last_ack),
            map(last_heading(run.manifest.is_nothing_in_flight()), &consistency.settled),
        ],
    }
}

fn map(moment_name: &str, moment: &MomentReport) -> Map {
    let cell = |follower: &FollowerConsistency, key: &str| match moment.difference(follower.follower, key) {
        None => MapCell { state: "match", letter: "", title: String::new() },
        Some(cell) => {
            MapCell { state: labels::state(cell.state), letter: labels::letter(cell), title: labels::describe(cell) }
        }
    };
    let row = |of: &FollowerConsistency| MapRow {
        follower: of.follower.to_string(),
        has_answered: of.counts.is_some(),
        cells: moment.shown_keys.iter().filter(|_| of.counts.is_some()).map(|key| cell(of, key)).collect(),
    };
    let (differing, pairs) = (moment.total.differing(), moment.total.pairs());
    Map {
        caption: format!("{moment_name}: {} of {} differ", grouped(differing), grouped(pairs)),
        note: format!("{differing} of {pairs} differ"),
        keys: moment.shown_keys.clone(),
        rows: moment.followers.iter().map(row).collect(),
    }
}

/// How the diverged pairs came about, in a sentence.
fn causes_sentence(runs: &[RunReport]) -> Option<String> {
    let diverged: Vec<_> = runs.iter().flat_map(|run| &run.consistency.settled.differing).collect();
    let is_unexplained = diverged.iter().all(|cell| cell.cause.is_none_or(|cause| cause == Cause::Unknown));
    if let Some(why) = runs.iter().find_map(|run| run.withheld(&[Need::Trace])).filter(|_| is_unexplained) {
        let told = || format!("The cause of {} is unknown: {why}.", count(diverged.len() as u64, "divergent value"));
        return (!diverged.is_empty()).then(told);
    }
    let of = |name: &str| diverged.iter().filter(|cell| cell.cause.is_some_and(|c| labels::cause(c) == name)).count();
    let parts: Vec<(usize, String)> = [
        ("out of order", format!("an older write arrived after a newer one and overwrote it{}", gaps(&diverged))),
        ("lost", "the replication of the newest write timed out or failed".to_owned()),
        ("erased", "the follower had acknowledged the newest write and was restarted empty".to_owned()),
        ("lagging", "the newest write had still not arrived".to_owned()),
        ("unexplained", "the recorded data do not show the cause".to_owned()),
    ]
    .into_iter()
    .map(|(name, why)| (of(name), why))
    .filter(|(number, _)| *number > 0)
    .collect();
    let is_seen = diverged.iter().any(|cell| cell.cause.is_some_and(Cause::is_seen_from_outside));
    let (of_all, of_some) =
        if is_seen { ("Based on polling: for", "Based on polling: causes of") } else { ("For", "Causes of") };
    match parts.as_slice() {
        [] => None,
        [(1, why)] => Some(format!("{of_all} the only divergent value, {why}.")),
        [(number, why)] => Some(format!("{of_all} all {} divergent values examined, {why}.", grouped(*number as u64))),
        parts => {
            let parts = listed(parts.iter().map(|(n, why)| format!("for {}, {why}", grouped(*n as u64))));
            Some(format!("{of_some} {}: {parts}.", count(diverged.len() as u64, "divergent value")))
        }
    }
}

/// How late the older writes came, where any did.
fn gaps(diverged: &[&Cell]) -> String {
    let gaps = diverged.iter().filter_map(|cell| match cell.cause {
        Some(Cause::Overtaken { gap_us, .. }) => Some(gap_us.as_ms()),
        _ => None,
    });
    let (low, high) = (gaps.clone().reduce(f64::min), gaps.reduce(f64::max));
    low.zip(high).map_or_else(String::new, |(low, high)| format!(" ({} to {} ms later)", ms(low), ms(high)))
}

/// Every diverged pair with its cause.
fn causes(runs: &[RunReport]) -> Table {
    let row = |run: &RunReport, cell: &Cell| {
        let cause = cell.cause.unwrap_or(Cause::Unknown);
        vec![
            run.quorum.to_string(),
            cell.follower.to_string(),
            cell.key.clone(),
            labels::state(cell.state).to_owned(),
            labels::held(cell),
            labels::cause(cause).to_owned(),
            labels::explain(cause),
        ]
    };
    let all: u64 = runs.iter().map(|run| run.consistency.settled.total.differing()).sum();
    let shown = runs.iter().map(|run| run.consistency.settled.differing.len()).sum::<usize>().min(MAX_CAUSES) as u64;
    let caption = if shown < all {
        format!("The first {} of {} divergent values and their causes.", grouped(shown), grouped(all))
    } else {
        "All divergent values and their causes.".to_owned()
    };
    let rows = runs.iter().flat_map(|run| run.consistency.settled.differing.iter().map(|cell| row(run, cell)));
    Table::new(caption)
        .numbers(&["W"])
        .text(&["follower", "key", "state", "stored value", "cause", "explanation"])
        .rows(rows.take(MAX_CAUSES))
}
