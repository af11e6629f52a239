use super::{Lab, assert_contains};

#[test]
fn a_placeholder_becomes_its_value_in_prose_headings_and_tables() {
    let source = "## At {{W5.mean_ms}} ms\n\n**{{ W1.diverged }}** of {{ W1.n }}, [{{ W5.mean_ms }}](https://example.com)\n\n\
                  ### Only {{ W1.diverged }}\n\n| a |\n|---|\n| {{ W5.mean_ms }} |";
    let pages = Lab::new().render(source);
    assert_contains(
        &pages.html,
        &["At 859 ms</h2>", "<strong>18</strong> of 1,000", ">859</a>", "<h3>Only 18</h3>", "<td>859</td>"],
    );
    assert_contains(&pages.markdown, &["At 859 ms\n", "**18** of 1,000", "### Only 18", "| 859 |"]);
    assert!(pages.warnings.is_empty(), "{pages:?}");
}

#[test]
fn code_and_other_braces_stay_as_typed() {
    let source = "`{{ W5.mean_ms }}` {{ user.name }} {{ 7 * 7 }} {{ W5.mean_ms | round }} {{ W.n }} {{ W5 }} \\{{ W1.n }}\n\n\
                  ```\n{{ W5.mean_ms }} {{ W9.x }}\n```\n\n    {{ W5.mean_ms }}";
    let pages = Lab::new().render(format!("{source}\n\n<!-- {{{{ W9.x }}}} -->"));
    assert_contains(&pages.markdown, &[source]);
    assert!(!pages.html.contains("859") && pages.warnings.is_empty(), "{pages:?}");
}

#[test]
fn an_unknown_name_stays_and_gets_a_warning_with_the_valid_names() {
    let pages = Lab::new()
        .render("It is {{\nW5.mean_ms }} ms.\n{{ W9.mean_ms }}\n\n{{W1.mean}} {{ W5.diverged }}\n\n![](gone.png)");
    assert_contains(&pages.html, &["It is\n859 ms.\n{{ W9.mean_ms }}", "{{W1.mean}} n/a"]);
    assert_eq!(
        pages.warnings[..3],
        [
            ":3: {{ W9.mean_ms }} is unknown; use W1 or W5",
            ":5: {{ W1.mean }} is unknown; use n or diverged",
            ":5: {{ W5.diverged }} is shown as n/a, because the runs do not provide it",
        ]
    );
    assert!(pages.warnings[3].starts_with(":7: "), "{pages:?}");
}

#[test]
fn a_value_does_not_start_a_list() {
    let pages = Lab::new().render("{{ W1.diverged }}. That is many.\n\n- {{ W1.diverged }}.");
    assert_contains(&pages.html, &["<p>18. That is many.</p>", "<li>18.</li>"]);
}
