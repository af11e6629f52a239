//! The report's title, author, templates and links.

use std::fs;

use labctl_test_support::lab::{Lab, SMALL, files};

#[test]
fn markup_stays_text_and_a_broken_template_loses_nothing() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim", "--title", "<b>Lab</b> *4* {{ x }}", "--author", "[Group](7) <i>"]);
    let (html, markdown) = (lab.read("report/report.html"), lab.read("report/report.md"));
    assert!(html.contains("<h1>&lt;b&gt;Lab") && html.contains("[Group](7) &lt;i&gt;"));
    assert!(
        markdown.starts_with("# &lt;b>Lab&lt;/b> \\*4\\* {{ x }}\n\nAuthor: [Group]\\(7) &lt;i>\n"),
        "{markdown:.200}"
    );
    assert!(markdown.contains("[f1](../data/W1/f1.json)") && lab.path("report/../data/W1/f1.json").is_file());

    let saved = || ["data", "report"].map(|dir| files(&lab.path(dir)));
    let before = saved();
    fs::create_dir(lab.path("course")).unwrap();
    for (template, command) in [("{% if %}", &["run", "3", "--backend", "sim"][..]), ("{{ missing }}", &["report"])] {
        fs::write(lab.path("course/outline.md"), template).unwrap();
        let result = lab.run(&[command, &["--templates", "course"]].concat());
        assert!(result.code == Some(2) && result.stderr.contains("outline.md:1"), "{result:?}");
        assert!(saved() == before, "{template} changed the saved results");
    }
}

#[test]
fn the_most_recent_title_and_author_are_kept() {
    let lab = Lab::new(&format!("{SMALL}\n[report]\ntitle = 'Lab 4'\nauthor = ['First Author', 'Group 7']\n"));
    lab.ok(&["run", "--backend", "sim", "--no-report", "--author", "Ion Popa", "--author", "Group 8"]);
    assert_cover(&lab, &[], &["# Lab 4\n", "Ion Popa", "Group 8"]);
    lab.edit("experiments.toml", |text| text.replace("Group 7", "Group 9"));
    assert_cover(&lab, &["--title", "Quorums"], &["# Quorums\n", "First Author", "Group 9"]);
    assert_cover(&lab, &[], &["# Quorums\n"]);
    assert_cover(&lab, &["--title", ""], &["# Lab 4\n"]);
}

fn assert_cover(lab: &Lab, flags: &[&str], expected: &[&str]) {
    lab.ok(&[&["report"], flags].concat());
    let report = lab.read("report/report.md");
    assert!(expected.iter().all(|text| report.contains(text)), "{flags:?}: {report:.200}");
}

#[test]
fn a_misnamed_template_is_reported() {
    let lab = Lab::new(SMALL);
    std::fs::create_dir_all(lab.path("mine/sections")).unwrap();
    for name in ["report.css", "README.md", "reprot.html", "sections/conclusion.md.txt", "sections/extra.md"] {
        std::fs::write(lab.path("mine").join(name), "text").unwrap();
    }
    let ended = lab.run(&["run", "1", "--backend", "sim", "--templates", "mine"]);
    assert_eq!(ended.stderr.matches("is ignored").count(), 3, "{}", ended.stderr);
    assert!(ended.stderr.contains("mine/reprot.html is ignored"), "{}", ended.stderr);
}
