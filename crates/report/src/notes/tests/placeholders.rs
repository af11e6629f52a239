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
fn code_and_the_braces_of_formulas_stay_as_typed() {
    let source = "`{{ W5.mean_ms }}` \\{{ W1.n }} $\\frac{{a}}{{0.5}}$\n\n```\n{{ W5.mean_ms }} {{ W9.x }}\n```\n\n    {{ W5.mean_ms }}";
    let pages = Lab::new().render(format!("{source}\n\n<!-- {{{{ W9.x }}}} -->"));
    assert_contains(&pages.markdown, &[source]);
    assert!(!pages.html.contains("859") && pages.warnings.is_empty(), "{pages:?}");
}

#[test]
fn any_other_text_in_braces_stays_and_gets_a_warning() {
    for (source, choices) in [
        ("{{ user.name }}", "W1.*, W5.*, grade or before.*"),
        ("{{ w5.mean_ms }}", "W1.*, W5.*, grade or before.*"),
        ("{{ W5.mean_ms | round }}", "mean_ms or diverged"),
        ("{{ before.tests }}", "W1.* or grade"),
        ("{{ before.W1.n }}", "diverged"),
    ] {
        let pages = Lab::new().render(source);
        assert_contains(&pages.html, &[source]);
        assert_eq!(pages.warnings, [format!(":1: {source} is unknown; use {choices}")]);
    }
    assert_contains(&Lab::new().render(r"$\sqrt{{ W9.mean_ms }}$").warnings[0], &["{{ W9.mean_ms }} is unknown"]);
}

#[test]
fn a_value_is_one_argument_in_a_formula() {
    for formula in ["$F$", "$`F`$", "$$\nF\n$$", "```math\nF\n```"] {
        let latex = r"\frac{{ W5.mean_ms }}{{ grade }} 2^{{ W1.n }} \text{at {{ before.W1.diverged }}}";
        let pages = Lab::new().render(formula.replace('F', latex));
        let fraction = "<mfrac><mrow><mn>859</mn></mrow><mrow><mn>100</mn></mrow></mfrac>";
        assert_contains(&pages.html, &[fraction, "<mn>1,000</mn></mrow></msup>", "<mtext>at 37</mtext>"]);
    }
}

#[test]
fn an_unknown_name_stays_and_gets_a_warning_with_the_valid_names() {
    let pages = Lab::new()
        .render("It is {{\nW5.mean_ms }} ms.\n{{ W9.mean_ms }}\n\n{{W1.mean}} {{ W5.diverged }}\n\n![](gone.png)");
    assert_contains(&pages.html, &["It is\n859 ms.\n{{ W9.mean_ms }}", "{{W1.mean}} n/a"]);
    assert_eq!(
        pages.warnings[..3],
        [
            ":3: {{ W9.mean_ms }} is unknown; use W1.*, W5.*, grade or before.*",
            ":5: {{ W1.mean }} is unknown; use n or diverged",
            ":5: {{ W5.diverged }} is shown as n/a, because the data do not provide it",
        ]
    );
    assert!(pages.warnings[3].starts_with(":7: "), "{pages:?}");
}

#[test]
fn a_value_does_not_start_a_list() {
    let pages = Lab::new().render("{{ W1.diverged }}. That is many.\n\n- {{ W1.diverged }}.");
    assert_contains(&pages.html, &["<p>18. That is many.</p>", "<li>18.</li>"]);
}
