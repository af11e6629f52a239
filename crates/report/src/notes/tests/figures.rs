use super::{Lab, assert_contains};

#[test]
fn figures_are_numbered_in_the_order_of_the_report() {
    let pages = Lab::new().render(
        "## Conclusions\n\n![Figure 1: Last <b>](img/my shot.png)\n\n## Summary\n\n1. Step\n\n   ![At $W<N$](img/my shot.png)\n\n\
         <p align=center>\n<img src='img/my shot.png' alt='A &lt;b&gt;'>\n</p>\n\n![](img/my shot.png)",
    );
    assert_contains(
        &pages.html,
        &[
            "<figcaption><strong>Figure 1. At <math",
            "<figcaption><strong>Figure 2. A &lt;b&gt;</strong></figcaption></figure>",
            "<strong>Figure 3. Last &lt;b&gt;</strong>",
        ],
    );
    assert_contains(
        &pages.markdown,
        &[
            "shot.png)<br><strong>Figure 1. At $W< N$</strong>\n",
            "><br><strong>Figure 2. A &lt;b&gt;</strong></p>\n",
            "<br><strong>Figure 3. Last &lt;b></strong>\n",
        ],
    );
}

#[test]
fn an_image_beside_other_content_is_no_figure() {
    for source in
        ["See IMAGE", "IMAGE IMAGE", "[IMAGE](https://example.com)", "| a |\n|---|\n| IMAGE |", "<p>TAG b</p>"]
    {
        let source = source.replace("IMAGE", "![a](img/my%20shot.png)").replace("TAG", "<img src='img/my shot.png'>");
        let pages = Lab::new().render(source);
        assert!(pages.html.contains("<img") && !(pages.html + &pages.markdown).contains("Figure"));
    }
}

#[test]
fn a_file_name_or_an_empty_text_is_no_caption() {
    for (alt, is_caption) in [
        ("", false),
        (" ", false),
        ("my shot", false),
        ("my shot.png", false),
        ("img/my shot.png", false),
        ("image-1.PNG", false),
        ("My shot", true),
        ("The contents of plot.png", true),
    ] {
        for source in [format!("![{alt}](img/my%20shot.png)"), format!("<img src='img/my shot.png' alt='{alt}'>")] {
            let pages = Lab::new().render(&source);
            assert!(pages.html.contains("<img"), "{source}");
            assert_eq!([pages.html, pages.markdown].map(|page| page.contains("Figure")), [is_caption; 2], "{source}");
        }
    }
}
