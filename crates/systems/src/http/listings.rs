//! The listings that a report quotes: an excerpt of the user's Compose file, one write with its response, and the nodes
//! that served each request.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock};

use crate::explained::Explained;
use labctl_core::data::{COMPOSE_LOG, EXAMPLE_WRITE_LOG, RequestKind, ServedRequests};
use labctl_core::input::{MIB, masked_listing, read_text, without_passwords};
use labctl_core::model::{ContainerSpec, Hosting, NodeId, ProjectSpec, ignore_poison};

/// The settings of a service that are quoted. Others, such as a command, can spread a credential over several lines.
const QUOTED_SETTINGS: [&str; 6] = ["<<", "extends", "build", "image", "ports", "environment"];
const MAX_LINES_PER_SERVICE: usize = 12;

#[derive(Debug)]
pub(super) struct Listings {
    hosting: Hosting,
    write: OnceLock<String>,
    served: Mutex<ServedRequests>,
}

impl Listings {
    pub(super) fn new(hosting: Hosting) -> Self {
        Self { hosting, write: OnceLock::new(), served: Mutex::default() }
    }

    pub(super) fn record_served(&self, kind: RequestKind, node: NodeId) {
        ignore_poison(self.served.lock()).add(kind, node);
    }

    /// Keeps the first write, without its headers.
    pub(super) fn record_write(&self, write: &Explained) {
        self.write.get_or_init(|| {
            let mut lines = vec![format!("> {}", write.request)];
            lines.extend(write.body.iter().flat_map(|body| body.lines()).map(|line| format!("> {line}")));
            lines.extend(write.status.map(|status| format!("< {status}")));
            lines.extend(write.answer.lines().map(|line| format!("< {line}")));
            lines.iter().map(|line| without_passwords(line) + "\n").collect()
        });
    }

    /// The listings, by the name of their log.
    pub(super) fn logs(&self) -> BTreeMap<String, String> {
        let mut logs = BTreeMap::from([(ServedRequests::LOG.to_owned(), ignore_poison(self.served.lock()).to_log())]);
        if let Some(write) = self.write.get() {
            logs.insert(EXAMPLE_WRITE_LOG.to_owned(), write.clone());
        }
        if let Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } = &self.hosting
            && let Some(excerpt) = compose_excerpt(project)
        {
            logs.insert(COMPOSE_LOG.to_owned(), excerpt);
        }
        logs
    }
}

/// Quotes the file as it is written, because Compose's resolved version contains the values from `.env`.
fn compose_excerpt(project: &ProjectSpec) -> Option<String> {
    let text = read_text(&project.file, MIB).ok()?;
    excerpt(&text, &[NodeId::Leader, NodeId::Follower(0)].map(|node| project.service(node)))
}

/// Returns `None` unless the text defines every service in block style.
fn excerpt(text: &str, services: &[String]) -> Option<String> {
    let lines = text.lines().map(without_comment);
    let lines: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
    let all = entries(&lines).into_iter().find(|entry| key(entry[0]) == "services")?;
    let mut quoted = vec![all[0]];
    for name in services {
        let service = entries(&all[1..]).into_iter().find(|entry| key(entry[0]) == name && entry.len() > 1)?;
        let mut shown = vec![service[0]];
        for setting in entries(&service[1..]).into_iter().filter(|entry| QUOTED_SETTINGS.contains(&key(entry[0]))) {
            shown.push(setting[0]);
            // A line that continues a value has no name by which a credential could be recognized.
            shown.extend(entries(&setting[1..]).iter().map(|entry| entry[0]));
        }
        let is_cut = shown.len() > MAX_LINES_PER_SERVICE;
        shown.truncate(MAX_LINES_PER_SERVICE);
        // The cut must not leave a key without its value.
        shown.pop_if(|line| line.ends_with(':') && QUOTED_SETTINGS.contains(&key(line)));
        quoted.extend(shown);
        if is_cut {
            quoted.push("    ...");
        }
    }
    Some(masked_listing(&quoted.join("\n")))
}

/// Splits a block into its entries, each with the lines that are nested in it.
fn entries<'a>(block: &'a [&'a str]) -> Vec<&'a [&'a str]> {
    let Some(first) = block.first() else { return Vec::new() };
    // The items of a list may be indented no further than the key that contains them.
    block.chunk_by(|_, next| indent(next) > indent(first) || (is_item(next) && !is_item(first))).collect()
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn is_item(line: &str) -> bool {
    line.trim_start().starts_with('-')
}

fn key(line: &str) -> &str {
    line.split(':').next().unwrap_or_default().trim().trim_matches(['"', '\''])
}

fn without_comment(line: &str) -> &str {
    if line.starts_with('#') { "" } else { line.split(" #").next().unwrap_or_default().trim_end() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "# Lab 4\r\nservices:\r\n  db:\r\n    image: postgres\r\n  leader:\r\n    build: . # mine\r\n    \
        command:\r\n      - --password\r\n      - hunter2\r\n    environment:\r\n    - QUORUM=${W:-3}\r\n    \
        - API_TOKEN=hunter2\r\n\r\n  \"f1\":\r\n    environment:\r\n      TLS_KEY: |\r\n        hunter2\r\n      \
        DB: postgres://me:hunter2@db/x\r\nvolumes:\r\n  data:\r\n";

    #[test]
    fn quotes_two_services_without_credentials() {
        let text = excerpt(FILE, &["leader".to_owned(), "f1".to_owned()]).unwrap_or_default();
        let start = "services:\n  leader:\n    build: .\n    environment:\n    - QUORUM=${W:-3}\n    - API_TOKEN=***\n  \"f1\":\n";
        assert!(text.starts_with(start) && text.ends_with("DB: ***\n"), "{text}");
        assert!(!text.contains("hunter2"), "{text}");
    }

    #[test]
    fn a_long_service_ends_with_a_mark_and_no_empty_key() {
        let variables = "      A: 1\n".repeat(MAX_LINES_PER_SERVICE - 3);
        let file = format!("services:\n  leader:\n    environment:\n{variables}    ports:\n      - 80\n");
        assert!(excerpt(&file, &["leader".to_owned()]).unwrap().ends_with("A: 1\n    ...\n"));
    }

    #[test]
    fn a_service_from_another_file_gives_no_excerpt() {
        assert_eq!(excerpt(FILE, &["leader".to_owned(), "included".to_owned()]), None);
        assert_eq!(excerpt("{\"services\": {}}", &["leader".to_owned()]), None);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &["services:\n  leader: # a\n    environment:\n      - A=b\n      C: 'd'\n    ports: [\"1:2\"]\n"],
            |text| excerpt(text, &["leader".to_owned()]),
        );
    }
}
