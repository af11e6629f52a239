//! Checks that the documentation's links and lists match the repository.

use std::fs;
use std::path::{Path, PathBuf};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

const PAGES_OUTSIDE_DOCS: [&str; 5] =
    ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", "examples/python-node/README.md", "examples/shapes/README.md"];

fn read(page: impl AsRef<Path>) -> String {
    fs::read_to_string(Path::new(ROOT).join(page)).unwrap()
}

fn entries(directory: &str) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(Path::new(ROOT).join(directory)).unwrap().map(|entry| entry.unwrap().path())
}

fn manual_pages() -> impl Iterator<Item = PathBuf> {
    entries("docs").filter(|path| path.extension().is_some_and(|extension| extension == "md"))
}

/// The targets of the relative links in a Markdown text, without anchors.
fn linked_files(text: &str) -> impl Iterator<Item = &str> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
    targets.filter(|target| !target.is_empty() && !target.contains("://"))
}

#[test]
fn linked_files_exist() {
    for page in manual_pages().chain(PAGES_OUTSIDE_DOCS.map(|page| Path::new(ROOT).join(page))) {
        for file in linked_files(&read(&page)) {
            assert!(page.with_file_name(file).exists(), "{} links to {file}", page.display());
        }
    }
}

#[test]
fn every_page_is_in_the_table_of_contents() {
    let contents = read("docs/README.md");
    for page in manual_pages().filter(|page| !page.ends_with("README.md")) {
        assert!(linked_files(&contents).any(|file| page.ends_with(file)), "{} is not listed", page.display());
    }
}

#[test]
fn architecture_page_mentions_every_crate() {
    let page = read("docs/architecture.md");
    for directory in entries("crates").filter(|path| path.is_dir()) {
        let name = directory.file_name().unwrap().to_str().unwrap();
        let spellings = [format!("crates/{name}"), format!("labctl-{name}"), format!(" {name}/")];
        assert!(spellings.iter().any(|spelling| page.contains(spelling)), "docs/architecture.md omits crates/{name}");
    }
}
