//! Decides from a builder's output whether the project or the machine made a build fail.
//!
//! No list of network errors is complete, so the project is blamed only if there is evidence of its fault, or if the failed
//! step downloads nothing.

use labctl_text::truncated;

/// The cause of a failed build, with the line of output that shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BuildFault<'a> {
    Project(&'a str),
    Network(&'a str),
    Machine(&'a str),
    /// The failed step downloads files, and its output names no cause.
    Unknown(&'a str),
}

// All phrases are in lowercase.
const CONNECTION_ERRORS: &[&str] = &[
    "connection reset",
    "connection refused",
    "connection aborted",
    "connection broken",
    "connection closed",
    "connection failed",
    "could not connect",
    "couldn't connect",
    "failed to connect",
    "unable to connect",
    "network is unreachable",
    "no route to host",
    "network error",
    "dial tcp",
    "socket hang up",
    "econnreset",
    "econnrefused",
    "enetunreach",
    "timed out",
    "etimedout",
    "i/o timeout",
    "timeout was reached",
];
const TLS_ERRORS: &[&str] = &[
    "tls handshake",
    "the handshake",
    "not handshake",
    "ssl routines",
    "tls: ",
    "ssl connect",
    "sslerror",
    "x509: ",
    "certificate verif",
    "self-signed certificate",
    "issuer certificate",
    "pkix path",
];
const NAME_ERRORS: &[&str] = &[
    "name resolution",
    "could not resolve host",
    "couldn't resolve host",
    "could not resolve '",
    "failure resolving",
    "name or service not known",
    "no such host",
    "unknown host",
    "unknownhost",
    "eai_again",
    "enotfound",
    "dns lookup",
];
/// The descriptions of the statuses 429 and 5xx, including those of pip and apk.
const SERVER_ERRORS: &[&str] = &[
    "too many requests",
    "toomanyrequests",
    "internal server error",
    "bad gateway",
    "service unavailable",
    "gateway timeout",
    "gateway time-out",
    "error responses",
    "temporary error",
];
/// The build lacked the engine, disk space, memory or a current builder. Exit code 137 follows SIGKILL.
const MACHINE_ERRORS: &[&str] =
    &["connect to the docker", "no space left", "cannot allocate memory", "code: 137", "requires buildkit"];
const COMPILER_ERRORS: &[&str] = &[
    ": error cs",
    " error ts",
    "error[e",
    "could not compile",
    "compilation failure",
    "compilation failed",
    "indentationerror:",
    "dockerfile parse error",
];
const MISSING_FILES: &[&str] = &["no such file", "failed to calculate checksum", "copy failed"];
/// Words that name a download, or a program that makes one.
const DOWNLOADERS: &[&str] = &[
    "http",
    "https",
    "download",
    "downloading",
    "fetch",
    "fetching",
    "pull",
    "metadata",
    "install",
    "restore",
    "pip",
    "pip3",
    "uv",
    "poetry",
    "npm",
    "npx",
    "yarn",
    "pnpm",
    "apt",
    "apk",
    "mvn",
    "mvnw",
    "gradle",
    "gradlew",
    "dotnet",
    "cargo",
    "curl",
    "wget",
    "git",
];
const MAX_QUOTED_CHARS: usize = 400;

pub(super) fn diagnose(log: &str) -> BuildFault<'_> {
    let step = failed_step(log);
    let last_error = step.iter().rfind(|line| mentions(line, &["error", "err!", "e: ", "failed"]));
    let last_error = last_error.or(step.last()).copied().unwrap_or_default();
    // A compiler quotes source code, which may mention any network error. An earlier step, such as `apt-get update`, can
    // lose the network without failing.
    if let Some(line) = step.iter().find(|line| is_compiler_error(line)) {
        BuildFault::Project(line)
    } else if let Some(line) = log.lines().rfind(|line| mentions(line, MACHINE_ERRORS)) {
        BuildFault::Machine(without_prefix(line))
    } else if let Some(line) = network_error(log) {
        BuildFault::Network(without_prefix(line))
    } else if let Some(line) = step.iter().find(|line| mentions(line, MISSING_FILES)) {
        BuildFault::Project(line)
    } else if step.iter().any(|line| names_download(line)) {
        BuildFault::Unknown(last_error)
    } else {
        BuildFault::Project(last_error)
    }
}

/// The last line of a program's output that reports a failure of the network.
#[doc(hidden)]
pub fn network_error(output: &str) -> Option<&str> {
    let kinds = [CONNECTION_ERRORS, TLS_ERRORS, NAME_ERRORS, SERVER_ERRORS];
    output.lines().rfind(|line| kinds.iter().any(|phrases| mentions(line, phrases)) || has_server_status(line))
}

/// Whether a line reports that a request failed with status 429 or 5xx.
fn has_server_status(line: &str) -> bool {
    let mut numbers =
        line.split_whitespace().filter_map(|word| word.trim_matches([',', '.', '(', ')']).parse::<u16>().ok());
    line.contains("://")
        && mentions(line, &["error", "failed", "could not", "reading http"])
        && numbers.any(|number| matches!(number, 429 | 500..600))
}

/// Quotes `evidence`, and the builder's last error if that is another line.
pub(super) fn quote(evidence: &str, log: &str) -> String {
    let is_error = |line: &&str| mentions(line, &["error", "failed", "non-zero code"]);
    let last = without_prefix(log.lines().rfind(is_error).unwrap_or(evidence));
    let [evidence, last] = [evidence, last].map(|line| truncated(line, MAX_QUOTED_CHARS));
    if last.contains(&evidence) { last } else { format!("{evidence} (the builder's last error: {last})") }
}

/// The command and the output of the step that failed, without the builder's own verdict. BuildKit numbers each line with
/// its step, and the classic builder begins each step with a heading.
fn failed_step(log: &str) -> Vec<&str> {
    let lines: Vec<&str> = log.lines().collect();
    let mut errors = lines.iter().filter_map(|line| line.split_once(" ERROR: "));
    // A failure cancels the steps of the other services.
    let verdict = errors.rfind(|(step, error)| is_step_number(step) && !error.contains("context canceled"));
    let step: Vec<&str> = match verdict {
        Some((number, _)) => lines.into_iter().filter(|line| line.split(' ').next() == Some(number)).collect(),
        None => lines[lines.iter().rposition(|line| line.starts_with("Step ")).unwrap_or(0)..].to_vec(),
    };
    let is_verdict =
        |line: &&str| mentions(line, &["did not complete successfully", "non-zero code", "failed to build :"]);
    step.into_iter().map(without_prefix).filter(|line| !line.is_empty() && !is_verdict(line)).collect()
}

fn is_step_number(word: &str) -> bool {
    word.strip_prefix('#').is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Removes BuildKit's step number and time, as in `#7 1.250 text`.
fn without_prefix(line: &str) -> &str {
    let mut rest = line.trim();
    if let Some((_, tail)) = rest.split_once(' ').filter(|(word, _)| is_step_number(word)) {
        rest = tail;
    }
    if let Some((_, tail)) = rest.split_once(' ').filter(|(word, _)| word.contains('.') && word.parse::<f64>().is_ok())
    {
        rest = tail;
    }
    rest.trim()
}

fn mentions(line: &str, phrases: &[&str]) -> bool {
    let line = line.to_lowercase();
    phrases.iter().any(|phrase| line.contains(phrase))
}

fn names_download(line: &str) -> bool {
    let line = line.to_lowercase();
    line.split(|c: char| !c.is_ascii_alphanumeric()).any(|word| DOWNLOADERS.contains(&word))
}

/// Recognizes `FILE:LINE: error`, and Go's `FILE.go:LINE:COLUMN: text`, unless the line is about a module's download.
fn is_compiler_error(line: &str) -> bool {
    let mut parts = line.split(':');
    let file = parts.next().unwrap_or_default();
    let has_position = parts.next().is_some_and(|number| number.parse::<u32>().is_ok());
    if file.ends_with(".go") && has_position {
        return !line.contains("://") && !line.contains("@v");
    }
    // JavaScript has a SyntaxError too, which an error page in place of JSON can cause.
    has_position && line.contains(" error: ")
        || line.starts_with("[ERROR]") && line.contains(".java:[")
        || mentions(line, COMPILER_ERRORS)
        || line.starts_with("SyntaxError: ") && !line.contains("JSON")
}

#[cfg(test)]
mod tests;
