//! Decides from a builder's output whether the project or the machine made a build fail.
//!
//! No list of the machine's faults is complete, so the project is blamed only on evidence: a compiler's or interpreter's error
//! in one of its files, or a file that it lacks.

use labctl_text::truncated;

/// The cause of a failed build, with the line of output that shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BuildFault<'a> {
    Project(&'a str),
    Network(&'a str),
    Machine(&'a str),
    /// The output shows none of the other causes.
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
const MACHINE_ERRORS: &[&str] = &[
    "connect to the docker",
    "no space left",
    "cannot allocate memory",
    "code: 137",
    "signal: killed",
    "killed signal",
    "sigkill",
    "requires buildkit",
];
/// The builders' errors for a missing build context, Dockerfile, or source of `COPY`.
const MISSING_INPUTS: &[&str] = &[
    "unable to prepare context",
    "failed to read dockerfile",
    "failed to calculate checksum",
    "copy failed",
    "add failed",
];
/// Parts of the paths of installed packages and toolchains, whose files may have the same names as the project's.
const PACKAGE_PATHS: &[&str] =
    &["-packages/", "node_modules/", "/registry/", "@v", "/tmp/", "/usr/include/", "/local/go/"];
const MAX_QUOTED_CHARS: usize = 400;

/// `is_submitted` returns whether the project has a file with the given name, in any directory.
pub(super) fn diagnose<'a>(log: &'a str, is_submitted: &dyn Fn(&str) -> bool) -> BuildFault<'a> {
    let step = failed_step(log);
    // A lack of resources can cause compile errors. A compiler quotes source code, which may mention any network error. An
    // earlier step, such as `apt-get update`, can lose the network without failing.
    if let Some(line) = log.lines().rfind(|line| mentions(line, MACHINE_ERRORS)) {
        BuildFault::Machine(without_prefix(line))
    } else if let Some(line) = error_in_submitted_code(&step, is_submitted) {
        BuildFault::Project(line)
    } else if let Some(line) = network_error(log) {
        BuildFault::Network(without_prefix(line))
    } else if let Some(line) = missing_file(&step) {
        BuildFault::Project(line)
    } else {
        let last_error = step.iter().rfind(|line| mentions(line, &["error", "err!", "e: ", "failed"]));
        BuildFault::Unknown(last_error.or(step.last()).copied().unwrap_or_default())
    }
}

/// The last line of a program's output that reports a failure of the network.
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

/// Whether one of the phrases starts at the beginning of a word. `ModuleNotFoundError` does not mention `enotfound`.
fn mentions(line: &str, phrases: &[&str]) -> bool {
    let line = line.to_lowercase();
    let mut matches = phrases.iter().flat_map(|phrase| line.match_indices(phrase));
    matches.any(|(start, _)| !line[..start].ends_with(char::is_alphabetic))
}

fn error_in_submitted_code<'a>(step: &[&'a str], is_submitted: &dyn Fn(&str) -> bool) -> Option<&'a str> {
    for (index, line) in step.iter().enumerate() {
        if mentions(line, &["dockerfile parse error"]) {
            return Some(line);
        }
        if let Some(path) = file_with_error(step, index)
            && !PACKAGE_PATHS.iter().any(|part| path.contains(part))
            && is_submitted(path.rsplit('/').next()?)
        {
            return Some(line);
        }
    }
    None
}

/// The file in which a compiler or interpreter reports an error on line `index` of the output. A stack frame and a
/// compiler's report of its own crash also name a file, but do not count.
fn file_with_error<'a>(output: &[&'a str], index: usize) -> Option<&'a str> {
    let line = output[index];
    if mentions(line, &["internal compiler error"]) {
        return None;
    }
    if line.starts_with("error:") || line.starts_with("error[") {
        // rustc gives the position on the next line.
        return Some(Position::parse(output.get(index + 1)?.strip_prefix("--> ")?)?.file);
    }
    // An error page in place of JSON can also cause JavaScript's SyntaxError.
    if mentions(line, &["syntaxerror: ", "indentationerror: ", "taberror: "]) && !line.contains("JSON") {
        // Python and Node.js give the position a few lines earlier.
        let mut earlier = output[..index].iter().rev();
        return earlier.find_map(|line| match line.trim_start_matches(['*', ' ']).strip_prefix("File \"") {
            Some(rest) => rest.split('"').next(),
            None => Some(Position::parse(line)?.file),
        });
    }
    // Maven and Kotlin put the severity first.
    if let Some(rest) = line.strip_prefix("[ERROR] ").or(line.strip_prefix("e: file://")) {
        return Some(Position::parse(rest)?.file);
    }
    let Position { file, numbers, message } = Position::parse(line)?;
    // Go prints `FILE:LINE:COLUMN: ` without a severity, also for an import whose download failed.
    let is_go_error =
        file.ends_with(".go") && numbers.matches(':').count() == 2 && !line.contains("://") && !line.contains("@v");
    let has_severity = message.trim_start_matches("fatal ").starts_with("error");
    if numbers.ends_with(':') && (is_go_error || has_severity) { Some(file) } else { None }
}

/// A line that starts with `FILE:LINE`, `FILE(LINE` or `FILE:[LINE`.
struct Position<'a> {
    file: &'a str,
    /// For example, `3:5:` or `3,5):`.
    numbers: &'a str,
    message: &'a str,
}

impl<'a> Position<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (file, rest) = line.split_once([':', '('])?;
        let (numbers, message) = rest.split_once(' ').unwrap_or((rest, ""));
        let has_line = numbers.trim_start_matches('[').starts_with(|c: char| c.is_ascii_digit());
        if has_line { Some(Self { file, numbers, message }) } else { None }
    }
}

/// The line that reports a missing file, if the Dockerfile expects that file from the project.
fn missing_file<'a>(step: &[&'a str]) -> Option<&'a str> {
    let command = step.first()?;
    // The file may be the result of another stage or of a download.
    if command.contains("--from") || command.contains("://") {
        return None;
    }
    let arguments = command.split_once("RUN ").map_or("", |(_, arguments)| arguments);
    let files: Vec<&str> = relative_file_names(arguments).collect();
    for line in step {
        let is_input = mentions(line, MISSING_INPUTS) && mentions(line, &["not found", "no such file"]);
        let is_argument = mentions(line, &["no such file"])
            && line.split(is_outside_path).any(|path| files.contains(&path.rsplit('/').next().unwrap_or(path)));
        if is_input || is_argument || mentions(line, &["cannot locate specified dockerfile"]) {
            return Some(line);
        }
    }
    None
}

/// The names of the files that a command refers to by a relative path. A word without a dot may be a program or a package.
fn relative_file_names(command: &str) -> impl Iterator<Item = &str> {
    let paths = command.split(is_outside_path).filter(|path| !path.starts_with('/'));
    paths.filter_map(|path| path.rsplit('/').next()).filter(|name| name.trim_matches('.').contains('.'))
}

fn is_outside_path(c: char) -> bool {
    !c.is_alphanumeric() && !"./_-".contains(c)
}

#[cfg(test)]
mod tests;
