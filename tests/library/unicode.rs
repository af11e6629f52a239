//! No text makes a public parser panic. The private parsers have the same test in their modules.

use std::fs;
use std::path::Path;
use std::str::FromStr;

use labctl::commands::definition;
use labctl_advice::round_trips;
use labctl_clusters::Service;
use labctl_core::config::{self, Elapsed, ExperimentName, Guarantee, Survive};
use labctl_core::input::{dotenv, excerpt, masked_listing, read_history, text_of, without_passwords};
use labctl_core::model::store::Store;
use labctl_core::model::{Distribution, NodeId, RunAs, Shard, StopSignal, parse_time};
use labctl_grading::{OutputFile, Roster};
use labctl_history::{check, jepsen};
use labctl_network::proxy::Order;
use labctl_run::systems::KINDS;
use labctl_test_support::unicode::for_each_variant;
use labnode::config::{BaseUrl, NodeConfig};

const MAPPING: &str = "default = 'a'\nexperiment.a.system = 'b'\n[system.b]\nkind = 'http'\npreset = 'lab'\n";

/// The messages that a user would see. `delays` is the content of every file that the configuration names.
fn problems(text: &str, delays: &str) -> String {
    let problems = config::parse(text, &|_| Ok(delays.as_bytes().to_vec()), &KINDS).err().unwrap_or_default();
    problems.iter().map(|problem| format!("{problem}\n")).collect()
}

fn with_filter(filter: &str) -> String {
    problems(
        &format!(
            "{MAPPING}start.command = ['a']\nwrite = {{ request = 'PUT /{{key}}/{{value}}', ok = '''{filter}''' }}"
        ),
        "",
    )
}

#[test]
fn a_foreign_character_in_a_filter_has_a_position() {
    assert_eq!(with_filter(".status == \"“é”\""), "");
    for (filter, character, column) in [(".status == “success”", '“', 62), (".réussi", 'é', 53), (".a – 1", '–', 54)]
    {
        let problem = with_filter(filter);
        assert!(
            problem.contains(&format!("found `{character}`")) && problem.contains(&format!("7:{column}")),
            "{problem}"
        );
    }
}

#[test]
fn filters() {
    // A filter is compiled on another thread, whose panic becomes this message.
    for_each_variant(&[r#"$x.a[1:] | @sh "\(.b)\u00e9" # c"#], |filter| {
        assert!(!with_filter(filter).contains("cannot be compiled"))
    });
}

#[test]
fn configurations() {
    let samples = [
        "default = 'a'\n# Text\n[experiment.a]\nexpect = { survive = 'zone', p99_ms = 5 }\nnetwork.zones.z = ['leader', 'f1']\n",
        "default = 'a'\n[experiment.a]\nfaults = [{ at = '1.5s', pause = 'f1', for_ms = 5 }, { at = 3, kill = ['f2'] }]",
    ];
    for_each_variant(&samples, |text| (problems(text, ""), config::sections(text).len()));
    let settings = "start.command = ['a', '{port}{{', '--token', 'b']\nenvironment.A = 'http://u:{env:P}@h/{name}'\n\
        write = { request = 'PUT /kv/{key}?token=c', headers.Authorization = 'Bearer d', text = '{value}' }";
    for_each_variant(&[settings], |text| problems(&format!("{MAPPING}{text}"), ""));
    let empirical = "default = 'a'\nexperiment.a.network.delay = { kind = 'empirical', file = 'a' }";
    for_each_variant(&["# a\n1.5\n2 ms\n", "host;delay (µs)\na;1,5\nb;\"2.000,5\"\n"], |delays| {
        problems(empirical, delays)
    });
}

fn value<T: FromStr>(samples: &[&str]) {
    assert!(samples.iter().all(|sample| sample.parse::<T>().is_ok()), "{samples:?}");
    for_each_variant(samples, T::from_str);
}

#[test]
fn single_values() {
    value::<Distribution>(&["uniform(0,1.5)", "2+mixture(9*constant(1),1*lognormal(5,0.5))", "empirical(1,2,3)"]);
    value::<Elapsed>(&["1.5s"]);
    value::<ExperimentName>(&["a-b"]);
    value::<Guarantee>(&["linearizable"]);
    value::<NodeId>(&["f12"]);
    value::<Order>(&["slow 5"]);
    value::<OutputFile>(&["csv={node}.csv"]);
    value::<RunAs>(&["1:2"]);
    value::<Shard>(&["1/8"]);
    value::<StopSignal>(&["SIGINT"]);
    value::<Store>(&["postgres"]);
    value::<Survive>(&["zone", "1"]);
    for_each_variant(&["1.5 ms", "2min"], parse_time);
    for_each_variant(&["a://u:p@h/?token='Bearer b' --password c"], |text| (without_passwords(text), excerpt(text)));
}

#[test]
fn command_lines() {
    let samples =
        ["run 1,2 -e a,b --jobs auto --max-delay-ms 1.5s", "advise --regions eu-west-1:2 --p99 5ms --survive 1"];
    for_each_variant(&samples, |line| {
        definition().try_get_matches_from(["labctl"].into_iter().chain(line.split(' '))).is_ok()
    });
}

#[test]
fn round_trips() {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/advice/tests/corpus/round_trips");
    for file in fs::read_dir(corpus).unwrap() {
        let sample = text_of(&file.unwrap().path());
        for_each_variant(&[&sample], |text| round_trips::read(text.as_bytes(), "a").map_err(|problem| problem.message));
    }
}

#[test]
fn histories() {
    let events = [
        r#"[#a.Op{:type :invoke, :process 0, :f :cas, :value [-1N #{"\u00e9" \] 1.5}]} #_a {:type :ok, :process 0, :f :cas} ; b
            ]"#,
        r#"{"type":"invoke","process":0,"f":"txn","value":[["r",1,null]]} {"type":"ok","process":0,"f":"txn","value":[["r",1,"a"]]}"#,
        "INFO [2020-01-01 00:00:00,1] jepsen.util - 0\t:invoke\t:read\tnil\nINFO [2020-01-01 00:00:01,1] jepsen.util - 0\t:ok\t:read\t12",
    ];
    for_each_variant(&events, |text| jepsen::parse(text, usize::MAX).map(|history| check(&history.unwrap())));
    let mut history = jepsen::parse(events[2], usize::MAX).unwrap().unwrap();
    for_each_variant(&[r#"#a {"b\n" (-1 \c)}"#], |text| history.set_initial(text));
    let table = "session,op,key,value,start_us,end_us,outcome\n1,write,k,7,0,1,ok\n2,read,\"k\",7.0,2,3,ok\n";
    for_each_file(table, |path| read_history(path, usize::MAX).map(|history| check(&history)));
}

fn for_each_file<T>(sample: &str, read: impl Fn(&Path) -> T) {
    let file = tempfile::NamedTempFile::new().unwrap();
    for_each_variant(&[sample], |text| {
        fs::write(file.path(), text).unwrap();
        read(file.path())
    });
}

#[test]
fn projects_and_classes() {
    let compose =
        "services:\n  a: &b {image: c, environment: [D=e], ports: ['1:2/tcp'], command: f --port 3}\n  g: {<<: *b}";
    for_each_variant(&[compose], Service::parse_all);
    for_each_variant(&["# a\nexport A=\"b\\\"\" # c\nD='e'\nF=${A:-g}"], dotenv);
    for_each_file("student;repository\n\"a, b\";https://u:p@example.com/c/tree/main/d\n", Roster::read);
}

#[test]
fn values_to_mask() {
    let listing = "services:\n  a:\n    environment:\n    - \"A=${B:-c}\"\n      'D': http://e:f@g:1/h\n    build:\n      args: {I: \"j, k\", L=1ms}";
    for_each_variant(&[listing], masked_listing);
    for_each_variant(&["a|-c|B='c' d.py --e=f;|--g|h:i@j"], |line| {
        let mut secrets = config::Secrets::new();
        secrets.add_command(&Vec::from_iter(line.split('|')), &[]);
        secrets.redact(line)
    });
}

#[test]
fn addresses_and_variables() {
    for_each_variant(&["http://127.0.0.1:1/a/"], BaseUrl::parse);
    let variables =
        "ROLE=leader FOLLOWERS=http://a:1,b:2 WRITE_QUORUM=1 MAX_DELAY_MS=1.5 REPLICATION_TIMEOUT_S=2 DELAY_SEED=3";
    for_each_variant(&[variables], |text| {
        NodeConfig::from_vars(|name| {
            text.split(' ').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).map(str::to_owned)
        })
    });
}
