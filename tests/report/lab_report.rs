//! The outline of the report, its value tables and custom templates.

use std::fs;

use labctl_core::data::RunData;
use labctl_core::model::NodeId;
use labctl_report::{Presentation, Rendered, ReportError, Templates};

use crate::{edge, sample};

fn runs() -> Vec<RunData> {
    let mut experiment = edge::with_quorums(&[1]);
    experiment.followers = 3.try_into().unwrap();
    experiment.workload.writes = 20.try_into().unwrap();
    experiment.workload.keys = 4.try_into().unwrap();
    sample::runs("quorum", &experiment)
}

fn with_template(name: &str, contents: &[u8]) -> Result<Rendered, ReportError> {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("sections")).unwrap();
    fs::write(dir.path().join(name), contents).unwrap();
    let mut presentation = Presentation::default();
    presentation.templates = Templates::load(dir.path())?;
    crate::altered::with_presentation(&runs(), &presentation)
}

#[test]
fn the_report_has_the_required_content_and_the_details_have_the_appendices() {
    let rendered = edge::render(&runs());
    let mut visible = rendered.html.as_str();
    let divergent = rendered.summary[0].divergence.measured().unwrap().divergent;
    assert_eq!(visible.matches("<mark>").count() as u64, divergent);
    for expected in [
        "<h2>1. Summary",
        "p95",
        "latency-figure",
        "3 followers",
        "topology-figure",
        "PUT /kv/",
        "semi-synchronous",
        "random, with a uniform distribution",
        "a new delay for each message",
        "Integration tests</h2>",
        "Interpretation",
        "one-write-figure",
        "Final values",
        "overtaking-figure",
        "is enough</h3>",
        "is untested",
        "labctl run ",
    ] {
        visible = visible.split_once(expected).unwrap_or_else(|| panic!("`{expected}` is missing or out of order")).1;
    }
    assert!(!rendered.html.contains("<details") && !rendered.html.to_lowercase().contains("appendix"));
    assert!(rendered.details_html.contains(". Method</h2>") && rendered.html.contains("\"details.html\""));
    for moved in ["(estimated)", "Correctness checks</h2>", "Hypothesis", "distribution-figure"] {
        assert!(rendered.details_html.contains(moved) && !rendered.html.contains(moved), "{moved}");
    }
}

#[test]
fn the_value_table_is_a_bounded_and_escaped_excerpt() {
    let mut runs = runs();
    for dump in runs[0].settled.values_mut() {
        dump.store.extend((4..2000).map(|number| (format!("k{number}").into(), "same".into())));
    }
    let value = format!("<script>|\n{}", "x".repeat(5000));
    runs[0].settled.get_mut(&NodeId::Follower(0)).unwrap().store.insert("k1999".into(), value.into());
    let Rendered { markdown, html, .. } = edge::render(&runs);
    assert!(markdown.contains("Excerpt: 12 of 2,000 keys."));
    assert!(markdown.contains("| k1999 | same | **&lt;script>\\| xxxxxxxxxxxxxx...** | same | same |"));
    assert!(html.contains("<mark>&lt;script&gt;|"));
}

#[test]
fn a_template_saved_on_windows_replaces_one_section() {
    let template = "\u{feff}## Discussion\r\n\r\nWe used\r\n{{ setup.followers }}.\r\n";
    let rendered = with_template("sections/conclusions.md", template.as_bytes()).unwrap();
    assert!(rendered.markdown.contains(". Discussion\n\nWe used 3 followers.\n"));
    assert!(rendered.html.contains("<p>We used 3 followers.</p>") && rendered.html.contains("1. Summary"));
}

#[test]
fn a_replacement_decides_whether_its_section_is_an_appendix() {
    let rendered = with_template("sections/conclusions.md", b"## Hypotheses\n\n:: table claims\n").unwrap();
    assert!(rendered.markdown.contains("| Hypothesis |") && !rendered.details_markdown.contains("| Hypothesis |"));
}

#[test]
fn the_wording_of_a_cause_reaches_every_use_and_the_released_variables() {
    let wording = include_str!("../../templates/wording.md").replace(" was not run", " was skipped");
    let Rendered { markdown, details_markdown, .. } = with_template("wording.md", wording.as_bytes()).unwrap();
    assert_eq!([&markdown, &details_markdown].map(|page| page.matches("W = 3 was skipped").count()), [2, 1]);
    let released = b"## A\n{{ answers.consistency_statement }}{{ answers.latency_statement }} \
        {{ answers.full_quorum.reason }}. {{ latency.theory.cause_list }}{{ latency.theory.explanation }}";
    let markdown = with_template("outline.md", released).unwrap().markdown;
    assert!(markdown.contains("The cause was that writes") && markdown.contains("W = 3 was not run. No"), "{markdown}");
}

#[test]
fn broken_templates_are_explained() {
    let cases: [(&str, &[u8], &str); 9] = [
        ("report.html", b"\n{% if %}", "report.html:2"),
        ("outline.md", b"## A\n{{ setup.folowers }}", "folowers"),
        ("outline.md", b"{% include \"outline.md\" %}", "outline.md"),
        ("outline.md", b"## A\n:: figure latensy", "`:: figure latensy`: expected results, latency"),
        ("outline.md", b"## A\n| a | b |\n| 1 |", "must have 2 cells"),
        ("outline.md", b"Hello", "must start with a `## Heading`"),
        ("outline.md", b"## A\ncaf\xe9", "line 2: the file is not UTF-8 text"),
        ("outline.md", &vec![b'x'; 2 << 20], "at most 1 MiB"),
        ("raport.html", b"", "expected at least one of report.html"),
    ];
    for (name, contents, expected) in cases {
        let error = with_template(name, contents).err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
