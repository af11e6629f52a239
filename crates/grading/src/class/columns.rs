//! Recognizes the columns of a class list by their headings.

use anyhow::{bail, ensure};

/// Words that do not change the meaning of a heading: `student_repository_url` is read as `repositoryurl`.
const QUALIFIERS: [&str; 9] = ["student", "s", "your", "the", "to", "of", "git", "github", "gitlab"];

/// Headings of the submission column. The second group is used only if no heading is in the first group.
const SOURCE: [&[&str]; 2] = [
    &[
        "repository",
        "repositoryurl",
        "repositorylink",
        "linkrepository",
        "repo",
        "repourl",
        "repolink",
        "folder",
        "directory",
        "dir",
    ],
    &["submission", "submissionurl", "url", "link", "path"],
];
/// Headings that identify a student, in order of preference. Separate first and last names rank between the two groups.
const FULL_NAME: [&str; 3] = ["student", "fullname", "name"];
const IDENTIFIER: [&str; 9] =
    ["rosteridentifier", "username", "login", "email", "emailaddress", "id", "idnumber", "team", "group"];

/// The positions of the columns that labctl uses.
pub(super) struct Columns {
    /// Alternative ways to name a student. A row uses the first group of columns that is not empty.
    pub(super) student: Vec<Vec<usize>>,
    pub(super) source: usize,
    pub(super) mapping: Option<usize>,
}

impl Columns {
    /// Returns `None` if the cells are not a header row, and an error if they are an ambiguous one.
    pub(super) fn recognize(cells: &[&str]) -> Option<anyhow::Result<Self>> {
        let headings: Vec<String> = cells.iter().map(|cell| normalize(cell)).collect();
        let find = |names: &[&str]| -> Vec<usize> {
            (0..headings.len()).filter(|column| names.contains(&headings[*column].as_str())).collect()
        };
        let mut student = FULL_NAME.map(|name| find(&[name])).to_vec();
        student.push(find(&["firstname", "givenname", "lastname", "familyname", "surname"]));
        // Next to a first name or a surname, `Name` is the other half of the name.
        if student[3].len() == 1 {
            student[2] = find(&["name", &headings[student[3][0]]]);
        }
        let has_name = student.iter().any(|columns| !columns.is_empty());
        student.extend(IDENTIFIER.map(|name| find(&[name])));
        student.retain(|columns| !columns.is_empty());
        let sources = SOURCE.into_iter().map(find).find(|columns| !columns.is_empty()).unwrap_or_default();
        let is_header = !sources.is_empty() || (has_name && cells.len() > 1);
        is_header.then(|| Self::complete(cells, student, sources, find(&["mapping"]).pop()))
    }

    /// Uses a column with an unknown heading only if it is the sole candidate.
    fn complete(
        cells: &[&str],
        mut student: Vec<Vec<usize>>,
        mut sources: Vec<usize>,
        mapping: Option<usize>,
    ) -> anyhow::Result<Self> {
        let known: Vec<usize> = student.iter().flatten().chain(&sources).chain(&mapping).copied().collect();
        let unknown: Vec<usize> =
            (0..cells.len()).filter(|column| !known.contains(column) && !cells[*column].is_empty()).collect();
        if sources.is_empty() {
            sources = unknown;
        } else if student.is_empty() {
            ensure!(
                unknown.len() <= 1,
                "cannot determine which column names the student; give that column the heading `student`"
            );
            student.push(unknown);
        }
        let [source] = sources[..] else {
            bail!(
                "cannot determine which column contains the submission; give exactly one column the heading \
                 `repository` or `folder`"
            );
        };
        Ok(Self { student, source, mapping })
    }
}

fn normalize(heading: &str) -> String {
    let heading = heading.to_lowercase();
    // A path such as `student/repo` is data.
    let words: Vec<&str> = heading.split(|c: char| !c.is_alphanumeric() && c != '/').collect();
    let essential: String = words.iter().copied().filter(|word| !QUALIFIERS.contains(word)).collect();
    if essential.is_empty() { words.concat() } else { essential }
}
