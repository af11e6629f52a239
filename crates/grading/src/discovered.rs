//! Prepares a submission that has no mapping, by discovering one from its Compose file.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{bail, ensure};
use labctl_clusters::{ClusterError, NodeFailure};
use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::model::SystemName;
use labctl_run::discovery::{
    ChangedVariables, DiscoveryError, GuessedPort, Hints, Purpose, SAVE_ADVICE, Scope, discover, find_lab,
};
use labctl_run::start::StartTimeout;
use labctl_run::waits::{DISCOVERING, Wait};
use tokio_util::sync::CancellationToken;

use crate::candidate::{Assignment, Candidate, shorten_delay};
use crate::finding::{Finding, OUT_OF_TIME};
use crate::startup::{diagnose_first_start, truncate_lines};

/// A Compose file, and the directory that `--in` named. Without one, the user is checking their own nodes.
pub(crate) struct Lab<'a> {
    pub(crate) file: &'a Path,
    pub(crate) folder: Option<&'a Path>,
}

impl Assignment<'_> {
    /// Whether the experiment has the built-in node in place of a mapping.
    pub(crate) fn lacks_mapping(&self) -> bool {
        self.experiment.system.kind.as_str() == SystemName::LABNODE
    }

    /// The Compose file of the submission in `folder`, unless a mapping describes the submission.
    pub(crate) fn lab_in(&self, folder: &Path, mapping: Option<&str>) -> anyhow::Result<Option<PathBuf>> {
        if !self.lacks_mapping()
            || !folder.is_dir()
            || self.is_configured_in(folder)
            || mapping.is_some_and(|name| self.mapping(name, &self.mapping_root(folder, name)).is_some())
        {
            return Ok(None);
        }
        self.ensure_can_discover()?;
        Ok(Some(find_lab(folder)?))
    }

    /// Whether the configuration file belongs to the submission. It then describes the submission, even if wrongly.
    fn is_configured_in(&self, folder: &Path) -> bool {
        let (Ok(config), Ok(folder)) = (self.config_path.canonicalize(), folder.canonicalize()) else { return false };
        config.parent() == Some(&folder)
    }

    pub(crate) fn ensure_can_discover(&self) -> anyhow::Result<()> {
        let backend = self.chosen_backend();
        ensure!(
            matches!(backend, BackendChoice::Auto | BackendChoice::Compose),
            "without a mapping, a submission runs from its Compose file, not with the backend {backend}; use \
             --backend compose, or create a mapping with `labctl init`"
        );
        Ok(())
    }

    /// Discovers the mapping. The checks remain those of the assignment, and so do the delays and timeouts, except for a log.
    pub(crate) async fn discover(
        &self,
        lab: Lab<'_>,
        scope: Scope,
        notify: fn(&str),
        stop: &CancellationToken,
    ) -> anyhow::Result<Candidate> {
        let mut candidate = self.unprepared(lab.folder, None)?;
        let file = lab.file.display();
        let _wait = Wait::listed(&file, DISCOVERING);
        let (found, leftover) = match discover(Purpose::Grading(scope), lab.file, &Hints::default(), notify, stop).await
        {
            Ok(found) => found,
            Err(_) if stop.is_cancelled() => {
                return Ok(Candidate { obstacle: Some(Finding::NotJudged(OUT_OF_TIME.to_owned())), ..candidate });
            }
            Err(DiscoveryError::Incomplete(incomplete)) => bail!("{file}: {incomplete}"),
            Err(DiscoveryError::Start { source, .. }) if lab.folder.is_none() => {
                return Err(source.context(file.to_string()));
            }
            Err(DiscoveryError::Start { source, experiment }) => {
                return Ok(Candidate { obstacle: Some(failed_start(&source, &experiment)), ..candidate });
            }
        };
        notify(&format!("found in {file}:\n  {}", found.summary.join("\n  ")));
        if lab.folder.is_none() {
            notify(SAVE_ADVICE);
        }
        let Experiment { system, followers, quorums, backend, .. } = found.experiment.clone();
        let is_log = found.description.is_log();
        if followers != self.experiment.followers && !is_log {
            let expected = self.experiment.followers;
            candidate.notes.push(format!("the number of followers is {followers} instead of {expected}"));
        }
        candidate.experiment = Experiment { system, followers, quorums, backend, ..candidate.experiment };
        if is_log {
            candidate.experiment.network = found.experiment.network.clone();
            candidate.long_delay = shorten_delay(&mut candidate.experiment)?;
        }
        candidate.formation = found.formation.clone();
        Ok(Candidate { discovered: found.summary, leftover: Mutex::new(Some(leftover)), ..candidate })
    }
}

/// Withholds the grade if labctl may have guessed the Compose file, a port or a variable wrongly.
fn failed_start(error: &anyhow::Error, experiment: &Experiment) -> Finding {
    let output = truncate_lines(&format!("{error:#}"));
    if error.is::<GuessedPort>() || error.is::<ChangedVariables>() {
        return Finding::NotJudged(output);
    }
    if error.downcast_ref::<StartTimeout>().is_some_and(|timeout| timeout.failure == Some(NodeFailure::OtherPort)) {
        return Finding::NotJudged(format!("{output}\nname the port with `labctl init --container-port PORT`"));
    }
    match error.downcast_ref() {
        Some(ClusterError::Setup(_) | ClusterError::Utf16(_)) => Finding::NotJudged(output),
        _ => diagnose_first_start(error, experiment),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_crashes_or_never_listens_fails_but_one_on_another_or_a_guessed_port_is_not_graded() {
        let error = || anyhow::Error::from(ClusterError::of_node("leader", "any reason", b"log"));
        let timeout = |failure| error().context(StartTimeout { failure, ..StartTimeout::default() });
        let guessed = timeout(Some(NodeFailure::Unreachable)).context(GuessedPort(vec!["f1:80".to_owned()]));
        let errors = [error(), timeout(None), timeout(Some(NodeFailure::OtherPort)), guessed];
        assert_eq!(
            errors.map(|error| failed_start(&error, &Experiment::default()).is_failure()),
            [true, true, false, false]
        );
    }
}
