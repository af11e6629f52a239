//! `labctl explore`.

use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::broken::Row;
use crate::lab::{Ended, Lab, SMALL, files};

const GRID: [&str; 9] = ["explore", "--followers", "2,3", "--order", "arrival,version", "--seeds", "5", "--seed", "7"];

/// Explores the grid into a folder, with this many threads.
fn explore(lab: &Lab, out: &str, threads: &str) -> Ended {
    let args: Vec<&str> = GRID.into_iter().chain(["--out", out, "--threads", threads]).collect();
    let ended = lab.run(&args);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    ended
}

/// The output files without the lock, which contains a process ID.
fn results(lab: &Lab, out: &str) -> Vec<(std::path::PathBuf, Vec<u8>)> {
    files(&lab.path(out)).into_iter().filter(|(path, _)| !path.ends_with(".lock")).collect()
}

#[test]
fn experiment_with_faults_is_rejected() {
    let lab = Lab::new(&format!("{SMALL}\n[[experiment.small.fault]]\nat = 5\nnode = \"f2\"\nkind = \"kill\"\n"));
    let ended = lab.run(&["explore", "--seeds", "1"]);
    assert_eq!(ended.code, Some(2), "{}", ended.stderr);
    assert!(ended.stderr.contains("experiment small: explore does not simulate faults"), "{}", ended.stderr);
}

#[test]
fn unrelated_report_is_archived() {
    let lab = Lab::new(SMALL);
    std::fs::create_dir(lab.path("here")).unwrap();
    std::fs::write(lab.path("here/report.md"), "a thesis").unwrap();
    let ended = explore(&lab, "here", "1");
    assert!(ended.stderr.contains("moved an edited or unrelated report to here/aside.1"), "{}", ended.stderr);
    assert_eq!(lab.read("here/aside.1/report.md"), "a thesis");
    assert!(!explore(&lab, "here", "1").stderr.contains("unrelated report"));
}

#[test]
fn results_are_deterministic_and_reused() {
    let lab = Lab::new(SMALL);
    explore(&lab, "here", "1");
    explore(&lab, "over/there", "3");
    let first = results(&lab, "here");
    assert_eq!(first, results(&lab, "over/there"));
    assert_eq!(lab.read("here/points.csv").lines().count(), 1 + 2 * (2 + 3));

    let again = explore(&lab, "here", "2");
    assert!(again.stderr.contains("10 of 10 points are already in here/points.csv"), "{}", again.stderr);
    assert_eq!(first, results(&lab, "here"));
}

#[test]
fn merged_shards_equal_a_single_exploration() {
    let lab = Lab::new(SMALL);
    explore(&lab, "one", "2");
    let part = |shard: &str, more: &[&str]| {
        let args = GRID.into_iter().chain(["--out", "parts", "--shard", shard]).chain(more.iter().copied());
        lab.run(&args.collect::<Vec<_>>())
    };
    let merge = || lab.run(&["explore", "--merge", "--out", "parts"]);
    assert_eq!(merge().code, Some(2), "there is no part");
    for shard in ["3/3", "1/3", "1/3"] {
        let ended = part(shard, &[]);
        assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    }
    let ended = merge();
    assert_eq!(ended.code, Some(4), "{}", ended.stderr);
    assert!(ended.stderr.contains("shard 2/3 has 0 of its 3 points"), "{}", ended.stderr);
    assert_eq!(part("2/3", &[]).code, Some(0));
    assert_eq!(merge().code, Some(0));
    let is_part = |path: &std::path::Path| path.to_str().is_some_and(|path| path.contains("points-"));
    let merged: Vec<_> = results(&lab, "parts").into_iter().filter(|(path, _)| !is_part(path)).collect();
    assert_eq!(merged, results(&lab, "one"));
    let foreign = part("2/3", &["--keys", "3"]);
    assert_eq!(foreign.code, Some(2), "{}", foreign.stderr);
    assert!(
        foreign.stderr.contains("parts/points-2-of-3.json: this shard was made with different settings"),
        "{}",
        foreign.stderr
    );
}

#[test]
fn an_interrupted_exploration_keeps_its_points() {
    let lab = Lab::new(SMALL);
    let args = ["explore", "--quorums", "1", "--writes", "5,300000", "--seeds", "3"];
    let child = lab.command(&args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let begun = Instant::now();
    let points = || std::fs::read_to_string(lab.path("explore/points.csv")).unwrap_or_default().lines().count();
    while points() < 2 {
        assert!(begun.elapsed() < Duration::from_secs(60), "no point comes");
        thread::sleep(Duration::from_millis(5));
    }
    kill_process(Pid::from_raw(child.id().try_into().unwrap()).unwrap(), Signal::INT).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(130), "{}", ended.stderr);
    assert!(ended.stderr.contains("1 of 2 points are in explore/points.csv"), "{}", ended.stderr);

    let rest = lab.run(&["explore", "--quorums", "1", "--writes", "5", "--seeds", "3"]);
    assert_eq!(rest.code, Some(0), "{}", rest.stderr);
    assert!(rest.stderr.contains("1 of 1 points are already in explore/points.csv"), "{}", rest.stderr);
}

#[test]
fn empty_grid_and_unrelated_output_are_rejected() {
    let lab = Lab::new(SMALL);
    let none = lab.run(&["explore", "--followers", "2", "--quorums", "3"]);
    assert_eq!(none.code, Some(2));
    assert!(none.stderr.contains("the grid is empty"), "{}", none.stderr);
    let delays = lab.run(&["explore", "--min-delay-ms", "30", "--max-delay-ms", "20"]);
    assert_eq!(delays.code, Some(2));
    assert!(delays.stderr.contains("min_delay_ms (30) must not exceed max_delay_ms (20)"), "{}", delays.stderr);

    lab.edit("experiments.toml", |text| {
        format!("{text}\n[experiment.large]\n[experiment.large.workload]\nvalue_bytes = 60000\n")
    });
    let large = lab.run(&["explore", "--experiment", "large", "--writes", "10,20000"]);
    assert_eq!(large.code, Some(2));
    let limit =
        "experiment large: the values of 20000 writes must be at most 53687 bytes long (1 GiB in total), not 60000";
    assert!(large.stderr.contains(limit), "{}", large.stderr);

    std::fs::create_dir(lab.path("explore")).unwrap();
    std::fs::write(lab.path("explore/points.csv"), "a,b\n1,2\n").unwrap();
    let foreign = lab.run(&["explore", "--seeds", "1"]);
    assert_eq!(foreign.code, Some(2));
    assert!(foreign.stderr.contains("explore/points.csv:1: this file was not written by"), "{}", foreign.stderr);
}

#[test]
fn distributions_are_an_axis() {
    let lab = Lab::new(SMALL);
    let delays = ["--delay", "lognormal(5,0.5)", "--delay", "uniform(0,20)", "--ack-delay", "constant(2)"];
    let args = [&["explore", "--quorums", "1", "--seeds", "3"][..], &delays].concat();
    let first = lab.run(&args);
    assert_eq!(first.code, Some(0), "{}", first.stderr);
    let points = lab.read("explore/points.csv");
    let rows: Vec<Row> = csv::Reader::from_reader(points.as_bytes()).deserialize().map(Result::unwrap).collect();
    let headings = ["followers", "quorum", "min_delay_ms", "max_delay_ms", "delay", "ack_delay", "order"];
    let settings: Vec<String> = rows.iter().map(|row| headings.map(|heading| &*row[heading]).join("|")).collect();
    for expected in ["3|1|||lognormal(5,0.5)|constant(2)|arrival", "3|1|0|20|uniform(0,20)|constant(2)|arrival"] {
        assert!(settings.iter().any(|row| row == expected), "{points}");
    }
    let report = lab.read("explore/report.md");
    assert!(
        report.contains("--delay 'lognormal(5,0.5)' --delay 'uniform(0,20)' --ack-delay 'constant(2)'"),
        "{report}"
    );
    let again = lab.run(&args);
    assert!(again.stderr.contains("2 of 2 points are already in explore/points.csv"), "{}", again.stderr);

    let wrong = lab.run(&["explore", "--delay", "lognorm(5,0.5)"]);
    assert_eq!(wrong.code, Some(2));
    assert!(wrong.stderr.contains("a distribution must be constant, uniform, exponential"), "{}", wrong.stderr);
    let both = lab.run(&["explore", "--delay", "constant(5)", "--max-delay-ms", "20"]);
    assert_eq!(both.code, Some(2));
}

#[test]
fn database_is_modeled_with_its_follower_delays() {
    let redis = "[experiment.redis]\nsystem = \"redis\"\nfollowers = 2\nquorums = [1, 2]\n\
                 [experiment.redis.network.follower]\nf1 = { delay = { kind = \"constant\", ms = 5 } }\n\
                 f2 = { delay = { kind = \"constant\", ms = 20 } }\n";
    let lab = Lab::new(&format!("{SMALL}{redis}"));
    let ended = lab.run(&["explore", "-e", "redis", "--seeds", "3", "--out", "explored"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(
        ended.stderr.contains("redis is simulated as labnode (the reference implementation) over ordered links"),
        "{}",
        ended.stderr
    );
    assert!(ended.stdout.contains("f1: always 5 ms; f2: always 20 ms"), "{}", ended.stdout);
    let rows: Vec<&str> = ended.stdout.lines().filter(|line| line.starts_with(" 2 ")).collect();
    assert!(rows.len() == 2 && rows[0].contains(" 5.0 ") && rows[1].contains(" 20.0 "), "{}", ended.stdout);
}

/// One follower has its own delay, so `points.csv` describes the delays in words.
fn lab_with_a_slow_follower() -> Lab {
    Lab::new(&format!("{SMALL}\n[experiment.slow]\nnetwork.follower.f2.extra_ms = 30\n"))
}

#[test]
#[ignore = "slow"]
fn the_command_in_the_report_repeats_the_grid() {
    for options in [
        "--quorums 1 --min-delay-ms 0,5 --max-delay-ms 10",
        "--quorums 1 -e three-regions",
        "--quorums 1 --delay 'uniform(0,10)' --delay 'uniform(5,50)'",
        "--quorums 1 -e slow --max-delay-ms 10,20 --ack-delay 'constant(1)'",
        "--quorums 3,1 --followers 2,3",
    ] {
        let lab = lab_with_a_slow_follower();
        let ended = lab.shell(&format!(
            "labctl explore {options} --writes 5 --seeds 1 --out first && eval \"$(grep '^labctl explore' first/report.md)\""
        ));
        assert_eq!(ended.code, Some(0), "{options}: {ended:?}");
        assert_eq!(lab.read("explore/points.csv"), lab.read("first/points.csv"), "{options}");
    }
}

#[test]
#[ignore = "slow"]
fn a_plain_merge_has_the_options_of_the_shards() {
    let lab = lab_with_a_slow_follower();
    lab.shell("cp experiments.toml other.toml");
    let grid = "labctl explore -e slow --config other.toml --quorums 1 --max-delay-ms 10 --seeds 1";
    lab.shell(&format!("{grid} --shard 1/1 --out parts && labctl explore --merge --out parts && {grid} --out one"));
    let report = lab.read("parts/report.md");
    assert!(report.contains(" --max-delay-ms 10 ") && report.contains(" --config other.toml"), "{report}");
    assert_eq!(report, lab.read("one/report.md"));
}

#[test]
fn failed_writes_cause_a_warning_in_the_terminal() {
    let lab = Lab::new(SMALL);
    for (max_ms, warns) in [("10", false), ("4000", true)] {
        let ended = lab.run(&["explore", "-e", "quorum", "--quorums", "5", "--max-delay-ms", max_ms, "--seeds", "1"]);
        assert_eq!(ended.code, Some(0), "{ended:?}");
        assert_eq!(ended.stderr.contains("writes were not acknowledged"), warns, "{ended:?}");
    }
}
