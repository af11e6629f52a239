//! The report's title, author, templates and links.

use std::fs;

use labctl_test_support::lab::{Lab, SMALL, files};
use labctl_test_support::results::column;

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
#[ignore = "slow"]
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

const NOTES: &str =
    "## Implementation\n\n{{ mine }} ![shot](shot.gif) ![](gone.png)\n\n## conclusions\n\nMy verdict.\n";

#[test]
#[ignore = "slow"]
fn notes_join_only_the_default_report_and_leave_no_trace() {
    let lab = Lab::new(SMALL);
    let printed = lab.ok(&["run", "--backend", "sim"]);
    assert!(printed.ends_with("write report-notes.md in the current directory.\n"), "{printed}");
    let printed = lab.ok(&["report", "--config", "report/recipe.toml", "--report", "again"]);
    assert!(!printed.contains("report-notes.md") && !printed.contains("author"), "{printed}");
    let without_notes = files(&lab.path("report"));

    fs::write(lab.path("report-notes.md.txt"), NOTES).unwrap();
    assert!(lab.ok(&["report"]).ends_with("report-notes.md.txt in the report, rename it to report-notes.md.\n"));
    fs::rename(lab.path("report-notes.md.txt"), lab.path("report-notes.md")).unwrap();
    fs::write(lab.path("shot.gif"), "GIF89a").unwrap();
    let ended = lab.run(&["report"]);
    assert!(ended.code == Some(0) && !ended.stdout.contains("report-notes.md"), "{ended:?}");
    assert!(ended.stderr.contains("report-notes.md:3: cannot show the image gone.png"), "{ended:?}");
    let (html, markdown) = (lab.read("report/report.html"), lab.read("report/report.md"));
    assert!(markdown.contains("Implementation\n\n*Author's notes*\n\n{{ mine }} ![shot](../shot.gif)"), "{markdown}");
    assert!(
        markdown.contains("## 3. Implementation\n") && markdown.contains("## 4. Integration tests\n"),
        "{markdown}"
    );
    let order = [". Implementation</h2>", "data:image/gif", ". Conclusions</h2>", "My verdict.", "reproduction</h2>"];
    assert!(order.map(|text| html.find(text).unwrap()).is_sorted());

    lab.shell("cd data && labctl report --config ../experiments.toml --data . --report ../elsewhere");
    assert!(lab.read("elsewhere/report.md").contains("![shot](../shot.gif)"));
    let printed = lab.ok(&["run", "1", "-e", "versioned", "--backend", "sim", "--data", "other", "--report", "other"]);
    assert!(!lab.read("other/versioned/report.md").contains("My verdict") && !printed.contains("report-notes.md"));

    assert_eq!(lab.read("report-notes.md"), NOTES);
    fs::remove_file(lab.path("report-notes.md")).unwrap();
    lab.ok(&["report"]);
    assert!(files(&lab.path("report")) == without_notes);
}

#[test]
fn an_oversized_image_is_refused_before_the_run() {
    let lab = Lab::new(SMALL);
    fs::write(lab.path("report-notes.md"), NOTES).unwrap();
    fs::File::create(lab.path("shot.gif")).unwrap().set_len(26 << 20).unwrap();
    let ended = lab.run(&["run", "--backend", "sim"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("report-notes.md:3: "), "{ended:?}");
    assert!(!lab.path("data").exists());
}

#[test]
#[ignore = "slow"]
fn dropped_templates_and_archived_edits_are_pointed_out_once() {
    let lab = Lab::new(&SMALL.replace("\"process\"", "\"sim\""));
    fs::create_dir(lab.path("course")).unwrap();
    // A layout that knows nothing about notes still shows them.
    let layout = "{% for section in document.sections %}{% for block in section.blocks %}\
                  {% if block.kind == 'paragraph' %}{{ block.text }}{% endif %}{% endfor %}{% endfor %}";
    fs::write(lab.path("course/report.html"), layout).unwrap();
    fs::write(lab.path("report-notes.md"), "My *words*").unwrap();
    lab.ok(&["run", "--templates", "course"]);
    assert!(lab.read("report/report.html").contains("My <em>words</em>"));

    lab.edit("report/report.md", |text| text + "My edit");
    let messages = lab.run(&["report"]).stderr;
    for expected in ["no longer uses `--templates course`", "in report/aside.1/report.md", "in report-notes.md"] {
        assert!(messages.contains(expected), "{messages}");
    }
    assert_eq!(lab.run(&["report"]).stderr, "");
}

#[test]
fn the_notes_quote_every_column_of_the_summary_over_all_rounds() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--rounds", "2"]);
    let csv = lab.read("report/summary.csv");
    let names: Vec<&str> = csv.lines().next().unwrap().split(',').collect();
    let lines: String = names.iter().map(|name| format!("- {name} is {{{{ W1.{name} }}}};\n")).collect();
    fs::write(lab.path("report-notes.md"), lines + "\n{{ W1.other }}").unwrap();
    let ended = lab.run(&["report"]);
    let (last, others) = names.split_last().unwrap();
    let warning =
        format!("md:{}: {{{{ W1.other }}}} is unknown; use {} or {last}\n", names.len() + 2, others.join(", "));
    assert!(ended.code == Some(0) && ended.stderr.contains(&warning), "{ended:?}");
    assert_eq!(ended.stderr.matches("report-notes.md").count(), 1, "{ended:?}");

    let markdown = lab.read("report/report.md");
    let row = markdown.lines().find(|line| line.starts_with("| 1 |")).unwrap();
    let cells: Vec<&str> = row.split(" | ").collect();
    let writes: u32 = column(&csv, "n")[0].parse().unwrap();
    let expected = [
        ("n", &*(2 * writes).to_string()),
        ("mean_ms", cells[1]),
        ("median_ms", cells[2]),
        ("p95_ms", cells[3]),
        ("p99_ms", cells[4]),
        ("diverged", cells[6].split('/').next().unwrap()),
        ("overhead_p99_ms", "0.00"),
    ];
    for (name, value) in expected {
        assert!(markdown.contains(&format!("- {name} is {value};")), "{name} is not {value}: {markdown}");
    }
}
