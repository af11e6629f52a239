//! Checks the page layout in Chromium, found through `CHROMIUM` or the `PATH`.

use std::fs;
use std::io::Read as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use labctl_core::config::Experiment;
use labctl_report::Presentation;
use labctl_test_support::require;
use serde_json::Value;

use crate::sample;

/// The browser timeout, which allows for a busy machine.
const LIMIT: Duration = Duration::from_secs(120);

/// Loads `{{page}}` in a frame of `{{width}}` pixels and reports layout defects and network requests.
const HARNESS: &str = include_str!("browser.html");

fn browser() -> Option<PathBuf> {
    if let Some(path) = std::env::var_os("CHROMIUM") {
        return Some(path.into());
    }
    let names = ["chromium", "chromium-browser", "google-chrome", "chrome"];
    let folders: Vec<PathBuf> = std::env::split_paths(&std::env::var_os("PATH")?).collect();
    names.iter().flat_map(|name| folders.iter().map(move |folder| folder.join(name))).find(|path| path.is_file())
}

/// Returns the harness's measurements of the page at one width.
fn look(browser: &Path, page: &str, width: u32, is_dark: bool) -> Value {
    let folder = tempfile::tempdir().unwrap();
    let harness = folder.path().join("harness.html");
    let quoted = page.replace('&', "&amp;").replace('"', "&quot;");
    fs::write(&harness, HARNESS.replace("{{width}}", &width.to_string()).replace("{{page}}", &quoted)).unwrap();
    let (dom, console) = open(browser, folder.path(), &harness, is_dark, "--dump-dom");
    let result = dom.split_once("<pre id=\"result\">").and_then(|(_, rest)| rest.split_once("</pre>"));
    let json = result.unwrap_or_else(|| panic!("no result in {dom:.400}")).0;
    let mut seen: Value =
        serde_json::from_str(&json.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")).unwrap();
    seen["console"] = console.into();
    seen
}

/// Performs an action on a page, such as `--dump-dom`. Returns the browser's output and the console messages.
fn open(browser: &Path, folder: &Path, page: &Path, is_dark: bool, action: &str) -> (String, Vec<String>) {
    let scheme = if is_dark { 0 } else { 1 };
    let (out, err) = (folder.join("dom"), folder.join("log"));
    let mut child = Command::new(browser)
        .args(["--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--hide-scrollbars", action])
        .args(["--enable-logging=stderr", "--virtual-time-budget=10000", "--window-size=1400,1000"])
        .arg(format!("--blink-settings=preferredColorScheme={scheme}"))
        .arg(format!("--user-data-dir={}", folder.join("profile").display()))
        .arg(format!("file://{}", page.display()))
        .stdin(Stdio::null())
        .stdout(fs::File::create(&out).unwrap())
        .stderr(fs::File::create(&err).unwrap())
        .process_group(0)
        .spawn()
        .unwrap();
    let started = Instant::now();
    while child.try_wait().unwrap().is_none() {
        if started.elapsed() > LIMIT {
            let group = rustix::process::Pid::from_child(&child);
            rustix::process::kill_process_group(group, rustix::process::Signal::KILL).unwrap();
            child.wait().unwrap();
            panic!("the browser did not end within {} s", LIMIT.as_secs());
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    let mut log = String::new();
    fs::File::open(&err).unwrap().read_to_string(&mut log).unwrap();
    let console = log.lines().filter(|line| line.contains("CONSOLE")).map(str::to_owned).collect();
    (fs::read_to_string(&out).unwrap(), console)
}

/// Lists the defects that the harness found.
fn faults(seen: &Value) -> Vec<String> {
    let lists = ["beyond", "cut", "covered", "illegible", "fetched", "headings", "nameless", "console"];
    let listed = lists.iter().filter(|name| seen[**name] != Value::Array(Vec::new()));
    let mut faults: Vec<String> = listed.map(|name| format!("{name}: {}", seen[*name])).collect();
    if seen["scrollWidth"] != seen["width"] {
        faults.push(format!("the page is {} px wide in {} px", seen["scrollWidth"], seen["width"]));
    }
    faults
}

fn require_browser() -> PathBuf {
    browser().unwrap_or_else(|| require::missing("chromium", "it is not on the PATH, and CHROMIUM is not set"))
}

#[test]
#[ignore = "needs chromium"]
fn the_page_fits_each_viewport_and_theme_without_network_requests() {
    let browser = require_browser();
    let runs = sample::runs("quorum", &Experiment::default());
    let others = [("versioned".parse().unwrap(), sample::runs("versioned", &Experiment::default()))];
    let rendered = crate::altered::render(&runs, &others).unwrap();
    let (report, details) = (&rendered.html, &rendered.details_html);
    // Each case has the least number of figures and plot labels that the harness must find.
    for (page, width, is_dark, figures, labels) in [
        (report, 1280, false, 3, 30),
        (report, 390, true, 3, 30),
        (details, 1280, true, 7, 150),
        (details, 390, false, 7, 150),
    ] {
        let seen = look(&browser, page, width, is_dark);
        let about = format!("{width} px, dark: {is_dark}");
        assert_eq!(faults(&seen), Vec::<String>::new(), "{about}");
        assert_eq!(seen["width"], width, "{about}");
        assert_eq!(seen["background"], if is_dark { "rgb(21, 23, 26)" } else { "rgb(255, 255, 255)" }, "{about}");
        assert!(
            seen["figures"].as_u64().unwrap() >= figures && seen["texts"].as_u64().unwrap() > labels,
            "{about}: {seen}"
        );
    }
}

#[test]
#[ignore = "needs chromium"]
fn reports_of_unusual_runs_fit_the_viewport() {
    let browser = require_browser();
    for (name, config) in sample::unusual() {
        let rendered = crate::altered::render(&sample::runs("quorum", &config), &[]).unwrap();
        // The pages share their styles, so one browser can check the sections of both.
        let (_, appendices) = rendered.details_html.split_once("<main>").unwrap();
        let (appendices, _) = appendices.split_once("</main>").unwrap();
        let page = rendered.html.replace("</main>", &format!("{appendices}</main>"));
        assert_eq!(faults(&look(&browser, &page, 1280, false)), Vec::<String>::new(), "{name}");
    }
}

#[test]
#[ignore = "needs chromium and pdftotext"]
fn the_lab_report_prints_on_at_most_eight_pages_without_local_paths() {
    require::command("pdftotext", "-v");
    let folder = tempfile::tempdir().unwrap();
    let (page, pdf) = (folder.path().join("report.html"), folder.path().join("report.pdf"));
    let mut presentation = Presentation::default();
    presentation.locate(folder.path(), &folder.path().join("data"));
    let runs = sample::runs("quorum", &Experiment::default());
    let html = crate::altered::with_presentation(&runs, &presentation).unwrap().html;
    assert!(html.contains("href=\"data/W1/f1.json\""));
    fs::write(&page, html).unwrap();
    open(&require_browser(), folder.path(), &page, false, &format!("--print-to-pdf={}", pdf.display()));

    let text = String::from_utf8(Command::new("pdftotext").arg(&pdf).arg("-").output().unwrap().stdout).unwrap();
    // pdftotext ends each page with a form feed.
    let pages = text.matches('\u{c}').count();
    assert!((5..=8).contains(&pages) && text.contains("Conclusions"), "{pages} pages: {text}");
    // The browser's footer would be in the text, and the targets of links in the PDF's annotations.
    assert!(!text.contains("file:") && !String::from_utf8_lossy(&fs::read(pdf).unwrap()).contains("file:"));
}

#[test]
#[ignore = "needs chromium and pdftotext"]
fn wide_notes_fit_the_screen_and_the_printed_page() {
    require::command("pdftotext", "-v");
    let folder = tempfile::tempdir().unwrap();
    let (page, pdf) = (folder.path().join("report.html"), folder.path().join("report.pdf"));
    let image = "<svg xmlns='http://www.w3.org/2000/svg' width='4000' height='100'><script>console.log(1)</script>\
                 <text x='3000' y='80' font-size='80'>edge</text></svg>";
    fs::write(folder.path().join("wide.svg"), image).unwrap();
    let long = "x".repeat(300);
    let notes = format!("[code](node.py) ![](wide.svg)\n```\n{long}~\n```\n|a|b|\n|-|-|\n|{long}|~|");
    fs::write(folder.path().join("report-notes.md"), notes).unwrap();
    let mut presentation = Presentation::default();
    presentation.notes = presentation.read_notes(folder.path()).unwrap();
    let runs = sample::runs("quorum", &Experiment::default());
    let html = crate::altered::with_presentation(&runs, &presentation).unwrap().html;
    assert_eq!(faults(&look(&require_browser(), &html, 390, false)), Vec::<String>::new());

    fs::write(&page, html).unwrap();
    open(&require_browser(), folder.path(), &page, false, &format!("--print-to-pdf={}", pdf.display()));
    let text = String::from_utf8(Command::new("pdftotext").arg(&pdf).arg("-").output().unwrap().stdout).unwrap();
    assert!(text.matches('~').count() == 2 && text.contains("edge"), "{text}");
    assert!(!String::from_utf8_lossy(&fs::read(pdf).unwrap()).contains("file:"));
}

#[test]
#[ignore = "needs chromium"]
fn the_harness_detects_each_defect() {
    let browser = require_browser();
    let page = "<!DOCTYPE html><body><h1>One</h1><h3>Three</h3><div style='width:2000px'>wide</div>\
                <img src='http://127.0.0.1:9/'><script>console.error(1)</script><svg viewBox='0 0 100 40' width='100'>\
                <text x='10' y='20'>one</text><text x='12' y='20'>two</text><text font-size='8' x='95' y='20'>cut</text></svg>";
    let seen = look(&browser, page, 390, false);
    for fault in ["beyond", "cut", "covered", "illegible", "fetched", "headings", "nameless", "console", "the page is"]
    {
        assert!(faults(&seen).iter().any(|found| found.starts_with(fault)), "{fault} goes unseen: {seen}");
    }
}
