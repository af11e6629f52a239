//! The answer: one sentence and one table, a row a quorum. Everything else in the report explains a cell of it.

use std::collections::BTreeSet;

use super::charts::against_quorum::{Chart, Line};
use super::charts::{Hue, Scene};
use super::number::{count, fixed, listed};
use super::several_runs::said_once;
use labctl_metrics::{
    AskedNetwork, JudgedLimit, JudgedQuorums, LimitVerdict, PredictedQuorum, QuorumChoice, decisive, in_three_digits,
};

/// What a reader came for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer {
    /// What was found, in at most 25 words.
    pub sentence: String,
    /// The headings, W first.
    pub columns: Vec<&'static str>,
    /// A row a quorum, of one figure a cell.
    pub rows: Vec<Vec<String>>,
    /// What is the same at every W, and why something is not known.
    pub notes: Vec<String>,
    /// `answer.csv`.
    pub csv: String,
    /// What came of the experiment's limits. `None` if it has none.
    pub choice: Option<QuorumChoice>,
}

/// Shown if no write is lost, or if no follower may be down.
pub(super) const NONE: &str = "none";

/// Stands where there is no figure; a note says why.
pub(super) const UNKNOWN: &str = "not known";

/// A column of the table.
pub(super) struct AnswerColumn {
    pub(super) heading: &'static str,
    /// Its heading in a note below the table, where it goes if all cells are the same. `None` if it always stays.
    pub(super) note: Option<&'static str>,
    pub(super) cells: Vec<AnswerCell>,
}

/// A cell, and the number in it for programs.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct AnswerCell {
    pub(super) text: String,
    pub(super) number: String,
    why_not: Option<String>,
}

impl AnswerCell {
    pub(super) fn known(text: impl Into<String>, number: impl ToString) -> Self {
        Self { text: text.into(), number: number.to_string(), why_not: None }
    }

    pub(super) fn unknown(why_not: Option<String>) -> Self {
        Self { text: UNKNOWN.to_owned(), number: String::new(), why_not }
    }
}

/// A column of `answer.csv`.
pub(super) type CsvColumn = (&'static str, Vec<String>);

/// The numbers of these cells as a column of `answer.csv`.
pub(super) fn numbers(name: &'static str, cells: &[AnswerCell]) -> CsvColumn {
    (name, cells.iter().map(|cell| cell.number.clone()).collect())
}

impl Answer {
    /// Of these columns, and one that says which W pass the limits, if there are any. `remarks` stand below the table.
    pub(super) fn new(
        sentence: String,
        quorums: &[u32],
        mut columns: Vec<AnswerColumn>,
        csv_columns: &[CsvColumn],
        remarks: Vec<String>,
        judged: &JudgedQuorums,
    ) -> Self {
        let limits = limits_column(judged);
        let names: Vec<&str> = csv_columns.iter().map(|(name, _)| *name).collect();
        let mut csv = format!("quorum,{},limits\n", names.join(","));
        for (at, quorum) in quorums.iter().enumerate() {
            let numbers: Vec<&str> = csv_columns.iter().map(|(_, numbers)| numbers[at].as_str()).collect();
            let limits = limits.as_ref().map_or("", |column| &column.cells[at].text);
            csv += &format!("{quorum},{},{limits}\n", numbers.join(","));
        }
        columns.extend(limits);
        let (headings, rows, mut notes) = table(quorums, &columns);
        notes.extend(remarks);
        notes.extend(limits_notes(judged));
        Self { sentence, columns: headings, rows, notes, csv, choice: judged.choice() }
    }

    /// What the model says of each W in a network where nothing has run yet.
    #[must_use]
    pub fn predicted(rows: &[PredictedQuorum], judged: &JudgedQuorums, network: &AskedNetwork) -> Self {
        let followers = network.experiment.followers.get();
        let latency = |row: &Result<f64, String>| match row {
            Ok(ms) if ms.is_infinite() => AnswerCell::known("lost", "inf"),
            Ok(ms) => AnswerCell::known(in_three_digits(*ms), fixed(*ms, 5)),
            Err(why) => AnswerCell::unknown(Some(why.clone())),
        };
        let nodes = |number: u32| {
            let text = if number == 0 { NONE.to_owned() } else { count(number.into(), "node") };
            AnswerCell::known(text, number)
        };
        let may_die = |row: &PredictedQuorum| match network.keeps_order {
            true => nodes(row.quorum),
            false => AnswerCell::unknown(Some("links that keep no order guarantee nothing".to_owned())),
        };
        let medians: Vec<AnswerCell> = rows.iter().map(|row| latency(&row.median_ms)).collect();
        let p99s: Vec<AnswerCell> = rows.iter().map(|row| latency(&row.p99_ms)).collect();
        let dead: Vec<AnswerCell> = rows.iter().map(may_die).collect();
        let down: Vec<AnswerCell> = rows.iter().map(|row| nodes(followers.saturating_sub(row.quorum))).collect();
        let csv = [
            numbers("median_ms", &medians),
            numbers("p99_ms", &p99s),
            numbers("nodes_that_may_die", &dead),
            numbers("nodes_that_may_be_down", &down),
        ];
        let column = |heading, note, cells| AnswerColumn { heading, note, cells };
        let columns = vec![
            column("a write takes\n(median)", Some("half of the writes take less than"), medians),
            column("99 of 100\ntake less than", Some("99 of 100 writes take less than"), p99s),
            column("may die at once\nwithout a loss", Some("may die at once without a loss"), dead),
            column("writes go on while\nso many are down", None, down),
        ];
        let no_limits = "Say what must hold, such as --p99 60ms or --survive 1, and labctl names a W.";
        let sentence = limits_sentence(judged).unwrap_or_else(|| no_limits.to_owned());
        let quorums: Vec<u32> = rows.iter().map(|row| row.quorum).collect();
        Self::new(sentence, &quorums, columns, &csv, Vec::new(), judged)
    }
}

/// Latency against W in a network where nothing has run yet, with the limits as lines.
pub fn predicted_figure(rows: &[PredictedQuorum], judged: &JudgedQuorums, answer: &Answer) -> Scene {
    let line = |name: &str, hue, ms: fn(&PredictedQuorum) -> &Result<f64, String>| {
        let point = |row: &PredictedQuorum| Some((row.quorum, *ms(row).as_ref().ok().filter(|ms| ms.is_finite())?));
        let predicted = rows.iter().filter_map(point).collect();
        Line { name: name.to_owned(), hue: Some(hue), measured: Vec::new(), predicted }
    };
    let series =
        vec![line("99 of 100", Hue::Vermillion, |row| &row.p99_ms), line("median", Hue::Blue, |row| &row.median_ms)];
    Chart { limits: limit_lines(judged), ..Chart::new("Write latency, ms", "ms", series) }
        .scene(Some((&answer.sentence, "Predicted from the delays alone; thin lines are your limits.")))
}

/// The limits of latency, each in the colour of its line.
pub(super) fn limit_lines(judged: &JudgedQuorums) -> Vec<(f64, Hue)> {
    let limits = [(judged.p99_ms, Hue::Vermillion), (judged.median_ms, Hue::Blue)];
    limits.into_iter().filter_map(|(limit, hue)| Some((limit?, hue))).collect()
}

/// Which W pass the limits, as a column of the table. `None` without limits.
fn limits_column(judged: &JudgedQuorums) -> Option<AnswerColumn> {
    let cell = |(_, judged): &(u32, Vec<JudgedLimit>)| {
        let word = match decisive(judged).map(|limit| &limit.verdict) {
            Some(LimitVerdict::Fails(_)) => "fails",
            Some(LimitVerdict::NotJudged(_)) => "not judged",
            Some(LimitVerdict::Passes) | None => "passes",
        };
        AnswerCell::known(word, word)
    };
    judged.choice()?;
    Some(AnswerColumn { heading: "your limits", note: None, cells: judged.rows.iter().map(cell).collect() })
}

/// Why each W fails, or is not judged, said once for all of which it is true.
fn limits_notes(judged: &JudgedQuorums) -> Vec<String> {
    let decided = judged.rows.iter().filter_map(|(quorum, judged)| Some((*quorum, decisive(judged)?)));
    let told = decided.filter_map(|(quorum, JudgedLimit { limit, verdict })| match verdict {
        LimitVerdict::Fails(why) => Some((quorum, (format!("Fails {limit}"), why))),
        LimitVerdict::NotJudged(why) => Some((quorum, (format!("Not judged by {limit}"), why))),
        LimitVerdict::Passes => None,
    });
    let said =
        |((what, why), quorums): ((String, &String), Vec<u32>)| format!("{what} at W = {}: {why}.", listed(quorums));
    said_once(told).into_iter().map(said).collect()
}

/// Which W to take. `None` without limits.
pub(super) fn limits_sentence(judged: &JudgedQuorums) -> Option<String> {
    Some(match judged.choice()? {
        QuorumChoice::Passing { least, most } => {
            let others = if least == most { String::new() } else { format!("; up to W = {most} does") };
            format!("Wait for {} (W = {least}): that passes your limits{others}.", count(least.into(), "follower"))
        }
        QuorumChoice::NotJudged => "No W is known to pass your limits.".to_owned(),
        QuorumChoice::AllFail => "No W passes your limits.".to_owned(),
    })
}

/// The headings, the rows, and what is said below the table instead of in it.
fn table(quorums: &[u32], columns: &[AnswerColumn]) -> (Vec<&'static str>, Vec<Vec<String>>, Vec<String>) {
    let mut notes = Vec::new();
    let shown: Vec<&AnswerColumn> = columns.iter().filter(|column| !became_note(column, &mut notes)).collect();
    let row = |(at, quorum): (usize, &u32)| {
        std::iter::once(quorum.to_string()).chain(shown.iter().map(|column| column.cells[at].text.clone())).collect()
    };
    let rows = quorums.iter().enumerate().map(row).collect();
    let mut known = BTreeSet::new();
    let unknown = shown.iter().flat_map(|column| {
        quorums.iter().zip(&column.cells).filter_map(|(quorum, cell)| Some((*quorum, cell.why_not.as_ref()?)))
    });
    let reasons = said_once(unknown.filter(|reason| known.insert(*reason)));
    notes.extend(reasons.into_iter().map(|(why, quorums)| format!("Not known at W = {}: {why}.", listed(quorums))));
    (std::iter::once("W").chain(shown.iter().map(|column| column.heading)).collect(), rows, notes)
}

/// Puts a column that says the same in every row below the table instead.
fn became_note(column: &AnswerColumn, notes: &mut Vec<String>) -> bool {
    let (Some((first, others)), Some(name)) = (column.cells.split_first(), column.note) else {
        return column.cells.is_empty();
    };
    let is_same = !others.is_empty() && others.iter().all(|cell| cell.text == first.text);
    if is_same {
        let why = first.why_not.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
        notes.push(format!("At every W: {name}: {}{why}.", first.text));
    }
    is_same
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_the_same_in_every_row_is_said_once() {
        let column = |texts: [&str; 2]| AnswerColumn {
            heading: "",
            note: Some("lost"),
            cells: texts.map(|text| AnswerCell::known(text, 0)).into(),
        };
        let mut notes = Vec::new();
        assert!(!became_note(&column(["1", "2"]), &mut notes) && notes.is_empty());
        assert!(became_note(&column([NONE, NONE]), &mut notes));
        assert_eq!(notes, ["At every W: lost: none."]);
    }

    #[test]
    fn limits_name_the_least_w_that_passes_and_why_others_fail() {
        let judged = |verdict| vec![JudgedLimit { limit: "p99_ms = 60".to_owned(), verdict }];
        let fails = || judged(LimitVerdict::Fails("64.3 ms, at least 4.30 ms too much".to_owned()));
        let all = |rows: Vec<(u32, Vec<JudgedLimit>)>| JudgedQuorums { rows, ..JudgedQuorums::default() };
        let passes = || judged(LimitVerdict::Passes);
        let of = all(vec![(1, passes()), (2, passes()), (3, fails()), (4, fails())]);
        assert_eq!(
            limits_sentence(&of).as_deref(),
            Some("Wait for 1 follower (W = 1): that passes your limits; up to W = 2 does.")
        );
        assert_eq!(limits_notes(&of), ["Fails p99_ms = 60 at W = 3 and 4: 64.3 ms, at least 4.30 ms too much."]);
        assert_eq!(limits_sentence(&all(vec![(1, fails())])).as_deref(), Some("No W passes your limits."));
        let unsure = judged(LimitVerdict::NotJudged("of too few writes".to_owned()));
        assert_eq!(all(vec![(1, fails()), (2, unsure)]).choice(), Some(QuorumChoice::NotJudged));
        assert_eq!(limits_sentence(&all(Vec::new())), None);
    }
}
