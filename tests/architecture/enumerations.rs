//! Checks that every value that a released enum serializes still exists.
//!
//! Each line of `tests/released/*/enumerations` has the name of an enum in that release, and its values. Only the
//! values are compared, so the enum itself may be renamed or moved.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// The name and the values of each enum in this directory that derives `Serialize`.
fn enumerations(folder: &Path) -> Vec<(String, BTreeSet<String>)> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).expect("a source directory").flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(enumerations(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.extend(in_source(&fs::read_to_string(path).expect("a source file")));
        }
    }
    found
}

fn in_source(source: &str) -> Vec<(String, BTreeSet<String>)> {
    if !source.contains("Serialize") {
        return Vec::new();
    }
    let mut found = Vec::new();
    for item in syn::parse_file(source).expect("valid Rust").items {
        if let syn::Item::Enum(item) = item
            && arguments(&item.attrs, "derive").contains("Serialize")
        {
            let options = arguments(&item.attrs, "serde");
            if !options.contains("untagged") && option(&options, "into").is_none() {
                let case = option(&options, "rename_all");
                found.push((item.ident.to_string(), item.variants.iter().map(|each| value(each, case)).collect()));
            }
        }
    }
    found
}

fn value(variant: &syn::Variant, case: Option<&str>) -> String {
    let name = variant.ident.to_string();
    match (option(&arguments(&variant.attrs, "serde"), "rename"), case) {
        (Some(renamed), _) => renamed.to_owned(),
        (None, None) => name,
        (None, Some("lowercase")) => name.to_lowercase(),
        (None, Some("snake_case")) => separate_words(&name, '_'),
        (None, Some("kebab-case")) => separate_words(&name, '-'),
        (None, Some(other)) => format!("{other}:{name}"),
    }
}

fn separate_words(name: &str, separator: char) -> String {
    let mut separated = String::new();
    for letter in name.chars() {
        separated.extend((letter.is_uppercase() && !separated.is_empty()).then_some(separator));
        separated.push(letter.to_ascii_lowercase());
    }
    separated
}

/// The arguments of every attribute with this name, as text.
fn arguments(attributes: &[syn::Attribute], name: &str) -> String {
    let named = attributes.iter().filter(|attribute| attribute.path().is_ident(name));
    named.filter_map(|attribute| Some(format!(" {}", attribute.meta.require_list().ok()?.tokens))).collect()
}

/// The text in `name = "text"`.
fn option<'a>(arguments: &'a str, name: &str) -> Option<&'a str> {
    arguments.split_once(&format!(" {name} = \""))?.1.split('"').next()
}

#[test]
fn released_values_are_still_serialized() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let current = ["crates", "node/src", "src"].map(|folder| enumerations(&root.join(folder))).concat();
    for release in ["ea6f5abe", "d888df5c", "9f5a7c8d", "d230210e", "eaa73efe", "fda93041"] {
        let released =
            fs::read_to_string(root.join(format!("tests/released/{release}/enumerations"))).expect("the list exists");
        let lost: Vec<&str> = released.lines().filter(|line| !is_kept(line, &current)).collect();
        assert!(lost.is_empty(), "no enum has all these values of {release}: {lost:#?}");
    }
}

fn is_kept(line: &str, current: &[(String, BTreeSet<String>)]) -> bool {
    current.iter().any(|(_, values)| line.split(' ').skip(1).all(|value| values.contains(value)))
}

#[test]
fn a_renamed_value_is_lost_unless_serde_keeps_its_name() {
    let source = r#"#[derive(Serialize)] #[serde(rename_all = "snake_case")]
        enum Verdict { NotJudged, #[serde(rename = "ok")] Passed, Broken }"#;
    assert!(is_kept("Result not_judged ok", &in_source(source)));
    assert!(!is_kept("Result not_judged failed", &in_source(source)));
}
