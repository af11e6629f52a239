//! Help, tables and advice on a terminal with 80 columns.

use labctl_test_support::lab::Lab;
use labctl_test_support::servers::{Redis, Site};

use crate::terminal::lines_at_80_columns;

fn long_lines(lines: &[String]) -> Vec<&str> {
    lines.iter().map(String::as_str).filter(|line| line.chars().count() > 80).collect()
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

#[test]
fn the_list_of_commands_fits() {
    let lab = Lab::new("");
    let lines = lines_at_80_columns(&lab, &["--help"]);
    assert_eq!(long_lines(&lines), [""; 0]);
    assert_eq!(words(&lines.join("\n")), words(&lab.ok(&["--help"])));
}

#[test]
fn each_row_of_an_exploration_takes_one_line() {
    let lab = Lab::new("default = 'lab'\n[experiment.lab]");
    let lines = lines_at_80_columns(&lab, &words("explore --seeds 2"));
    assert_eq!(long_lines(&lines), [""; 0]);
    let piped = lab.ok(&words("explore --seeds 2"));
    let rows: Vec<&str> = piped.lines().filter(|line| line.starts_with(" 5 ")).collect();
    assert_eq!(rows.len(), 5, "{piped}");
    for row in rows {
        assert!(lines.iter().any(|line| words(line) == words(row)), "{row} is not in {lines:#?}");
    }
}

#[test]
fn advice_is_wrapped_except_for_its_tables_settings_and_commands() {
    let lab = Lab::new("");
    for (store, setting) in [("mysql", "MySQL: SET PERSIST"), ("kafka", "Kafka: acks=all"), ("redis", "Redis: WAIT")] {
        let command = format!("advise --delay lognormal(5,0.5) --followers 3 --survive 1 --store {store}");
        let lines = lines_at_80_columns(&lab, &words(&command));
        let piped = lab.ok(&words(&command));
        assert_eq!(words(&lines.join("\n")), words(&piped));
        assert!(lines.len() > piped.lines().count(), "{lines:#?}");
        let is_fixed = |line: &&str| line.starts_with(setting) || line.starts_with("    ") || line.starts_with('─');
        for line in piped.lines().filter(is_fixed) {
            assert!(lines.iter().any(|shown| shown == line), "{line} is not in {lines:#?}");
        }
        let table = piped.split("\n\n").nth(1).unwrap();
        assert!(lines.join("\n").contains(table), "{lines:#?}");
        assert!(long_lines(&lines).iter().all(|line| is_fixed(line) || table.contains(line)), "{lines:#?}");
    }
}

#[test]
#[ignore = "needs redis"]
fn the_prose_of_a_measurement_fits() {
    let (lab, site) = (Lab::new(""), Site::default());
    let primary = Redis::start(&site, "");
    let _replica = primary.add_replica(0);
    let command =
        format!("measure {} --duration 0.2s --survive 1 --writes-may-pause --details --no-save", primary.url());
    let lines = lines_at_80_columns(&lab, &words(&command));
    assert!(lines.iter().any(|line| line.starts_with("Recommended: ")), "{lines:#?}");
    assert!(long_lines(&lines).iter().all(|line| !line.ends_with('.')), "{lines:#?}");
}
