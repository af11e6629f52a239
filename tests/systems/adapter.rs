//! Correct and faulty adapters in Python. Each error must be one line that quotes the adapter's output, and no process
//! may be left running.

use std::fs;
use std::thread;

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};

/// Two followers without delay. Each key is written once, so reordering cannot cause divergence.
pub(crate) const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [1]
followers = 2
[experiment.mine.network]
delay = { kind = "constant", ms = 0 }
global_request_timeout_s = 60
[experiment.mine.reads]
probe = "off"
[experiment.mine.workload]
writes = 40
concurrency = 4
keys = 40
[system.mine]
kind = "adapter"
session = ["python3", "adapter.py"]
settle_quiet_s = 0.1
"#;

/// An adapter that stores one file per key and replicates synchronously. Tests substitute code for `START` (startup),
/// `WRITE` (each write) and `END` (after standard input closes).
const ADAPTER: &str = r#"
import json, os, pathlib, signal, subprocess, sys, threading, time
def say(**fields):
    print(json.dumps(fields), flush=True)
def store(node):
    folder = pathlib.Path("store") / node
    folder.mkdir(parents=True, exist_ok=True)
    return folder
def put(request):
    for node in nodes:
        temporary = store(node) / f".{os.getpid()}-{threading.get_ident()}"
        temporary.write_text(request["value"])
        temporary.rename(store(node) / request["key"])
def write(request):
    put(request)
    say(id=request["id"], outcome="ok")
nodes = []
START
for line in sys.stdin:
    request = json.loads(line)
    op = request["op"]
    if op == "hello":
        nodes = request["nodes"]
        say(id=request["id"], protocol=1, version="files 1")
    elif op == "write":
        WRITE
    elif op == "dump":
        files = [file for file in store(request["node"]).iterdir() if not file.name.startswith(".")]
        say(id=request["id"], entries=[{"key": file.name, "value": file.read_text()} for file in files])
    else:
        say(id=request["id"])
END
"#;

pub(crate) fn lab_with_adapter(start: &str, write: &str, end: &str) -> Lab {
    let lab = Lab::new(CONFIG);
    let adapter = ADAPTER.replace("START", start).replace("WRITE", write).replace("END", end);
    fs::write(lab.path("adapter.py"), adapter).unwrap();
    lab
}

/// Runs the experiment, expects a one-line error, and returns that line without its prefix.
fn run_error(lab: &Lab) -> String {
    let ended = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let lines: Vec<&str> = ended.stderr.lines().filter(|line| !line.contains(", backend ")).collect();
    assert_eq!(lines.len(), 1, "{}", ended.stderr);
    let line = lines[0];
    assert!(!lab.path("data/W1").exists());
    line.strip_prefix("labctl: experiment mine: W = 1: leader: ").unwrap_or(line).to_owned()
}

pub(crate) const CORRECT_WRITE: &str = "write(request)";

#[test]
#[ignore = "needs python"]
fn correct_adapter_is_measured_and_reported() {
    require::python();
    let lab = lab_with_adapter("print('hello from', os.getpid(), file=sys.stderr)", CORRECT_WRITE, "");
    let result = lab.run_cleanly(&["run", "all"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome"), vec!["ok"; 40]);
    assert_eq!(final_values(&lab, 1, "f1"), final_values(&lab, 1, "leader"));
    assert_eq!(json(&lab, "data/W1/manifest.json")["system"]["version"], "files 1");
    // There is one process per concurrent write and one per node.
    let log = lab.read("data/W1/logs/adapter.log");
    assert_eq!(log.matches("hello from").count(), 4 + 3, "{log}");
    for command in ["check-consistency", "report", "validate", "doctor"] {
        assert_eq!(lab.run_cleanly(&[command]).code, Some(0), "{command}");
    }
    assert!(lab.ok(&["doctor"]).contains("mine (adapter): python3 adapter.py"));
}

#[test]
#[ignore = "needs python"]
fn adapter_starts_in_the_config_directory() {
    require::python();
    let lab = lab_with_adapter("", CORRECT_WRITE, "");
    fs::create_dir(lab.path("elsewhere")).unwrap();
    let mut command = lab.command(&["--config", "../experiments.toml", "run", "all"]);
    let result: Ended = command.current_dir(lab.path("elsewhere")).output().unwrap().into();
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    assert!(lab.path("elsewhere/data/W1/writes.csv").exists() && lab.path("store/f1").exists());
}

#[test]
#[ignore = "needs python"]
fn errors_quote_the_adapter_output() {
    require::python();
    let adapter = "the adapter `python3 adapter.py`: ";
    let garbage = "it wrote a line that is not JSON (standard output is for responses; log to standard error): ";
    let cases: &[(&str, &str, &str)] = &[
        // The adapter exits.
        (
            "raise SystemExit('no server at db:5432')",
            CORRECT_WRITE,
            "it exited (exit status 1); its last message was \"no server at db:5432\"",
        ),
        (
            "import no_such_client",
            CORRECT_WRITE,
            "it exited (exit status 1); its last message was \"ModuleNotFoundError: No module named 'no_such_client'\"",
        ),
        ("", "os.kill(os.getpid(), 9)", "it exited (killed by signal 9)"),
        ("", "request['no such']", "it exited (exit status 1); its last message was \"KeyError: 'no such'\""),
        ("", "sys.exit(0)", "it exited (exit status 0)"),
        // The output is not a protocol message.
        ("print('Connected to db')", CORRECT_WRITE, &format!("{garbage}\"Connected to db\"")),
        (
            "",
            "print('<!DOCTYPE html>\\n<h1>502 Bad Gateway</h1>', flush=True)",
            &format!("{garbage}\"<!DOCTYPE html>\""),
        ),
        ("", "print('[1, 2]', flush=True)", "it wrote a line that is not a JSON object: \"[1, 2]\""),
        (
            "",
            "print('{\"ok\": true}', flush=True)",
            "it wrote a line without an integer `id` that identifies the request: \"{\\\"ok\\\": true}\"",
        ),
        ("", "sys.stdout.buffer.write(bytes(range(128, 200)) + b'\\n'); sys.stdout.flush()", garbage),
        // The response has an invalid ID or outcome.
        ("", "say(id=4711, outcome='ok')", "it responded to request 4711, which was never made"),
        ("", "write(request); say(id=request['id'], outcome='ok')", "twice"),
        (
            "",
            "say(id=request['id'], outcome='fine')",
            "outcome must be \"ok\", \"failed\" or \"unknown\"; the response was {\"id\":",
        ),
        // The line never ends.
        ("", "[sys.stdout.write('x' * 65536) for _ in iter(int, 1)]", "it wrote a line longer than 1 MiB: \"xxxxx"),
        // The output ends early.
        ("", "os.close(1); time.sleep(60)", "it closed its standard output"),
        (
            "",
            "sys.stdout.write('{\"id\": 1'); sys.stdout.flush(); os._exit(7)",
            "it exited (exit status 7); its last message was \"{\\\"id\\\": 1\"",
        ),
        // The handshake fails.
        ("for line in sys.stdin: say(id=0, error='only SQLite 4')", CORRECT_WRITE, "it reported \"only SQLite 4\""),
        (
            "for line in sys.stdin: say(id=0, protocol=2)",
            CORRECT_WRITE,
            "protocol must be 1, the protocol version that this labctl supports; the response was \
             {\"id\":0,\"protocol\":2}",
        ),
    ];
    let check = |(start, write, expected): &(&str, &str, &str)| {
        let line = run_error(&lab_with_adapter(start, write, ""));
        let detail = line.split_once(adapter).map(|(_, detail)| detail);
        assert!(detail.is_some_and(|detail| detail.contains(expected)), "{start} {write}:\n{line}\n{expected}");
    };
    // Each case spends most of its time waiting.
    for subset in cases.chunks(3) {
        thread::scope(|scope| subset.iter().for_each(|case| drop(scope.spawn(|| check(case)))));
    }
}

#[test]
#[ignore = "needs python"]
fn hung_adapter_is_killed_with_its_descendants() {
    require::python();
    let ignore_signals = "signal.signal(signal.SIGTERM, signal.SIG_IGN); signal.signal(signal.SIGHUP, signal.SIG_IGN)\n\
                for detach in (False, True): subprocess.Popen(['sleep', '600'], start_new_session=detach)\n\
                if os.fork() == 0:\n    os.setsid()\n    if os.fork() == 0: time.sleep(600)\n    os._exit(0)";
    let result =
        lab_with_adapter(ignore_signals, CORRECT_WRITE, "time.sleep(1200)").run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
}

#[test]
#[ignore = "needs python"]
fn large_stderr_is_truncated_to_its_tail() {
    require::python();
    let lab = lab_with_adapter("", "sys.stderr.write('noise ' * 100_000 + '\\n'); write(request)", "");
    let result = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    let log = lab.read("data/W1/logs/adapter.log");
    assert!(log.contains("bytes omitted]") && log.len() < 200_000, "{}", log.len());
}

#[test]
#[ignore = "needs python"]
fn unanswered_writes_are_unknown_and_eventually_abort_the_run() {
    require::python();
    let subset = "write(request) if request['key'] not in ('k5', 'k11') else time.sleep(600)";
    let with_short_timeout = |write: &str| {
        let lab = lab_with_adapter("", write, "");
        lab.edit("experiments.toml", |text| text.replace("timeout_s = 60", "timeout_s = 0.5"));
        lab
    };
    let lab = with_short_timeout(subset);
    let result = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    let outcomes = column(&lab.read("data/W1/writes.csv"), "outcome");
    let unknown: Vec<usize> = (0..40).filter(|index| outcomes[*index] == "unknown").collect();
    assert_eq!(unknown, [5, 11]);
    assert!(lab.read("data/W1/writes.csv").contains("it did not respond within 2.5 s"));
    let line = run_error(&with_short_timeout("time.sleep(600)"));
    assert!(line.starts_with("none of the last 20 writes received a response; last error: "), "{line}");
}

#[test]
#[ignore = "needs python"]
fn adapter_decides_the_write_outcome() {
    require::python();
    let answers = "number = int(request['key'][1:])\n        \
                   if number == 3: say(id=request['id'], outcome='failed', error='no quorum', acks=0)\n        \
                   elif number == 4: say(id=request['id'], error='connection lost')\n        \
                   else: write(request)";
    let lab = lab_with_adapter("", answers, "");
    assert_eq!(lab.run_cleanly(&["run", "all", "--no-report"]).code, Some(0));
    let writes = lab.read("data/W1/writes.csv");
    let outcomes = column(&writes, "outcome");
    assert_eq!((outcomes[2].as_str(), outcomes[3].as_str(), outcomes[4].as_str()), ("ok", "failed", "unknown"));
    assert!(writes.contains("no quorum") && writes.contains("connection lost"), "{writes}");
}

#[test]
#[ignore = "needs python"]
fn overlapping_adapter_may_respond_out_of_order() {
    require::python();
    let start = "print('hello from', os.getpid(), file=sys.stderr)\nlock, many = threading.Lock(), threading.Barrier(4)\n\
                 def say(**fields):\n    with lock: print(json.dumps(fields), flush=True)\n\
                 def together(request):\n    many.wait(60)\n    time.sleep(int(request['key'][1:]) % 4 / 100)\n    write(request)";
    // Each write blocks until four are in flight.
    let lab = lab_with_adapter(start, "threading.Thread(target=together, args=[request]).start()", "");
    lab.edit("experiments.toml", |text| {
        format!("{}overlap = true\n", text.replace("concurrency = 4", "concurrency = 4\npacing = \"batch\""))
    });
    let result = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome"), vec!["ok"; 40]);
    assert_eq!(lab.read("data/W1/logs/adapter.log").matches("hello from").count(), 1);
}

#[test]
#[ignore = "needs python"]
fn run_settles_when_the_adapter_reports_nothing_in_flight() {
    require::python();
    // Writes reach only the leader at first. Each `in_flight` request then replicates one of them.
    let write = "under_way.append(request); (store('leader') / request['key']).write_text(request['value'])\n        \
                 say(id=request['id'], outcome='ok')\n    elif op == 'in_flight':\n        \
                 put(under_way.pop(0)) if under_way else None\n        \
                 say(id=request['id'], copies=len(under_way))";
    let lab = lab_with_adapter("under_way = []", write, "");
    lab.edit("experiments.toml", |text| format!("{text}overlap = true\nsettles = \"reported\"\n"));
    let result = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    let manifest = json(&lab, "data/W1/manifest.json");
    assert_eq!((&manifest["settled"], &manifest["quiet_us"]), (&true.into(), &serde_json::Value::Null));
    assert_eq!(json(&lab, "data/W1/at-last-ack/f1.json")["store"], serde_json::json!({}));
    assert_eq!((final_values(&lab, 1, "f1").len(), final_values(&lab, 1, "f1")), (40, final_values(&lab, 1, "leader")));
}

#[test]
#[ignore = "needs python"]
fn quorum_reads_do_not_wait_for_a_process_to_start() {
    require::python();
    let start = "print('started', 'late' if os.path.exists('store') else 'early', file=sys.stderr)";
    let write = "put(request); say(id=request['id'], outcome='ok', version=int(request['key'][1:]) + 1)\n    \
                 elif op in ('read', 'dump'): say(id=request['id'], value=None, entries=[])";
    let lab = lab_with_adapter(start, write, "");
    let clients = "versions = true\n[experiment.mine.clients]\nread_back = true\nread_quorums = [2]\n";
    lab.edit("experiments.toml", |text| text + clients);
    lab.ok(&["run", "all", "--no-report"]);
    assert_eq!(column(&lab.read("data/W1/history.csv"), "outcome"), vec!["ok"; 80]);
    let log = lab.read("data/W1/logs/adapter.log");
    assert!(log.contains("started early") && !log.contains("started late"), "{log}");

    lab.edit("experiments.toml", |text| text.replace("concurrency = 4", "concurrency = 33"));
    assert!(lab.run(&["validate"]).stderr.contains("concurrency must be at most 32"));
}

#[test]
#[ignore = "needs python"]
fn reads_false_disables_polling() {
    require::python();
    let lab = lab_with_adapter("", CORRECT_WRITE, "");
    lab.edit("experiments.toml", |text| text.replace("[experiment.mine.reads]\nprobe = \"off\"\n", ""));
    let line = run_error(&lab);
    let expected = "value must be a string, or null if the node does not have the key (if the adapter does not \
        support reads, set reads = false); the response was {\"id\":";
    assert!(line.contains(expected), "{line}");
    lab.edit("experiments.toml", |text| format!("{text}reads = false\n"));
    let result = lab.run_cleanly(&["run", "all"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    assert_eq!(json(&lab, "data/W1/manifest.json")["system"]["capabilities"]["reads"], false);
    assert!(!lab.path("data/W1/reads.csv").exists());
    assert!(
        lab.both_pages()
            .contains("The system cannot be read while writes are in flight, so the followers were not polled")
    );
    let probed = lab.run_cleanly(&["probe", "mine"]);
    assert_eq!(probed.code, Some(0), "{}{}", probed.stdout, probed.stderr);
    lab.edit("experiments.toml", |text| {
        text.replace(
            "[experiment.mine.workload]",
            "[experiment.mine.reads]\nprobe = \"on\"\n[experiment.mine.workload]",
        )
    });
    let validated = lab.run(&["validate"]);
    assert_eq!(validated.code, Some(2));
    assert!(
        validated.stderr.contains("nodes of mine cannot be read while the workload runs; probe must be \"off\""),
        "{}",
        validated.stderr
    );
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs python"]
fn adapters_exit_when_labctl_is_killed() {
    use std::process::Stdio;

    use labctl_test_support::lab::leftovers;
    use labctl_test_support::wait::wait_until;

    require::python();
    let ignore_signals = "signal.signal(signal.SIGTERM, signal.SIG_IGN)";
    let lab = lab_with_adapter(ignore_signals, "open('writing', 'w').close(); time.sleep(600)", "time.sleep(600)");
    let temporary = lab.temp_dir();
    let mut labctl =
        lab.command(&["run", "all", "--no-report"]).env("TMPDIR", &temporary).stderr(Stdio::null()).spawn().unwrap();
    wait_until("the first write", || lab.path("writing").exists());
    assert!(leftovers(&temporary).len() > 4, "no adapter runs");
    labctl.kill().unwrap();
    labctl.wait().unwrap();
    wait_until("the adapters to exit", || leftovers(&temporary).is_empty());
}
