//! The answer: a sentence and a table, as the terminal and every page show them.

use labctl::config::{Experiment, Network};
use labctl::model::{LinkOrder, TimeSpan};
use labctl::report::{self, Answer};

use crate::{edge, sample};

#[test]
fn the_lab_learns_that_waiting_is_slower_and_safer_and_keeps_nobody_equal() {
    let rendered = report::render(&sample::runs("quorum", &Experiment::default()), &[]).unwrap();
    let Answer { sentence, columns, rows, notes, csv, .. } = &rendered.answer;
    assert_eq!(
        sentence,
        "Waiting for more followers makes writes slower and safer. It does not keep followers equal: ordering does."
    );
    assert_eq!((columns.len(), rows.len()), (5, 5));
    assert!(rows[0][1].ends_with(" ms") && rows[0][2].ends_with(" ms or more"), "{rows:?}");
    let down: Vec<&str> = rows.iter().map(|row| row[4].as_str()).collect();
    assert_eq!(down, ["4 followers", "3 followers", "2 followers", "1 follower", "none"]);
    assert_eq!(notes.len(), 2, "{notes:?}");
    assert_eq!(csv.lines().count(), 6);
    // The same in every place.
    let plain = rendered.markdown.replace("**", "");
    assert!(plain.contains(sentence) && rendered.html.contains(sentence));
    for cell in rows.iter().flatten() {
        assert!(
            plain.contains(&format!("| {cell} |")) && rendered.html.contains(&cell.replace(" ms", "\u{a0}ms")),
            "{cell}"
        );
    }
}

#[test]
fn links_that_keep_the_order_lose_nothing_from_one_acknowledgement_on() {
    let network = Network { link: Some(LinkOrder::Ordered), ..Network::default() };
    let runs = sample::runs("quorum", &Experiment { network, ..edge::with_quorums(&[1, 5]) });
    let answer = report::render(&runs, &[]).unwrap().answer;
    let guaranteed = "Nothing acknowledged is lost if the follower with the newest write takes over.";
    assert!(answer.notes.iter().any(|note| note == guaranteed), "{:?}", answer.notes);
    // What is left to ask: what another successor costs.
    assert_eq!(answer.columns[3], "writes lost if a random\nfollower takes over");
    let lost: Vec<&str> = answer.rows.iter().map(|row| row[3].as_str()).collect();
    assert!(lost[0].parse::<f64>().is_ok_and(|writes| writes > 1.0) && lost[1] == "none", "{lost:?}");
}

#[test]
fn what_is_not_known_says_so_with_its_reason() {
    let runs = sample::runs("store", &Experiment::default()).into_iter().map(sample::without_trace).collect::<Vec<_>>();
    let answer = report::render(&runs, &[]).unwrap().answer;
    assert!(
        answer.notes.iter().any(|note| note.contains("not known (`store` provides no replication trace")),
        "{:?}",
        answer.notes
    );
}

#[test]
fn a_difference_that_chance_explains_is_none() {
    let mut runs = sample::runs("quorum", &edge::with_quorums(&[1, 5]));
    runs.iter_mut().flat_map(|run| &mut run.writes).for_each(|row| row.latency_us = TimeSpan::new(2_000));
    let answer = report::render(&runs, &[]).unwrap().answer;
    assert!(!answer.sentence.contains("slower and"), "{}", answer.sentence);
}
