//! The error message for each kind of unusable input.

use super::tests::sample;
use super::{MAX_FILE_BYTES, MAX_LINE_BYTES, check_content, read};

fn refused(content: impl AsRef<[u8]>) -> String {
    format!("line {}", read(content.as_ref(), "db9.txt").unwrap_err())
}

#[test]
fn unrecognized_files() {
    const ACCEPTED: &str = "the output of ping, fping, `mtr --json`, `mtr --csv`, sockperf or \
         `netperf -t TCP_RR`, a Prometheus response or histogram, pg_stat_replication, \
         a cloudping table, or a CSV file with the header `host,rtt_ms`";
    for content in ["", " \n\n"] {
        assert_eq!(refused(content), format!("line 1: the file is empty; it must contain {ACCEPTED}"));
    }
    for content in ["db2,1.84\n", "Dear Ada,\nall is well.\n", "{\"a\": 1}", "1.84\n1.79\n", "--- a ---\nb : c\n"] {
        let message = format!("line 1: no round trips were found; the file must contain {ACCEPTED}");
        assert_eq!(refused(content), message, "{content}");
    }
    for content in [b"\x1f\x8b\x08\x00\x00\x00".as_slice(), b"\x7fELF\x02\x01\x01\x00", b"host,rtt_ms\na\x01,1\n"] {
        assert_eq!(refused(content), format!("line 1: the file is not text; it must contain {ACCEPTED}"));
    }
    let rrd = "line 1: this is an RRD file, as used by SmokePing; export it as a CSV file with the header `host,rtt_s`";
    assert_eq!(refused("RRD\x000003"), rrd);
    let big = "line 1: the file is larger than the limit of 64 MiB; two minutes of pings are enough";
    assert_eq!(refused(vec![b'1'; MAX_FILE_BYTES as usize + 1]), big);
    let pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12\n";
    assert!(refused(pointer).contains("`git lfs pull`"));
}

#[test]
fn a_name_or_a_unit_in_another_encoding_is_refused() {
    for (content, line) in [
        (&b"host,rtt (\xb5s)\ndb2,950\n"[..], 1),
        (b"host,rtt_ms\ndb2,1\nk\xf6ln,2\n", 3),
        (b"PING k\xf6ln (10.0.0.2) 56(84) bytes of data.\n64 bytes from 10.0.0.2: icmp_seq=1 ttl=64 time=1.8 ms\n", 1),
    ] {
        let expected = format!("line {line}: the file is not UTF-8 text; save it as UTF-8 (\"CSV UTF-8\" in Excel)");
        assert_eq!(refused(content), expected);
    }
}

#[test]
fn a_long_line_is_refused_before_decoding() {
    let mut content = [b"db2 : 1\n".to_vec(), vec![b'1'; MAX_LINE_BYTES as usize + 1]].concat();
    assert_eq!(check_content(&content).unwrap_err().to_string(), "2: the line is longer than the limit of 8 MiB");
    content[100] = b'\r';
    assert_eq!(check_content(&content), Ok(()));
}

#[test]
fn programs_that_measure_something_else() {
    for (line, program) in [
        ("     http_req_duration..............: avg=1.2ms min=1ms", "k6"),
        ("{\"summary\": {}, \"latencyPercentiles\": {\"p50\": 0.1}}", "oha"),
        ("Response time distribution:", "oha"),
        ("response-time,DNS+dialup,DNS,Request-write", "hey"),
        ("Response time histogram:", "hey"),
        ("Latencies     [min, mean, 50, 90, 95, 99, max]  1ms, 2ms", "vegeta"),
        ("  Thread Stats   Avg      Stdev     Max   +/- Stdev", "wrk"),
        ("This is ApacheBench, Version 2.3", "ab"),
        ("latency average = 1.234 ms", "pgbench"),
        ("  100000 requests completed in 1.23 seconds", "redis-benchmark"),
    ] {
        let reason = "times whole requests, including the server's processing; measure the network alone, as with";
        let message = format!("line 2: {program} {reason} `ping -c 300 HOST`");
        assert_eq!(refused(format!("$ {program}\n{line}\n")), message);
    }
    for (text, message) in [
        (
            "[ ID] Interval           Transfer     Bitrate",
            "iperf measures throughput, not latency; use `ping -c 300 HOST`",
        ),
        (
            "HOST: db1                         Loss%   Snt   Last   Avg  Best  Wrst StDev",
            "mtr text reports are not supported; save the output of `mtr --json HOST`",
        ),
        (
            "traceroute to db2 (10.0.2.7), 30 hops max, 60 byte packets",
            "traceroute shows the route to a host; use `ping -c 300 HOST` for its round trips",
        ),
        (
            "sockperf: Summary: Message Rate is 92 [msg/sec]",
            "sockperf measured throughput, not latency; run `sockperf ping-pong`",
        ),
        (
            "MIGRATED TCP STREAM TEST from 0.0.0.0 () port 0 AF_INET to 10.0.2.7 () port 0 AF_INET",
            "netperf measured throughput, not latency; run `netperf -t TCP_RR -H HOST -- -k \
             MIN_LATENCY,P50_LATENCY,P90_LATENCY,P99_LATENCY,MAX_LATENCY`",
        ),
        (
            "http_request_duration_seconds_bucket{le=\"0.1\"} 4",
            "`http_request_duration_seconds` is not a known round-trip metric; ask for \
             `probe_icmp_duration_seconds{phase=\"rtt\"}` over a range, or run the query \
             `{__name__=~\"smokeping_(.*_bucket|requests_total|send_errors_total)\"}`",
        ),
    ] {
        assert_eq!(refused(text), format!("line 1: {message}"));
    }
}

#[test]
fn implausible_times() {
    for (text, line, ms) in [
        ("host,rtt_ms\ndb2,1.84\ndb3,-8\n", 3, "-8"),
        ("host,rtt_s\ndb2,3601\n", 2, "3601000"),
        ("host,one_way_ms\ndb2,1800001\n", 2, "3600002"),
        ("64 bytes from 10.0.2.7: icmp_seq=1 ttl=63 time=-1.84 ms\n", 1, "-1.84"),
        ("db2 : 1.84 -1.79\n", 1, "-1.79"),
        ("{\"resp\": {\"host\": \"a\", \"rtt\": 1}}\n{\"resp\": {\"host\": \"a\", \"rtt\": -1.5}}\n", 2, "-1.5"),
        ("P50_LATENCY=184\nP99_LATENCY=-1\n", 2, "-0.001"),
        ("sockperf: Summary: Latency is 1 usec\nsockperf: ---> <MAX> observation = -5\n", 2, "-0.01"),
        ("application_name,flush_lag\na,-00:00:01\n", 2, "-1000"),
        ("application_name,flush_lag\na,02:00:00\n", 2, "7200000"),
        (
            "{\"status\":\"success\",\"data\":{\"result\":[\n\
             {\"metric\":{\"phase\":\"rtt\",\"instance\":\"a\"},\n\"values\":[[1,\"NaN\"]]}]}}",
            3,
            "NaN",
        ),
    ] {
        let message = format!("line {line}: a round trip must take from 0 ms to an hour, not {ms} ms");
        assert_eq!(refused(text), message, "{text}");
    }
}

#[test]
fn malformed_tables() {
    for (text, message) in [
        ("host,rtt\ndb2,1.84\n", "line 1: `rtt` must name its unit, as in `host,rtt_ms`"),
        ("delay_ms\n1.84\n", "line 1: one column must name the host, as in `host,rtt_ms`"),
        ("host,rtt_ms\n", "line 1: rows with a host and a round trip must follow the header"),
        ("host,rtt_ms\na,1\n#REF!,80\n", "line 3: `#REF!` is a spreadsheet error; correct the cell or remove the row"),
        ("host,rtt_ms\n,1.84\n", "line 2: the row must name a host"),
        ("host,rtt_ms\ndb2,1.84\ndb3\n", "line 3: the header has 2 columns, but this row has 1"),
        (
            "host,rtt_ms\ndb2,NaN\n",
            "line 2: the round trip must be a number of milliseconds such as 1.84, or empty for a lost probe, \
             not `NaN`",
        ),
        (
            "host,min_rtt_ms,max_rtt_ms\ndb2,1,2\n",
            "line 1: `min_rtt_ms` and `max_rtt_ms` may both be the round trip; keep one of these columns",
        ),
        (
            "host,latency_us (ms)\ndb2,1\n",
            "line 1: the header must name one unit, but `latency_us (ms)` names microseconds and milliseconds",
        ),
        ("flush_lag\n00:00:00.1\n", "line 2: one column must name the standby; select `application_name`, too"),
        ("application_name,flush_lag\n", "line 1: the view is empty: no standby is connected to this server"),
        (
            "application_name,flush_lag\na,@ 0.1 secs\n",
            "line 2: a lag must look like 00:00:00.00291, not `@ 0.1 secs`; \
             run `SET intervalstyle = postgres` before the query",
        ),
    ] {
        assert_eq!(refused(text), message);
    }
}

#[test]
fn truncated_or_edited_output() {
    let json = sample("mtr-json");
    let cut = "line 29: the JSON is truncated; save the program's whole output";
    assert_eq!(refused(&json[..700]), cut);
    let twice = "db2 : xmt/rcv/%loss = 2/2/0%, min/avg/max = 1/2/3\nP50_LATENCY=184\nP50_LATENCY=190\n";
    for (text, message) in [
        ("{\"a\": 1,}", "line 1: invalid JSON at column 9; save the program's output unchanged"),
        (
            "{\"resp\": {\"host\": \"a\", \"rtt\": \"x\"}}",
            "line 1: unexpected format for fping; save its output unchanged",
        ),
        ("db2 : 1.84\ndb3 : 1.8 x\n", "line 2: each round trip must be a number of milliseconds or `-`, not `x`"),
        (twice, "line 3: `db9` is measured twice, and summaries cannot be added up; keep one of them"),
        (
            "PING a (10.0.0.1) 4(32) bytes of data.\n\n--- a ping statistics ---\n\
             3 packets transmitted, 3 received, 0% packet loss\n",
            "line 1: ping printed no times; save its whole output, and leave out `-s`",
        ),
        (
            "sockperf: Summary: Latency is 92.100 usec\n",
            "line 1: sockperf printed only an average, which does not determine the median; save its whole output",
        ),
        (
            "MIGRATED TCP REQUEST/RESPONSE TEST from 0.0.0.0 () port 0 AF_INET to a () port 0 AF_INET\n",
            "line 1: netperf printed no quantiles; run `netperf -t TCP_RR -H HOST -- -k \
             MIN_LATENCY,P50_LATENCY,P90_LATENCY,P99_LATENCY,MAX_LATENCY`",
        ),
    ] {
        assert_eq!(refused(text), message);
    }
}

#[test]
fn unusable_prometheus_and_cloudping_responses() {
    const QUERY: &str = "ask for `probe_icmp_duration_seconds{phase=\"rtt\"}` over a range";
    let answer = |result: &str| format!("{{\"status\":\"success\",\"data\":{{\"result\":[{result}]}}}}");
    let buckets =
        |last: &str| format!("a_rtt_bucket{{host=\"a\",le=\"0.1\"}} 4\na_rtt_bucket{{host=\"a\",le=\"{last}\n");
    let more = "or run the query `{__name__=~\"smokeping_(.*_bucket|requests_total|send_errors_total)\"}`";
    for (text, message) in [
        (answer(""), format!("the query result is empty; {QUERY}")),
        (
            answer("{\"metric\":{\"__name__\":\"probe_duration_seconds\",\"instance\":\"a\"},\"value\":[1,\"0.1\"]}"),
            format!("`probe_duration_seconds` includes the DNS lookup; {QUERY}, {more}"),
        ),
        (
            answer("{\"metric\":{\"instance\":\"a\"},\"value\":[1,\"0.1\"]}"),
            format!("the query result does not name its metric; {QUERY}, {more}"),
        ),
        (
            answer("{\"metric\":{\"phase\":\"rtt\"},\"value\":[1,\"0.1\"]}"),
            "a series must name its host in one of the labels To, target, host, instance, ip".to_owned(),
        ),
        (
            "{\"status\":\"error\",\"error\":\"1:3: parse error\"}".to_owned(),
            "Prometheus rejected the query: 1:3: parse error".to_owned(),
        ),
        (
            buckets("0.2\"} 5"),
            "the histogram of `a` has no bucket with le=\"+Inf\"; save all of its buckets".to_owned(),
        ),
        (
            buckets("+Inf\"} 3"),
            "the histogram of `a` must have counts that grow with `le`; save all of its buckets at one time".to_owned(),
        ),
        (
            "{\"metadata\":{\"percentile\":\"latency\",\"unit\":\"milliseconds\"},\"data\":{\"a\":{\"b\":1}}}"
                .to_owned(),
            "the table contains averages, not percentiles; ask for `percentile=p_50` and `percentile=p_99`".to_owned(),
        ),
    ] {
        assert_eq!(refused(text), format!("line 1: {message}"));
    }
}
