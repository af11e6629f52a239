//! `labctl check-history`, and runs whose workload has reads.

use std::fs;

use labctl_test_support::lab::Lab;
use serde_json::Value;

const HEADER: &str = "session,op,key,value,start_us,end_us,outcome\n";
const NEW_THEN_OLD: &str = "1,write,k,a,0,100,ok\n2,read,k,a,10,20,ok\n3,read,k,,30,40,ok\n";

fn lab_with(history: &str) -> Lab {
    let lab = Lab::new("");
    fs::write(lab.path("history"), history).unwrap();
    lab
}

#[test]
fn required_guarantees_decide_the_exit_code() {
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}"));
    let ended = lab.run(&["check-history", "history", "--format", "json", "--timelines", "pictures"]);
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    let result: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!((&result["keys"][0]["key"], &result["keys"][0]["linearizable"]), (&"k".into(), &false.into()));
    assert_eq!(result["guarantees"][0]["counterexample"]["operations"][2]["line"], 4);
    assert!(lab.read("pictures/linearizable.svg").contains("session 3: read (absent)"));
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}1,read,k,a,101,110,ok\n1,read,k,a,111,120,ok\n"));
    lab.ok(&["check-history", "history", "--require", "read-your-writes,monotonic-reads"]);
}

#[test]
fn a_required_guarantee_needs_evidence() {
    let no_reads = format!("{HEADER}1,write,k,a,0,1,ok\n2,read,k,,2,3,unknown\n");
    let deleted = format!("{HEADER}1,write,k,a,0,1,ok\n1,delete,k,,2,3,ok\n1,read,k,,4,5,ok\n");
    for (history, guarantee, reason) in [
        (&no_reads, "linearizable", "no successful read"),
        (&deleted, "read-your-writes", "checked completely on 1 key"),
    ] {
        let lab = lab_with(history);
        lab.ok(&["check-history", "history"]);
        let ended = lab.run(&["check-history", "history", "--require", guarantee]);
        assert!(ended.code == Some(4) && ended.stderr.contains(reason), "{}", ended.stderr);
    }
    assert!(lab_with(&no_reads).ok(&["check-history", "history"]).contains("1 unsuccessful read (ignored)"));
    lab_with(&deleted).ok(&["check-history", "history", "--require", "linearizable"]);
}

#[test]
fn an_undecided_key_exits_with_4_unless_another_is_violated() {
    let crowd: String = (0..1_100).map(|session| format!("{session},write,busy,a,0,9,ok\n")).collect();
    let lab = lab_with(&format!("{HEADER}{crowd}r,read,busy,a,10,11,ok\nr,write,k,a,12,13,ok\nr,read,k,b,14,15,ok\n"));
    assert_eq!(lab.run(&["check-history", "history"]).code, Some(1));
    assert_eq!(lab.run(&["check-history", "history", "--key", "other"]).code, Some(2));
    let ended = lab.run(&["check-history", "history", "--key", "busy", "--format", "json"]);
    let key = &serde_json::from_str::<Value>(&ended.stdout).unwrap()["keys"][0];
    assert_eq!((ended.code, &key["linearizable"], &key["limit"]), (Some(4), &Value::Null, &"concurrency".into()));
}

#[test]
fn the_time_limit_may_be_a_fraction_of_a_second() {
    // Any subset of the pairs may already have taken effect when the last compare-and-set fails to find `y`.
    let mut rows = format!("{},expected\n", HEADER.trim_end());
    rows += "a,write,k,y,0,1,ok,\na,cas,k,z,2,3,ok,y\nb,write,k,z,5,100,ok,\nu,cas,k,y,5,,unknown,no\na,cas,k,z,200,201,ok,y\n";
    for n in 1..30 {
        rows +=
            &format!("a,write,k,{n},-{n},-{n},ok,\nw{n},write,k,{n},4,3{n:02},ok,\nc{n},cas,k,done,4,4{n:02},ok,{n}\n");
    }
    let ended = lab_with(&rows).run(&["check-history", "history", "--time-limit", "50ms", "--timing"]);
    assert!(ended.code == Some(4) && ended.stdout.contains("reached its time limit"), "{ended:?}");
    let cpu_ms: f64 = ended.stderr.split(' ').find_map(|word| word.parse().ok()).unwrap();
    // A limit that was rounded down to whole seconds would end the search at once.
    assert!(cpu_ms >= 37.0, "{cpu_ms}");
}

#[test]
fn hints_explain_initial_values_and_equal_timestamps() {
    let lab = lab_with("0 :invoke :cas [\"a\" 1]\n0 :ok :cas [\"a\" 1]\n");
    assert!(lab.run(&["check-history", "history"]).stdout.contains("pass --initial '\"a\"'"));
    lab.ok(&["check-history", "history", "--initial", "\"a\"", "--require", "linearizable"]);
    let ended = lab.run(&["check-history", "history", "--initial", "-1", "--format", "json"]);
    let example = &serde_json::from_str::<Value>(&ended.stdout).unwrap()["guarantees"][0]["counterexample"];
    assert_eq!([&example["operations"][0]["op"], &example["operations"][0]["expected"]], ["cas", "a"]);
    assert_eq!(example["possible_values"][0], "-1");
    for (rows, code, hint) in [
        ("1,read,k,None,0,1,ok", 4, "leave the cell empty"),
        ("1,write,k,a,0,1,ok\n1,read,k,,1,2,ok", 1, "same timestamp"),
    ] {
        let ended = lab_with(&format!("{HEADER}{rows}")).run(&["check-history", "history"]);
        assert!(ended.code == Some(code) && ended.stdout.contains(hint), "{}", ended.stdout);
    }
}

#[test]
fn only_a_known_initial_value_proves_a_violation() {
    let lab = lab_with("0 :invoke :read nil\n0 :ok :read 0\n");
    let ended = lab.run(&["check-history", "history", "--format", "json"]);
    let key = &serde_json::from_str::<Value>(&ended.stdout).unwrap()["keys"][0];
    assert!(ended.code == Some(4) && key["linearizable"].is_null() && key["needed_initial"] == "0", "{ended:?}");
    for (initial, code) in [("0", 0), ("", 1), ("nil", 1), ("7", 1)] {
        assert_eq!(lab.run(&["check-history", "history", "--initial", initial]).code, Some(code), "{initial}");
    }
    std::fs::write(lab.path("history.csv"), format!("{HEADER}1,read,k,0,0,1,ok")).unwrap();
    assert_eq!(lab.run(&["check-history", "history.csv"]).code, Some(4));
    for name in ["manifest.json", "writes.csv"] {
        std::fs::write(lab.path(name), "").unwrap();
    }
    assert_eq!(lab.run(&["check-history", "history.csv"]).code, Some(1));
}

#[test]
fn spaces_count_only_inside_quotes() {
    for (written, code) in [("\"a \"", 1), (" a ", 0), ("\"a\"", 0)] {
        let lab = lab_with(&format!("{HEADER}\n\"1,\"\",\",write,k,{written},0,1,ok\n2,read,k,a,2,3,ok\n"));
        assert_eq!(lab.run(&["check-history", "history"]).code, Some(code), "{written}");
    }
}

#[test]
fn reads_standard_input_directories_and_several_files() {
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}"));
    let input = fs::File::open(lab.path("history")).unwrap();
    assert_eq!(lab.command(&["check-history", "-"]).stdin(input).output().unwrap().status.code(), Some(1));

    fs::create_dir_all(lab.path("store/run")).unwrap();
    assert_eq!(lab.run(&["check-history", "store"]).code, Some(2));
    fs::write(lab.path("store/run/history.txt"), "0 :invoke :read nil\n0 :ok :read nil\n").unwrap();
    assert_eq!(lab.ok(&["check-history", "store/run"]), lab.ok(&["check-history", "store"]));

    assert_eq!(lab.run(&["check-history", "store", "history", "--timelines", "pictures"]).code, Some(1));
    assert!(lab.path("pictures/2/linearizable.svg").is_file());
    let ended = lab.run(&["check-history", "missing", "history", "--format", "json"]);
    let results: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert!(ended.code == Some(2) && results[0]["error"].is_string(), "{}", ended.stdout);
    assert_eq!((&results[1]["file"], &results[1]["operations"]), (&"history".into(), &3.into()));
}

#[test]
fn a_store_is_searched_at_any_depth_and_aborted_runs_mask_nothing() {
    const STALE: &str = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n";
    let lab = Lab::new("");
    for (file, text) in [
        ("store/kv/1/history.txt", STALE),
        ("store/kv/1/independent/0/history.txt", STALE),
        ("store/kv/2/jepsen.log", "INFO Running test\n"),
        ("store/kv/3/history.edn", ""),
        ("store/killed/4/history.edn", ""),
        ("store/killed/4/jepsen.log", "INFO jepsen.util - 0 :invoke :read nil\nINFO jepsen.util - 0 :ok :read nil\n"),
    ] {
        fs::create_dir_all(lab.path(file).parent().unwrap()).unwrap();
        fs::write(lab.path(file), text).unwrap();
    }
    for (link, target) in
        [("store/current", "kv/1"), ("store/kv/latest", "1"), ("store/kv/up", ".."), ("store/x", "gone")]
    {
        std::os::unix::fs::symlink(target, lab.path(link)).unwrap();
    }
    let ended = lab.run(&["check-history", "store"]);
    let summary = "Summary of 4 histories:\n  store/kv/2/jepsen.log: no operations\n  store/kv/3/history.edn: no operations\n  \
        store/killed/4/jepsen.log: no violation found\n  store/kv/1/history.txt: violates linearizability and freshness\n";
    assert!(ended.code == Some(1) && ended.stdout.ends_with(summary), "{ended:?}");
    assert!(lab.run(&["check-history", "store/kv"]).stdout.contains("Summary of 3 histories"));
    lab.ok(&["check-history", "store/kv/2", "store/killed"]);
    for arguments in [&["store/kv/2"][..], &["store/kv/2", "store/kv/3"], &["store/kv/3/history.edn", "store/killed"]] {
        let ended = lab.run(&[&["check-history"], arguments].concat());
        assert!(ended.code == Some(2) && ended.stderr.contains(" operations"), "{ended:?}");
    }
}

#[test]
fn spreadsheet_and_jepsen_files_give_the_same_verdicts() {
    let verdicts = |lab: &Lab, file| {
        let ended = lab.run(&["check-history", file]);
        ended.stdout.split_once("Counterexample").unwrap().0.to_owned()
    };
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}"));
    let expected = verdicts(&lab, "history");
    let reversed: String = NEW_THEN_OLD.split_inclusive('\n').rev().collect();
    let saved = format!("\u{feff}Test 7\n{HEADER}{reversed},,,\n").replace(',', ";").replace('\n', "\r\n");
    assert_eq!(verdicts(&lab_with(&saved), "history"), expected);

    lab.run(&["check-history", "history", "--export-jepsen", "out.edn"]);
    assert_eq!(verdicts(&lab, "out.edn"), expected);
    assert_eq!(lab.run(&["check-history", "history", "--export-jepsen", "./history"]).code, Some(2));
    assert!(lab.read("history").starts_with(HEADER));
}

#[test]
fn malformed_files_exit_with_status_2() {
    for (history, message) in [
        (String::new(), "no operations"),
        ("time,latency\n1,2\n".to_owned(), "line 1: expected the CSV header"),
        (HEADER.to_owned(), "no operations"),
        (HEADER.replace("end_us,", ""), "line 1: column `end_us` is missing"),
        (format!("{HEADER}{NEW_THEN_OLD}4,read,k,a,5"), "line 5: expected 7 cells but found 5"),
        (format!("{HEADER}{NEW_THEN_OLD}4,cas,k,a,5,6,ok"), "line 5: a compare-and-set needs one column named"),
        ("0 :invoke :transfer {:from 1}".to_owned(), "line 1: this is a history of a bank"),
    ] {
        let ended = lab_with(&history).run(&["check-history", "history"]);
        assert!(ended.code == Some(2) && ended.stderr.contains(message), "{message}: {}", ended.stderr);
    }
}

#[test]
fn a_violated_expectation_fails_the_run() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [1, 5]\nnetwork.order = 'version'\nclients.read_back = true\n\
        expect.guarantees = ['read-your-writes']",
    );
    for command in [&["run", "all", "--backend", "sim", "--no-report"][..], &["check-consistency"]] {
        let ended = lab.run(command);
        assert_eq!(ended.code, Some(1), "{}", ended.stderr);
        assert!(ended.stderr.contains("W = 1, R = 1: the expected guarantee read-your-writes was violated"));
        assert!(!ended.stderr.contains("W = 5, R = 1"), "{}", ended.stderr);
    }
}

#[test]
fn read_repair_is_linearizable_on_real_processes() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [3]\nworkload.keys = 1\n\
        network = { order = 'version', max_delay_ms = 60 }\n\
        clients = { read_share = 0.7, read_quorums = [3], read_repair = true }",
    );
    lab.ok(&["run", "all", "--backend", "process", "--no-report"]);
    lab.ok(&["check-history", "data/W3/history.csv"]);
    lab.ok(&["check-consistency"]);
    assert!(lab.read("data/W3/arrivals.csv").lines().count() > 501, "repairs add to the 500 replicated writes");
    assert!(!lab.read("data/W3/history.csv").contains(",fail,"));
}

#[test]
fn quorum_reads_from_an_http_node_require_a_read_version() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nsystem = 'kv'\nclients = { read_back = true, read_quorums = [3] }\n\
        [system.kv]\nkind = 'http'\npreset = 'lab'\nstart.command = ['false']\nwrite.version = '.version'",
    );
    let ended = lab.run(&["run", "all", "--backend", "process"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("set read.version"), "{}", ended.stderr);
}

#[test]
fn the_report_compares_documented_and_observed_guarantees() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [3]\nworkload = { writes = 60, keys = 2 }\n\
        network.order = 'version'\nclients = { read_share = 0.8, read_back = true, read_quorums = [1, 3] }",
    );
    lab.ok(&["run", "all", "--backend", "sim"]);
    let report = lab.read("report/report.md");
    for expected in [
        "| 3 | 1 | 163 | violated | 21/163 | 7/154 | 43/153 |",
        "| 3 | 3 | 170 | violated | 0/164 (documented) | 0/144 (documented) | 14/160 |",
        "Finding no violation does not prove",
        "A violation of linearizability at W = 3, R = 3",
        "### Read latency",
    ] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
    for figure in ["read_quorums.png", "counterexample.png"] {
        assert!(report.contains(figure) && lab.path("report").join(figure).is_file(), "{figure}");
    }
}

#[test]
fn two_spellings_of_a_number_are_named_on_a_violated_key() {
    for (rows, code, is_named) in [
        ("1,write,x,30,0,1,ok, 1,cas,x,4,2,3,ok,30.0", 1, true),
        ("1,write,x,-2.00,0,1,ok, 1,read,x,-2,2,3,ok,", 1, true),
        ("1,write,x,10000000000000000,0,1,ok, 1,read,x,1e+16,2,3,ok,", 1, true),
        // One counterexample covers several guarantees.
        ("1,write,x,3.0,0,1,ok, 1,write,x,3,2,3,ok, 1,read,x,3.0,4,5,ok,", 1, true),
        // The counterexample is on another key.
        ("2,read,a,b,0,1,ok, 1,write,x,3,0,1,ok, 1,read,x,3.0,2,3,ok,", 1, true),
        ("2,read,a,b,0,1,ok, 1,write,x,3,0,1,ok, 1,write,x,3.0,2,3,ok,", 1, false),
        ("1,write,x,3,0,1,ok, 1,write,x,3.0,2,3,ok,", 0, false),
        ("1,write,y,3,0,1,ok, 1,read,x,3.0,2,3,ok,", 1, false),
        ("1,write,x,3,0,1,ok, 1,read,x,30,2,3,ok,", 1, false),
        ("1,write,x,1.2,0,1,ok, 1,read,x,1.2.0,2,3,ok,", 1, false),
    ] {
        let lab = lab_with(&format!("{},expected\n{}\n", HEADER.trim_end(), rows.replace(' ', "\n")));
        let ended = lab.run(&["check-history", "history", "--initial", ""]);
        let hints = ended.stdout.lines().filter(|line| line.contains("Key x") && line.contains("compared as text"));
        assert_eq!((ended.code, hints.count()), (Some(code), usize::from(is_named)), "{rows}: {ended:?}");
    }
}
