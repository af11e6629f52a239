use labctl_test_support::unicode::for_each_variant;

use super::Lab;

#[test]
fn arbitrary_unicode_never_panics() {
    let lab = Lab::new();
    let samples = [
        "## 2. Consistency\n### 1) Why\n[a](#1-why) $a*b$ 2*3 \\< `c` https://example.com. {{ W5.mean_ms }}\n\n[b]: c\n",
        "<img src='img/my shot.png' alt=a><!-- b --><br>&lt;\n\n![a](img/my shot.png \"t\") [b][] [^a]\n\n[^a]: x\n```\ny\n```",
    ];
    for_each_variant(&samples, |source| lab.read(source).is_ok().then(|| lab.render(source)));
}
