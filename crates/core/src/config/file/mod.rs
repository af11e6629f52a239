//! Reads a whole `experiments.toml`, collecting all problems instead of stopping at the first.

use std::collections::BTreeMap;
use std::mem;
use std::path::{Path, PathBuf};

use serde::de::IgnoredAny;
use toml::Spanned;
use toml::de::DeTable;

use super::backend::SwarmSettings;
use super::cover::Cover;
use super::experiment::Experiment;
use super::marking::Marking;
use super::misplaced::report_misplaced_keys;
use super::problem::{ConfigError, Problem, Warning};
use super::reader::{Fields, Problems, ReadFile, Size};
use super::saved_text::refuse_pointer;
use super::setting::Setting as _;
use super::system::SystemConfig;
use super::system_tables::{SystemKinds, SystemTables};
use super::workload::{Workload, WriteCount};
use super::{Declaration, checks, saved_text};
use crate::input::{self, MIB, NotText};
use crate::model::{ExperimentName, Followers, LinkOrder, SystemName};

/// The newest `schema` of `experiments.toml` that this labctl reads.
pub const SCHEMA: i64 = 1;

const MAX_CONFIG_BYTES: u64 = 4 * MIB;
const MAX_DELAY_FILE_BYTES: u64 = 64 * MIB;

/// A validated `experiments.toml`.
#[derive(Debug, Clone, PartialEq)]
pub struct Config {
    /// The experiment that runs when `-e` is omitted. It is a key of `experiments`.
    pub default: ExperimentName,
    pub experiments: BTreeMap<ExperimentName, Experiment>,
    /// Every `[system.NAME]` table, including those that no experiment uses.
    pub systems: BTreeMap<SystemName, SystemConfig>,
    /// The grading scheme for `labctl conformance`.
    pub marking: Marking,
    pub swarm: SwarmSettings,
    /// The title and author of the reports.
    pub cover: Cover,
    /// Settings that are valid but probably unintended, in file order.
    pub warnings: Vec<Warning>,
    /// The name and a description of each file of measured delays, keyed by the path of the setting that names the file.
    pub measured: BTreeMap<String, (PathBuf, String)>,
}

impl Config {
    /// Reads and validates `path`; `kinds` are the systems that an experiment can measure.
    ///
    /// # Errors
    /// If the file is unreadable or invalid. The error includes the location of every problem.
    pub fn read(path: &Path, kinds: &dyn SystemKinds) -> Result<Self, ConfigError> {
        let mut config = Self::from_bytes(read_bytes(path)?, path, kinds)?;
        let measured = config.experiments.values_mut().map(|experiment| &mut experiment.system);
        for system in config.systems.values_mut().chain(measured) {
            system.settings.reads_environment = true;
            // Without the file, a recipe still works if variables supply its credentials.
            if let Some(file) = system.settings.values_from.clone().filter(|file| file.exists())
                && let Some(own) = Self::from_bytes(read_bytes(&file)?, &file, kinds)?.systems.get(&system.name)
            {
                system.settings.restore_from(&own.settings);
            }
        }
        for (name, experiment) in &mut config.experiments {
            experiment.system.settings.origin = Some(Box::new((path.into(), name.clone())));
        }
        Ok(config)
    }

    /// Like [`Self::read`], for content that is already in memory. Relative file names are resolved against `path`. The
    /// content may be another person's, so its systems cannot read the environment.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn from_bytes(bytes: Vec<u8>, path: &Path, kinds: &dyn SystemKinds) -> Result<Self, ConfigError> {
        let invalid = |problems| ConfigError::Invalid { path: path.into(), problems };
        let text = text(bytes).map_err(|problem| invalid(vec![problem]))?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let mut config =
            parse(&text, &|name| input::read_file(&folder.join(name), MAX_DELAY_FILE_BYTES), kinds).map_err(invalid)?;
        let measured = config.experiments.values_mut().map(|experiment| &mut experiment.system);
        config.systems.values_mut().chain(measured).for_each(|system| system.settings.set_file(path));
        Ok(config)
    }

    /// Adds the experiments defined in `input`, applying this configuration's `[system.NAME]` tables to them. `origin`
    /// names `input` in errors.
    ///
    /// # Errors
    /// If an experiment is invalid or conflicts with the table of its system.
    pub fn import(&mut self, input: &str, origin: &Path, kinds: &dyn SystemKinds) -> Result<(), ConfigError> {
        let invalid = |problems| ConfigError::Invalid { path: origin.into(), problems };
        let root = DeTable::parse(input).map_err(|error| invalid(vec![syntax_problem(input, &error)]))?;
        let mut fields = Fields::new(root.into_inner(), 0..0, String::new(), Experiment::default().size());
        let mut problems = Problems::new(input, &|name| input::read_file(name, MAX_DELAY_FILE_BYTES));
        let experiments = read_experiments(&mut fields, &SystemTables::new(self.systems.clone(), kinds), &mut problems);
        if !problems.found.is_empty() {
            return Err(invalid(problems.found));
        }
        self.experiments.extend(experiments);
        Ok(())
    }
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, ConfigError> {
    input::read_file(path, MAX_CONFIG_BYTES).map_err(|source| ConfigError::Read { path: path.into(), source })
}

fn text(content: Vec<u8>) -> Result<String, Problem> {
    if let Some(refusal) = refuse_pointer(&content) {
        return Err(Problem::at(&String::from_utf8_lossy(&content), 0..0, refusal));
    }
    match input::decode(&content) {
        Ok(text) => Ok(text.into_owned()),
        Err(NotText { offset, .. }) => {
            Err(Problem::at(&input::decode_lossy(&content), offset..offset, NotText::MESSAGE))
        }
    }
}

/// Explains a syntax error. Unlike the TOML parser, it recognizes look-alike characters, Markdown fences, numbers and
/// unquoted words.
fn syntax_problem(input: &str, error: &toml::de::Error) -> Problem {
    let span = error.span().unwrap_or(0..0);
    let start = input.floor_char_boundary(span.start);
    let line_start = input[..start].rfind('\n').map_or(0, |newline| newline + 1);
    let line = input[line_start..].lines().next().unwrap_or_default();
    if let Some((at, message)) = saved_text::lookalike_in(line) {
        return Problem::at(input, line_start + at..line_start + at + 1, message);
    }
    if line.starts_with("```") {
        return Problem::at(
            input,
            line_start..line_start + line.len(),
            "this line is a Markdown code fence; remove it",
        );
    }
    let is_incomplete = error.message().starts_with("unclosed") || error.message().starts_with("key with no value");
    if !is_incomplete && is_in_number(line, start - line_start) {
        let message =
            "write a number as 1000 or 2.5, without a unit or a leading zero; a list as [1, 2, 3]; and text in quotes";
        return Problem::at(input, span, message);
    }
    // The parser takes any word that starts with T, F, I or N for `true`, `false`, `inf` or `nan`.
    let is_keyword = error.message().starts_with("invalid boolean") || error.message().starts_with("invalid float");
    if is_keyword && input[start..].starts_with(char::is_alphabetic) {
        return Problem::at(input, span, "put text in quotes, and write true or false in lower case");
    }
    Problem::at(input, span, error.message().replace('\n', ", "))
}

/// Whether the byte `at` of a line belongs to a value or a list that starts with a digit, and not to a string or a key.
fn is_in_number(line: &str, at: usize) -> bool {
    let Some((before, after)) = line.split_at_checked(at) else { return false };
    let value = &line[before.rfind('=').map_or(0, |sign| sign + 1)..];
    let is_key = after.split([',', '#']).next().is_some_and(|word| word.contains('='));
    value.trim_start_matches([' ', '\t', '[']).starts_with(|c: char| c.is_ascii_digit())
        && before.matches(['"', '\'']).count().is_multiple_of(2)
        && !line.contains('\r')
        && !is_key
}

/// Parses the text of an `experiments.toml`. Files that it names are read with `read_file`; `kinds` are the systems that
/// an experiment can measure.
///
/// # Errors
/// Every problem, in file order; the list is never empty.
pub fn parse(input: &str, read_file: ReadFile<'_>, kinds: &dyn SystemKinds) -> Result<Config, Vec<Problem>> {
    let root = DeTable::parse(input).map_err(|error| vec![syntax_problem(input, &error)])?;
    let mut problems = Problems::new(input, read_file);
    let config = read_config(root, kinds, &mut problems);
    problems.found.sort_by_key(|problem| (problem.line, problem.column));
    match config {
        Some(mut config) if problems.found.is_empty() => {
            config.warnings.sort_by_key(|warning| (warning.problem.line, warning.problem.column));
            Ok(config)
        }
        _ => Err(problems.found),
    }
}

fn read_config(root: Spanned<DeTable<'_>>, kinds: &dyn SystemKinds, problems: &mut Problems<'_>) -> Option<Config> {
    let span = root.span();
    let mut fields = Fields::new(root.into_inner(), span, String::new(), Experiment::default().size());
    let schema = fields.located("schema", SCHEMA, problems);
    if schema.good && schema.value != SCHEMA {
        problems.add(
            schema.span,
            format!("schema must be {SCHEMA}, not {}; a newer file needs a newer labctl", schema.value),
        );
    }
    let default = fields.optional::<ExperimentName>("default", problems);
    let systems = SystemTables::read(&mut fields, kinds, problems);
    let experiments = read_experiments(&mut fields, &systems, problems);
    let marking = Marking::read(&mut fields, "conformance", Marking::default(), problems);
    let swarm = SwarmSettings::read(&mut fields, "swarm", SwarmSettings::default(), problems);
    let cover = Cover::read(&mut fields, "report", Cover::default(), problems);
    fields.finish(problems);
    let names: Vec<&str> = experiments.keys().map(ExperimentName::as_str).collect();
    if names.is_empty() {
        if problems.found.is_empty() {
            problems.add(0..0, "the file has no experiment; start one with [experiment.NAME]");
        }
        return None;
    }
    let accepted = format!("an experiment of this file ({})", names.join(", "));
    match default.value {
        Some(name) if experiments.contains_key(&name) => {
            let (warnings, measured) = (mem::take(&mut problems.warnings), mem::take(&mut problems.measured));
            return Some(Config {
                default: name,
                experiments,
                systems: systems.tables,
                marking,
                swarm,
                cover,
                warnings,
                measured,
            });
        }
        Some(name) => problems.add(default.span, format!("default must be {accepted}, not `{name}`")),
        None if default.good => problems.add(0..0, format!("default is missing; it must be {accepted}")),
        None => {}
    }
    None
}

fn read_experiments(
    fields: &mut Fields<'_>,
    systems: &SystemTables<'_>,
    problems: &mut Problems<'_>,
) -> BTreeMap<ExperimentName, Experiment> {
    let mut experiments = BTreeMap::new();
    let mut tables = fields.table("experiment", problems);
    for (key, value) in mem::take(&mut tables.table) {
        match ExperimentName::try_from(key.get_ref().to_string()) {
            Ok(name) => {
                let mut table = tables.nested(value, format!("experiment.{name}."), problems);
                let experiment = read_experiment(&name, &mut table, systems, problems);
                experiments.insert(name, experiment);
                table.finish(problems);
            }
            Err(message) => problems.add(key.span(), message),
        }
    }
    experiments
}

fn read_experiment(
    name: &ExperimentName,
    fields: &mut Fields<'_>,
    systems: &SystemTables<'_>,
    problems: &mut Problems<'_>,
) -> Experiment {
    report_misplaced_keys(fields, problems);
    let Size { followers, writes } = fields.size;
    // Replace an invalid size with the maximum, so that one mistake does not cause range errors in other settings.
    let is_given = |keys: &[&str]| fields.peek::<IgnoredAny>(keys).is_some();
    let fallback_followers = if is_given(&["followers"]) { Followers::constant(Followers::MAX) } else { followers };
    let fallback_writes = if is_given(&["workload", "writes"]) { WriteCount::MAX } else { writes };
    fields.size = Size {
        followers: fields.peek(&["followers"]).unwrap_or(fallback_followers),
        writes: fields.peek(&["workload", "writes"]).map_or(fallback_writes, WriteCount::get),
    };
    let system = systems.choose(fields, problems);
    let mut default = Experiment { system: system.clone().unwrap_or_default(), ..Experiment::default() };
    if systems.kinds.has_followers_by_quorum(default.system.kind.as_str()) && !fields.has("followers") {
        default = default.with_followers_by_quorum(fields.peek(&["quorums"]));
        fields.size.followers = default.followers;
    } else {
        default.quorums.retain(|quorum| quorum.get() <= fields.size.followers.get());
    }
    default.workload = Workload::with_pacing(fields.peek(&["workload", "pacing"]));
    let declaration =
        Declaration { order: fields.peek(&["network", "order"]), link: fields.peek(&["network", "link"]) };
    let mut experiment = Experiment::read_from(fields, default, problems);
    experiment.system.settings.declaration = declaration;
    checks::check(&fields.path, &experiment, problems);
    experiment.workload = experiment.workload.resolved();
    let capabilities = system.and_then(|_| systems.check(&fields.path, &experiment, problems));
    checks::warn(name, &fields.path, &experiment, capabilities, problems);
    // A system that delays each message itself can reorder messages, as labnode does, unless it has an ordered log.
    if experiment.system != SystemConfig::default()
        && capabilities.is_some_and(|known| known.own_delays && !known.ordered_log)
    {
        experiment.network.link.get_or_insert(LinkOrder::Independent);
    }
    experiment
}
