//! Presentation options shared by `run` and `report`.

use std::path::PathBuf;

use clap::Args;
use labctl_core::config::CoverLine;

/// The report's title, author and templates.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReportOptions {
    /// Title of the report; later reports keep it until you pass another, or '' [default: `title` in `[report]`]
    #[arg(long, value_name = "TEXT", value_parser = line_or_empty)]
    pub title: Option<String>,
    /// Author shown below the title; repeat the flag for more lines, such as group and course. It is kept like the
    /// title [default: `author` in `[report]`]
    #[arg(long = "author", value_name = "NAME", value_parser = line_or_empty)]
    pub author_lines: Vec<String>,
    /// Directory of report templates that replace the built-in templates of the same name
    #[arg(long, value_name = "DIR")]
    pub templates: Option<PathBuf>,
}

fn line_or_empty(text: &str) -> Result<String, String> {
    if text.is_empty() {
        return Ok(String::new());
    }
    CoverLine::try_from(text.to_owned()).map(|line| line.as_str().to_owned())
}
