mod figures;
mod formulas;
mod placeholders;
mod unicode;

use std::fs;
use std::os::unix::fs::symlink;

use proptest::prelude::*;
use pulldown_cmark::{Event, Options, Parser, Tag};
use tempfile::TempDir;

use super::*;
use crate::layout::document::Section;
use crate::layout::outline::number_figures;
use crate::page;

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n";
const PNG_URL: &str = "data:image/png;base64,iVBORw0KGgo=";

/// A project in the subdirectory `lab`, with one image inside and one outside.
struct Lab(TempDir);

impl Lab {
    fn new() -> Self {
        let lab = Self(tempfile::tempdir().unwrap());
        fs::create_dir_all(lab.path("img")).unwrap();
        fs::write(lab.path("img/my shot.png"), PNG).unwrap();
        fs::write(lab.path("../outside.png"), PNG).unwrap();
        lab
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join("lab").join(name)
    }

    fn read(&self, source: impl AsRef<[u8]>) -> Result<Notes, NotesError> {
        fs::write(self.path(Notes::FILE), source).unwrap();
        Notes::read(&self.path(""), Path::new("..")).map(Option::unwrap)
    }

    fn render(&self, source: impl AsRef<[u8]>) -> Pages {
        let values = [
            ("W1.n", Some("1,000")),
            ("W1.diverged", Some("18")),
            ("W5.mean_ms", Some("859")),
            ("W5.diverged", None),
            ("grade", Some("100")),
            ("before.W1.diverged", Some("37")),
            ("before.grade", None),
        ];
        let values = values.map(|(name, value)| (name.to_owned(), value.map(str::to_owned)));
        let notes = self.read(source).unwrap().with_values(&values).unwrap();
        let sections = ["1. Summary", "2. Consistency", "3. Conclusions", "4. Files and reproduction"]
            .map(|heading| Section { id: String::new(), heading: heading.to_owned(), blocks: Vec::new() });
        let mut document = Document { sections: sections.into(), ..Document::default() };
        let mut placed = notes.place(&mut document);
        number_figures([&mut document, &mut Document::default()], |text, last| placed.number_figures(text, last));
        let html = placed.insert_html(page::html(&document).unwrap());
        let prefix = self.path(Notes::FILE).display().to_string();
        Pages {
            html: html[html.find("<main>").unwrap()..html.rfind("</main>").unwrap()].to_owned(),
            markdown: placed.insert_markdown(page::markdown(&document).unwrap()),
            warnings: notes.warnings.iter().map(|warning| warning.replace(&prefix, "")).collect(),
        }
    }
}

#[derive(Debug, PartialEq)]
struct Pages {
    html: String,
    markdown: String,
    warnings: Vec<String>,
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} is not in:\n{text}");
    }
}

/// The Markdown between the first and the last section on one line, without the plain labels.
fn outline(source: &str) -> String {
    let markdown = Lab::new().render(source).markdown;
    let lines = markdown.lines().skip_while(|line| *line != "## 1. Summary").skip(1);
    let lines = lines.take_while(|line| !line.ends_with("reproduction"));
    lines.filter(|line| !["", "*Author's notes*"].contains(line)).collect::<Vec<_>>().join(" | ")
}

#[test]
fn a_heading_that_names_a_section_adds_to_it() {
    for heading in ["# Conclusions", "## 6. CONCLUSIONS", "### 7 conclusion:", "**Conclusions**\n---"] {
        assert_eq!(outline(&format!("{heading}\nmine")), "## 2. Consistency | ## 3. Conclusions | mine", "{heading}");
    }
    assert_eq!(
        outline("## Conclusions\na\n### Consistency\nb\n## Consistency\nc\n## Conclusions\nd"),
        "## 2. Consistency | c | ## 3. Conclusions | a | ### Consistency | b | d"
    );
}

#[test]
fn other_sections_precede_the_conclusions_in_their_order() {
    assert_eq!(
        outline("a\n# Conclusions\nb\n# 1. Code\nc\n## The `leader`\nd\n# 5 followers\ne"),
        "## 2. Consistency | ## 3. Notes | a | ## 4. Code | c | ### The `leader` | d | ## 5. 5 followers | e \
         | ## 6. Conclusions | b"
    );
    assert_eq!(
        outline("## Code\n### Consistency\na\n### Tests\nb\n```sh\n# Conclusions\n```"),
        "## 2. Consistency | ## 3. Code | ### Consistency | a | ### Tests | b | ```sh | # Conclusions | ``` | ## 4. Conclusions"
    );
}

#[test]
fn references_and_appendices_come_last_in_their_order() {
    let source = "## 9. REFERENCES\na\n## Appendix\nb\n## Bibliography:\nc\n## Reference node\nd\n### References\ne";
    let markdown = Lab::new().render(source).markdown;
    let headings: Vec<&str> = markdown.lines().filter(|line| line.starts_with("##")).skip(2).collect();
    assert_eq!(
        headings.join(" | "),
        "## 3. Reference node | ### References | ## 4. Conclusions | ## 5. Files and reproduction | ## 6. REFERENCES \
         | ## 7. Appendix | ## 8. Bibliography:"
    );
}

#[test]
fn the_title_of_the_file_does_not_enclose_its_sections() {
    assert_eq!(
        outline("# Lab 4\n## Code\na\n## Tests\nb"),
        "## 2. Consistency | ## 3. Code | *Author's notes: Lab 4* | a | ## 4. Tests | b | ## 5. Conclusions"
    );
    assert_eq!(
        outline("# Lab 4\na\n## Code\nb\n## Conclusions\nc"),
        "## 2. Consistency | ## 3. Lab 4 | a | ## 4. Code | b | ## 5. Conclusions | c"
    );
    assert_eq!(
        outline("# Code\na\n## Leader\nb"),
        "## 2. Consistency | ## 3. Code | a | ### Leader | b | ## 4. Conclusions"
    );
}

#[test]
fn a_subheading_loses_its_number_but_not_a_quantity() {
    assert_eq!(
        outline(
            "## 1. Design\n### 1.1 The `leader`\n### 1.2 app.py\n#### **4.2.1** A\n### 2) B\n### 2.5 seconds\n### 5 Keys"
        ),
        "## 2. Consistency | ## 3. Design | ### The `leader` | ### app.py | #### A | ### B | ### 2.5 seconds | ### 5 Keys \
         | ## 4. Conclusions"
    );
    assert_contains(&Lab::new().render("# 2. A\na\n## 2.1 The `leader`").html, &["3. A</h2>", "<h3>The <code>"]);
    assert_eq!(
        outline("## 0.5 Second Delays\n### 99.9 Percentile\n## 1 Size\n### 1.5 MB values\n### 1.1 Keys"),
        "## 2. Consistency | ## 3. 0.5 Second Delays | ### 99.9 Percentile | ## 4. 1 Size | ### 1.5 MB values | ### Keys \
         | ## 5. Conclusions"
    );
}

#[test]
fn a_heading_without_text_is_kept() {
    assert_eq!(
        outline("#### Made by Ana\n#### Group 7\n## Code\na"),
        "## 2. Consistency | ## 3. Made by Ana | ## 4. Group 7 | ## 5. Code | a | ## 6. Conclusions"
    );
    assert_eq!(outline("# Lab 4"), "## 2. Consistency | ## 3. Lab 4 | ## 4. Conclusions");
    assert_eq!(outline("# Lab 4\n## Code"), "## 2. Consistency | ## 3. Lab 4 | ### Code | ## 4. Conclusions");
}

#[test]
fn github_markdown_is_rendered_and_copied() {
    let source = "*a* ~~b~~ {% c %} (https://example.com/a_b).[^n]\n\n2. one\n   - [x] two\n\n\
                  ```py\nif a < b:\n\n\treturn \"<img src=x>\"\n```\n\n| W | ms |\n|---|--:|\n| 1 | 2 |\n\n[^n]: Note";
    let pages = Lab::new().render(source);
    assert_contains(&pages.markdown, &[source]);
    assert_contains(
        &pages.html,
        &[
            "<em>a</em> <del>b</del> {% c %} (<a href=\"https://example.com/a_b\">https://example.com/a_b</a>).<sup>n</sup>",
            "<ol start=\"2\">",
            "checked",
            "if a &lt; b:\n\n\treturn \"&lt;img src=x&gt;\"\n</code></pre>",
            "<td style=\"text-align: right\">2</td>",
        ],
    );
    assert!(pages.warnings.is_empty(), "{pages:?}");
}

#[test]
fn an_unclosed_listing_ends_with_the_notes() {
    assert_eq!(
        outline("## A\n~~~~\ncode\n~~~"),
        "## 2. Consistency | ## 3. A | ~~~~ | code | ~~~ | ~~~~ | ## 4. Conclusions"
    );
}

#[test]
fn links_lead_to_the_same_place_from_the_report() {
    let pages = Lab::new().render("[a](src/a.py#L3) [b][] [c](#the-leader)\n\n[b]: /b.md 'T'\n\n## The leader\nx");
    assert_contains(
        &pages.markdown,
        &["[a](../src/a.py#L3) [b](../b.md \"T\") [c](#the-leader)\n", "id=\"the-leader\""],
    );
    assert_contains(&pages.html, &["href=\"../src/a.py#L3\"", "href=\"../b.md\"", "id=\"the-leader\""]);
}

#[test]
fn every_spelling_of_an_image_is_embedded() {
    let lab = Lab::new();
    symlink("img/my shot.png", lab.path("link.png")).unwrap();
    for source in [
        "![a](img/my%20shot.png)",
        "![a](img/my shot.png)",
        "![*`a`*](img/my shot.png)",
        "[![a](img\\my shot.png \"b\")](https://example.com)",
        "![a](<./img/my shot.png?raw=true>)",
        "![a]\n\n[a]: /img\\my%20shot.png",
        "| x |\n|---|\n| [![a](link.png)](https://example.com) |",
        "- <IMG alt=a\n  src='img/my shot.png' onerror=alert(1)>",
        "<p align=\"center\">\n  <img width=\"300\" alt=\"a\" src=\"img/my shot.png\" />\n</p>",
        "<p align=\"center\">\n  <img alt=\"a\" src=\"img/my shot.png\"><br>\n  <em>Figure 1</em>\n</p>",
    ] {
        let pages = lab.render(source);
        assert_contains(&pages.html, &[&format!("<img src=\"{PNG_URL}\" alt=\"a\"")]);
        assert_contains(&pages.markdown, &["../img/my%20shot.png"]);
        for page in [&pages.html, &pages.markdown] {
            assert_eq!(page.contains("width=\"300\""), source.contains("300"), "{pages:?}");
            assert!(!page.contains("alert") && !page.contains("center") && pages.warnings.is_empty(), "{pages:?}");
        }
    }
}

#[test]
fn a_file_name_may_have_spaces_except_in_listings() {
    let lab = Lab::new();
    fs::write(lab.path("Shot 1 (2).png"), PNG).unwrap();
    let pages = lab.render("a &amp; (![b](Shot 1 (2).png)) c ![d](no such.png) e");
    assert_contains(&pages.markdown, &[r"a &amp; (![b](../Shot%201%20%282%29.png)) c \[image: d\] e"]);
    assert_contains(&pages.html, &["a &amp; (<img src=", ">) c [image: d] e"]);
    assert_contains(&pages.warnings.concat(), &[":1: cannot show the image no such.png"]);

    let text =
        "`![a](b c.png)` \\![a](b c.png) vec![0](a b) [a](b c.png)\n\n```\n![a](b c.png)\n```\n\n    ![a](b c.png)";
    let pages = lab.render(text);
    let escaped = text.replace(r"\![a](b c.png) vec![0](a b) [a](", r"\![a]\(b c.png) vec![0]\(a b) [a]\(");
    assert!(pages.markdown.contains(&escaped) && pages.warnings.is_empty(), "{pages:?}");
}

#[test]
fn omitted_html_cannot_turn_backticks_into_a_listing() {
    assert_contains(&Lab::new().render("```<!--`-->").markdown, &[r"\`\`\`<!-- -->"]);
}

#[test]
fn a_listing_does_not_join_the_list_before_it() {
    for separator in ["[a]: b", "## Conclusions"] {
        let markdown = Lab::new().render(format!("## Conclusions\n- a\n\n{separator}\n\n    <javascript:x>")).markdown;
        assert!(Parser::new(&markdown).any(|event| matches!(event, Event::Start(Tag::CodeBlock(_)))), "{markdown}");
    }
}

#[test]
fn the_contents_decide_the_format_of_an_image() {
    let lab = Lab::new();
    let svg = b"<?xml version='1.0'?><svg><script>alert(1)</script></svg>";
    for (name, bytes, format) in
        [("a.png", &b"\xff\xd8\xff"[..], "jpeg"), ("b", b"GIF89a", "gif"), ("c.SVG", svg, "svg+xml")]
    {
        fs::write(lab.path(name), bytes).unwrap();
        let html = lab.render(format!("![]({name})")).html;
        assert!(html.contains(&format!("<img src=\"data:image/{format};base64,")) && !html.contains("alert"), "{html}");
    }
}

#[test]
fn an_unusable_image_gives_a_warning_with_its_line() {
    let lab = Lab::new();
    symlink("..", lab.path("up")).unwrap();
    fs::write(lab.path(".env"), "TOKEN=1").unwrap();
    for (source, problem) in [
        ("gone.png", "No such file"),
        ("../outside.png", "outside the project"),
        ("%2e%2e/outside.png", "outside the project"),
        ("up/outside.png", "outside the project"),
        (lab.path("../outside.png").to_str().unwrap(), "No such file"),
        ("file:///a.png", "relative to the project"),
        ("img", "not a regular file"),
        (".env", "not a PNG"),
        ("https://example.com/a.png", "only links"),
    ] {
        let pages = lab.render(format!("a\n![b]({source})\n\n<div>\n<img alt=b src=\"{source}\">"));
        assert_eq!(pages.warnings.len(), 2, "{pages:?}");
        assert_contains(&pages.warnings[0], &[":2: ", problem]);
        assert_contains(&pages.warnings[1], &[":5: ", problem]);
        assert!(!pages.html.contains("<img") && pages.html.matches("[image: b]").count() == 2, "{pages:?}");
    }
    assert_eq!(lab.render("![](gone.png)\n".repeat(100)).warnings.last().unwrap(), ": 81 more warnings");
}

#[test]
fn files_beyond_the_limits_or_the_project_are_refused() {
    let lab = Lab::new();
    let error = |source: &[u8]| lab.read(source).unwrap_err().to_string();
    assert_contains(&error(&vec![b'a'; 1 + (1 << 20)]), &["report-notes.md: ", "1 MiB"]);
    assert_contains(&error(b"PK\x03\x04\0\0"), &["not UTF-8 text"]);
    assert_contains(&error(b"## A\r\ncaf\xe9"), &["line 2: the file is not UTF-8 text; save it as UTF-8"]);
    fs::File::create(lab.path("big.png")).unwrap().set_len(25 * MIB + 1).unwrap();
    assert_contains(&error(b"\n![](big.png)"), &["report-notes.md:2: ", "big.png", "25 MiB"]);
    fs::File::create(lab.path("big.png")).unwrap().set_len(25 * MIB).unwrap();
    assert_contains(&error(&b"![](big.png)\n".repeat(5)), &["report-notes.md:5: ", "100 MiB"]);
    fs::remove_file(lab.path(Notes::FILE)).unwrap();
    symlink("../other.md", lab.path(Notes::FILE)).unwrap();
    assert_contains(&error(b"text"), &["outside the project"]);
}

#[test]
fn the_encoding_changes_nothing() {
    let lab = Lab::new();
    let clean = "## Café\n\n```\na\nb\n```\n![](gone.png)\n";
    let windows = clean.replace('\n', "\r\n");
    let with_mark = format!("\u{feff}{windows}");
    let utf16 = with_mark.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [with_mark.into_bytes(), utf16] {
        assert_eq!(lab.render(bytes), lab.render(clean));
    }
}

#[test]
fn front_matter_and_colour_codes_are_omitted() {
    let lab = Lab::new();
    let pages = lab.render("---\ntitle: Lab\n---\n![](gone.png) \x1b[32mok\x1b[0m");
    assert_eq!(pages, lab.render("\n\n\n![](gone.png) ok"));
    assert_eq!(lab.render("---\n## Comment\ntitle: Lab\n---\nText"), lab.render("Text"));
    assert_contains(&lab.render("---\n\nMy text\n\n---\n").html, &["My text"]);
}

#[test]
fn other_html_is_text_and_comments_are_hidden() {
    let pages = Lab::new().render("List<String> <!-- todo -->a<br>b\n\n<script>\nalert(1)\n</script>");
    assert_contains(&pages.html, &["List&lt;String&gt; a<br>b", "&lt;script&gt;\nalert(1)"]);
    assert_contains(&pages.markdown, &["List&lt;String> <!-- -->a<br>b", "<p>&lt;script&gt; alert(1)"]);
    assert_eq!(pages.warnings, [":3: HTML is shown as text; use Markdown instead"]);
}

#[test]
fn rewritten_html_does_not_complete_a_tag() {
    let markdown = Lab::new().render(r"a < b \<i <img src=x onerror=<b> <<javascript:x>>").markdown;
    assert_contains(&markdown, &[r"a < b \<i &lt;img src=x onerror=&lt;b> &lt;&lt;javascript:x>>"]);
}

#[rustfmt::skip]
const SYNTAX: &[&str] = &[
    "\n", "\n", "\n\n", " ", "    ", "\t", "é", "a", "# ", "## ", "Conclusions", "---", "> ", "- ", "1. ", "```", "`", "*", "\\", "|",
    "|-|", "[", "]", "(", ")", "!", "<", ">", "\"", "[a]", "[^a]", "[a]: ", "[^a]: ", "javascript:x", "](javascript:x)",
    "<JavaScript:x>", "java&#9;script:x", "<script>", "</script>", "<!--", "-->", "<div>", "<br>", "<img src=", "<img src=x onerror=x>",
    "![a](img/my%20shot.png)", "![a](img/my shot.png)", "![", "](a b)", "https://example.com", "&lt;", "$", "$", "$$",
    "$[a$", "$a]$", "$<$", "$a<b$", "](", "a*b", "$[a]$", "$`", "`$", "\n$$\n", "\n\\[\n", "\n\\]\n", "](b.png)", "\n\n[a]: javascript:x\n",
];

proptest! {
    #[test]
    fn no_source_adds_active_content_or_swallows_the_report(parts in prop::collection::vec(prop::sample::select(SYNTAX), 0..25)) {
        let pages = Lab::new().render(parts.concat());
        let mut html = pages.html.clone();
        let mut headings = 0;
        for event in Parser::new_ext(&pages.markdown, Options::ENABLE_TABLES | Options::ENABLE_FOOTNOTES) {
            match event {
                Event::Html(raw) | Event::InlineHtml(raw) => html += &raw,
                Event::Start(Tag::Link { dest_url, .. }) => html += &format!("<a href=\"{dest_url}\">"),
                Event::Start(Tag::Heading { .. }) => headings += 1,
                _ => {}
            }
        }
        for tag in html.to_lowercase().split('<').skip(1).filter_map(|rest| rest.split('>').next()) {
            let names: String = tag.split('"').step_by(2).collect();
            prop_assert!(!tag.starts_with("script") && !names.contains("onerror") && !tag.contains("href=\"java"), "{pages:?}");
        }
        prop_assert!(!html.contains('\0') && !pages.markdown.contains('\0'), "{pages:?}");
        prop_assert!(headings > pages.html.matches("<section").count(), "{pages:?}");
    }
}
