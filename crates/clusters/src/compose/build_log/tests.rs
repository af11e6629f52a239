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
fn a_download_that_fails_without_a_cause_is_in_doubt() {
    assert_faults(
        |line| BuildFault::Unknown(line),
        &[
            // pip prints nothing else after a 503.
            ("pip install flask", "ERROR: No matching distribution found for flask"),
            ("dotnet restore", "/src/a.csproj : error NU1301: Unable to load the service index"),
            ("npm ci", "npm error Exit handler never called!"),
            ("./setup.sh", "SyntaxError: Unexpected token '<' in JSON from https://example.org"),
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
            ("cargo build", "Downloading crates ...\nerror[E0425]: cannot find value `w` in this scope"),
            ("python -m py_compile node.py", "log('Service Unavailable'\nSyntaxError: '(' was never closed"),
            ("pip install -r a.txt", "ERROR: Could not open requirements file: No such file or directory: 'a.txt'"),
            ("make", "make: *** No targets specified and no makefile found.  Stop."),
        ],
    );
}

#[test]
fn a_lack_of_resources_is_the_machines_fault() {
    assert_faults(|line| BuildFault::Machine(line), &[("make", "cc: write error: No space left on device")]);
}

#[test]
fn the_quotation_has_the_evidence_and_the_last_error() {
    let [log, _] = logs("make", "a.c:1:2: error: x");
    let last = "failed to solve: process \"/bin/sh -c make\" did not complete successfully: exit code: 1";
    assert_eq!(quote("a.c:1:2: error: x", &log), format!("a.c:1:2: error: x (the builder's last error: {last})"));
    assert_eq!(quote("exit code: 1", &log), last);
}
