//! Derives a local command from a Dockerfile, for machines that cannot run containers.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use super::template::Template;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Secrets;
use labctl_core::input::with_variables;

/// The program of a Dockerfile, as a local process.
#[derive(Debug, Default, PartialEq)]
pub(super) struct ImageProgram {
    pub(super) command: Vec<Template>,
    pub(super) environment: BTreeMap<String, Template>,
    /// The working directory, relative to the Dockerfile.
    pub(super) folder: PathBuf,
}

/// The state of the build stage being parsed.
#[derive(Debug, Default)]
struct Stage {
    workdir: PathBuf,
    variables: BTreeMap<String, String>,
    /// Build arguments, declared with `ARG`.
    arguments: BTreeMap<String, String>,
    entrypoint: Vec<String>,
    command: Vec<String>,
    ports: Vec<String>,
    /// The source and destination of each `COPY` or `ADD`.
    copied: Vec<(PathBuf, PathBuf)>,
}

impl ImageProgram {
    /// Parses a Dockerfile, and remembers the credentials among its variables. Fails if its last stage has neither `CMD` nor `ENTRYPOINT`.
    pub(super) fn read(text: &str) -> Result<Self, String> {
        let mut stage = Stage { workdir: PathBuf::from("/"), ..Stage::default() };
        for line in instructions(text) {
            let (instruction, rest) = line.split_once(char::is_whitespace).unwrap_or((&line, ""));
            stage.apply(&instruction.to_ascii_uppercase(), rest.trim());
        }
        Secrets::inherited(&stage.variables).remember();
        let words: Vec<String> = stage.entrypoint.iter().chain(&stage.command).cloned().collect();
        if words.is_empty() {
            return Err(
                "it has neither CMD nor ENTRYPOINT, and labctl cannot read the command from the base image".to_owned()
            );
        }
        let ports: Vec<&str> = stage.ports.iter().map(String::as_str).collect();
        let workdir = format!("{}/", stage.workdir.display());
        // Make paths under `WORKDIR` relative, since the local directory is different.
        let localize = |word: &str| if workdir == "//" { word.to_owned() } else { word.replace(&workdir, "./") };
        Ok(Self {
            command: words.iter().map(|word| with_address(&localize(word), &ports)).collect(),
            environment: stage
                .variables
                .iter()
                .map(|(name, value)| (name.clone(), with_address(value, &ports)))
                .collect_btree(),
            folder: stage.folder(),
        })
    }
}

impl Stage {
    fn apply(&mut self, instruction: &str, rest: &str) {
        match instruction {
            "FROM" => {
                *self = Self { workdir: PathBuf::from("/"), arguments: self.arguments.clone(), ..Self::default() }
            }
            "WORKDIR" => self.workdir = self.workdir.join(self.expanded(rest)),
            "ARG" => {
                let (name, value) = rest.split_once('=').unwrap_or((rest, ""));
                let value = self.expanded(unquoted(value));
                self.arguments.insert(name.to_owned(), value);
            }
            "ENV" => {
                for (name, value) in pairs(rest) {
                    let value = self.expanded(&value);
                    if name.contains("PORT") && value.parse::<u16>().is_ok() {
                        self.ports.push(value.clone());
                    }
                    self.variables.insert(name, value);
                }
            }
            "EXPOSE" => {
                let ports = self.expanded(rest);
                let ports = ports.split_whitespace().map(|port| port.split('/').next().unwrap_or(port).to_owned());
                self.ports.extend(ports);
            }
            "COPY" | "ADD" => {
                let words: Vec<&str> = rest.split_whitespace().filter(|word| !word.starts_with("--")).collect();
                if let [from, to] = words.as_slice()
                    && !rest.contains("--from")
                {
                    self.copied.push((PathBuf::from(from), self.workdir.join(self.expanded(to))));
                }
            }
            "CMD" => self.command = program(rest),
            "ENTRYPOINT" => self.entrypoint = program(rest),
            _ => {}
        }
    }

    /// Expands `$PORT`, `${PORT}` and `${PORT:-8000}` from variables and build arguments.
    fn expanded(&self, text: &str) -> String {
        with_variables(text, |name| self.variables.get(name).or_else(|| self.arguments.get(name)))
    }

    /// The directory in the build context that is copied to `WORKDIR`.
    fn folder(&self) -> PathBuf {
        let normal = |path: &Path| -> PathBuf {
            path.components().filter(|part| matches!(part, Component::Normal(_))).collect()
        };
        let workdir = normal(&self.workdir);
        let source_directory = |(from, to): &(PathBuf, PathBuf)| {
            let below = workdir.strip_prefix(normal(to)).ok()?;
            // Copying a single file does not identify the source directory.
            from.extension().is_none().then(|| normal(&from.join(below)))
        };
        self.copied.iter().filter_map(source_directory).next_back().unwrap_or_default()
    }
}

/// Splits a Dockerfile into instructions, joining continuation lines and removing comments.
fn instructions(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut open = String::new();
    for line in text.lines().map(str::trim) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        match line.strip_suffix('\\') {
            Some(part) => open += &format!("{} ", part.trim_end()),
            None => found.push(std::mem::take(&mut open) + line),
        }
    }
    found.extend((!open.is_empty()).then_some(open));
    found
}

fn unquoted(text: &str) -> &str {
    let inner = |quote| text.strip_circumfix(quote, quote);
    inner('"').or_else(|| inner('\'')).unwrap_or(text)
}

/// Parses the arguments of `ENV`: `A=b C="d e"`, or the legacy form `A b`.
fn pairs(rest: &str) -> Vec<(String, String)> {
    let first = rest.split_whitespace().next().unwrap_or_default();
    if !first.contains('=') {
        let (name, value) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        return vec![(name.to_owned(), unquoted(value.trim()).to_owned())];
    }
    let mut pairs = Vec::new();
    let mut rest = rest;
    while let Some((name, after)) = rest.split_once('=') {
        let quote = after.chars().next().filter(|c| ['"', '\''].contains(c));
        let (value, left) = match quote {
            Some(quote) => after[1..].split_once(quote).unwrap_or((&after[1..], "")),
            None => after.split_once(char::is_whitespace).unwrap_or((after, "")),
        };
        pairs.push((name.trim().to_owned(), value.to_owned()));
        rest = left.trim_start();
    }
    pairs
}

/// Parses a command in exec form (`["python", "node.py"]`) or shell form (`python node.py`).
fn program(rest: &str) -> Vec<String> {
    serde_json::from_str(rest).unwrap_or_else(|_| ["sh", "-c", rest].map(str::to_owned).to_vec())
}

/// Converts text to a template, with `{host}` in place of a wildcard address and `{port}` in place of the image's ports.
fn with_address(text: &str, ports: &[&str]) -> Template {
    let parts: Vec<String> = around_wildcards(text).iter().map(|part| with_port(part, ports)).collect();
    Template::constant(&parts.join("{host}"))
}

/// Splits a text at each address that stands for all interfaces.
fn around_wildcards(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (position, _) in text.char_indices() {
        if let Some(wildcard) = wildcard_between(&text[..position], &text[position..]) {
            parts.push(&text[start..position]);
            start = position + wildcard.len();
        }
    }
    parts.push(&text[start..]);
    parts
}

/// The wildcard address with which `rest` starts: `0.0.0.0`, `[::]` or `::`, or else `+`, `*` or no host before a port.
fn wildcard_between(before: &str, rest: &str) -> Option<&'static str> {
    const DELIMITERS: [char; 3] = [' ', '=', ';'];
    const QUOTES: [char; 2] = ['"', '\''];
    let word = before.rsplit(DELIMITERS).next().unwrap_or_default().trim_start_matches(QUOTES);
    // `:-` precedes the default of a shell variable.
    if !(word.is_empty() || word == "-b" || word.ends_with("://") || word.ends_with(":-")) {
        return None;
    }
    let ends_word =
        |text: &str| text.is_empty() || text.starts_with(DELIMITERS) || text.starts_with(['"', '\'', '}', '/']);
    ["0.0.0.0", "[::]", "::", "+", "*", ""].into_iter().find(|wildcard| match rest.strip_prefix(wildcard) {
        Some(after) => match after.strip_prefix(':') {
            Some(port) if port.starts_with('$') => !port.contains('@'),
            Some(port) => {
                port.starts_with(|c: char| c.is_ascii_digit()) && ends_word(port.trim_start_matches(char::is_numeric))
            }
            None => wildcard.len() > 1 && ends_word(after) && !after.starts_with('/'),
        },
        None => false,
    })
}

fn with_port(text: &str, ports: &[&str]) -> String {
    let mut written = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
        let (before, from) = rest.split_at(start);
        let (number, after) = from.split_at(from.find(|c: char| !c.is_ascii_digit()).unwrap_or(from.len()));
        written += &escaped(before);
        written += if ports.contains(&number) { "{port}" } else { number };
        rest = after;
    }
    written + &escaped(rest)
}

fn escaped(text: &str) -> String {
    text.replace('{', "{{").replace('}', "}}").replace('\0', "")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (Vec<String>, Vec<String>, String) {
        let program = ImageProgram::read(text).unwrap();
        let environment = program.environment.iter().map(|(name, value)| format!("{name}={value}"));
        let command = program.command.iter().map(ToString::to_string).collect();
        (command, environment.collect(), program.folder.display().to_string())
    }

    fn words(words: &[&str]) -> Vec<String> {
        words.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn common_dockerfile_styles_are_parsed() {
        let fast_api = "FROM python:3.12\r\nWORKDIR /app\r\nCOPY requirements.txt .\r\nRUN pip install \\\r\n  # all\r\n  -r requirements.txt\r\n\
                        COPY app/ .\r\nEXPOSE 8000\r\nCMD [\"uvicorn\", \"main:app\", \"--host\", \"0.0.0.0\", \"--port\", \"8000\"]\r\n";
        let command = words(&["uvicorn", "main:app", "--host", "{host}", "--port", "{port}"]);
        assert_eq!(read(fast_api), (command, vec![], "app".to_owned()));
        let flask = "FROM build AS deps\nCMD [\"no\"]\nFROM python\nARG P=5000\nENV PORT=$P NAME=\"a {b}\"\nWORKDIR /srv\nCOPY . /srv\n\
                     ENTRYPOINT [\"python\"]\nCMD [\"/srv/node.py\"]";
        let environment = words(&["NAME=a {{b}}", "PORT={port}"]);
        assert_eq!(read(flask), (words(&["python", "./node.py"]), environment, String::new()));
        let shell = "FROM node\nWORKDIR /app/src\nCOPY . /app\nENV MODE fast\nEXPOSE 80/tcp\nCMD node index.js --port=80 --size=800";
        let command = words(&["sh", "-c", "node index.js --port={port} --size=800"]);
        assert_eq!(read(shell), (command, words(&["MODE=fast"]), "src".to_owned()));
    }

    #[test]
    fn a_local_process_does_not_listen_on_all_interfaces() {
        for (text, expected) in [
            ("gunicorn -b 0.0.0.0:80 --bind=[::]:$PORT", "gunicorn -b {host}:{port} --bind={host}:$PORT"),
            ("node -addr :80 --host '::'", "node -addr {host}:{port} --host '{host}'"),
            ("http://+:80;http://*:81", "http://{host}:{port};http://{host}:81"),
            (r#"--bind "0.0.0.0":80 --host ${BIND:-0.0.0.0}"#, r#"--bind "{host}":{port} --host ${{BIND:-{host}}}"#),
            (
                r#"{"workers":4} "$HOST":$PORT node-b:9 redis://:1a@b"#,
                r#"{{"workers":4}} "$HOST":$PORT node-b:9 redis://:1a@b"#,
            ),
            ("--net 10.0.0.0 --allow 0.0.0.0/0 ::1 a:80 * é", "--net 10.0.0.0 --allow 0.0.0.0/0 ::1 a:{port} * é"),
        ] {
            assert_eq!(with_address(text, &["80"]).to_string(), expected);
        }
    }

    #[test]
    fn the_credentials_of_a_dockerfile_are_remembered() {
        read("FROM a\nARG T=Qd7fromArg\nENV API_TOKEN=$T STYLE=Qd7ordinary\nCMD a");
        assert_eq!(Secrets::of_projects().redact("Qd7fromArg Qd7ordinary"), "*** Qd7ordinary");
    }

    #[test]
    fn a_dockerfile_without_a_command_is_rejected() {
        assert!(ImageProgram::read("FROM python\nCOPY . .").unwrap_err().contains("neither CMD nor ENTRYPOINT"));
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &[
                "FROM a\nWORKDIR /app\nARG P=80\nENV A=\"b c\" D=${P:-1} \\\n E=$P\nCOPY src/ .\nEXPOSE 80/tcp\nENTRYPOINT [\"a\"]\nCMD b --port 80 /app/c",
            ],
            ImageProgram::read,
        );
    }
}
