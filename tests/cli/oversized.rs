//! Requests and files that are refused before they can exhaust the memory.

use std::fs::File;

use crate::lab::{Lab, SMALL};

#[test]
fn an_oversized_grid_is_refused() {
    let list = (1..=1000).map(|number| number.to_string()).collect::<Vec<_>>().join(",");
    let ended = Lab::new(SMALL).run(&["explore", "--keys", &list, "--writes", &list, "--max-delay-ms", &list]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("the grid has up to 3000000000 points, and the limit is 100000"), "{ended:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_workload_that_exceeds_the_memory_limit_is_refused() {
    let lab = Lab::new(SMALL);
    // The last two workloads are too large only because of their keys.
    for (command, writes) in [
        ("run 1 --backend sim --dry-run", "10000000"),
        ("explore --quorums 1", "10000000"),
        ("run 1 --backend sim --dry-run --keys 200000", "200000"),
        ("explore --quorums 1 --seeds 1 --keys 200000,1", "200000"),
    ] {
        let ended = lab.shell(&format!("ulimit -v 16000000; labctl {command} --writes {writes} --followers 99"));
        assert_eq!(ended.code, Some(5), "{ended:?}");
        assert!(ended.stderr.contains(&format!("{writes} writes need about ")), "{ended:?}");
    }
    let ended = lab.shell("ulimit -v 16000000; labctl run 1 --backend sim --dry-run --writes 200000 --keys 200000");
    assert_eq!(ended.code, Some(0), "{ended:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_history_that_exceeds_the_memory_limit_is_refused() {
    let lab = Lab::new(SMALL);
    File::create(lab.path("history.csv")).unwrap().set_len(2 << 30).unwrap();
    let ended = lab.shell("ulimit -v 6000000; labctl check-history history.csv");
    assert_eq!(ended.code, Some(5), "{ended:?}");
    assert!(ended.stderr.contains("needs about 8192 MiB of memory"), "{ended:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_piped_history_that_exceeds_the_memory_limit_is_refused() {
    let lab = Lab::new(SMALL);
    for source in [
        "{ echo session,op,key,value,start_us,end_us,outcome; seq 9000000 | sed 's/.*/&,write,&,a,0,1,ok/'; }",
        "seq 100000 | sed 's/.*/& :invoke :write [& 1]/'",
        "yes '0 :invoke :read nil'",
    ] {
        let ended = lab.shell(&format!("{source} | (ulimit -d 30000; labctl check-history -)"));
        assert!(ended.code == Some(5) && ended.stderr.contains("MiB of memory that are available"), "{ended:?}");
    }
}

#[test]
fn an_oversized_file_in_a_run_is_refused() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim", "--no-report"]);
    for (file, expected) in [("f1.json", "larger than the limit"), ("writes.csv", "longer than the limit")] {
        File::options().write(true).open(lab.path("data/W1").join(file)).unwrap().set_len(3 << 30).unwrap();
        let ended = lab.run(&["check-consistency"]);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert!(ended.stderr.contains(file) && ended.stderr.contains(expected), "{ended:?}");
    }
}
