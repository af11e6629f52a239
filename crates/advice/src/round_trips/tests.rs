use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use super::{Host, Reading, read};

pub(crate) fn sample(file: &str) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/corpus/round_trips").join(file)).unwrap()
}

/// Formats one line per host: the counts of successful and lost probes, then each time or quantile.
fn describe(found: &Reading) -> String {
    let mut text = found.form.to_owned();
    for Host { measured: host, probes, .. } in &found.hosts {
        let counts = if host.has_counts { format!("{}/{}", host.answered, host.lost) } else { "?".to_owned() };
        let disk = if host.has_disk { " with disk" } else { "" };
        let times = match &host.quantiles {
            None => Vec::from_iter(
                probes.iter().filter(|probe| !probe.is_repeat).filter_map(|probe| Some(probe.ms?.to_string())),
            ),
            Some(times) => times.iter().map(|(share, ms)| format!("{share}:{ms}")).collect(),
        };
        write!(text, "\n{} {counts}{disk} {}", host.name, times.join(" ")).unwrap();
    }
    text
}

fn read_text(text: &str) -> String {
    describe(&read(text.as_bytes(), "some/db9.txt").unwrap())
}

/// The sample files and their expected contents.
pub(crate) const SAMPLES: [(&str, &str); 24] = [
    ("ping-linux", "ping\ndb2 5/1 1.84 0.917 214 12.3 1.79\ndb3 2/2 8.1 8.02"),
    (
        "ping-linux-languages",
        "ping\ndb2 2/1 1.84 1.79\ndb3 2/0 8.1 120\ndb4 2/0 31.2 30.9\ndb5 1/1 44.1\n\
         db6 2/0 120 16.2\ndb7 298/2 0:17.1 1:19.3",
    ),
    ("ping-busybox", "ping\ndb2 2/1 0.084 0.121"),
    ("ping-macos", "ping\ndb2 2/3 1.84 1.792"),
    ("ping-windows", "ping\ndb2 4/2 12 1 11 14\nfe80::3 2/0 1 2"),
    ("ping-windows-languages", "ping\ndb2 1/1 12\ndb3 1/1 13\n10.0.4.9 2/0 1 14\ndb5 1/1 15\ndb6 1/1 16\ndb7 1/1 17"),
    ("ping-quiet", "ping\ndb2 298/2 0:1.79 1:2.31\ndb3 0/300 "),
    ("fping", "fping\ndb2 4/1 1.84 1.79 2.31 1.9\ndb3 5/0 8.1 8.02 8.33 8.05 9.41\n10.0.4.9 0/5 "),
    ("fping-each", "fping\ndb2 1/1 1.84\ndb3 2/0 8.1 8.02\ndb4 0/2 "),
    ("fping-json", "fping\ndb2 1/1 1.84\ndb3 2/0 8.1 8.02"),
    ("mtr-json", "mtr\ndb2 99/1 0:1.7 1:4.2\ndb3 0/100 "),
    ("mtr-csv", "mtr\ndb2 99/1 0:1.7 1:4.2\ndb3 0/100 "),
    ("prometheus-query", "Prometheus query\n10.0.2.7 2/1 1.84 1.79\n10.0.3.4 1/0 8.1"),
    ("prometheus-histogram", "Prometheus histogram\ndb2 300/2 0:0.8 0.15:1.6 0.99:3.2 0.99:6.4\ndb3 0/300 "),
    ("prometheus-buckets", "Prometheus histogram\n8211f1d0f64f3269 40/0 0.75:1.6 1:3.2"),
    ("postgres-csv", "pg_stat_replication\ns1 1/0 with disk 2.91\ns2 1/0 with disk 10.02\ns3 0/0 with disk "),
    ("postgres-psql", "pg_stat_replication\n10.0.2.7 1/0 with disk 2.91\n10.0.3.4 1/0 with disk 10.02"),
    (
        "cloudping",
        "cloudping\neu-west-1 -> eu-central-1 ? 0.5:25.1 0.99:31\neu-west-1 -> us-east-1 ? 0.5:68 0.99:75.5\n\
         us-east-1 -> eu-central-1 ? 0.5:92.4\nus-east-1 -> eu-west-1 ? 0.5:68.2",
    ),
    (
        "sockperf",
        "sockperf\n10.0.2.7 469/3 0:0.150356 0.5:0.179734 0.99:0.3628 0.999:0.821076 1:1.88758\n\
         10.0.3.4 453/0 0:0.0635 0.99:0.4105 1:3.1035",
    ),
    ("netperf", "netperf\ndb2 ? 0:0.15 0.5:0.184 0.9:0.201 0.99:0.363 1:6.655\ndb3 ? 0.5:0.683 0.99:0.841"),
    ("table", "table\ndb2 1/1 1.84\ndb3 2/0 8.1 8.02"),
    ("table-one-way", "table\ndb2 1/0 1.84\ndb3 1/0 8.1"),
    ("ping-windows-cp850", "ping\ndb2 1/1 12"),
    ("ping-windows-cp866", "ping\ndb2 1/1 15"),
];

#[test]
fn each_sample_is_read_correctly() {
    for (file, expected) in SAMPLES {
        assert_eq!(describe(&read(&sample(file), file).unwrap()), expected, "{file}");
    }
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/corpus/round_trips")).unwrap();
    assert_eq!(files.count(), SAMPLES.len());
}

#[test]
fn a_file_is_read_however_it_was_saved() {
    for (file, expected) in SAMPLES {
        let Ok(text) = String::from_utf8(sample(file)) else { continue };
        let windows = text.replace('\n', "\r\n");
        let utf_16 = |order: fn(u16) -> [u8; 2]| format!("\u{feff}{windows}").encode_utf16().flat_map(order).collect();
        let variants: [Vec<u8>; 6] = [
            windows.clone().into(),
            format!("\u{feff}{windows}").into(),
            utf_16(u16::to_le_bytes),
            utf_16(u16::to_be_bytes),
            format!("\n{text}\n\n\n").into(),
            text.trim_end().into(),
        ];
        for (index, content) in variants.iter().enumerate() {
            assert_eq!(describe(&read(content, file).unwrap()), expected, "{file}, variant {index}");
        }
    }
}

#[test]
fn outputs_of_ping_may_be_mixed_cut_and_joined() {
    let answer = |address: &str, sequence: u32, ms: f64| {
        format!("64 bytes from {address}: icmp_seq={sequence} ttl=63 time={ms} ms\n")
    };
    // Two pings write to one file.
    let mixed = [("a", 1), ("b", 1), ("b", 2), ("a", 3), ("b", 4)].map(|(name, sequence)| {
        answer(if name == "a" { "10.0.0.1" } else { "10.0.0.2" }, sequence, f64::from(sequence))
    });
    assert_eq!(read_text(&mixed.concat()), "ping\n10.0.0.1 2/1 1 3\n10.0.0.2 3/1 1 2 4");
    let headers = "PING a (10.0.0.1) 56(84) bytes of data.\nPING b (10.0.0.2) 56(84) bytes of data.\n";
    assert_eq!(read_text(&format!("{headers}{}", mixed.concat())), "ping\na 2/1 1 3\nb 3/1 1 2 4");
    // Sequence numbers wrap around after 65,535. Any other restart is a new run.
    let long = [65534, 65535, 0, 2].map(|sequence| answer("10.0.0.1", sequence, 1.0)).concat();
    assert_eq!(read_text(&long), "ping\n10.0.0.1 4/1 1 1 1 1");
    let again = [1, 2, 1, 3].map(|sequence| answer("10.0.0.1", sequence, 1.0)).concat();
    assert_eq!(read_text(&again), "ping\n10.0.0.1 4/1 1 1 1 1");
    // A host that answers from another address, and a time before each line.
    let other = format!("PING a (10.0.0.1): 56 data bytes\n[1766160000.5] {}", answer("10.9.9.9", 0, 2.5));
    assert_eq!(read_text(&other), "ping\na 1/0 2.5");
    assert_eq!(read_text("Reply from 10.0.2.7: bytes=32 time=12ms TTL=63\n"), "ping\n10.0.2.7 1/0 12");
    assert_eq!(read_text("64 bytes from db2: icmp_seq=1 ttl=63 time=345 us\n"), "ping\ndb9 1/0 0.345");
}

#[test]
fn a_time_stamp_before_each_line_changes_nothing() {
    let outage = "PING a (10.0.0.1) 56(84) bytes of data.\n64 bytes from 10.0.0.1: icmp_seq=1 ttl=63 time=2 ms\n\n\
                  --- a ping statistics ---\n2000 packets transmitted, 1 received, 99.95% packet loss\n";
    let samples = SAMPLES.iter().filter(|(file, _)| file.starts_with("ping"));
    let texts = samples.filter_map(|(file, _)| String::from_utf8(sample(file)).ok());
    for text in texts.chain([outage.to_owned()]) {
        for stamp in [
            "Tue Jan  5 10:00:00 UTC 2027: ",
            "Tue Jan  5 10:00:00 2027 ",
            "Tue 05 Jan 2027 10:00:00 AM +03: ",
            "Di 5. Jan 10:00:00 CET 2027 | ",
            "Jan 05 10:00:00 ",
            "1/5/2027 9:00:00 AM - ",
            "5/1/2027 9:00:00 p. m. - ",
            "05.01.2027 10:00:00,12 ",
            "2027-01-05T10:00:00+01:00 ",
            "[2027-01-05 10:00:00.123] ",
            "[1799156242.102275] ",
            "1799156242: ",
        ] {
            let stamped: String = text.lines().map(|line| format!("{stamp}{line}\n")).collect();
            assert_eq!(read_text(&stamped), read_text(&text), "{stamp}");
        }
    }
    assert_eq!(read_text(outage), "ping\na 1/1999 2");
    assert_eq!(read_text("64 bytes from 2001:db8::1:22: icmp_seq=1 ttl=63 time=2 ms\n"), "ping\n2001:db8::1:22 1/0 2");
}

#[test]
fn the_shell_and_its_transcript_are_not_lost_probes() {
    let run =
        "Pinging 10.0.0.1 with 32 bytes of data:\nReply from 10.0.0.1: bytes=32 time=2ms TTL=64\nRequest timed out.\n";
    for footer in
        ["", "****\nEnd time: 20270105\n****", "PS C:\\> exit\nbye", ">> stopped", "Control-C\n^C", "C:\\>exit"]
    {
        assert_eq!(read_text(&format!("{run}{footer}")), "ping\n10.0.0.1 1/1 2", "{footer}");
    }
}

#[test]
fn fping_counts_each_probe_once() {
    let summary = |sent| format!("a : xmt/rcv/%loss = {sent}/{sent}/0%, min/avg/max = 4/5/6\n");
    let intervals = |counts: [u32; 3]| counts.map(|sent| format!("[10:00:01]\n{}", summary(sent))).concat();
    for (text, samples) in [
        (intervals([50, 50, 43]) + &summary(150), 150),
        (intervals([50, 100, 143]) + &summary(150), 150),
        (intervals([50, 50, 50]), 150),
        (intervals([50, 100, 150]), 150),
        ((intervals([50, 50, 43]) + &summary(150)).repeat(2), 300),
        (summary(150).repeat(2), 300),
    ] {
        assert_eq!(read_text(&text), format!("fping\na {samples}/0 0:4 1:6"), "{text}");
    }
}

#[test]
fn a_table_may_have_any_columns() {
    for text in [
        "host,rtt_ms\ndb2,1.84\n",
        "\"rtt (s)\"\t\"target\"\n0.00184\tdb2\n",
        "start_time;Host Name;Latency [µs];loss\n09:00;db2;1840,0;0\n",
        "$ cut -d, -f1,3 latency_ms.csv\n# node,oneWayMs\ndb2,0.92\n\n$ exit\n",
        "| host | rtt_ms |\n|------|--------|\n| db2  | 1,84   |\n",
        "ms,ip\n1.84,db2\n",
    ] {
        assert_eq!(read_text(text), "table\ndb2 1/0 1.84", "{text}");
    }
    let notes = |text: &str| read(text.as_bytes(), "").unwrap().notes;
    assert_eq!(
        notes("host,rtt_us\na,1\n"),
        ["`host` is read as the follower, and `rtt_us` as the round trip in microseconds"]
    );
    assert_eq!(
        notes("host,owd_ms\na,1\n"),
        ["`host` is read as the follower, and `owd_ms` as half the round trip in milliseconds"]
    );
}

#[test]
fn write_lag_excludes_the_disk_flush() {
    assert_eq!(read_text("application_name,write_lag\ns1,00:00:00.5\n"), "pg_stat_replication\ns1 1/0 500");
}
