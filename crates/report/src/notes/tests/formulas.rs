use proptest::prelude::*;

use super::{Lab, PNG_URL, assert_contains};

/// The MathML of `$a*b*c$`.
const PRODUCT: &str = "<math display=\"inline\"><mi>a</mi><mo>∗</mo><mi>b</mi><mo>∗</mo><mi>c</mi></math>";

#[test]
fn a_formula_is_typeset_and_keeps_its_source_in_markdown() {
    for source in [
        r"$1000*W/(N+1)$",
        r"$1000*3/6$ms",
        r"$2*3*4\,$ms",
        r"the $W$th",
        r"$\bar{T}_W = E[X_{(W)}]$",
        r"$a \{ b$",
        r"2$\times$3",
        r"$x^*$",
        r"m$^2$",
        r"$5 ms * W$",
        r"$500 ms$",
        r"$mean time = 2*a*b$",
        "We expect $1000*3/6=$ 500 ms.",
        "$(N+1)*(W+1) ms$",
        "$2*W*N in total$",
        "For $5-$10 in $HOME/$USER, $W$.",
        r"$`\text{MAX\_DELAY} * a_1 * b_1`$",
        r"$\operatorname*{argmin}_W \bold{x} \mbox{a} \begin{alignedat}{1} a &= b \end{alignedat}$",
        "$$\na * b\nx_1 < x_2\n$$",
        "```math\n- a\n+ b\n```",
    ] {
        let pages = Lab::new().render(source);
        assert!(pages.html.matches("<math").count() == 1 && pages.warnings.is_empty(), "{pages:?}");
        assert_eq!(pages.html.contains("display=\"block\""), source.contains('\n'), "{pages:?}");
        assert_contains(&pages.markdown, &[source]);
    }
    let pages = Lab::new().render(r"$\frac{W}{N+1} \approx {{ W5.mean_ms }}$");
    assert_contains(&pages.html, &["<mfrac><mrow><mi>W</mi></mrow>", "<mn>859</mn>"]);
}

#[test]
fn a_formula_is_typeset_in_headings_tables_and_links() {
    let source = "### On $a*b*c$\n\n- **$a*b*c$**\n\n| x |\n|---|\n| $a*b*c$ |\n\n[$a*b*c$](https://example.com)";
    let pages = Lab::new().render(format!("## On $a*b*c$\nx\n{source} ![$j*k*l$](img/my%20shot.png)"));
    for end in ["</h2>", "</h3>", "</strong>", "</td>", "</a>"] {
        assert_contains(&pages.html, &[&format!("{PRODUCT}{end}")]);
    }
    assert_contains(&pages.html, &["alt=\"$j*k*l$\""]);
    assert_contains(&pages.markdown, &["## 3. On $a*b*c$\n", source]);
}

#[test]
fn an_invalid_formula_is_shown_as_its_source_with_a_warning() {
    let long = format!("${}$", "x+".repeat(1001));
    for (source, reason) in [
        (r"$\nosuch{W}$", r"\nosuch is not supported"),
        (r"$\text{a \textbf{b}}$", r"\textbf is not supported within text"),
        (r"$$\text{if $W$}$$", "$ is not supported within text"),
        (r"$\text ab$", r"\text needs its argument in braces"),
        (r"$\charé$", r"\char is not supported"),
        (r"$\begin{alignat}{é}\end{alignat}$", "its structure"),
        (r"$ W \le N $", "without a space inside"),
        ("$W = 3 $", "without a space inside"),
        ("$$ W = N", "enclose it in"),
        (r"$$\frac{1}$$", "expected a token"),
        (r"$\frac{W}{N+1$", "its braces are not balanced"),
        (r"$\def\a{b}\a$", r"\def is not supported"),
        (&long, "more than 2000 characters"),
    ] {
        let pages = Lab::new().render(format!("Text.\n\n{source}"));
        assert_contains(&pages.html, &[source]);
        assert!(!pages.html.contains("<math") && pages.warnings.len() == 1, "{pages:?}");
        assert_contains(&pages.warnings[0], &[":3: report.html shows the formula as its source: ", reason]);
    }
    let pages = Lab::new().render("```math\nx_1_2\n```");
    assert!(pages.html.contains("x_1_2\n</code>") && pages.warnings.len() == 1, "{pages:?}");
}

#[test]
fn a_formula_that_markdown_hides_gets_a_warning() {
    for source in [r"At \(W \le N\).", r"\[ \frac{W}{N} \]", r"**$5** or **$6** for $W \le N$"] {
        let pages = Lab::new().render(source);
        assert!(!pages.html.contains("<math") && pages.warnings.len() == 1, "{pages:?}");
    }
    assert_eq!(Lab::new().render(r"See \[1\] \(and more\), for 5 $ or 6 $.").warnings, [""; 0]);
}

#[test]
fn the_lines_of_a_formula_are_no_markdown() {
    let expected = Lab::new().render(r"$$\alpha = b - c + d > e$$").html;
    let expected = &expected[expected.find("<math").unwrap()..expected.find("</math>").unwrap()];
    for (open, close) in [("$$\n", "\n$$"), ("\\[\n", "\n\\]"), ("So $$", "$$.")] {
        for (first, margin) in [("", ""), ("> ", "> "), ("10. ", "    "), ("> - ", ">   ")] {
            let formula = format!("{open}\\alpha\n=\nb\n- c\n\n+ d\n> e{close}").replace('\n', &format!("\n{margin}"));
            let pages = Lab::new().render(format!("{first}{formula}\n\n![](gone.png)"));
            assert_contains(&pages.html, &[expected]);
            assert_eq!(pages.html.matches("<h2").count(), 5, "{pages:?}");
            let line = format!(":{}: cannot show", formula.lines().count() + 2);
            assert!(pages.warnings.len() == 1 && pages.warnings[0].starts_with(&line), "{pages:?}");
        }
    }
    for source in ["```\n$$\n- a\n\n$$\n```", "The PID is $$\n\n- a\n\nas in $$"] {
        assert_contains(&Lab::new().render(source).markdown, &[source]);
    }
}

#[test]
fn a_script_has_two_operands_if_one_is_a_function() {
    let pages = Lab::new().render(r"$N \log_2 N + T_\max$");
    assert_contains(
        &pages.html,
        &[
            "<msub><mi class=\"spaced\">log</mi><mn>2</mn></msub>",
            "<msub><mi>T</mi><mi class=\"spaced\">max</mi></msub>",
        ],
    );
}

#[test]
fn no_text_in_a_formula_is_lost_or_garbled() {
    let pages = Lab::new().render(r"$p = 95% + x\ y~z \text{ of all\_keys, 5\%} \bar{T}$");
    assert_contains(&pages.html, &[">%<", "<mi>x</mi><mspace", "<mi>z</mi>", "of all_keys, 5%", "‾</mo></mover>"]);
    assert!(!pages.html.contains("&amp;"), "{pages:?}");
    assert_contains(&Lab::new().render(r"$\text{500\,ms~{a}\ \{b\}}$").html, &["<mtext>500\u{202f}ms a {b}</mtext>"]);
}

#[test]
fn prices_and_shell_variables_without_markup_are_prose() {
    for source in [
        "$5-$10",
        "$5/$6, or $7,$8",
        "US$5 or US$6",
        "5$/6$",
        "$5 a month or 50$",
        "$HOME/my_lab/$USER",
        "$HOST:$PORT",
        "$dir$file $name.$ext",
        "${A}${B} $1$2 $A$B",
        "${MIN_DELAY}/${MAX_DELAY}, or ${MIN_DELAY} and ${MAX_DELAY}",
        "$(date)-$(whoami)",
        "PATH=$PATH:$HOME/bin",
        r"$env:A\bin;$env:PATH",
        "$$ is the PID, as is $$",
    ] {
        let pages = Lab::new().render(source);
        assert!(pages.html.contains(source) && pages.warnings.is_empty(), "{pages:?}");
    }
}

#[test]
fn prices_and_shell_variables_are_no_formulas() {
    for (source, html) in [
        ("$5 a month, or **really** $6", "$5 a month, or <strong>really</strong> $6"),
        ("**$5** or **$6**", "<strong>$5</strong> or <strong>$6</strong>"),
        ("US$5, *or* US$6", "US$5, <em>or</em> US$6"),
        ("5$, *or* 6$", "5$, <em>or</em> 6$"),
        ("*$HOME* and *$PATH*", "<em>$HOME</em> and <em>$PATH</em>"),
        ("${A}/*b*/${C}", "${A}/<em>b</em>/${C}"),
        ("**$1** and **$@**", "<strong>$1</strong> and <strong>$@</strong>"),
        ("Cost ($) is **low**, price ($) high", "is <strong>low</strong>"),
        ("$5 *or* US$6", "<em>or</em>"),
        ("$5 (*or*) US$6", "(<em>or</em>)"),
        ("$5 each, so 6*5 = **$30**", "6*5 = <strong>$30</strong>"),
        ("$$ is **the** PID, as $$", "<strong>the</strong>"),
        ("$5 ([prices](https://example.com)) in US$", "<a href=\"https://example.com\">prices</a>"),
        ("http://localhost:$PORT/kv/$KEY", "<a href=\"http://localhost:$PORT/kv/$KEY\">"),
        ("--quorum=$W *and* --keys=$K", "<em>and</em>"),
        ("$W, *W* = 3, with PORT=$PORT", "<em>W</em>"),
        ("$5 for **W = 1** and 15$", "<strong>W = 1</strong>"),
        ("'$A' **or** '$B'", "<strong>or</strong>"),
        (r"$env:PATH **and** .\run.ps1 ($w)", "<strong>and</strong>"),
        ("$PORT=8000<br>$QUORUM=3", "$PORT=8000<br>$QUORUM=3"),
        ("$LEADER&rarr;$F1", "$LEADER→$F1"),
        (r"data/$W/\*.csv,$N", "data/$W/*.csv,$N"),
        ("$w with **W = 1** in run-$w.csv", "<strong>W = 1</strong>"),
        ("$PORT, then `$?`", "$PORT, then <code>$?</code>"),
    ] {
        let pages = Lab::new().render(format!("- {source}\n- $a*b*c$"));
        assert_contains(&pages.html, &[html, PRODUCT]);
        assert_contains(&pages.markdown, &[source]);
    }
    let pages = Lab::new().render("$PORT<BR>$QUORUM");
    assert_contains(&pages.html, &["$PORT<br>$QUORUM"]);
    assert_contains(&pages.markdown, &["$PORT<br>$QUORUM"]);
    let pages = Lab::new().render("$5 <!-- US$ -->\n\n$5 ![US$](img/my%20shot.png)\n\n- $a*b*c$\n  - **$5** or **$6**");
    assert_contains(&pages.html, &["<p>$5 </p>", PNG_URL, PRODUCT]);
}

#[test]
fn html_and_links_in_a_formula_are_text() {
    let pages = Lab::new().render("$<img src=x onerror=y>$ $$<script>a</script>$$ $[b](javascript:c)<i>$");
    assert_eq!(foreign_tag(&pages.html), None);
    assert_contains(&pages.markdown, &["$< img src=x onerror=y>$ $$< script>a", "$[b] (javascript:c)< i>$"]);
    let pages = Lab::new().render(r"$\operatorname{<b>&lt;} \text{<i>} \not<$");
    assert_contains(&pages.html, &["<mi>&lt;b&gt;&amp;lt;</mi>", "<mtext>&lt;i&gt;</mtext>", "<mo>&lt;\u{338}</mo>"]);
}

#[test]
fn a_less_than_sign_in_a_formula_is_no_entity() {
    let pages = Lab::new().render("$W<N$, $W < N$, $W<=N$, W $<$ N and W<N");
    assert_contains(&pages.markdown, &["$W< N$, $W < N$, $W<=N$, W $<$ N and W&lt;N"]);
    assert_contains(&pages.html, &["<mi>W</mi><mo>&lt;</mo><mi>N</mi>", "and W&lt;N"]);
    // Without the space, an email address would take the backtick of the listing.
    assert_contains(&Lab::new().render("$<$`a@b.c><u>`").markdown, &["$< $`a@b.c><u>`"]);
}

#[test]
fn text_does_not_become_a_link_in_a_viewer_without_formulas() {
    for (source, markdown) in [
        ("$[a$](javascript:x)", r"$[a$]\(javascript:x)"),
        ("[$[a$](a b)](javascript:x)", r"[$[a$]\(a b)]\(javascript:x)"),
        ("$[a$](`)<u>live</u>`", r"$[a$]\(`)<u>live</u>`"),
        ("[a]: javascript:x](\n\n[a]", r"[a]\: javascript:x]\("),
        ("[a]: x\n[a]: javascript:x\n\n$[a]$", "[ a ]: <>\n\n[a]: javascript:x\n\n$[a]$"),
        ("[$a$](https://example.com) `[a](b)` [1] (c): d", "[$a$](https://example.com) `[a](b)` [1] (c): d"),
    ] {
        assert_contains(&Lab::new().render(source).markdown, &[markdown]);
    }
}

/// The first tag in the author's text that is neither MathML nor a paragraph.
fn foreign_tag(html: &str) -> Option<&str> {
    const KNOWN: &str = "p math mi mn mo mtext mrow mspace mfrac msqrt mroot msub msup msubsup munder mover munderover \
                         mtable mtr mtd mpadded";
    let notes = html.split_once("<div class=\"notes\">")?.1.split("</div>").next()?;
    let mut names = notes.split('<').skip(1).filter_map(|tag| tag.trim_start_matches('/').split([' ', '>']).next());
    names.find(|name| KNOWN.split(' ').all(|known| known != *name))
}

#[rustfmt::skip]
const LATEX: &[&str] = &[
    "x", "1", "é", " ", "<", ">", "&", "\"", "%", "^", "_", "'", "{}", "{<b>}", "{x}", "{c|c}", "{|}", "(", ")", r"\\", r"\frac", r"\sqrt",
    r"\text", r"\operatorname", r"\mathrm", r"\not", r"\left", r"\right", r"\big", r"\char60", r"\color", r"\hat", r"\sum", r"\hline",
    r"\begin{array}", r"\end{array}", r"\begin{cases}", r"\end{cases}",
];

proptest! {
    #[test]
    fn no_formula_adds_html(parts in prop::collection::vec(prop::sample::select(LATEX), 1..8)) {
        let pages = Lab::new().render(format!("```math\n{}\n```", parts.concat()));
        prop_assert!(pages.warnings.len() == 1 || foreign_tag(&pages.html).is_none(), "{pages:?}");
    }
}
