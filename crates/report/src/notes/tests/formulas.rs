use super::{Lab, PNG_URL, assert_contains};

#[test]
fn a_formula_is_shown_as_its_source() {
    let lab = Lab::new();
    let inline = r"$1000*W/(N+1)$, $1000*3/6$ms, $2*3*4\,$ms, the $W$th, $\bar{T}_W = E[X_{(W)}]$ and $a \{ b$ for $5-$10, $HOME/my_lab/$USER, 2$\times$3, $x^*$, $5 ms * W$ and $mean time = 2*a*b$";
    let source = format!("{inline}\n\n$$\na * b \\\\\nx_1 < x_2\n$$\n\n- **$a*b*c$**\n\n| x |\n|---|\n| $d*e*f$ |");
    let pages = lab.render(&source);
    assert_contains(&pages.markdown, &[&source]);
    let display = "$$\na * b \\\\\nx_1 &lt; x_2\n$$";
    assert_contains(&pages.html, &[inline, display, "<strong>$a*b*c$</strong>", "<td>$d*e*f$</td>"]);

    let pages =
        lab.render("## On $a*b*c$\nx\n### On $d*e*f$\n[$g*h*i$](https://example.com) ![$j*k*l$](img/my%20shot.png)");
    assert_contains(&pages.html, &["On $a*b*c$</h2>", "<h3>On $d*e*f$</h3>", ">$g*h*i$</a>", "alt=\"$j*k*l$\""]);
    assert_contains(&pages.markdown, &[r"On \$a\*b\*c\$", "### On $d*e*f$", "[$g*h*i$](https://example.com)"]);
}

#[test]
fn a_product_is_a_formula_even_with_a_unit() {
    for source in [
        "The mean is $1000*W/(N+1)$, so we expect $1000*3/6 ms$.",
        "We expect $1000*3/6=$ 500 ms and $1000*4/6=$ 667 ms.",
        "$(N+1)*(W+1) ms$ or $2*W*N in total$",
    ] {
        let pages = Lab::new().render(source);
        assert_contains(&pages.html, &[source]);
        assert_contains(&pages.markdown, &[source]);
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
        assert_contains(&pages.html, &[html, "$a*b*c$"]);
        assert_contains(&pages.markdown, &[source]);
    }
    let pages = Lab::new().render("$PORT<BR>$QUORUM");
    assert_contains(&pages.html, &["$PORT<br>$QUORUM"]);
    assert_contains(&pages.markdown, &["$PORT<br>$QUORUM"]);
    let pages = Lab::new().render("$5 <!-- US$ -->\n\n$5 ![US$](img/my%20shot.png)\n\n- $a*b*c$\n  - **$5** or **$6**");
    assert_contains(&pages.html, &["<p>$5 </p>", PNG_URL, "$a*b*c$"]);
}

#[test]
fn html_and_links_in_a_formula_are_text() {
    let pages = Lab::new().render("$<img src=x onerror=y>$ $$<script>a</script>$$ $[b](javascript:c)<i>$");
    assert_contains(&pages.html, &["$&lt;img src=x onerror=y&gt;$ $$&lt;script&gt;a", "$[b](javascript:c)&lt;i&gt;$"]);
    assert_contains(&pages.markdown, &["$< img src=x onerror=y>$ $$< script>a", "$[b] (javascript:c)< i>$"]);
}

#[test]
fn a_less_than_sign_in_a_formula_is_no_entity() {
    let pages = Lab::new().render("$W<N$, $W < N$, $W<=N$, W $<$ N and W<N");
    assert_contains(&pages.markdown, &["$W< N$, $W < N$, $W<=N$, W $<$ N and W&lt;N"]);
    assert_contains(&pages.html, &["$W&lt;N$, $W &lt; N$"]);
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
