//! The settings that an adapter accepts, and those that it implies.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::json;

use crate::adapter::{CONFIG, CORRECT_WRITE, lab_with_adapter};

#[test]
fn settings_that_need_managed_nodes_are_rejected() {
    let more =
        "[[experiment.mine.fault]]\nat = 1\nnode = \"f1\"\nkind = \"kill\"\n[system.mine.environment]\nA = \"b\"\n";
    let config = CONFIG.replace("ms = 0 }", "ms = 5 }").replace("concurrency = 4", "concurrency = 65");
    let lab =
        Lab::new(&format!("{}{more}", config.replace("followers = 2\n", "followers = 2\nbackend = \"compose\"\n")));
    let result = lab.run(&["validate"]);
    assert_eq!(result.code, Some(2));
    for expected in ["network.delay: ", "fault: `", "backend: ", "concurrency: ", "system.mine.environment: "] {
        assert!(result.stderr.contains(expected), "{expected}: {}", result.stderr);
    }
    let without_session = Lab::new(&CONFIG.replace("session = [\"python3\", \"adapter.py\"]\n", ""));
    let result = without_session.run(&["validate"]);
    assert!(
        result.stderr.contains("system.mine.session is missing; it must be a list of strings"),
        "{}",
        result.stderr
    );
    for wrong in ["[]", "[\"\"]", "\"python3 adapter.py\"", "[1]"] {
        let lab = Lab::new(&CONFIG.replace("[\"python3\", \"adapter.py\"]", wrong));
        let result = lab.run(&["validate"]);
        assert!(result.stderr.contains("system.mine.session must be a list of strings"), "{wrong}: {}", result.stderr);
    }
}

#[test]
#[ignore = "needs python"]
fn own_delays_imply_independent_links_unless_the_log_is_ordered() {
    require::python();
    for (ordered_log, link) in [(false, Some("independent")), (true, None)] {
        let lab = lab_with_adapter("", CORRECT_WRITE, "");
        lab.edit("experiments.toml", |text| format!("{text}delays = 'own'\nordered_log = {ordered_log}\n"));
        lab.ok(&["run", "1", "--no-report"]);
        assert_eq!(json(&lab, "data/W1/manifest.json")["config"]["network"]["link"].as_str(), link);
    }
}
