//! `labctl init`.

mod ask;
mod copy;
mod discover;
mod questions;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind, IsTerminal};
use std::path::Path;

use anyhow::{anyhow, bail};
use labctl_core::config::{Problem, parse};
use labctl_core::input::without_passwords;
use labctl_core::suggestion::Suggestion;
use labctl_run::catalog;
use labctl_run::mapping::render;
use labctl_run::systems::KINDS;

use self::ask::collect;
use self::questions::Questions;
use crate::cli::{Exit, Init, Interface, Paths};
use crate::terminal::output::{say, write_file};

/// Creates an `experiments.toml`, or copies built-in experiments into an existing one.
pub(super) async fn init(paths: &Paths, args: &Init) -> anyhow::Result<Exit> {
    check_interface(args)?;
    let file = &paths.config;
    if args.lab || args.experiment.is_some() {
        return copy_built_in(file, args);
    }
    if !args.force && file.symlink_metadata().is_ok() {
        return Err(already_exists(file));
    }
    let answers = if let Some(compose_file) = discover::compose_file(args)? {
        discover::describe(&compose_file, file, args).await?
    } else if io::stdin().is_terminal() && io::stderr().is_terminal() {
        let (mut input, mut output) = (io::stdin().lock(), io::stderr());
        collect(args, &mut Questions::on(&mut input, &mut output))?
    } else {
        check_flags(args)?;
        collect(args, &mut Questions::non_interactive())?
    };
    if KINDS.iter().any(|kind| kind.name() == answers.name.as_str()) {
        bail!("{} is the name of a built-in system; choose another name with --name", answers.name);
    }
    let text = render(&answers);
    check(&text)?;
    write(file, &text, args.force)?;
    say!("wrote {}", file.display());
    say!("next: {}   (test the mapping)", paths.suggest(Suggestion::new("probe")));
    say!("      {}   (run the experiment and write the report)", paths.suggest(Suggestion::new("run").arg("all")));
    Ok(Exit::Success)
}

/// Handles `--lab`, which writes the starter file, and `--experiment`, which appends built-in experiments.
fn copy_built_in(file: &Path, args: &Init) -> anyhow::Result<Exit> {
    if *args != (Init { lab: args.lab, experiment: args.experiment.clone(), force: args.force, ..Init::default() }) {
        bail!("--lab and --experiment copy built-in experiments; remove the flags that describe your own system");
    }
    let entries = copy::select(args.experiment.as_ref())?;
    if args.lab || file.symlink_metadata().is_err() {
        write(file, catalog::LAB, args.force)?;
        say!("wrote {}", file.display());
    }
    if !entries.is_empty() {
        copy::append(file, entries)?;
    }
    Ok(Exit::Success)
}

/// Rejects flags that describe a custom API when `--interface lab` is given.
fn check_interface(args: &Init) -> anyhow::Result<()> {
    let described = [
        ("--write", args.write.is_some()),
        ("--status", !args.status.is_empty()),
        ("--ok", args.ok.is_some()),
        ("--read", args.read.is_some()),
        ("--value", args.value.is_some()),
        ("--dump", args.dump.is_some()),
        ("--entries", args.entries.is_some()),
    ];
    match described.into_iter().find(|(_, is_given)| *is_given) {
        Some((flag, _)) if args.interface == Some(Interface::Lab) => {
            bail!("{flag} conflicts with --interface lab; remove it, or use --interface paths")
        }
        _ => Ok(()),
    }
}

/// Checks for the flags that are required when there is no terminal to prompt on.
fn check_flags(args: &Init) -> anyhow::Result<()> {
    let mut missing = Vec::new();
    if args.command.is_none() && args.compose.is_none() && args.urls.is_empty() {
        missing.push("how nodes start (--command, --compose or --urls)");
    }
    match args.interface {
        None if args.write.is_none() => missing.push("their interface (--interface lab, or --write and --read)"),
        Some(Interface::Lab) => {}
        _ if args.write.is_none() => missing.push("a write (--write)"),
        _ if args.read.is_none() => missing.push("a read (--read)"),
        _ => {}
    }
    if missing.is_empty() {
        return Ok(());
    }
    bail!("cannot prompt without a terminal; specify {}", missing.join(" and "))
}

fn already_exists(file: &Path) -> anyhow::Error {
    anyhow!("{} already exists; overwrite it with --force, or choose another file with --config", file.display())
}

/// Validates the generated file before it is written.
fn check(text: &str) -> anyhow::Result<()> {
    let describe = |problem: &Problem| format!("{} (in `{}`)", problem.message, without_passwords(problem.text.trim()));
    let found = parse(text, &|_| Err(ErrorKind::NotFound.into()), &KINDS).map(drop);
    found.map_err(|problems| {
        anyhow!("{}; nothing was written", problems.iter().map(describe).collect::<Vec<_>>().join("; also "))
    })
}

/// Writes the file, overwriting an existing file only if `force` is set.
fn write(file: &Path, text: &str, force: bool) -> anyhow::Result<()> {
    if !force && file.symlink_metadata().is_ok() {
        return Err(already_exists(file));
    }
    write_file(file, text.as_bytes())
}
