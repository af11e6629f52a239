//! `labctl check-history`.

mod check;
mod files;
mod several;
mod text;

use anyhow::{Context, bail, ensure};
use labctl_metrics::UnmetGuarantee;

use self::check::{analyse, check_json_memory, conclude};
use crate::cli::{CheckHistory, Exit, Format};
use crate::terminal::output::{check_output, say_json};

pub(super) fn run(args: &CheckHistory) -> anyhow::Result<Exit> {
    let files = files::find([&args.file].into_iter().chain(&args.more_files))?;
    if let Some(target) = &args.export_jepsen {
        ensure!(files.len() == 1, "--export-jepsen needs exactly one history, not {}", files.len());
        check_output(target, [&files[0].path]).context("--export-jepsen")?;
    }
    let [file] = files.as_slice() else { return several::run(args, &files) };
    let analysis = match analyse(args, &file.path) {
        Err(error) if file.is_empty_run(&error) => bail!(files::no_operations(&file.path)),
        result => result?,
    };
    match args.format {
        Format::Json => {
            check_json_memory([&analysis])?;
            say_json(&analysis)?;
        }
        Format::Text => text::print(&analysis),
    }
    conclude(&analysis, &file.path, args.timelines.as_deref(), &args.require)
}

/// Prints why a run did not meet `expect.guarantees`.
pub(super) fn describe_unmet(UnmetGuarantee { quorum, read_quorum, result }: &UnmetGuarantee) -> String {
    format!("W = {quorum}, R = {read_quorum}: the expected guarantee {} was {}", result.guarantee, result.verdict())
}
