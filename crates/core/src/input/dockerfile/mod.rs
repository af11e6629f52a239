//! Reads a Dockerfile without building it.
//!
//! labctl has two questions about a Dockerfile. The Compose backend builds a project's images under names of its own, so it
//! must find and replace the names of the images that a build uses. `start.dockerfile` runs the image's command as a local
//! process, so it needs the [`ImageSettings`]. Both answers depend on the same rules for here-documents, variables and
//! stages, so [`Dockerfile`] splits the text into stages once, and follows the references between them.

mod instructions;
mod settings;
mod variables;

use std::collections::BTreeSet;
use std::ops::Range;

use self::instructions::{Instruction, Word, instructions};
pub use self::settings::ImageSettings;
use self::variables::{declare, expand};
use super::references::Variables;

/// The operand of `FROM`, `COPY --from=` or `RUN --mount=from=`, which names a stage, a context or an image.
#[derive(Debug)]
struct StageInput {
    /// The name after the substitution of build arguments. `None` if it uses an unsupported substitution.
    name: Option<String>,
    is_from: bool,
    /// The position of the whole word, and its text before and after the name.
    span: Range<usize>,
    before: String,
    after: String,
}

#[derive(Debug, Default)]
struct BuildStage {
    name: Option<String>,
    sources: Vec<StageInput>,
    /// The instructions after `FROM`.
    instructions: Vec<Instruction>,
}

#[derive(Debug)]
pub struct Dockerfile {
    text: String,
    /// The build arguments before the first stage. Only these apply to the names of images.
    arguments: Variables,
    stages: Vec<BuildStage>,
    /// The index of the stage that becomes the image. `None` if there is no stage.
    target: Option<usize>,
}

impl Dockerfile {
    /// `given` has the build arguments from outside the file. The default `target` is the last stage.
    pub fn parse(text: String, given: &Variables, target: Option<&str>) -> Self {
        let mut arguments = given.clone();
        arguments.retain(|name, _| name.starts_with("TARGET") || name.starts_with("BUILD"));
        let mut stages: Vec<BuildStage> = Vec::new();
        for instruction in instructions(&text) {
            let operands = &instruction.operands;
            match (instruction.keyword.as_str(), stages.last_mut()) {
                ("ARG", None) => operands.iter().for_each(|word| declare(&word.text, given, &mut arguments)),
                ("FROM", _) => stages.push(BuildStage::new(operands, &arguments)),
                (_, Some(stage)) => stage.add(instruction, &arguments),
                (_, None) => {}
            }
        }
        let target = target.and_then(|name| stage_named(&stages, name)).or(stages.len().checked_sub(1));
        Self { text, arguments, stages, target }
    }

    /// The names of the images that the build uses.
    pub fn images(&self) -> impl Iterator<Item = &str> {
        self.needed_images().into_iter().filter_map(|source| source.name.as_deref())
    }

    /// The settings of the target, with those that it inherits from earlier stages. Those of a base image are unknown.
    pub fn settings(&self) -> ImageSettings {
        let mut lineage = Vec::new();
        let mut next = self.target;
        while let Some(index) = next {
            let stage = &self.stages[index];
            lineage.push(stage.instructions.as_slice());
            next = stage.sources.iter().find(|source| source.is_from).and_then(|base| base.stage(&self.stages, index));
        }
        lineage.reverse();
        ImageSettings::of(&lineage, &self.arguments)
    }

    /// The text with other names for some images. `None` if `rename` changes no name.
    pub fn renamed(&self, rename: impl Fn(&str) -> Option<String>) -> Option<String> {
        let mut text = self.text.clone();
        for source in self.needed_images().into_iter().rev() {
            if let Some(name) = source.name.as_deref().and_then(&rename) {
                text.replace_range(source.span.clone(), &format!("{}{name}{}", source.before, source.after));
            }
        }
        if text == self.text { None } else { Some(text) }
    }

    /// The sources that are no stages, of the target and the stages that it needs, in the order of the text.
    fn needed_images(&self) -> Vec<&StageInput> {
        let mut pending = Vec::from_iter(self.target);
        let mut visited = BTreeSet::new();
        let mut images = Vec::new();
        while let Some(index) = pending.pop() {
            if index >= self.stages.len() || !visited.insert(index) {
                continue;
            }
            for source in &self.stages[index].sources {
                if let Some(stage) = source.stage(&self.stages, index) {
                    pending.push(stage);
                } else if source.name.is_none() {
                    pending.extend(0..index);
                } else {
                    images.push(source);
                }
            }
        }
        images.sort_by_key(|source| source.span.start);
        images
    }
}

impl BuildStage {
    /// Reads the operands of `FROM [--platform=PLATFORM] IMAGE [AS NAME]`.
    fn new(operands: &[Word], arguments: &Variables) -> Self {
        let mut operands = operands.iter().skip_while(|word| word.text.starts_with("--"));
        let Some(image) = operands.next() else { return Self::default() };
        let source = StageInput {
            name: expand(&image.text, arguments),
            is_from: true,
            span: image.span.clone(),
            before: String::new(),
            after: String::new(),
        };
        Self {
            name: operands.nth(1).map(|name| name.text.to_lowercase()),
            sources: vec![source],
            instructions: Vec::new(),
        }
    }

    fn add(&mut self, instruction: Instruction, arguments: &Variables) {
        if matches!(instruction.keyword.as_str(), "COPY" | "RUN") {
            let flags = instruction.operands.iter().take_while(|word| word.text.starts_with("--"));
            self.sources.extend(flags.filter_map(|flag| StageInput::of_flag(flag, arguments)));
        }
        self.instructions.push(instruction);
    }
}

impl StageInput {
    /// Reads `--from=NAME` or `--mount=type=bind,from=NAME,target=PATH`.
    fn of_flag(flag: &Word, arguments: &Variables) -> Option<Self> {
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
    fn stage(&self, stages: &[BuildStage], own: usize) -> Option<usize> {
        let name = self.name.as_ref()?;
        if self.is_from { stage_named(&stages[..own], name) } else { name.parse().ok().or(stage_named(stages, name)) }
    }
}

fn stage_named(stages: &[BuildStage], name: &str) -> Option<usize> {
    stages.iter().rposition(|stage| stage.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name)))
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
    fn an_image_has_the_variables_of_its_own_lineage() {
        for (text, expected) in [
            ("FROM a\nENV A=1\nRUN <<END\nfrom no import no\nENV A=no\nEND", "A=1"),
            ("FROM a AS base\nENV A=1 B=2\nFROM b\nENV C=no\nFROM base\nENV A=3 C=$A", "A=3 B=2 C=1"),
            ("FROM a\nENV A=no\nFROM b\nENV B=${PORT-8000}", "B=8000"),
            ("ARG A=1 B=no C=no\nFROM a\nARG A C=2\nENV D=$A$B$C", "D=12"),
            ("FROM a\nENV A=1\nARG A=no\nENV B=$A", "A=1 B=1"),
            ("FROM a\nENV A b \"c\"\nENV B=\"d \\\" e\" C=f\\ g D=${A%x}", "A=b c B=d \" e C=f g D=${A%x}"),
        ] {
            let variables = parse(text, None).settings().variables;
            let shown = Vec::from_iter(variables.iter().map(|(name, value)| format!("{name}={value}")));
            assert_eq!(shown.join(" "), expected, "{text}");
        }
    }

    #[test]
    fn an_entrypoint_discards_only_an_inherited_command() {
        for (text, expected) in [
            ("FROM a AS base\nCMD [\"a\", \"\\\"  b\"]\nFROM base", "a|\"  b"),
            ("FROM a AS base\nCMD [\"no\"]\nFROM base\nENTRYPOINT [\"a\"]", "a"),
            ("FROM a\nCMD [\"b\"]\nENTRYPOINT [\"a\"]", "a|b"),
            ("FROM a\nCMD a \\\n  'b  c'\n", "sh|-c|a 'b  c'"),
        ] {
            assert_eq!(parse(text, None).settings().program().join("|"), expected, "{text}");
        }
    }
}
