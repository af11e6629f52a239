use std::assert_matches;

use super::*;

/// The logs of BuildKit and of the classic builder for a step that fails after a successful download.
fn logs(command: &str, output: &str) -> [String; 2] {
    let earlier = "Downloading https://example.org/async_timeout-4.0.whl (512 kB)";
    let numbered: String = output.lines().map(|line| format!("#7 1.250 {line}\n")).collect();
    let verdict = format!("process \"/bin/sh -c {command}\" did not complete successfully: exit code: 1");
    [
        format!(
            "#6 [f1 2/3] RUN pip install .\n#6 0.5 {earlier}\n#7 [f1 3/3] RUN {command}\n{numbered}#7 ERROR: {verdict}\n\
             #9 ERROR: context canceled\nfailed to solve: {verdict}"
        ),
        format!(
            "Step 2/3 : RUN pip install .\n{earlier}\nStep 3/3 : RUN {command}\n{output}\n\
             The command '/bin/sh -c {command}' returned a non-zero code: 1"
        ),
    ]
}

fn diagnose(log: &str) -> BuildFault<'_> {
    let files = [
        "main.go",
        "Node.java",
        "Node.kt",
        "Program.cs",
        "node.ts",
        "node.js",
        "node.py",
        "node.c",
        "node.cpp",
        "lib.rs",
        "setup.py",
    ];
    super::diagnose(log, &|name| files.contains(&name))
}

/// The last line of each case is the expected evidence.
fn assert_faults(fault: fn(&str) -> BuildFault<'_>, cases: &[(&str, &str)]) {
    for (command, output) in cases {
        for log in logs(command, output) {
            assert_eq!(diagnose(&log), fault(output.lines().last().unwrap()), "{log}");
        }
    }
}

#[test]
fn each_kind_of_network_failure_is_recognized() {
    assert_faults(
        |line| BuildFault::Network(line),
        &[
            ("./setup.sh", "WARNING: Retrying after connection broken by 'ProtocolError('Connection aborted.')'"),
            ("npm ci", "npm error code ECONNRESET"),
            ("npm ci", "npm error 522 undefined - GET https://example.org/express"),
            ("apt-get update", "Could not handshake: An unexpected TLS packet was received."),
            ("apt-get update", "E: Failed to fetch http://example.org/InRelease  429  Too Many Requests"),
            ("apk add curl", "WARNING: fetching https://example.org/main: temporary error (try again later)"),
            ("go build", "main.go:4:2: example.org/mux@v1.0.0: read tcp: read: connection reset by peer"),
            ("go build", "go: example.org/mux@v1.0.0: reading https://example.org/v1.0.0.info: 502"),
            ("mvn package", "[ERROR] Could not transfer artifact a:b:1 from/to central: Read timed out -> [Help 1]"),
            ("gradle jar", "> Could not GET 'https://example.org/a.pom'. Received status code 503 from server"),
            ("dotnet publish", "/src/a.csproj : error NU1301: Name or service not known (example.org:443)"),
            ("cargo build", "failed to get successful HTTP response from `https://example.org/config.json`, got 503"),
        ],
    );
}

#[test]
fn a_failure_without_evidence_is_in_doubt() {
    assert_faults(
        |line| BuildFault::Unknown(line),
        &[
            // pip prints nothing else after a 503.
            ("pip install flask", "ERROR: No matching distribution found for flask"),
            ("dotnet restore", "/src/a.csproj : error NU1301: Unable to load the service index"),
            ("npm ci", "npm error Exit handler never called!"),
            ("./setup.sh", "SyntaxError: Unexpected token '<' in JSON from https://example.org"),
            ("make", "make: *** No targets specified and no makefile found.  Stop."),
            ("cargo build", "error: could not compile `node` (bin \"node\")"),
            ("pip install numpy", "ModuleNotFoundError: No module named 'distutils'"),
            ("pip install -r a.txt", "FileNotFoundError: [Errno 2] No such file or directory: 'README.rst'"),
            ("pip install gcc", "error: command 'gcc' failed: No such file or directory"),
            ("apk add curl", "ERROR: https://example.org/v3.20/main: No such file or directory"),
            ("curl -sO https://example.org/a.tgz; tar xf a.tgz", "tar: a.tgz: Cannot open: No such file or directory"),
        ],
    );
}

#[test]
fn a_compile_error_is_the_projects_fault_even_if_it_mentions_the_network() {
    assert_faults(
        |line| BuildFault::Project(line),
        &[
            ("go build", "go: downloading example.org/mux v1.0.0\n./main.go:9:2: \"connection refused\" is not used"),
            ("mvn package", "Downloading from central: https://example.org\n[ERROR] /a/Node.java:[3,5] ';' expected"),
            ("gradle jar", "throw new Error(\"timed out\")\n/a/Node.java:3: error: ';' expected"),
            ("dotnet publish", "/src/Program.cs(3,5): error CS1002: ; expected [/src/a.csproj]"),
            ("npm run build", "src/node.ts(3,5): error TS2304: Cannot find name 'ECONNRESET'."),
            ("gradle jar", "e: file:///a/Node.kt:3:5 Unresolved reference: w"),
            ("make", "node.c:3:5: error: 'ETIMEDOUT' undeclared"),
            ("make", "node.c:3:10: fatal error: absent.h: No such file or directory"),
            ("node --check node.js", "/a/node.js:3\nlog('timed out'\nSyntaxError: missing ) after argument list"),
            (
                "python -m compileall .",
                "***   File \"./node.py\", line 3\nlog('timed out'\nSyntaxError: '(' was never closed",
            ),
            ("pip install -r a.txt", "ERROR: Could not open requirements file: No such file or directory: 'a.txt'"),
            (
                "python tools/build.py",
                "python: can't open file '/app/tools/build.py': [Errno 2] No such file or directory",
            ),
        ],
    );
    for log in logs("cargo build", "error[E0425]: cannot find value `w`\n --> src/lib.rs:3:5\nerror: could not compile")
    {
        assert_eq!(diagnose(&log), BuildFault::Project("error[E0425]: cannot find value `w`"));
    }
}

#[test]
fn a_compile_error_in_a_package_is_no_evidence() {
    for output in [
        "error[E0658]: unstable feature\n --> /usr/local/cargo/registry/src/index/tokio-1.0.0/src/lib.rs:3:5",
        "warning: unused variable\n --> src/lib.rs:3:5\nerror: linker `cc` not found",
        "src/_speedups.c:3:10: fatal error: Python.h: No such file or directory",
        "/go/pkg/mod/example.org/mux@v1.0.0/main.go:9:2: undefined: slices",
        "/usr/local/go/src/cmd/go/main.go:9:2: undefined: slices",
        "node_modules/kv/node.ts(3,5): error TS1005: ';' expected.",
        "File \"/a/node.py\", line 1\nFile \"/tmp/pip-install-1/kv/setup.py\", line 3\nSyntaxError: invalid syntax",
    ] {
        for log in logs("./build.sh", output) {
            assert_matches!(diagnose(&log), BuildFault::Unknown(_), "{log}");
        }
    }
}

/// The output is from Go 1.26, GCC 12, rustc 1.95, javac 17, Node.js 20 and Python 3.11.
#[test]
fn a_crash_of_the_toolchain_is_no_evidence() {
    for output in [
        "SIGSEGV: segmentation violation\nmain.main()\n\tcmd/go/main.go:219 +0xed6 fp=0x18c3d5b87f48 pc=0xa3c1b6",
        "./main.go:3:6: internal compiler error: 'main': open main.main,1.html: not a directory",
        "node.cpp:2:20: internal compiler error: Aborted",
        "node.c:1:2: warning: #warning socket error: timed [-Wcpp]\n\
         gcc: internal compiler error: Segmentation fault signal terminated program cc1",
        "error: internal compiler error[E0425]: cannot find value `w` in this scope\n --> src/lib.rs:1:12",
        "error: rustc interrupted by SIGSEGV, printing backtrace\n\n/lib/x86_64-linux-gnu/libc.so.6(+0x3c050)",
        "java.lang.StackOverflowError\n\tat java.base/java.lang.StringBuilder.setLength(StringBuilder.java:91)",
        "----- JavaScript stack trace -----\n\n1: /a/node.js:1:9",
        "Fatal Python error: Segmentation fault\n\n  File \"/a/node.py\", line 1 in <module>",
    ] {
        for log in logs("./build.sh", output) {
            assert_matches!(diagnose(&log), BuildFault::Unknown(_), "{log}");
        }
    }
}

#[test]
fn a_step_without_a_command_is_the_projects_fault_only_if_its_input_is_missing() {
    for (step, error, is_project) in [
        ("COPY a.txt .", "failed to calculate checksum of ref 1::2: \"/a.txt\": not found", true),
        ("COPY a.txt .", "COPY failed: file not found in build context or excluded by .dockerignore: stat a.txt", true),
        ("COPY a.txt .", "failed to calculate checksum of ref 1::2: unexpected EOF", false),
        ("COPY --from=base /a /a", "COPY failed: stat a: no such file or directory", false),
        ("FROM python", "failed to read expected number of bytes: unexpected EOF", false),
        ("FROM python", "open /var/lib/docker/tmp/1: no such file or directory", false),
        (
            "exporting to image",
            "failed to prepare extraction snapshot: parent snapshot does not exist: not found",
            false,
        ),
    ] {
        for log in [format!("#7 [f1 2/3] {step}\n#7 ERROR: {error}"), format!("Step 2/3 : {step}\n{error}")] {
            assert_eq!(matches!(diagnose(&log), BuildFault::Project(_)), is_project, "{log}");
        }
    }
}

#[test]
fn a_lack_of_resources_is_the_machines_fault() {
    assert_faults(
        |line| BuildFault::Machine(line),
        &[
            ("make", "cc: write error: No space left on device"),
            ("make", "node.c:9:1: fatal error: error writing to /tmp/a.s: No space left on device"),
            ("make", "g++: fatal error: Killed signal terminated program cc1plus"),
            ("go build", "net/url: /usr/local/go/pkg/tool/linux_amd64/compile: signal: killed"),
            (
                "cargo build",
                "error: could not compile `tokio`\nprocess didn't exit successfully (signal: 9, SIGKILL: kill)",
            ),
        ],
    );
}

#[test]
fn the_quotation_has_the_evidence_and_the_last_error() {
    let [log, _] = logs("make", "a.c:1:2: error: x");
    let last = "failed to solve: process \"/bin/sh -c make\" did not complete successfully: exit code: 1";
    assert_eq!(quote("a.c:1:2: error: x", &log), format!("a.c:1:2: error: x (the builder's last error: {last})"));
    assert_eq!(quote("exit code: 1", &log), last);
}

#[test]
fn arbitrary_unicode_never_panics() {
    labctl_test_support::unicode::for_each_variant(
        &[
            "Step 2/3 : RUN make\n#5 [a 2/3] RUN make\n#5 0.31 app.c:1: error: EOF\n#5 ERROR: process \"make\" did not complete successfully: exit code: 1\nfailed to solve: dial tcp: i/o timeout",
        ],
        |log| (diagnose(log), network_error(log), quote(log, log)).2,
    );
}
