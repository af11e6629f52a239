use labctl_core::config::Survive;
use labctl_core::model::named_stream;
use labctl_core::model::store::StoreModel;
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::*;
use crate::round_trips::tests::{SAMPLES, sample};
use crate::{Advice, AdviceError, FollowerRow, advise};

fn read(content: impl Into<Vec<u8>>) -> Result<Advice, AdviceError> {
    let mut question = from_probe_files(&[ProbeFile { name: "in".to_owned(), content: content.into() }], &[], None)?;
    question.store = StoreModel::named("postgres");
    (question.limits.survive, question.limits.writes_may_pause) = (Some(Survive::Nodes(1)), true);
    advise(&question)
}

/// Formats each follower as `label samples/lost median`.
fn followers(advice: &Advice) -> String {
    let describe = |row: &FollowerRow| {
        format!("{} {}/{} {}", row.label, row.samples.unwrap(), row.lost.unwrap(), row.median.lower_ms)
    };
    advice.followers.iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn ping(name: &str, address: &str) -> String {
    format!("PING {name} ({address}) 56(84) bytes of data.\n64 bytes from {address}: icmp_seq=1 ttl=60 time=2 ms\n")
}

#[test]
fn hosts_that_are_not_distinct_followers_are_dropped_with_a_note() {
    for (text, expected, dropped) in [
        ("application_name,replay_lsn,flush_lag\na,0/1,0:0:0.002\nvault,,0:0:0.001", "a 1/0 2", "vault"),
        ("application_name,state,flush_lag\na,streaming,0:0:0.002\nnightly,backup,", "a 1/0 2", "nightly"),
        ("application_name,slot_type,flush_lag\na,,0:0:0.002\ncdc,logical,0:0:0.001", "a 1/0 2", "cdc"),
        ("host,rtt_ms\ndb2,2\nDB2,2", "db2 2/0 2", "DB2"),
        ("host,rtt_ms\na,2\nGrand Total,2", "a 1/0 2", "Grand Total"),
        ("source_host,target_host,rtt_ms\ndb1,db1,1\ndb1,a,2\ndb1,b,80", "a 1/0 2, b 1/0 80", "db1"),
        ("a : 2\n127.0.0.3 : 9\nlocalhost : 0.1", "a 1/0 2, 127.0.0.3 1/0 9", "localhost"),
        (&(ping("a", "192.0.2.2") + &ping("alias", "192.0.2.2")), "a 1/0 2", "alias"),
    ] {
        let advice = read(text).unwrap();
        assert_eq!(followers(&advice), expected, "{text}");
        assert!(advice.notes.iter().any(|note| note.contains(dropped)), "{:?}", advice.notes);
    }
}

#[test]
fn a_standby_whose_replay_has_stopped_gets_a_note() {
    for (replayed, has_note) in [("0/1", true), ("0/2", false)] {
        let header = "application_name,flush_lsn,replay_lsn,flush_lag";
        let advice = read(format!("{header}\na,0/1,0/1,0:0:0.002\na,0/3,{replayed},0:0:0.003")).unwrap();
        assert_eq!(advice.notes.concat().contains("a replayed no WAL"), has_note, "{:?}", advice.notes);
    }
}

#[test]
fn failed_probes_count_as_lost() {
    let start = ping("a", "192.0.2.2");
    for text in [
        "Destination,Latency_ms,Status\na,2,Success\na,0,TimedOut\na,0,TimedOut",
        "host,url,average_response_ms,result_code\ndb1,a,2,0\ndb1,a,0,1\ndb1,a,0,2",
        &format!("{start}\n--- a ping statistics ---\n3 packets transmitted, 1 packets received, 66.7% packet loss"),
        &start.replace("icmp_seq=1", "icmp_req=3"),
        "Destination: a\nPing Source Address Latency BufferSize Status\n1 db1 192.0.2.2 2 32 Success\n\
         2 db1 * 0 32 TimedOut\n3 db1 * * * TimedOut",
        &("Source Destination IPV4Address IPV6Address Bytes Time(ms)\nDB1 a 192.0.2.2 32 2\n".to_owned()
            + &"Test-Connection : Testing connection to computer 'a' failed: Error\n".repeat(2)),
    ] {
        assert_eq!(followers(&read(text).unwrap()), "a 3/2 inf", "{text}");
    }
}

#[test]
fn only_distinct_application_names_reach_the_setting() {
    for text in [
        "a : 1\nb : 2",
        "application_name,client_addr,flush_lag\n15/main,192.0.2.2,0:0:0.002\n15/main,192.0.2.3,0:0:0.08",
        "pid,application_name,flush_lag\n1,walreceiver,0:0:0.002\n2,walreceiver,0:0:0.08",
        "pid,application_name,state,flush_lag\n1,a,streaming,0:0:0.002\n2,b,streaming,0:0:0.08\n3,B,backup,",
    ] {
        let advice = read(text).unwrap();
        assert_eq!((advice.followers.len(), advice.quorum, advice.setting()), (2, Some(1), None), "{text}");
    }
    let expanded = "-[ RECORD 1 ]-\napplication_name | a\nflush_lag | 0:0:0.002\n-[ RECORD 2 ]-\napplication_name | b\nflush_lag | 0:0:0.012";
    assert_eq!(read(expanded).unwrap().setting(), Some("synchronous_standby_names = 'ANY 1 (a, b)'"));
}

#[test]
fn a_reconnect_is_not_a_new_standby() {
    let header = "pid,application_name,flush_lag";
    let rows: Vec<_> = (10..31).map(|ms| format!("{header}\n{},a,0:0:0.0{ms}\n9,b,0:0:0.1{ms}\n", ms / 20)).collect();
    let advice = read(rows.concat()).unwrap();
    assert_eq!(followers(&advice), "a 21/0 20, b 21/0 120");
}

#[test]
fn ambiguous_input_is_refused_with_the_cause() {
    for (text, cause) in [
        ("host\trtt_us\na\t81,250\na\t950", "in:2: `81,250` is ambiguous"),
        ("host;rtt_us\na;81.250\na;1.840", "in:2: `81.250` is ambiguous"),
        ("host\trtt_ms\na\t950\na\t1.250", "in:3: `1.250` is ambiguous"),
        ("host,rtt_ms\na,1,84", "this row has 3"),
        ("from,to,rtt_ms\na,c,1\nb,c,9", "differ in `from`"),
        ("host,rtt_ms,status\na,1,0", "success or failure"),
        ("db2 : 1\ndb2.example.com : 1", "may be the same machine"),
        ("db4: Name or service not known\ndb2 : 1", "db4 could not be resolved"),
        ("db2 : 1 1\ndb3 : - -", "a probe timeout above its round trip"),
        ("ping: socket: Operation not permitted", "ping did not start"),
        ("host,rtt_ms\nit's,", r"--exclude 'it'\''s'"),
        ("host,rtt_ms\na,postgres://me:hunter2@db1", "`postgres://***@db1`"),
        ("application_name,flush_lag\nwalreceiver,\nwalreceiver,0:0:0.02", "select `pid`"),
        ("application_name,flush_lag\na,8192", "not a number of bytes"),
        (&(ping("a", "192.0.2.2") + "64 bytes from 192.0.2.3: icmp_seq=1 ttl=60 time=2 ms (DUP!)"), "broadcast"),
    ] {
        let message = read(text).unwrap_err().to_string();
        assert!(message.contains(cause), "{text}: {message}");
    }
}

#[test]
fn a_point_marks_decimals_if_thousands_are_implausible() {
    for (text, expected) in [
        ("host,rtt_us\na,1.250", "a 1/0 0.00125"),
        ("host;rtt_ms\na;1.250", "a 1/0 1.25"),
        ("host;rtt_ms\na;1.250\na;2\na;0.5", "a 3/0 1.25"),
    ] {
        assert_eq!(followers(&read(text).unwrap()), expected, "{text}");
    }
}

#[test]
fn a_missing_row_does_not_shift_later_rounds() {
    let probes = || (0..320).flat_map(|round| [("a", round), ("b", round)]).filter(|probe| *probe != ("a", 3));
    let ms = |round| if round % 20 == 10 { 200 } else { 2 };
    let interleaved: Vec<_> = probes().map(|(host, round)| format!("{host},{}\n", ms(round))).collect();
    let mut numbered: Vec<_> = probes().map(|(host, round)| format!("{host},{},{round}\n", ms(round))).collect();
    numbered.sort();
    for text in [format!("host,rtt_ms\n{}", interleaved.concat()), format!("host,rtt_ms,round\n{}", numbered.concat())]
    {
        assert_eq!(read(text).unwrap().rows[0].latency.p99.ms, Some(200.0));
    }
}

#[test]
fn random_rounds_give_the_same_advice_in_every_format() {
    let mut rng = named_stream(1, "test: formats");
    for _ in 0..20 {
        let (mut fping, mut table, mut pings) = (String::new(), "host;round;rtt_ms\n".to_owned(), String::new());
        for host in 1..=rng.random_range(1..5) {
            let host = format!("192.0.2.{host}");
            fping += &format!("\n{host} :");
            for round in 1..=9 {
                let is_lost = (2..9).contains(&round) && rng.random_bool(0.3);
                let ms = if is_lost { "-".to_owned() } else { format!("{:.2}", rng.random_range(1.0..99.0)) };
                fping += &format!(" {ms}");
                table += &format!("{host};{round};{}\n", ms.replace('.', ","));
                pings
                    .extend((!is_lost).then(|| format!("64 bytes from {host}: icmp_seq={round} ttl=9 time={ms} ms\n")));
            }
        }
        let Advice { rows, followers, .. } = read(table).unwrap();
        // A probe that fping lacks may only have been late, so its lower bounds can be lower.
        for (row, exact) in read(fping).unwrap().rows.iter().zip(&rows) {
            let [median, exact] = [row, exact].map(|row| &row.latency.median);
            assert!(median.lower_ms <= exact.lower_ms && median.upper_ms == exact.upper_ms, "{median:?} {exact:?}");
        }
        // Separate runs of ping give bounds, which are exact for a single follower.
        assert_eq!(read(pings).unwrap().followers, followers);
    }
}

/// Set `ADVISE_MUTATIONS` for a longer run.
#[test]
fn a_damaged_file_gives_ordered_bounds_or_a_short_error() {
    let long = "9".repeat(1000);
    let insertions = ["", "\n", "\"", ",", "=", " ", "-", "0", "NaN", "inf", "4294967295", "é", "\x1b[", "(", &long];
    let mut rng = named_stream(1, "test: damaged files");
    for _ in 0..std::env::var("ADVISE_MUTATIONS").map_or(500, |count| count.parse().unwrap()) {
        let mut content = sample(SAMPLES.choose(&mut rng).unwrap().0);
        for _ in 0..rng.random_range(1..4) {
            let start = rng.random_range(0..=content.len());
            let end = content.len().min(start + [0, 1, 4, 60, 5000].choose(&mut rng).unwrap());
            content.splice(start..end, insertions.choose(&mut rng).unwrap().bytes());
        }
        let is_valid = match read(content.clone()) {
            Ok(advice) => {
                advice.rows.iter().all(|row| (0.0..=row.latency.median.upper_ms).contains(&row.latency.median.lower_ms))
            }
            Err(error) => error.to_string().len() < 800,
        };
        assert!(is_valid, "{}", String::from_utf8_lossy(&content));
    }
}

#[test]
fn other_queries_in_pasted_psql_output_are_ignored() {
    let views = [
        "-[ RECORD 1 ]-\napplication_name | a\nflush_lag | 0:0:0.002\n\n",
        " application_name | flush_lag\n---+---\n a | 0:0:0.002\n(1 row)\n\n",
        "application_name,flush_lag\na,0:0:0.002\n",
    ];
    let others = [
        "-[ RECORD 1 ]-\napplication_name | psql\nstate | active\n\n",
        " slot_name | active\n---+---\n feed | t\n(1 row)\n\n",
        " lsn\n---\n 0/5000060\n(1 row)\n\n",
    ];
    for view in views {
        let expected = read(view).unwrap().to_text();
        for other in others {
            let text = [other, view, other].map(|result| format!("app=# select a, b from c;\n{result}")).concat();
            assert_eq!(read(text.clone()).unwrap().to_text(), expected, "{text}");
        }
    }
}
