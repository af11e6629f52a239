//! Warnings and consistency maps for nodes that did not respond.

use labctl_core::data::{Contradiction, Unreadable};
use labctl_core::model::NodeId;
use labctl_report::Rendered;

use crate::edge::{render, warnings, with_quorums};
use crate::sample;

#[test]
fn unresponsive_nodes_are_listed() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 2]));
    runs[0].settled.remove(&NodeId::Follower(2));
    runs[1].settled.remove(&NodeId::Leader);
    let rendered = render(&runs);
    let warnings = warnings(&rendered);
    assert_eq!(
        warnings,
        [
            "At W = 1, f3 did not respond at the end and was not compared.",
            "At W = 2, the leader did not respond at the end and was not compared."
        ]
    );
    assert_eq!(silent_followers(&rendered), ["f3"]);
    assert_eq!(rendered.details_html.matches(": no values were compared</caption>").count(), 1);
}

/// The follower of each row of the maps that says "did not respond".
fn silent_followers(rendered: &Rendered) -> Vec<&str> {
    let rows = rendered.details_html.lines().filter(|line| line.contains("did not respond</td>"));
    rows.map(|row| row.split_once("</th>").unwrap().0.rsplit_once('>').unwrap().1).collect()
}

#[test]
fn a_map_without_keys_lists_only_unresponsive_followers() {
    let mut experiment = with_quorums(&[5]);
    experiment.workload.keys = 100.try_into().unwrap();
    let mut runs = sample::runs("quorum", &experiment);
    assert_eq!(render(&runs).details_html.matches("0 of 500 differ</caption>\n<tbody>\n</tbody>").count(), 2);

    runs[0].settled.remove(&NodeId::Follower(2));
    assert_eq!(silent_followers(&render(&runs)), ["f3"]);

    // labctl sent no request to f3, and withholds the dump of f1 because it was changed.
    runs[0].manifest.unreadable.insert(NodeId::Follower(2), Unreadable::NoRequest);
    runs[0].settled.remove(&NodeId::Follower(0));
    runs[0].contradictions.push(Contradiction::new("f1.json".as_ref()));
    let rendered = render(&runs);
    assert!(rendered.details_html.contains("0 of 300 differ") && silent_followers(&rendered).is_empty());
}
