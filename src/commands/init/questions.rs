//! Interactive prompts, and parsers for the commands and requests that users enter.

use std::io::{BufRead, Write};

use anyhow::{Context, anyhow, bail};
use labctl_run::mapping::RequestText;
use serde_json::Value;

/// Prompts on a terminal, or uses the defaults if there is none.
pub(super) struct Questions<'t> {
    terminal: Option<(&'t mut dyn BufRead, &'t mut dyn Write)>,
}

/// A menu item: its value and its label.
pub(super) type Choice<T> = (T, &'static str);

impl<'t> Questions<'t> {
    pub(super) fn on(input: &'t mut dyn BufRead, output: &'t mut dyn Write) -> Self {
        Self { terminal: Some((input, output)) }
    }

    /// Asks no questions: each is answered with its default.
    pub(super) fn non_interactive() -> Self {
        Self { terminal: None }
    }

    /// Prints a line if there is a terminal.
    pub(super) fn print(&mut self, text: &str) -> anyhow::Result<()> {
        if let Some((_, output)) = &mut self.terminal {
            writeln!(output, "{text}").context("cannot write the prompt")?;
        }
        Ok(())
    }

    /// Parses the flag's value if given. Otherwise prompts until the answer is valid; an empty answer selects the
    /// default.
    pub(super) fn text<T>(
        &mut self,
        flag: &str,
        given: Option<&str>,
        question: &str,
        default: &str,
        check: impl Fn(&str) -> Result<T, String>,
    ) -> anyhow::Result<T> {
        if let Some(given) = given {
            return check(given).map_err(|message| anyhow!("{flag}: {message}"));
        }
        let Some((input, output)) = &mut self.terminal else {
            return check(default).map_err(anyhow::Error::msg);
        };
        loop {
            write!(output, "{question} [{default}]: ")
                .and_then(|()| output.flush())
                .context("cannot write the prompt")?;
            let mut line = String::new();
            input.read_line(&mut line).context("cannot read the answer")?;
            // Ctrl-D leaves the cursor on the line of the question.
            if !line.ends_with('\n') {
                writeln!(output).context("cannot write the prompt")?;
            }
            if line.is_empty() {
                bail!("the input ended before the last question; nothing was written");
            }
            let answer = line.trim();
            match check_keys(answer).and_then(|()| check(if answer.is_empty() { default } else { answer })) {
                Ok(value) => return Ok(value),
                Err(message) => writeln!(output, "  {message}").context("cannot write the prompt")?,
            }
        }
    }

    /// Returns `given`, or prompts with a numbered menu whose first item is the default.
    pub(super) fn choose<T: Copy>(
        &mut self,
        given: Option<T>,
        question: &str,
        choices: &[Choice<T>],
    ) -> anyhow::Result<T> {
        if let Some(given) = given {
            return Ok(given);
        }
        self.print(question)?;
        for (number, (_, meaning)) in (1..).zip(choices) {
            self.print(&format!("  {number}  {meaning}"))?;
        }
        self.text("", None, "Number", "1", |answer| {
            let index = answer.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            let chosen = index.and_then(|index| choices.get(index)).map(|(value, _)| *value);
            chosen.ok_or_else(|| format!("it must be a number from 1 to {}", choices.len()))
        })
    }

    /// Asks a yes-or-no question that defaults to no.
    pub(super) fn confirm(&mut self, given: bool, question: &str) -> anyhow::Result<bool> {
        self.text("", given.then_some("yes"), question, "no", |answer| match answer.to_lowercase().as_str() {
            "y" | "yes" => Ok(true),
            "n" | "no" => Ok(false),
            _ => Err("it must be yes or no".to_owned()),
        })
    }
}

/// A terminal passes arrow keys and similar keys on as control characters, instead of moving the cursor.
fn check_keys(answer: &str) -> Result<(), String> {
    if answer.contains(|c: char| c.is_control() && c != '\t') {
        return Err("arrow keys and control keys do not work here; correct an answer with Backspace".to_owned());
    }
    Ok(())
}

/// Splits a command line into words. Quotes preserve spaces, as in a shell; no other character is special.
pub(super) fn command(line: &str) -> Result<Vec<String>, String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for c in line.chars() {
        match quote {
            Some(open) if c == open => quote = None,
            None if c == '\'' || c == '"' => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            None if c.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    if let Some(open) = quote {
        return Err(format!("a quote {open} is not closed"));
    }
    words.extend(word);
    if words.is_empty() { Err("the command must not be empty".to_owned()) } else { Ok(words) }
}

/// Reads `METHOD /path` or `METHOD /path {"json": ...}`.
pub(super) fn request(text: &str) -> Result<RequestText, String> {
    let mut parts = text.trim().splitn(3, char::is_whitespace);
    let (method, path) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let is_method = !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
    if !is_method || !path.starts_with('/') {
        return Err(format!(
            "expected a method, a path and an optional JSON body, such as PUT /kv/{{key}} {{\"value\": \
             \"{{value}}\"}}, not {text:?}"
        ));
    }
    let body = parts.next().map(str::trim).filter(|body| !body.is_empty());
    let json = body.map(|body| {
        let read: Value = serde_json::from_str(body).map_err(|error| format!("the body is not valid JSON: {error}"))?;
        if has_null(&read) { Err("TOML has no null: remove it from the body".to_owned()) } else { Ok(read) }
    });
    Ok(RequestText { line: format!("{method} {path}"), json: json.transpose()? })
}

fn has_null(json: &Value) -> bool {
    match json {
        Value::Null => true,
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(fields) => fields.values().any(has_null),
        Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn quotes_keep_the_spaces_of_a_word() {
        let words = command(r#" java -jar "my node.jar"  --port={port} '' "#).unwrap();
        assert_eq!(words, ["java", "-jar", "my node.jar", "--port={port}", ""]);
        assert_eq!(command("sh -c 'it is").unwrap_err(), "a quote ' is not closed");
        assert!(command("  ").is_err());
    }

    #[test]
    fn a_request_is_a_method_a_path_and_json_if_it_has_a_body() {
        let write = request(r#"PUT /kv/{key} {"value": "{value}"}"#).unwrap();
        assert_eq!(write, RequestText { line: "PUT /kv/{key}".to_owned(), json: Some(json!({ "value": "{value}" })) });
        assert_eq!(request(" GET /dump ").unwrap(), RequestText { line: "GET /dump".to_owned(), json: None });
        assert!(request("/kv/{key}").unwrap_err().contains("not \"/kv/{key}\""));
        assert!(request("PUT /kv {").unwrap_err().starts_with("the body is not valid JSON: "));
        assert!(request(r#"PUT /kv {"a": [null]}"#).unwrap_err().contains("no null"));
    }
}
