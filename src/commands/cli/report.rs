//! Presentation options shared by `run` and `report`.

use std::path::PathBuf;

use clap::Args;

const MAX_CHARACTERS: usize = 300;

/// The report's title, author and templates.
#[derive(Debug, Args)]
pub struct ReportOptions {
    /// Title of the report
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    pub title: Option<String>,
    /// Author shown below the report's title
    #[arg(long, value_name = "NAME", value_parser = one_line)]
    pub author: Option<String>,
    /// Directory of report templates that replace the built-in templates of the same name
    #[arg(long, value_name = "DIR")]
    pub templates: Option<PathBuf>,
}

fn one_line(text: &str) -> Result<String, String> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > MAX_CHARACTERS || text.contains(char::is_control) {
        return Err(format!("expected one line of 1 to {MAX_CHARACTERS} characters"));
    }
    Ok(text.to_owned())
}
