//! Finds and replaces the names of the images that a Dockerfile builds on.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::arguments::expand;
use super::instructions::{Word, instructions};

/// The operand of `FROM`, `COPY --from=` or `RUN --mount=from=`, which names a stage, a context or an image.
#[derive(Debug)]
struct Source {
    /// The name after the substitution of build arguments. `None` if it uses an unsupported substitution.
    name: Option<String>,
    is_from: bool,
    /// The position of the whole word, and its text before and after the name.
    span: Range<usize>,
    before: String,
    after: String,
}

#[derive(Debug, Default)]
struct Stage {
    name: Option<String>,
    sources: Vec<Source>,
}

#[derive(Debug)]
pub(super) struct Dockerfile {
    text: String,
    /// The sources of the stages that the target needs, without those that name a stage.
    images: Vec<Source>,
}

impl Dockerfile {
    /// `given` has the build arguments from outside the file. The default `target` is the last stage.
    pub(super) fn parse(text: String, given: &BTreeMap<String, String>, target: Option<&str>) -> Self {
        let mut arguments = given.clone();
        arguments.retain(|name, _| name.starts_with("TARGET") || name.starts_with("BUILD"));
        let mut stages: Vec<Stage> = Vec::new();
        for words in instructions(&text) {
            let Some((keyword, operands)) = words.split_first() else { continue };
            match (keyword.text.to_uppercase().as_str(), stages.last_mut()) {
                // Only the arguments before the first stage apply to the names of images.
                ("ARG", None) => operands.iter().for_each(|word| declare(&word.text, given, &mut arguments)),
                ("FROM", _) => stages.push(Stage::new(operands, &arguments)),
                ("COPY" | "RUN", Some(stage)) => {
                    let flags = operands.iter().take_while(|word| word.text.starts_with("--"));
                    stage.sources.extend(flags.filter_map(|flag| Source::of_flag(flag, &arguments)));
                }
                _ => {}
            }
        }
        Self { text, images: needed_images(stages, target) }
    }

    pub(super) fn images(&self) -> impl Iterator<Item = &str> {
        self.images.iter().filter_map(|source| source.name.as_deref())
    }

    /// The text with other names for some images. `None` if `rename` changes no name.
    pub(super) fn renamed(&self, rename: impl Fn(&str) -> Option<String>) -> Option<String> {
        let mut text = self.text.clone();
        for source in self.images.iter().rev() {
            if let Some(name) = source.name.as_deref().and_then(&rename) {
                text.replace_range(source.span.clone(), &format!("{}{name}{}", source.before, source.after));
            }
        }
        if text == self.text { None } else { Some(text) }
    }
}

/// Applies one operand of `ARG`, `NAME` or `NAME=DEFAULT`.
fn declare(operand: &str, given: &BTreeMap<String, String>, arguments: &mut BTreeMap<String, String>) {
    let (name, default) = match operand.split_once('=') {
        Some((name, default)) => (name, expand(default, arguments)),
        None => (operand, None),
    };
    if let Some(value) = given.get(name).cloned().or(default) {
        arguments.insert(name.to_owned(), value);
    }
}

impl Stage {
    /// Reads the operands of `FROM [--platform=PLATFORM] IMAGE [AS NAME]`.
    fn new(operands: &[Word], arguments: &BTreeMap<String, String>) -> Self {
        let mut operands = operands.iter().skip_while(|word| word.text.starts_with("--"));
        let Some(image) = operands.next() else { return Self::default() };
        let source = Source {
            name: expand(&image.text, arguments),
            is_from: true,
            span: image.span.clone(),
            before: String::new(),
            after: String::new(),
        };
        Self { name: operands.nth(1).map(|name| name.text.to_lowercase()), sources: vec![source] }
    }
}

impl Source {
    /// Reads `--from=NAME` or `--mount=type=bind,from=NAME,target=PATH`.
    fn of_flag(flag: &Word, arguments: &BTreeMap<String, String>) -> Option<Self> {
        let text = &flag.text;
        let (key, _) = text.match_indices("from=").find(|(start, _)| {
            let before = text[..*start].trim_end_matches(['"', '\'']);
            before == "--" || before == "--mount=" || before.starts_with("--mount=") && before.ends_with(',')
        })?;
        let rest = text[key + "from=".len()..].trim_start_matches(['"', '\'']);
        let (name, after) = rest.split_at(rest.find([',', '"', '\'']).unwrap_or(rest.len()));
        Some(Self {
            name: expand(name, arguments),
            is_from: false,
            span: flag.span.clone(),
            before: text[..text.len() - rest.len()].to_owned(),
            after: after.to_owned(),
        })
    }

    /// The stage that this source of the stage `own` names. `FROM` can name only an earlier one.
    fn stage(&self, stages: &[Stage], own: usize) -> Option<usize> {
        let name = self.name.as_ref()?;
        if self.is_from { stage_named(&stages[..own], name) } else { name.parse().ok().or(stage_named(stages, name)) }
    }
}

fn stage_named(stages: &[Stage], name: &str) -> Option<usize> {
    stages.iter().rposition(|stage| stage.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name)))
}

/// The sources that are no stages, of the target and the stages that it needs, in the order of the text.
fn needed_images(stages: Vec<Stage>, target: Option<&str>) -> Vec<Source> {
    let mut pending =
        Vec::from_iter(target.and_then(|name| stage_named(&stages, name)).or(stages.len().checked_sub(1)));
    let mut visited = BTreeSet::new();
    let mut starts = BTreeSet::new();
    while let Some(index) = pending.pop() {
        if index >= stages.len() || !visited.insert(index) {
            continue;
        }
        for source in &stages[index].sources {
            if let Some(stage) = source.stage(&stages, index) {
                pending.push(stage);
            } else if source.name.is_none() {
                pending.extend(0..index);
            } else {
                starts.insert(source.span.start);
            }
        }
    }
    stages.into_iter().flat_map(|stage| stage.sources).filter(|source| starts.contains(&source.span.start)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str, target: Option<&str>) -> Dockerfile {
        Dockerfile::parse(text.to_owned(), &[("GIVEN".to_owned(), "given".to_owned())].into(), target)
    }

    #[test]
    fn only_the_operands_that_name_an_image_count() {
        for (text, expected) in [
            ("# FROM no\nfrom --platform=$P a AS b\nLABEL name=no\nRUN go build --from=no -o no", "a"),
            ("ARG GIVEN=no TAG=\"1\"\nARG BASE=${GIVEN}:$TAG\nFROM $BASE\nARG BASE=no\nCOPY --from=b . .", "given:1 b"),
            ("FROM a${GIVEN}", "a"),
            ("FROM a AS a\nFROM unused\nFROM b AS Tools\nFROM a\nCOPY --from=tools . .\nCOPY --from=0 . .", "a b"),
            ("FROM a\nRUN --mount=type=cache,target=/from=no --mount=from=b,target=/b true", "a b"),
            ("FROM \\\r\n# comment\r\n  a\r\nRUN echo \\ \r\n\r\n from no", "a"),
            ("# escape=`\nFROM `\n a\nWORKDIR c:\\\nCOPY --from=b . .", "a b"),
            ("FROM a\nRUN python3 <<-'END'\nfrom no import no\n\tEND\nRUN echo $((1 << 2))\nCOPY --from=b . .", "a b"),
            ("FROM a AS one\nFROM ${GIVEN%x}", "a"),
            ("", ""),
        ] {
            assert_eq!(Vec::from_iter(parse(text, None).images()).join(" "), expected, "{text}");
        }
        assert_eq!(Vec::from_iter(parse("FROM a AS base\nFROM b", Some("base")).images()), ["a"]);
    }

    #[test]
    fn renaming_changes_nothing_else() {
        let text = "ARG B=kv\nFROM ${B} AS é\nCOPY --from=\"kv\" kv kv\nRUN --mount=type=bind,from=kv,target=/kv kv\n";
        let expected =
            "ARG B=kv\nFROM new AS é\nCOPY --from=\"new\" kv kv\nRUN --mount=type=bind,from=new,target=/kv kv\n";
        assert_eq!(parse(text, None).renamed(|_| Some("new".to_owned())).unwrap(), expected);
        assert_eq!(parse(text, None).renamed(|_| None), None);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &[
                "# escape=\\\nARG V=\"1\" W\nFROM --platform=x a:${V:-${W}} AS b\nCOPY --from=b <<E /\nx\nE\nRUN --mount=type=bind,\"from=$V\" \\\n y",
            ],
            |text| parse(text, None).renamed(|_| Some("x".to_owned())),
        );
    }
}
