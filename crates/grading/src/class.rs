//! `labctl conformance --class`: judges one submission after the other, each in a separate process, so that one cannot stop the others.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tokio::process::Command;
use tokio::task::block_in_place;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::judge::{START, command, drawn_seed};
use crate::{BrokenRule, CheckVerdict, NodeReport, not_judged};
use labctl_clusters::{ClusterError, built_images, remove_images};
use labctl_core::config::{BackendChoice, CheckName, Experiment};
use labctl_core::model::Hosting;
use labctl_run::systems::system_of;

/// How long a submission may take.
const LIMIT: Duration = Duration::from_mins(2);
/// How much longer until it is told to end, and then until it is ended.
const MARGIN: Duration = Duration::from_mins(1);
/// How long a repository may take to come.
const CLONE_LIMIT: Duration = Duration::from_mins(1);

/// Runs a program where nothing but loopback can be reached, as a shell does it.
const WITHOUT_NETWORK: [&str; 4] = ["unshare", "--user", "--map-root-user", "--net"];
/// Limits for each process: 2 GiB of memory, and 1 GiB in a file.
const LIMITED: &str = "ulimit -d 2097152; ulimit -f 2097152; exec \"$@\"";

/// A class, and by what it is judged.
pub struct Class<'a> {
    pub config: &'a Path,
    pub deadline: Option<Duration>,
    pub seed: Option<u64>,
    pub resume: bool,
    pub write: &'a [String],
    pub backend: Option<BackendChoice>,
    pub only: &'a [CheckName],
    /// As the user named the experiment or the system.
    pub name: &'a str,
    pub of: Experiment,
    /// A folder of folders, or a list of repositories.
    pub submissions: &'a Path,
    pub notify: fn(&str),
    pub cancel: &'a CancellationToken,
}

/// What one student handed in.
#[derive(Debug, PartialEq, Eq)]
struct Submission {
    name: String,
    place: Place,
}

#[derive(Debug, PartialEq, Eq)]
enum Place {
    Folder(PathBuf),
    Repository(String),
    /// Why there is nothing to judge.
    Nowhere(String),
}

impl Class<'_> {
    /// Judges all, and has `written` write the files after each.
    pub async fn judge(
        &self,
        written: &dyn Fn(&[NodeReport]) -> anyhow::Result<()>,
    ) -> anyhow::Result<Vec<NodeReport>> {
        let submissions = submissions(self.submissions)?;
        let mut nodes = self.earlier()?;
        let start = self.start().await?;
        let deadline = self.deadline.map(|limit| Instant::now() + limit);
        let seed = self.seed.unwrap_or_else(drawn_seed);
        let all = submissions.len();
        let kept_images = block_in_place(built_images);
        for (number, submission) in (1..).zip(submissions) {
            if nodes.iter().any(|node| node.node == submission.name) {
                continue;
            }
            let left = deadline.map_or(LIMIT, |deadline| deadline.saturating_duration_since(Instant::now()).min(LIMIT));
            let begun = Instant::now();
            let node = self.judged(submission, &start, seed, left).await?;
            let (passed, checks) = node.passed();
            block_in_place(|| remove_images(built_images().difference(&kept_images)));
            let seconds = begun.elapsed().as_secs();
            (self.notify)(&format!(
                "{}: {}, {passed} of {checks} ({number} of {all}, {seconds} s)",
                node.node,
                node.verdict().word()
            ));
            nodes.push(node);
            written(&nodes)?;
        }
        Ok(nodes)
    }

    /// What an earlier run has judged, if that is to be kept.
    fn earlier(&self) -> anyhow::Result<Vec<NodeReport>> {
        if !self.resume {
            return Ok(Vec::new());
        }
        let json = self.write.iter().find_map(|write| write.strip_prefix("json="));
        let file = json.context("--resume goes on with what --write json=FILE has: say which file")?;
        match fs::read(file) {
            Ok(bytes) => {
                serde_json::from_slice(&bytes).with_context(|| format!("--resume: {file} is not of --write json"))
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(error).context(format!("--resume: {file}")),
        }
    }

    /// The program and the first arguments that judge a submission, without a network where this machine can do that.
    async fn start(&self) -> anyhow::Result<Vec<String>> {
        let Hosting::Started { containers, .. } = system_of(&self.of)?.hosting(&self.of) else {
            bail!("{}: its nodes run already, and labctl starts none out of a submission", self.name);
        };
        let labctl = std::env::current_exe().context("cannot tell where labctl itself is")?;
        let backend = self.backend.unwrap_or(self.of.backend);
        let mut start = Vec::new();
        if backend == BackendChoice::Process || containers.is_none() {
            let up = Command::new(WITHOUT_NETWORK[0])
                .args(&WITHOUT_NETWORK[1..])
                .args(["ip", "link", "set", "lo", "up"])
                .stdin(Stdio::null())
                .output();
            let script = if up.await.is_ok_and(|up| up.status.success()) {
                start.extend(WITHOUT_NETWORK.map(str::to_owned));
                format!("ip link set lo up; {LIMITED}")
            } else {
                (self.notify)(&format!(
                    "this machine cannot keep programs off the network (`unshare --net`, `ip`): submissions can reach it"
                ));
                LIMITED.to_owned()
            };
            start.extend(["sh".to_owned(), "-c".to_owned(), script, "labctl".to_owned()]);
        }
        if !self.config.is_file() {
            bail!("--class needs an experiments.toml that says how submissions start: `labctl init` writes one");
        }
        let config = std::path::absolute(self.config)?;
        start.extend([labctl.display().to_string(), "--config".to_owned(), config.display().to_string()]);
        start.extend(
            ["conformance", self.name, "--format", "json", "--backend", &backend.to_string()].map(str::to_owned),
        );
        start.extend(self.only.iter().flat_map(|check| ["--only".to_owned(), check.to_string()]));
        Ok(start)
    }

    async fn judged(&self, of: Submission, start: &[String], seed: u64, left: Duration) -> anyhow::Result<NodeReport> {
        let Submission { name, place } = of;
        let (folder, repeat, _clone) = match place {
            Place::Folder(folder) => {
                let inner = inner_folder(folder, &self.of);
                (inner.clone(), command(self.name, Some(&inner)), None)
            }
            // Who has the repository repeats it there.
            Place::Repository(address) => match cloned(&address).await {
                Ok(clone) => (inner_folder(clone.path().to_owned(), &self.of), command(self.name, None), Some(clone)),
                Err(why) => return Ok(not_judged(name, command(self.name, None), &why)),
            },
            Place::Nowhere(why) => return Ok(not_judged(name, command(self.name, None), &why)),
        };
        if left.is_zero() {
            return Ok(not_judged(name, repeat, "time ran out"));
        }
        let (program, arguments) = start.split_first().context("there is no program to start")?;
        let mut labctl = Command::new(program);
        labctl.args(arguments).arg("--in").arg(&folder).args([
            "--seed",
            &seed.to_string(),
            "--deadline",
            &format!("{}s", left.as_secs()),
        ]);
        let output = self.output(&mut labctl, left + MARGIN).await?;
        let told = output.as_ref().and_then(|output| serde_json::from_slice::<Vec<NodeReport>>(&output.stdout).ok());
        let why = || match &output {
            Some(output) => last_line(&output.stderr),
            None => "it did not end in time".to_owned(),
        };
        Ok(match told.and_then(|nodes| nodes.into_iter().next()) {
            Some(node) => NodeReport { node: name, repeat, ..node },
            None => not_judged(name, repeat, &why()),
        })
    }

    /// What a program prints. `None` if it had to be ended.
    async fn output(&self, command: &mut Command, limit: Duration) -> anyhow::Result<Option<Output>> {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let child = command.spawn().context("cannot start the labctl that judges a submission")?;
        let pid = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        let end = || pid.map(|pid| kill_process(pid, Signal::TERM));
        let mut ended = Box::pin(child.wait_with_output());
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => {
                // It stops its nodes first.
                end();
                let _ = timeout(MARGIN, ended).await;
                Err(ClusterError::Interrupted.into())
            }
            output = timeout(limit, &mut ended) => match output {
                Ok(output) => Ok(Some(output?)),
                Err(_elapsed) => {
                    end();
                    let _ = timeout(MARGIN, ended).await;
                    Ok(None)
                }
            },
        }
    }
}

/// The last line that a program has printed.
fn last_line(printed: &[u8]) -> String {
    let text = String::from_utf8_lossy(printed);
    let line = text.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("it printed nothing");
    line.trim().trim_start_matches("labctl: ").to_owned()
}

/// The submissions of a folder, one a folder in it, or of a list, one a line.
fn submissions(class: &Path) -> anyhow::Result<Vec<Submission>> {
    let cannot_read = || format!("--class {}: cannot read it", class.display());
    let found = if class.is_dir() {
        let mut folders = Vec::new();
        for entry in fs::read_dir(class).with_context(cannot_read)? {
            let entry = entry.with_context(cannot_read)?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if !name.starts_with('.') && entry.path().is_dir() {
                folders.push(Submission { name, place: Place::Folder(entry.path()) });
            }
        }
        folders.sort_by(|a, b| a.name.cmp(&b.name));
        folders
    } else {
        let text = fs::read_to_string(class).with_context(cannot_read)?;
        listed(&text, class.parent().unwrap_or(Path::new("")))
    };
    if found.is_empty() {
        bail!(
            "--class {}: there is no submission; it must be a folder of folders, or a list of repositories",
            class.display()
        );
    }
    Ok(found)
}

/// Each line names a repository or a folder, and perhaps a student: in columns, in any order, with or without a heading.
fn listed(text: &str, base: &Path) -> Vec<Submission> {
    let mut found: Vec<Submission> = Vec::new();
    for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let has_columns = line.contains([',', ';', '\t']);
        let fields: Vec<&str> =
            if has_columns { line.split([',', ';', '\t']).collect() } else { line.split_whitespace().collect() };
        let fields: Vec<&str> = fields.into_iter().map(|field| field.trim().trim_matches('"')).collect();
        let place = |field: &&str| {
            let is_address = field.contains("://") || (field.contains('@') && field.contains(':'));
            let folder = base.join(field);
            match is_address {
                true => Some(Place::Repository((*field).to_owned())),
                false => (!field.is_empty() && folder.is_dir()).then_some(Place::Folder(folder)),
            }
        };
        let Some((at, place)) = fields.iter().enumerate().find_map(|(at, field)| Some((at, place(field)?))) else {
            // The first line may be a heading.
            if number > 1 || !has_columns {
                let why = format!("line {number} names neither a repository nor a folder that is there");
                found.push(Submission { name: line.to_owned(), place: Place::Nowhere(why) });
            }
            continue;
        };
        let student = fields.iter().enumerate().find(|(other, field)| *other != at && !field.is_empty());
        let last = fields[at].trim_end_matches('/').trim_end_matches(".git").rsplit(['/', ':']).next();
        let name = student.map_or(last.unwrap_or(fields[at]), |(_, field)| *field).to_owned();
        let is_taken = found.iter().any(|other| other.name == name);
        let name = if is_taken { format!("{name} (line {number})") } else { name };
        found.push(Submission { name, place });
    }
    found
}

/// The folder in which a submission really is: archives are often unpacked into a folder of their own.
fn inner_folder(mut folder: PathBuf, of: &Experiment) -> PathBuf {
    // A mapping that names a folder counts from the outermost.
    let settings = of.system.settings.parse::<serde_json::Value>().unwrap_or_default();
    if settings["start"]["folder"].as_str().is_some_and(|folder| !folder.is_empty()) {
        return folder;
    }
    loop {
        let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
        let is_seen = |name: &str| !name.starts_with('.') && name != "__MACOSX";
        let mut entries = entries.filter(|entry| is_seen(&entry.file_name().to_string_lossy()));
        match (entries.next().map(|entry| entry.path()), entries.next()) {
            (Some(only), None) if only.is_dir() => folder = only,
            _ => return folder,
        }
    }
}

/// A repository as it is now, in a folder that goes with the answer.
async fn cloned(address: &str) -> Result<TempDir, String> {
    let folder = tempfile::Builder::new().prefix("labctl-class-").tempdir().map_err(|error| error.to_string())?;
    let mut git = Command::new("git");
    git.args(["clone", "--quiet", "--depth", "1", "--", address]).arg(folder.path());
    git.env("GIT_TERMINAL_PROMPT", "0").stdin(Stdio::null()).kill_on_drop(true);
    match timeout(CLONE_LIMIT, git.output()).await {
        Err(_elapsed) => Err(format!("git clone {address}: nothing came within {} s", CLONE_LIMIT.as_secs())),
        Ok(Err(error)) => Err(format!("git clone {address}: {error}")),
        Ok(Ok(output)) if !output.status.success() => {
            Err(format!("git clone {address}: {}", last_line(&output.stderr)))
        }
        Ok(Ok(_)) => Ok(folder),
    }
}

/// The names of the checks that a node fails, or why it is not judged.
pub fn in_short(node: &NodeReport) -> String {
    let required = || node.checks.iter().filter(|check| check.is_required);
    let fails = required().filter_map(|check| match &check.verdict {
        CheckVerdict::Fails(broken) => Some((check.check.to_string(), broken)),
        _ => None,
    });
    let (fails, broken): (Vec<String>, Vec<&BrokenRule>) = fails.unzip();
    if let Some(first) = broken.first() {
        let does_not_start = broken.iter().all(|broken| broken.sent == START);
        return if does_not_start {
            format!("does not start: {}", last_line(first.got.as_bytes()))
        } else {
            fails.join(", ")
        };
    }
    let reasons = required().filter_map(|check| match &check.verdict {
        CheckVerdict::NotJudged { why } => Some(why.lines().next().unwrap_or_default()),
        _ => None,
    });
    reasons.collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_read_as_people_save_it() {
        let base = tempfile::tempdir().unwrap();
        fs::create_dir(base.path().join("eve")).unwrap();
        let text = "\u{feff}name;repository\r\nAda;https://git.example/lab/ada-node.git\r\n\r\n\
                    git@git.example:lab/bob.git\n\"Cy Doe\",ssh://git.example/x\neve\nAda;https://git.example/other\nnobody";
        let named = |place: &Place| match place {
            Place::Folder(folder) => folder.file_name().unwrap().to_str().unwrap().to_owned(),
            Place::Repository(address) => address.clone(),
            Place::Nowhere(why) => why.clone(),
        };
        let found: Vec<_> = listed(text, base.path()).iter().map(|of| (of.name.clone(), named(&of.place))).collect();
        let expected = [
            ("Ada", "https://git.example/lab/ada-node.git"),
            ("bob", "git@git.example:lab/bob.git"),
            ("Cy Doe", "ssh://git.example/x"),
            ("eve", "eve"),
            ("Ada (line 7)", "https://git.example/other"),
            ("nobody", "line 8 names neither a repository nor a folder that is there"),
        ];
        assert_eq!(found, expected.map(|(name, place)| (name.to_owned(), place.to_owned())));
    }

    #[test]
    fn an_unpacked_archive_is_looked_into() {
        let folder = tempfile::tempdir().unwrap();
        let inner = folder.path().join("project/project-main");
        fs::create_dir_all(&inner).unwrap();
        fs::create_dir(folder.path().join("__MACOSX")).unwrap();
        fs::write(inner.join("node.py"), "").unwrap();
        assert_eq!(inner_folder(folder.path().to_owned(), &Experiment::default()), inner);
    }
}
