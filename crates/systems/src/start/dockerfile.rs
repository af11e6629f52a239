//! Derives a local command from a Dockerfile, for machines that cannot run containers.
//!
//! A container has its own addresses and file system, and a local process does not. The command and the variables therefore
//! get placeholders in place of their addresses, ports and paths, and the command runs in the directory that the image is
//! built from.

use std::collections::BTreeMap;
use std::env;
use std::path::{Component, Path, PathBuf};

use super::template::Template;
use labctl_core::config::Secrets;
use labctl_core::input::{Dockerfile, ImageSettings};
use labctl_core::model::LocalImage;
use labctl_core::programs::find_program;

/// The variables with which a program finds its libraries. A directory that only the image has would hide the machine's.
const INSTALLATIONS: [&str; 3] = ["HOME", "JAVA_HOME", "VIRTUAL_ENV"];

/// The program that runs a node as a local process.
#[derive(Debug, Default, PartialEq)]
pub(super) struct LocalProgram {
    pub(super) command: Vec<Template>,
    /// The variables of the image.
    pub(super) environment: BTreeMap<String, Template>,
    /// The relative path of the working directory.
    pub(super) folder: PathBuf,
    /// The image's `WORKDIR` without its root, unless it is the root.
    pub(super) workdir: Option<PathBuf>,
    /// The image's volumes without their roots.
    pub(super) volumes: Vec<PathBuf>,
}

impl LocalProgram {
    /// Parses a Dockerfile in the directory `context`, and remembers the credentials among its variables. Fails if the image
    /// has neither `CMD` nor `ENTRYPOINT`.
    pub(super) fn of_dockerfile(text: &str, context: &Path) -> Result<Self, String> {
        let image = Dockerfile::parse(text.to_owned(), &BTreeMap::new(), None).settings();
        Secrets::inherited(&image.variables).remember();
        let mut words = image.program();
        // The machine may lack the image's shell, such as Alpine's ash.
        if words.starts_with(&image.shell)
            && image.shell.first().is_some_and(|shell| find_program(shell.as_ref(), None).is_err())
        {
            words.splice(..image.shell.len(), ["sh", "-c"].map(str::to_owned));
        }
        let Some((executable, arguments)) = words.split_first() else {
            return Err(
                "it has neither CMD nor ENTRYPOINT, and labctl cannot read the command from the base image".to_owned()
            );
        };
        let mut program = Self {
            folder: source_of_workdir(&image, context).unwrap_or_default(),
            workdir: below_root(&image.workdir),
            volumes: image.volumes.iter().filter_map(|volume| below_root(volume)).collect(),
            ..Self::default()
        };
        let executable = local_executable(executable, &image, &context.join(&program.folder));
        program.command.push(Template::constant(&escaped(&executable)));
        let ports = ports_of(&image);
        for argument in arguments {
            program.command.push(Template::constant(&program.with_local_paths(&with_address(argument, &ports))));
        }
        let machines_path = escaped(&env::var("PATH").unwrap_or_default());
        for (name, value) in &image.variables {
            let addressed = with_address(value, &ports);
            let local = program.with_local_paths(&addressed);
            if INSTALLATIONS.contains(&name.as_str()) && value.starts_with('/') && local == addressed {
                continue;
            }
            let local = local.replace(ImageSettings::BASE_PATH, &machines_path);
            program.environment.insert(name.clone(), Template::constant(&local));
        }
        Ok(program)
    }

    /// Moves each path in `WORKDIR` or in a volume below the node's [`LocalImage::ROOT`]. `text` is the source of a template.
    fn with_local_paths(&self, text: &str) -> String {
        let folders =
            Vec::from_iter(self.workdir.iter().chain(&self.volumes).map(|path| escaped(&path.to_string_lossy())));
        let mut local = String::new();
        for (position, c) in text.char_indices() {
            if c == '/'
                && may_precede_path(&text[..position])
                && folders.iter().any(|folder| starts_with_folder(&text[position + 1..], folder))
            {
                local += &format!("{{folder}}/{}", LocalImage::ROOT);
            }
            local.push(c);
        }
        local
    }
}

/// Whether an absolute path can start after `text`, which may end with the scheme of a URL such as `sqlite:///`, or with
/// the `:-` before the default of a shell variable.
fn may_precede_path(text: &str) -> bool {
    !text.ends_with(|c| is_in_name(c) || "/}*".contains(c))
        || [":-", "://", ":///"].iter().any(|end| text.ends_with(end))
}

fn starts_with_folder(text: &str, folder: &str) -> bool {
    text.strip_prefix(folder).is_some_and(|rest| !rest.starts_with(is_in_name))
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || "._-~".contains(c)
}

/// labctl locates the executable before a node has a directory, so a path in `WORKDIR` becomes relative. So does a name that
/// the image's `PATH` finds there. `folder` is the original of the working directory.
fn local_executable(executable: &str, image: &ImageSettings, folder: &Path) -> String {
    let search_path = image.variables.get("PATH").map(String::as_str).unwrap_or_default();
    let is_name = !executable.contains('/');
    let candidates: Vec<PathBuf> = match is_name {
        true => env::split_paths(search_path).map(|entry| entry.join(executable)).collect(),
        false => vec![executable.into()],
    };
    for candidate in candidates {
        if let Ok(inner) = candidate.strip_prefix(&image.workdir)
            && below_root(&image.workdir).is_some()
            && (!is_name || folder.join(inner).is_file())
        {
            return format!("./{}", inner.display());
        }
    }
    executable.to_owned()
}

/// The exposed ports, and the values of variables that are named after a port.
fn ports_of(image: &ImageSettings) -> Vec<&str> {
    let named = image.variables.iter().filter(|(name, value)| name.contains("PORT") && value.parse::<u16>().is_ok());
    named.map(|(_, value)| value).chain(&image.ports).map(String::as_str).collect()
}

/// The directory in the build context that is copied to `WORKDIR`. Copying a single file does not identify one.
fn source_of_workdir(image: &ImageSettings, context: &Path) -> Option<PathBuf> {
    let workdir = names_of(&image.workdir);
    let mut sources = image.copied.iter().rev().filter_map(|(from, to)| {
        let below = workdir.strip_prefix(names_of(to)).ok()?;
        Some(names_of(&from.join(below)))
    });
    sources.find(|source| context.join(source).is_dir())
}

/// A path without its root, `.` and `..`.
fn names_of(path: &Path) -> PathBuf {
    path.components().filter(|part| matches!(part, Component::Normal(_))).collect()
}

fn below_root(path: &Path) -> Option<PathBuf> {
    Some(names_of(path)).filter(|names| !names.as_os_str().is_empty())
}

/// Converts text to the source of a template, with `{host}` in place of a wildcard address and `{port}` in place of the image's ports.
fn with_address(text: &str, ports: &[&str]) -> String {
    let parts: Vec<String> = around_wildcards(text).iter().map(|part| with_port(part, ports)).collect();
    parts.join("{host}")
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
        let context = tempfile::tempdir().unwrap();
        std::fs::create_dir(context.path().join("app")).unwrap();
        std::fs::create_dir(context.path().join("src")).unwrap();
        std::fs::create_dir(context.path().join("v1.0")).unwrap();
        std::fs::write(context.path().join("node"), "").unwrap();
        let program = LocalProgram::of_dockerfile(text, context.path()).unwrap();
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
        assert_eq!(read(flask), (words(&["python", "{folder}/labctl-image/srv/node.py"]), environment, String::new()));
        let shell = "FROM node\nWORKDIR /app/src\nCOPY . /app\nENV MODE fast\nEXPOSE 80/tcp\nCMD node index.js --port=80 --size=800";
        let command = words(&["sh", "-c", "node index.js --port={port} --size=800"]);
        assert_eq!(read(shell), (command, words(&["MODE=fast"]), "src".to_owned()));
    }

    #[test]
    fn a_command_in_shell_form_uses_the_shell_of_the_image() {
        let (command, ..) = read("FROM a\nSHELL [\"bash\", \"-ec\"]\nCMD source run");
        assert_eq!(command, ["bash", "-ec", "source run"]);
        let (command, ..) = read("FROM a\nSHELL [\"/only/in/the/image\", \"-o\", \"pipefail\", \"-c\"]\nCMD node");
        assert_eq!(command, ["sh", "-c", "node"]);
    }

    #[test]
    fn an_installation_outside_the_copy_does_not_hide_that_of_the_machine() {
        let (_, environment, _) =
            read("FROM a\nWORKDIR /app\nENV HOME=/app VIRTUAL_ENV=/opt/venv JAVA_HOME=jdk\nCMD node");
        assert_eq!(environment, ["HOME={folder}/labctl-image/app", "JAVA_HOME=jdk"]);
    }

    #[test]
    fn only_a_copied_directory_becomes_the_working_directory() {
        assert_eq!(read("FROM a\nCOPY node .\nCMD ./node").2, "");
        assert_eq!(read("FROM a\nCOPY v1.0 .\nCOPY node .\nCMD ./node").2, "v1.0");
    }

    #[test]
    fn the_paths_of_the_working_directory_and_the_volumes_belong_to_one_node() {
        for (text, expected) in [
            ("/app /app/kv.db --dir=/app/ a:/app:/data/x", "@/app @/app/kv.db --dir=@/app/ a:@/app:@/data/x"),
            (
                "sqlite:////app/kv.db file:///var/kv ${DB:-/data}",
                "sqlite:///@/app/kv.db file://@/var/kv ${{DB:-@/data}}",
            ),
            (
                "/apple /app.py /usr/src/app/x ./app $HOME/app /var",
                "/apple /app.py /usr/src/app/x ./app $HOME/app /var",
            ),
            ("http://app/app http://a:80/data ${A}/app", "http://app/app http://a:{port}/data ${{A}}/app"),
        ] {
            let (command, environment, _) = read(&format!(
                "FROM a\nWORKDIR /app/\nVOLUME [\"/data\"]\nVOLUME /var/kv /\nEXPOSE 80\nENV A='{text}'\nCMD {text}"
            ));
            let expected = expected.replace('@', "{folder}/labctl-image");
            assert_eq!((&command[2], &environment[0]), (&expected, &format!("A={expected}")));
        }
        assert_eq!(read("FROM a\nCMD [\"/node\", \"/dev/null\"]").0, ["/node", "/dev/null"]);
        assert_eq!(read("FROM a\nWORKDIR /app\nCMD [\"/app/node\"]").0, ["./node"]);
    }

    #[test]
    fn an_extended_search_path_keeps_the_machines() {
        let machines = escaped(&env::var("PATH").unwrap());
        let image = "FROM a\nWORKDIR /srv\nENV PATH=\"/srv:$PATH\"\nENV PATH=${PATH}:/opt/bin\n";
        let (command, environment, _) = read(&format!("{image}CMD [\"node\"]"));
        assert_eq!(environment, [format!("PATH={{folder}}/labctl-image/srv:{machines}:/opt/bin")]);
        assert_eq!((command, read(&format!("{image}CMD [\"sh\"]")).0), (words(&["./node"]), words(&["sh"])));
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
            assert_eq!(with_address(text, &["80"]), expected);
        }
    }

    #[test]
    fn the_credentials_of_a_dockerfile_are_remembered() {
        read("FROM a\nARG T=Qd7fromArg\nENV API_TOKEN=$T STYLE=Qd7ordinary\nCMD a");
        assert_eq!(Secrets::of_projects().redact("Qd7fromArg Qd7ordinary"), "*** Qd7ordinary");
    }

    #[test]
    fn a_dockerfile_without_a_command_is_rejected() {
        assert!(
            LocalProgram::of_dockerfile("FROM python\nCOPY . .", Path::new("."))
                .unwrap_err()
                .contains("neither CMD nor ENTRYPOINT")
        );
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &[
                "FROM a\nWORKDIR /app\nARG P=80\nENV A=\"b c\" D=${P:-1} \\\n E=$P\nCOPY src/ .\nEXPOSE 80/tcp\nENTRYPOINT [\"a\"]\nCMD b --port 80 /app/c",
                "# escape=\\\nARG V=\"1\" W\nFROM --platform=x a:${V:-${W}} AS b\nCOPY --from=b <<E /\nx\nE\nRUN --mount=type=bind,\"from=$V\" \\\n y",
            ],
            |text| {
                let renamed =
                    Dockerfile::parse(text.to_owned(), &BTreeMap::new(), None).renamed(|_| Some("x".to_owned()));
                (renamed, LocalProgram::of_dockerfile(text, Path::new(".")))
            },
        );
    }
}
