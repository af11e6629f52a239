//! Identifies the mapping and the settings that made a grade.

use std::path::Path;

use labctl_core::config::{Experiment, is_mask};
use labctl_core::data::config_sha256;
use labctl_core::model::sha256;
use serde::{Deserialize, Serialize};

use crate::candidate::Assignment;
use crate::version::Audience;

/// The teacher's part of a grade. It contains no path, so it survives a move of the course.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setup {
    /// The place of the mapping: `discovery`, `the system NAME` or `the file NAME`.
    pub(crate) mapping: String,
    /// The hash of the experiment and its mapping, without credentials. Only the teacher's includes the masked values.
    settings_sha256: String,
}

impl Assignment<'_> {
    /// The setup for the submission in `folder`. `mapping` is that of [`Self::candidate`]. No node starts.
    pub fn setup(&self, folder: &Path, mapping: Option<&str>, audience: Audience) -> Setup {
        let own = &self.experiment.system;
        let loaded = mapping.and_then(|name| self.mapping(name, &self.root(Some(folder), mapping, own)));
        let place = match (mapping, &loaded) {
            (Some(name), Some(_)) if self.system(name).is_some() => format!("the system {name}"),
            (Some(name), Some(_)) => format!("the file {}", Path::new(name).file_name().unwrap_or_default().display()),
            _ if self.lacks_mapping() => "discovery".to_owned(),
            _ => format!("the system {}", own.name),
        };
        let system = loaded.and_then(Result::ok).map_or_else(|| own.clone(), |loaded| loaded.system);
        let mut hashes = system.settings.private_hashes();
        hashes.retain(|placeholder, _| audience == Audience::Teacher && is_mask(placeholder.trim_matches(['{', '}'])));
        let experiment =
            Experiment { system, faults: Vec::new(), backend: self.chosen_backend(), ..self.experiment.clone() };
        let settings: String = config_sha256(&experiment).into_iter().chain(hashes.into_values()).collect();
        Setup { mapping: place, settings_sha256: sha256(settings.as_bytes()) }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use labctl_core::config::Config;
    use labctl_run::systems::KINDS;
    use tempfile::TempDir;

    use super::*;
    use crate::{CHECKS, CheckVerdict, Grade, GradeFiles, NodeReport};

    const SYSTEM: &str = "kind = 'http'\npreset = 'lab'\nstart.command = ['python3', 'node.py']\n";

    /// A course whose directory `anna` has the mapping `own.toml`.
    fn course() -> TempDir {
        let course = tempfile::tempdir().unwrap();
        fs::create_dir(course.path().join("anna")).unwrap();
        fs::write(course.path().join("anna/own.toml"), format!("[system.own]\n{SYSTEM}")).unwrap();
        course
    }

    fn config(experiment: &str, system: &str) -> String {
        format!("default = 'lab'\n[experiment.lab]\n{experiment}\n[system.kv]\n{SYSTEM}{system}")
    }

    fn setup(course: &TempDir, text: &str, mapping: Option<&str>) -> Setup {
        setup_for(Audience::Teacher, course, text, mapping)
    }

    fn setup_for(audience: Audience, course: &TempDir, text: &str, mapping: Option<&str>) -> Setup {
        let config_path = &course.path().join("experiments.toml");
        fs::write(config_path, text).unwrap();
        let config = &Config::read(config_path, &KINDS).unwrap();
        let (name, experiment) = (config.default.clone(), config.experiments[&config.default].clone());
        let assignment = Assignment { config, config_path, label: "lab", name, experiment, backend: None };
        assignment.setup(&course.path().join("anna"), mapping, audience)
    }

    #[test]
    fn the_mapping_and_the_settings_decide_but_points_and_paths_do_not() {
        let text = config("system = 'kv'", "");
        let first = setup(&course(), &text, None);
        for same in [format!("# A comment.\n{text}"), format!("{text}[conformance.points]\nreplication = 3")] {
            assert_eq!(setup(&course(), &same, None), first);
        }
        for other in [
            text.replace("node.py", "app.py"),
            config("system = 'kv'\nfollowers = 7", ""),
            config("system = 'kv'\nnetwork.replication_timeout_s = 3", ""),
        ] {
            assert_ne!(setup(&course(), &other, None), first, "{other}");
        }
    }

    #[test]
    fn a_masked_value_decides_only_for_the_teacher_and_a_credential_never() {
        let depends_on = |name: &str, audience| {
            let [fast, slow] =
                ["fast", "slow"].map(|value| config("system = 'kv'", &format!("environment.{name} = '{value}'")));
            setup_for(audience, &course(), &fast, None) != setup_for(audience, &course(), &slow, None)
        };
        assert!(depends_on("MODE", Audience::Teacher));
        assert!(!depends_on("MODE", Audience::Public) && !depends_on("DBPASS", Audience::Teacher));
    }

    #[test]
    fn the_place_of_a_mapping_does_not_depend_on_its_spelling() {
        let course = course();
        let absolute = course.path().join("anna/own.toml").display().to_string();
        for (experiment, mapping, expected) in [
            ("", None, "discovery"),
            ("", Some("absent.toml"), "discovery"),
            ("", Some("kv"), "the system kv"),
            ("system = 'kv'", Some("absent.toml"), "the system kv"),
            ("system = 'kv'", Some("own.toml"), "the file own.toml"),
            ("", Some(&absolute), "the file own.toml"),
        ] {
            assert_eq!(setup(&course, &config(experiment, ""), mapping).mapping, expected);
        }
    }

    fn passed(checks: usize, setup: Option<Setup>) -> Grade {
        let checks = CHECKS[..checks].iter().map(|check| check.report(CheckVerdict::Passes)).collect();
        let repeat = "labctl conformance lab --in anna --mapping own.toml".to_owned();
        Grade { setup, ..NodeReport { node: "anna".into(), repeat, checks }.into() }
    }

    #[test]
    fn a_total_describes_one_setup_unless_the_grade_has_none() {
        let [old, new] = ["", "followers = 7"].map(|setting| setup(&course(), &config(setting, ""), None));
        let second = CHECKS[1].name;
        for (recorded, is_reopened) in [(Some(old), true), (Some(new.clone()), false), (None, false)] {
            let mut grade = passed(2, recorded);
            grade.record(passed(1, Some(new.clone())));
            assert_eq!((grade.awaits(second), grade.setup), (is_reopened, Some(new.clone())));
        }
    }

    #[test]
    fn one_submission_is_not_regraded_with_a_mapping_from_another_place() {
        let course = course();
        let (anna, record) = (course.path().join("anna"), course.path().join("class.json"));
        let outputs = [format!("json={}", record.display()).parse().unwrap()];
        let of = |mapping| setup(&course, &config("system = 'kv'", ""), mapping);
        for (checks, recorded, mapping, is_refused) in [
            (1, Some(of(Some("own.toml"))), None, true),
            (1, Some(of(None)), Some("own.toml"), true),
            (1, Some(of(Some("own.toml"))), Some("own.toml"), false),
            (0, Some(of(None)), Some("own.toml"), false),
            (1, None, None, true),
            (1, None, Some("own.toml"), false),
        ] {
            let grade = Grade { source: Some(anna.display().to_string()), ..passed(checks, recorded) };
            fs::write(&record, serde_json::to_string(&[&grade]).unwrap()).unwrap();
            let typed = if mapping.is_some() { "labctl conformance --mapping own.toml" } else { "labctl conformance" };
            let result = GradeFiles::check_mapping(&outputs, &anna, &of(mapping), typed);
            let repeated = GradeFiles::check_mapping(&outputs, &anna, &of(mapping), &grade.report.repeat);
            assert!(!repeated.is_err_and(|error| error.to_string().contains(&grade.report.repeat)));
            let command = format!("`{} --write json={}`", grade.report.repeat, record.display());
            assert_eq!(result.err().map(|error| error.to_string().contains(&command)), is_refused.then_some(true));
        }
    }
}
