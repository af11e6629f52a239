//! The output of a node or an adapter cannot control the user's terminal.

use std::fs;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;

use crate::adapter_nodes::lab_with_nodes;
use crate::terminal::{SILENT_NODE, lines_at_80_columns};

const ADAPTER: &str = "default = 'a'\n[experiment.a]\nsystem = 'mine'\nfollowers = 1\nquorums = [1]\nnetwork.max_delay_ms = 0\n\
    [system.mine]\nkind = 'adapter'\nsession = ['python3', 'adapter.py']";

/// Each test sends a terminal reset, a carriage return and a C1 control between the words `before` and `after`.
#[track_caller]
fn assert_shown_as_text(lab: &Lab, args: &[&str]) {
    let lines = lines_at_80_columns(lab, args);
    assert!(!lines.concat().contains(char::is_control), "{args:?}: {lines:#?}");
    let shown = lines.join(" ");
    assert!(
        shown.split_whitespace().collect::<Vec<_>>().join(" ").contains("before c x after"),
        "{args:?}: {lines:#?}"
    );
}

#[test]
fn the_log_of_a_failed_node_is_shown_as_text() {
    let lab = Lab::new(&SILENT_NODE.replace("'sleep', '60'", "'sh', 'node.sh'").replace("= 4", "= 60"));
    fs::write(lab.path("node.sh"), r"printf 'before\033c\rx\302\233after\r\n' >&2; exit 1").unwrap();
    for command in ["run", "probe"] {
        assert_shown_as_text(&lab, &[command, "--backend", "process"]);
    }
}

#[test]
#[ignore = "needs python"]
fn the_errors_of_an_adapter_are_shown_as_text() {
    require::python();
    for (op, command) in [("prepare", "run"), ("read", "probe")] {
        let adapter = format!(
            "import json, sys\ndef answer(op, **request):\n    \
             reply = {{'protocol': 1, 'outcome': 'ok', 'value': None, 'entries': []}}\n    \
             return {{'error': 'before\\x1bc\\rx\\x9bafter'}} if op == '{op}' else reply\n"
        );
        assert_shown_as_text(&lab_with_nodes(ADAPTER, "", &adapter), &[command]);
    }
}
