//! Each thing that an input can leave open, beside an input that settles it.

use std::assert_matches;

use labctl_metrics::LimitVerdict;
use serde_json::{Value, json};

use super::{ProbeFile, from_probe_files};
use crate::{Advice, Question, Remedy, advise};

fn question(files: &[&str]) -> Question {
    let file = |content: &&str| ProbeFile { name: "in".to_owned(), content: content.as_bytes().to_vec() };
    from_probe_files(&files.iter().map(file).collect::<Vec<_>>(), &[], None).unwrap()
}

pub(super) fn with_p99(files: &[&str], limit_ms: f64) -> Advice {
    let mut question = question(files);
    question.limits.p99_ms = Some(limit_ms.try_into().unwrap());
    advise(&question).unwrap()
}

pub(super) fn with_median(input: &str, limit_ms: f64) -> Advice {
    let mut question = question(&[input]);
    question.limits.median_ms = Some(limit_ms.try_into().unwrap());
    advise(&question).unwrap()
}

/// The verdict on the first limit at each W. An inconclusive verdict must name a remedy.
pub(super) fn verdicts(advice: &Advice) -> String {
    let mut words = Vec::new();
    for row in &advice.rows {
        words.push(match &row.limits[0].verdict {
            LimitVerdict::Passes => "passes",
            LimitVerdict::Fails(_) => "fails",
            LimitVerdict::NotJudged(reason) => {
                let remedies = [Remedy::Longer, Remedy::Fping, Remedy::Ping, Remedy::Table, Remedy::Measure];
                let end = reason.trim_end_matches(" under load");
                assert!(remedies.iter().any(|remedy| end.ends_with(&remedy.to_string())), "{reason}");
                "open"
            }
        });
    }
    words.join(" ")
}

#[test]
fn a_few_samples_decide_a_median_only_if_they_agree() {
    assert_eq!(verdicts(&with_median("h : 1 90 1 90 1", 2.0)), "open");
    assert_eq!(verdicts(&with_median("h : 90 1 90 1 90", 2.0)), "open");
    assert_eq!(verdicts(&with_median("h : 1 1.5 1 1.2 1", 2.0)), "passes");
    assert_eq!(verdicts(&with_median("h : 3 4 3 5 3", 2.0)), "fails");
}

#[test]
fn a_limit_is_decided_only_with_95_percent_confidence() {
    // Each row has the most slow probes that pass and the fewest that fail, from the binomial distribution.
    for (statistic, samples, most, fewest) in [("p99", 299, 0, 7), ("p99", 1200, 6, 19), ("median", 100, 41, 59)] {
        for (slow, expected) in [(most, "passes"), (most + 1, "open"), (fewest - 1, "open"), (fewest, "fails")] {
            let fast = samples - slow;
            let probes = format!("a :{}{}", " 1".repeat(fast), " 90".repeat(slow));
            let buckets = [("0.001", fast), ("0.08", fast), ("0.09", samples), ("+Inf", samples)]
                .map(|(bound, count)| format!("rtt_bucket{{host=\"a\",le=\"{bound}\"}} {count}\n"));
            let histogram = format!("{}smokeping_requests_total{{host=\"a\"}} {samples}", buckets.concat());
            for input in [probes, histogram] {
                let advice = if statistic == "p99" { with_p99(&[&input], 20.0) } else { with_median(&input, 20.0) };
                assert_eq!(verdicts(&advice), expected, "{statistic}: {slow} of {samples}");
            }
        }
    }
    assert_eq!(verdicts(&with_p99(&[&format!("a :{}", " 1".repeat(298))], 20.0)), "open");
}

#[test]
fn only_wide_bounds_are_explained_if_the_limits_are_decided() {
    let spread: String = (0..1200).map(|probe| format!(" 1.{probe:04}")).collect();
    assert_eq!(with_p99(&[&format!("a :{spread}")], 500.0).explanations(), [""; 0]);
    let spiky = with_p99(&[&format!("a :{spread}{}", " 90".repeat(10))], 500.0);
    assert!(spiky.explanations()[0].starts_with("Latency is uncertain at W=1: 1210 samples are too few"));
}

#[test]
fn more_samples_are_advised_only_if_they_can_help() {
    let spread: String = (0..1200).map(|probe| format!(" 10.{probe:04}")).collect();
    let stalls = format!("{spread}{}", " 90".repeat(120));
    let [a, b] = ["a", "b"].map(|host| format!("{host} :{stalls}"));
    assert!(with_p99(&[&a, &b], 500.0).explanations()[0].contains("stall together"));

    let sockperf = "sockperf: Summary: Round trip is 1 usec\nsockperf: Total 100000 observations\n\
                    sockperf: ---> percentile 99 = 1000\nsockperf: ---> <MAX> observation = 90000";
    assert!(with_p99(&[sockperf], 20.0).explanations().concat().contains("a summary gives only bounds"));

    let mut question = question(&[&format!("a :{spread}")]);
    question.store = labctl_core::model::store::StoreModel::named("mongodb");
    question.limits.p99_ms = Some(15.0.try_into().unwrap());
    let text = advise(&question).unwrap().explanations().concat();
    assert!(text.contains("`labctl run`") && !text.contains("samples"), "{text}");
}

#[test]
fn separate_stalls_are_hidden_only_by_probes_that_were_sent_together() {
    let ms = |host: u32, round: u32| if round % 20 == host { 90 } else { 1 };
    let list =
        |host| format!("h{host} :{}\n", String::from_iter((0..300).map(|round| format!(" {}", ms(host, round)))));
    let together: Vec<(u32, u32)> = (0..300).flat_map(|round| [(1, round), (2, round)]).collect();
    let mut in_turn = together.clone();
    in_turn.sort_unstable();
    let lines = |probes: &[(u32, u32)], line: fn(u32, u32, u32) -> String| -> String {
        probes.iter().map(|&(host, round)| line(host, round, ms(host, round))).collect()
    };
    let row = |host, round, ms| format!("h{host},{round},{ms}\n");
    let fping = |host, round, ms| format!("h{host} : [{round}], 64 bytes, {ms} ms (1 avg, 0% loss)\n");
    let ping = |host, round, ms| format!("64 bytes from 192.0.2.{host}: icmp_seq={round} ttl=9 time={ms} ms\n");
    for (input, expected) in [
        (list(1) + &list(2), "passes fails"),
        (lines(&together, fping), "passes fails"),
        (format!("host,seq,rtt_ms\n{}", lines(&together, row)), "passes fails"),
        (format!("host,round,rtt_ms\n{}", lines(&in_turn, row)), "passes fails"),
        (format!("host,seq,rtt_ms\n{}", lines(&in_turn, row)), "open fails"),
        (lines(&in_turn, fping), "open fails"),
        (lines(&in_turn, ping), "open fails"),
    ] {
        assert_eq!(verdicts(&with_p99(&[&input], 20.0)), expected, "{}", &input[..80]);
        assert_eq!(verdicts(&with_p99(&[&input], 90.0)), "passes passes");
    }
    assert_eq!(verdicts(&with_p99(&[&list(1), &list(2)], 20.0)), "open fails");
}

#[test]
fn a_median_needs_five_samples() {
    for (input, expected) in
        [("a : 1 1 1 1", "open"), ("a : 9", "open"), ("a : 1 1 1 1 1", "passes"), ("a : 9 9 9 9 9", "fails")]
    {
        assert_eq!(verdicts(&with_median(input, 5.0)), expected, "{input}");
    }
}

#[test]
fn nothing_is_assumed_beyond_the_points_of_a_summary() {
    let netperf = |host, minimum| {
        format!("TCP REQUEST/RESPONSE TEST from x to {host}\n{minimum}P50_LATENCY=10000\nP90_LATENCY=18000\n")
    };
    let both = |minimum| netperf("a", minimum) + &netperf("b", minimum);
    assert_eq!(verdicts(&with_median(&both(""), 6.0)), "open fails");
    assert_eq!(verdicts(&with_median(&both("MIN_LATENCY=9000\n"), 6.0)), "fails fails");

    let histogram = |host, fast| {
        format!(
            "rtt_bucket{{host=\"{host}\",le=\"0.01\"}} {fast}\nrtt_bucket{{host=\"{host}\",le=\"+Inf\"}} 1000\n\
             smokeping_requests_total{{host=\"{host}\"}} 1000\n"
        )
    };
    assert_eq!(verdicts(&with_median(&(histogram("a", 600) + &histogram("b", 600)), 20.0)), "passes open");
    assert_eq!(verdicts(&with_median(&(histogram("a", 800) + &histogram("b", 800)), 20.0)), "passes passes");
}

fn range_query(series: &[(&str, &[f64])]) -> String {
    let mut result = Vec::new();
    for (job, times_ms) in series {
        let values: Value = (1..).zip(*times_ms).map(|(step, ms)| json!([step, (ms / 1000.0).to_string()])).collect();
        result.push(json!({ "metric": { "host": "a", "phase": "rtt", "job": job }, "values": values }));
    }
    json!({ "status": "success", "data": { "result": result } }).to_string()
}

#[test]
fn a_repeated_value_is_not_a_new_sample() {
    for (scrapes, failed, steps, expected) in
        [(5, 0, 60, "open"), (9, 1, 60, "open"), (300, 0, 4, "passes"), (700, 2, 2, "passes"), (300, 9, 4, "fails")]
    {
        let ms = |scrape| if scrape < failed { 0.0 } else { 1.0 + f64::from(scrape) / 1000.0 };
        let times_ms: Vec<f64> = (0..scrapes * steps).map(|step| ms(step / steps)).collect();
        let advice = with_p99(&[&range_query(&[("x", &times_ms)])], 20.0);
        assert_eq!(verdicts(&advice), expected, "{scrapes} {failed}");
        assert_eq!(
            [advice.followers[0].samples, advice.followers[0].lost],
            [scrapes, failed].map(|n: u32| Some(n.into()))
        );
    }
}

#[test]
fn doubtful_probes_decide_nothing() {
    let times_ms: Vec<f64> = (0..300).map(|step| 2.0 + f64::from(step) / 1000.0).collect();
    let mtr = |hop| format!("Mtr_Version,Host,Hop,Ip,Loss%,Snt,Best,Wrst\nMTR.0.95,db2,1,{hop},0,300,2,3\n");
    let ping = |address, replies, received| {
        let lines = (1..=replies).map(|n| format!("64 bytes from {address}: icmp_seq={n} ttl=9 time=2 ms\n"));
        format!(
            "PING a ({address}) 56(84) bytes of data.\n{}\n--- a ping statistics ---\n\
             300 packets transmitted, {received} received, {}% packet loss\n",
            String::from_iter(lines),
            (300 - received) / 3
        )
    };
    for (case, input, at_1_ms, at_20_ms) in [
        ("one series", range_query(&[("x", &times_ms), ("x", &times_ms)]), "fails", "passes"),
        ("two series", range_query(&[("x", &times_ms), ("y", &times_ms)]), "open", "open"),
        ("the target", mtr("db2.example.com"), "fails", "passes"),
        ("another hop", mtr("db20"), "open", "open"),
        ("one address", ping("192.0.2.1", 300, 300).repeat(2), "fails", "passes"),
        ("two addresses", ping("192.0.2.1", 300, 300) + &ping("192.0.2.2", 300, 300), "open", "open"),
        ("lost replies", ping("192.0.2.1", 270, 270), "fails", "fails"),
        ("unlisted replies", ping("192.0.2.1", 270, 300), "fails", "open"),
        ("zeros", format!("host,rtt_ms\n{}", "a,0\na,2\n".repeat(150)), "fails", "open"),
        ("zeros with a status", format!("host,rtt_ms,status\n{}", "a,0,ok\na,2,ok\n".repeat(150)), "fails", "passes"),
    ] {
        assert_eq!([1.0, 20.0].map(|ms| verdicts(&with_p99(&[&input], ms))), [at_1_ms, at_20_ms], "{case}");
    }
}

#[test]
fn the_verdict_names_what_it_does_not_claim() {
    let mut question = question(&["a : 1 1 1 1 1"]);
    question.limits.median_ms = Some(5.0.try_into().unwrap());
    let advice = advise(&question).unwrap();
    assert_eq!(
        advice.sentence(),
        "Recommended: W=1. It meets your limits, for the recorded period only, not counting disk and processing time."
    );
    assert!(advice.notes.concat().contains("add it with --work"));
    question.add_work(1.0.try_into().unwrap()).unwrap();
    let advice = advise(&question).unwrap();
    assert_eq!(advice.sentence(), "Recommended: W=1. It meets your limits, for the recorded period only.");
    assert!(!advice.notes.concat().contains("add it with --work"));

    for (column, cell, is_named) in [("", "", true), (",slot_type", ",", false)] {
        let header = format!("pid,application_name,flush_lag,flush_lsn,pg_current_wal_flush_lsn,epoch{column}");
        let rows = (1..=6).map(|n| format!("1,a,0:0:0.00{n},0/{n},0/{n},{n}{cell}\n"));
        let advice = with_median(&format!("{header}\n{}", String::from_iter(rows)), 900.0);
        assert!(advice.sentence().contains("not counting the leader's disk"), "{}", advice.sentence());
        assert_eq!(advice.sentence().contains("logical subscriber"), is_named);
    }
}

#[test]
fn a_probe_that_fping_gave_up_on_is_only_slower_than_the_others() {
    let list = |unanswered| format!("a :{}{}\n", " 150".repeat(1200 - unanswered), " -".repeat(unanswered));
    let summary =
        |unanswered| format!("a : xmt/rcv/%loss = 1200/{}/0%, min/avg/max = 150/150/150\n", 1200 - unanswered);
    for (unanswered, at_500_ms) in [(0, "passes"), (6, "passes"), (120, "open")] {
        for input in [list(unanswered), summary(unanswered)] {
            assert_eq!([100.0, 500.0].map(|ms| verdicts(&with_p99(&[&input], ms))), ["fails", at_500_ms], "{input}");
        }
    }
}

#[test]
fn a_lost_packet_delays_the_writes_behind_it() {
    let list = |host, ms: &str, lost| format!("{host} :{}{}\n", ms.repeat(1200 - lost), " -".repeat(lost));
    let summary = |ms, lost| format!("a : xmt/rcv/%loss = 1200/{}/0%, min/avg/max = {ms}/{ms}/{ms}\n", 1200 - lost);
    for (ms, lost, limit_ms, expected) in [
        (200, 0, 320.0, "passes"),
        (200, 1, 320.0, "open"),
        (200, 1, 599.0, "open"),
        (200, 6, 600.0, "passes"),
        (30, 2, 50.0, "passes"),
        (30, 3, 50.0, "open"),
        (1, 6, 2.0, "passes"),
    ] {
        for input in [list("a", &format!(" {ms}"), lost), summary(ms, lost)] {
            assert_eq!(verdicts(&with_p99(&[&input], limit_ms)), expected, "{ms} ms, {lost} lost");
        }
    }
    // Another follower hides the loss, whether or not the rounds are known.
    let [a, b] = [list("a", " 200", 3), list("b", " 200", 0)];
    assert_eq!(verdicts(&with_p99(&[&format!("{a}{b}")], 320.0)), "passes open");
    assert_eq!(verdicts(&with_p99(&[&a, &b], 320.0)), "passes open");
    assert_eq!(verdicts(&with_median(&a, 320.0)), "passes");

    for (store, passing, can_be_measured) in [("postgres", "600 ms", true), ("mongodb", "800 ms", false)] {
        let mut question = question(&[&a]);
        question.store = labctl_core::model::store::StoreModel::named(store);
        question.limits.p99_ms = Some(450.0.try_into().unwrap());
        let text = advise(&question).unwrap().explanations().concat();
        assert!(text.contains("100 writes/s") && text.contains(&format!("{passing} would pass")), "{text}");
        assert_eq!(text.contains("labctl measure"), can_be_measured, "{text}");
    }
}

#[test]
fn a_follower_that_may_only_be_slow_is_not_called_down() {
    let table = format!("host,rtt_ms\n{}", "a,1\nb,190\na,1\nb,\na,1\nb,\n".repeat(2));
    for (input, expected) in [("a : 1 1 1\nb : 190 - -\n", "open fails"), (&table, "fails fails")] {
        let mut question = question(&[input]);
        question.limits.survive = Some("1".parse().unwrap());
        assert_eq!(verdicts(&advise(&question).unwrap()), expected, "{input}");
    }
}

#[test]
fn the_remedy_for_lost_probes_never_leads_back_to_fping() {
    // Three followers each lose this many of 1,200 probes, in different rounds.
    for (lost, remedy) in [(3, Remedy::Longer), (8, Remedy::Table), (60, Remedy::Ping)] {
        let [mut fping, mut ping] = [String::new(), String::new()];
        let mut table = "host,round,rtt_ms\n".to_owned();
        for host in 1..=3 {
            fping += &format!("\n192.0.2.{host} :");
            for round in 1..=1200 {
                let ms = if (100 * host..100 * host + lost).contains(&round) { "-" } else { "1" };
                fping += &format!(" {ms}");
                table += &format!("192.0.2.{host},{round},{ms}\n");
                if ms != "-" {
                    ping += &format!("64 bytes from 192.0.2.{host}: icmp_seq={round} ttl=9 time=1 ms\n");
                }
            }
        }
        let verdict = &with_p99(&[&fping], 20.0).rows[2].limits[0].verdict;
        assert_matches!(verdict, LimitVerdict::NotJudged(reason) if reason.ends_with(&remedy.to_string()));
        if remedy != Remedy::Longer {
            let next = if remedy == Remedy::Ping { ping } else { table };
            assert_matches!(with_p99(&[&next], 20.0).rows[2].limits[0].verdict, LimitVerdict::Fails(_));
        }
    }
}

#[test]
fn the_step_of_a_range_is_that_of_the_whole_query() {
    let all = || (0..600).map(|step| 15 * step);
    for (second, expected) in [
        (Vec::from_iter(all().step_by(2)), "passes open"),
        (all().flat_map(|time| if time == 300 { vec![time, time + 2] } else { vec![time] }).collect(), "passes passes"),
    ] {
        let result = [("a", Vec::from_iter(all())), ("b", second)].map(|(host, times)| {
            let values = Vec::from_iter(times.iter().map(|time| json!([1000 + time, format!("0.001{time:04}")])));
            json!({ "metric": { "host": host, "phase": "rtt" }, "values": values })
        });
        let advice = with_p99(&[&json!({ "status": "success", "data": { "result": result } }).to_string()], 20.0);
        assert_eq!(verdicts(&advice), expected);
    }
}

#[test]
fn a_missing_step_can_keep_a_limit_from_passing_but_fails_none() {
    // Raw scrapes have an offset per target, and some jitter.
    for (missing, jitter_s, expected) in [
        (0..0, 0.0, "passes passes"),
        (0..0, 0.004, "passes passes"),
        (200..201, 0.0, "passes passes"),
        (200..260, 0.004, "passes open"),
        (0..60, 0.0, "passes open"),
        (540..600, 0.0, "passes open"),
    ] {
        let mut result = Vec::new();
        for (host, missing, offset_s) in [("a", 0..0, 0.0), ("b", missing.clone(), 3000.0 * jitter_s)] {
            let mut values = Vec::new();
            for step in (0..600).filter(|step| !missing.contains(step)) {
                let timestamp = f64::from(1000 + 15 * step) + offset_s + f64::from(step % 3) * jitter_s;
                values.push(json!([timestamp, format!("0.001{step:03}")]));
            }
            result.push(json!({ "metric": { "host": host, "phase": "rtt" }, "values": values }));
        }
        let advice = with_p99(&[&json!({ "status": "success", "data": { "result": result } }).to_string()], 20.0);
        assert_eq!((verdicts(&advice).as_str(), advice.followers[1].lost), (expected, Some(0)), "{missing:?}");
    }
}
