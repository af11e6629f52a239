//! Writes every grade file, for a class or for single nodes, without losing what the files contained.
//!
//! The JSON file is the record from which all other files are rendered. An existing file that cannot be rendered from that
//! record holds the only copy of some grades or of the teacher's edits, so it is archived before it is replaced.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use labctl_clusters::ClusterError;
use labctl_core::config::Marking;
use labctl_core::data::{DataError, Lock};
use labctl_core::input::read_file;
use labctl_core::output::{self, StagedFile, is_stream};
use labctl_core::programs::shell_word;

use super::record::{self, MAX_FILE_BYTES, read_grades};
use super::{Kind, OutputFile, locks};
use crate::checks::not_judged;
use crate::class::{merge_into_class, recorded_in, recover_sources};
use crate::grade::{Grade, PENDING};
use crate::grader::Grader;
use crate::setup::Setup;

const LOCK_POLL: Duration = Duration::from_millis(100);

/// The output files of one grading. They are locked until this is dropped.
pub struct GradeFiles<'a> {
    outputs: &'a [OutputFile],
    marking: &'a Marking,
    notify: fn(&str),
    /// For each file, the contents that may be overwritten: those that the record produces, or that were written last.
    replaceable: BTreeMap<PathBuf, String>,
    /// The positions of the new results, if single nodes were checked instead of the class.
    checked: Option<Vec<usize>>,
    _locks: Vec<Lock>,
}

/// The new content of one file.
struct Rendered {
    path: PathBuf,
    text: String,
    /// Whether the file belongs to one student, who has no result yet.
    is_pending: bool,
}

impl<'a> GradeFiles<'a> {
    /// Also returns the grades in the JSON file, if `outputs` has one.
    ///
    /// # Errors
    /// If another grading has one of the files open. If `resume` is set, and the JSON file is not among the outputs or
    /// cannot be read.
    pub fn open(
        outputs: &'a [OutputFile],
        marking: &'a Marking,
        resume: bool,
        notify: fn(&str),
    ) -> anyhow::Result<(Self, Vec<Grade>)> {
        Self::read(outputs, marking, resume, notify, locks::lock(outputs)?)
    }

    /// Like [`Self::open`], but waits for another grading until the grader's deadline.
    pub async fn open_when_free(
        outputs: &'a [OutputFile],
        marking: &'a Marking,
        resume: bool,
        grader: &Grader<'_>,
    ) -> anyhow::Result<(Self, Vec<Grade>)> {
        let mut is_waiting = false;
        loop {
            let opened = Self::open(outputs, marking, resume, grader.notify);
            let Err(Some(DataError::Locked { holder, .. })) = opened.as_ref().map_err(anyhow::Error::downcast_ref)
            else {
                return opened;
            };
            if grader.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return opened;
            }
            if !is_waiting {
                (grader.notify)(&format!("waiting for another labctl that writes the same grade files: {holder}"));
                is_waiting = true;
            }
            let pause = grader.cancel.run_until_cancelled(tokio::time::sleep(LOCK_POLL));
            pause.await.ok_or(ClusterError::Interrupted)?;
        }
    }

    fn read(
        outputs: &'a [OutputFile],
        marking: &'a Marking,
        resume: bool,
        notify: fn(&str),
        locks: Vec<Lock>,
    ) -> anyhow::Result<(Self, Vec<Grade>)> {
        let record = outputs.iter().find(|output| output.is_record()).map(OutputFile::path);
        let earlier = if resume {
            let file = record.context("--resume needs --write json=FILE, with one file for the whole class")?;
            read_grades(file).with_context(|| format!("--resume: {}", file.display()))?
        } else {
            // A file in another format is archived like any other.
            record.and_then(|file| read_grades(file).ok()).unwrap_or_default()
        };
        let mut files = Self { outputs, marking, notify, replaceable: BTreeMap::new(), checked: None, _locks: locks };
        files.replaceable.extend(files.render(&earlier).into_iter().map(|file| (file.path, file.text)));
        // A record of labctl 0.2 has no checksums.
        for output in outputs.iter().filter(|output| output.is_record()) {
            let unsigned = output.render(&earlier, marking);
            files.replaceable.extend(unsigned.into_iter().filter(|(path, text)| contains(path, text.as_bytes())));
        }
        files.recognize_unmarked_files(&earlier);
        Ok((files, earlier))
    }

    /// Up to labctl 0.5.10, the formats without remarks did not mark kept results.
    fn recognize_unmarked_files(&mut self, earlier: &[Grade]) {
        let unmarked: Vec<Grade> =
            earlier.iter().map(|grade| Grade { outdated: BTreeMap::new(), ..grade.clone() }).collect();
        let outputs = self.outputs.iter().filter(|output| !output.format.has_remarks);
        for Rendered { path, text, .. } in self.render_outputs(outputs, &unmarked) {
            if contains(&path, text.as_bytes()) {
                self.replaceable.insert(path, text);
            }
        }
    }

    /// Updates the regular files. This can be called any number of times.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(&mut self, grades: &[Grade]) -> anyhow::Result<()> {
        for file in self.render(grades) {
            if !is_stream(&file.path) {
                self.replace(file)?;
            }
        }
        Ok(())
    }

    /// Writes to the pipes and devices, which can take only one version.
    ///
    /// # Errors
    /// If one of them cannot be written.
    pub fn close(self, grades: &[Grade]) -> anyhow::Result<()> {
        for Rendered { path, text, .. } in self.render(grades) {
            if is_stream(&path) {
                output::write(&path, text.as_bytes())?;
            }
        }
        Ok(())
    }

    /// Tests every path that [`Self::save_nodes`] will write for nodes with these names, and changes nothing.
    ///
    /// # Errors
    /// If one of them cannot be written.
    pub fn check_outputs(
        outputs: &'a [OutputFile],
        marking: &'a Marking,
        names: &[&str],
        folder: Option<&Path>,
    ) -> anyhow::Result<()> {
        locks::targets(outputs)?;
        let (mut files, earlier) = Self::read(outputs, marking, false, |_| (), Vec::new())?;
        let nodes: Vec<Grade> =
            names.iter().map(|name| not_judged((*name).to_owned(), String::new(), PENDING).into()).collect();
        let grades = files.merge_into_class(earlier, &nodes, folder).unwrap_or(nodes);
        for Rendered { path, .. } in files.render(&grades) {
            check_path(&path, !is_stream(&path) && files.needs_copy(&path, &saved_content(&path)?))?;
        }
        Ok(())
    }

    /// Tests whether the submission in `folder` may be graded again with `setup`, which results from `command`.
    ///
    /// # Errors
    /// If its grade in the record of a class took the mapping from another place.
    pub fn check_mapping(outputs: &[OutputFile], folder: &Path, setup: &Setup, command: &str) -> anyhow::Result<()> {
        let record = outputs.iter().find(|output| output.is_record());
        let earlier = record.and_then(|record| read_grades(record.path()).ok()).unwrap_or_default();
        for Grade { report, setup: recorded, .. } in recorded_in(earlier, folder) {
            let (place, is_same) = match &recorded {
                Some(recorded) => (recorded.mapping.as_str(), recorded.mapping == setup.mapping),
                None => ("--mapping", command.contains(" --mapping ") || !report.repeat.contains(" --mapping ")),
            };
            let requests = outputs.iter().map(|output| format!("{}={}", output.format.name, output.path));
            let options: String = requests.map(|request| format!(" --write {}", shell_word(&request))).collect();
            // After a change of the configuration, the recorded command is the one that is being refused.
            let mut repeat = String::new();
            if report.repeat != command {
                repeat = format!("; to repeat that grade, run `{}{options}`", report.repeat);
            }
            ensure!(
                is_same,
                "the recorded grade of {} took its mapping from {place}, but this command would take it from {}; to \
                 change the mapping, use --class with --resume{repeat}",
                report.node,
                setup.mapping,
            );
        }
        Ok(())
    }

    /// Saves the results of single nodes, which were checked in `folder`. If the record belongs to a class, the results
    /// `for_teacher` merge into it. Otherwise the `public` ones replace it.
    pub fn save_nodes(
        mut self,
        earlier: Vec<Grade>,
        public: &[Grade],
        for_teacher: &[Grade],
        folder: Option<&Path>,
    ) -> anyhow::Result<()> {
        let is_superseded = earlier.iter().all(|earlier| public.iter().any(|node| node.supersedes(earlier)));
        let grades = self.merge_into_class(earlier, for_teacher, folder).unwrap_or_else(|| public.to_vec());
        if self.checked.is_none() && !is_superseded {
            // The new record lacks some of the earlier results, so it no longer reproduces any of the files.
            self.replaceable.clear();
        }
        self.save(&grades)?;
        for grade in self.checked.iter().flatten().map(|position| &grades[*position]) {
            let name = &grade.report.node;
            let update = match grade.is_listed() {
                true => format!("updated the grade of {name} in the class"),
                false => {
                    format!("{name} is not in the class; the JSON file keeps the result, but the grade book omits it")
                }
            };
            (self.notify)(&format!("{update}; saved total: {}", grade.total(self.marking)));
        }
        self.close(&grades)
    }

    /// Returns the new content of the record, if it belongs to a class.
    fn merge_into_class(
        &mut self,
        mut earlier: Vec<Grade>,
        nodes: &[Grade],
        folder: Option<&Path>,
    ) -> Option<Vec<Grade>> {
        if !recover_sources(&mut earlier) {
            return None;
        }
        // Several experiments in one folder do not make one student's grade.
        let source = if nodes.len() == 1 { folder.map(|folder| folder.display().to_string()) } else { None };
        let mut checked = Vec::new();
        for node in nodes {
            checked.extend(merge_into_class(&mut earlier, Grade { source: source.clone(), ..node.clone() }));
        }
        self.checked = Some(checked);
        Some(earlier)
    }

    fn render(&self, grades: &[Grade]) -> Vec<Rendered> {
        self.render_outputs(self.outputs.iter(), grades)
    }

    /// The record comes first, so that a failure to write another file loses no result.
    fn render_outputs(&self, outputs: impl Iterator<Item = &'a OutputFile>, grades: &[Grade]) -> Vec<Rendered> {
        let mut files = Vec::new();
        for output in outputs {
            let path = output.path().to_owned();
            if output.is_record() {
                files.insert(0, Rendered { path, text: record::text(grades), is_pending: false });
            } else if output.is_per_node() {
                for (position, (path, text)) in output.render(grades, self.marking).into_iter().enumerate() {
                    let grade = &grades[position];
                    if self.checked.as_ref().map_or(grade.is_listed(), |checked| checked.contains(&position)) {
                        files.push(Rendered { path, text, is_pending: self.checked.is_none() && grade.is_pending() });
                    }
                }
            } else {
                let text = (output.format.write)(&self.rows(output, grades), self.marking);
                files.push(Rendered { path, text, is_pending: false });
            }
        }
        files
    }

    /// The grades in a shared file. When one student is checked again, a file keeps showing the whole class only if it is
    /// the teacher's, so that a new feedback file never reveals other students' grades.
    fn rows(&self, output: &OutputFile, grades: &[Grade]) -> Vec<Grade> {
        let path = output.path();
        if let Some(checked) = &self.checked
            && output.format.kind != Kind::Spreadsheet
            && (output.format.kind == Kind::Score
                || !self.replaceable.get(path).is_some_and(|class| contains(path, class.as_bytes())))
        {
            return checked.iter().map(|position| grades[*position].clone()).collect();
        }
        grades.iter().filter(|grade| grade.is_listed()).cloned().collect()
    }

    fn needs_copy(&self, path: &Path, saved: &[u8]) -> bool {
        !saved.is_empty() && self.replaceable.get(path).is_none_or(|known| known.as_bytes() != saved)
    }

    fn replace(&mut self, Rendered { path, text, is_pending }: Rendered) -> anyhow::Result<()> {
        let saved = saved_content(&path)?;
        let is_changed = saved != text.as_bytes();
        let needs_copy = is_changed && self.needs_copy(&path, &saved);
        // The first save precedes the checks, and must also test the files that it leaves alone.
        check_path(&path, needs_copy)?;
        if needs_copy {
            // A student's file stays as it is until there is a new result for that student.
            if is_pending {
                return Ok(());
            }
            self.archive(&path, &saved)?;
        }
        if is_changed {
            StagedFile::new(&path, text.as_bytes())?.commit()?;
        }
        self.replaceable.insert(path, text);
        Ok(())
    }

    /// Copies `grades.csv` to the first free name of `grades.csv.1`, `grades.csv.2` and so on, with the same permissions.
    fn archive(&self, path: &Path, contents: &[u8]) -> anyhow::Result<()> {
        let copy = copy_path(path, |copy| contains(copy, contents));
        if !copy.exists() {
            fs::copy(path, &copy)
                .and_then(|_| File::open(&copy)?.sync_all())
                .with_context(|| format!("cannot archive {}", path.display()))?;
        }
        (self.notify)(&format!("archived the earlier {} as {}", path.display(), copy.display()));
        Ok(())
    }
}

fn check_path(path: &Path, needs_copy: bool) -> anyhow::Result<()> {
    const NO_INPUTS: [&Path; 0] = [];
    output::check(path, NO_INPUTS).context("--write")?;
    if needs_copy {
        let copy = copy_path(path, |_| false);
        output::check(&copy, NO_INPUTS).with_context(|| format!("cannot archive {}", path.display()))?;
    }
    Ok(())
}

/// The first name for a copy of `path` that is free or reusable.
fn copy_path(path: &Path, is_reusable: impl Fn(&Path) -> bool) -> PathBuf {
    let mut number = 1_u32;
    loop {
        let copy = path.with_added_extension(number.to_string());
        if copy.symlink_metadata().is_err() || is_reusable(&copy) {
            return copy;
        }
        number += 1;
    }
}

fn saved_content(path: &Path) -> anyhow::Result<Vec<u8>> {
    match read_file(path, MAX_FILE_BYTES) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        saved => saved.with_context(|| format!("cannot read {}", path.display())),
    }
}

fn contains(path: &Path, contents: &[u8]) -> bool {
    path.is_file() && !is_stream(path) && read_file(path, MAX_FILE_BYTES).is_ok_and(|saved| saved == contents)
}
