//! One module per subcommand, and [`main`], which dispatches to them.

mod advise;
mod aside;
mod before;
mod check_consistency;
mod check_history;
mod check_report;
mod compare;
mod completions;
mod conformance;
mod doctor;
mod expectations;
mod explore;
mod hand_in;
mod init;
mod measure;
mod nodes;
mod probe;
mod process_list;
mod report;
mod run;
mod saved;
mod signals;
mod staleness;
mod up;

use std::env;
use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;
use labctl_clusters::{Supervision, supervise, supervise_session};
use labctl_core::data::DataFolder;
use labctl_core::suggestion::Suggestion;
use labctl_run::execute::remote;
use labctl_run::sources::Edited;
use labctl_run::systems::{program, run_filters};

use crate::cli::{Cli, Command, Paths, ReportArgs};
use crate::terminal::output::note;

pub use crate::cli::{Exit, definition};
use crate::lab::{self, experiments};
use crate::terminal::output;
use crate::{container, exit};

/// Runs the command in the arguments of this process.
pub fn main() -> ExitCode {
    run(env::args_os())
}

/// Runs a command line and prints any error. The first argument is the name of the program.
pub fn run(args: impl IntoIterator<Item = impl Into<OsString>>) -> ExitCode {
    let args: Vec<OsString> = args.into_iter().map(Into::into).collect();
    let cli = match Cli::read(args.iter().cloned()) {
        Ok(cli) => cli,
        Err(error) => return output::usage(&error).into(),
    };
    dispatch(cli).unwrap_or_else(|error| {
        let mut message = exit::message(&error);
        if error.is::<Edited>() {
            let again = Suggestion::from_arguments(args.into_iter().skip(1).filter(|word| word != "--resume"));
            message += &format!("\nlabctl: to start again with the present version, run `{again}`");
        }
        output::print_error(&message);
        exit::code(&error).into()
    })
}

fn dispatch(mut cli: Cli) -> anyhow::Result<ExitCode> {
    match cli.command {
        Command::Node => return Ok(program::run()),
        Command::Proxy => return Ok(program::run_proxy()),
        Command::Health => return Ok(program::main(["health".to_owned()])),
        Command::Filter => return Ok(run_filters()),
        Command::Supervise { session: true, program, arguments, .. } => {
            return Ok(supervise_session(&program, &arguments));
        }
        Command::Supervise { session: false, user, stop_signal, program, arguments } => {
            return Ok(supervise(Supervision { user, stop_signal }, &program, &arguments));
        }
        Command::Measure(ref mut args) => process_list::hide_password(&mut args.url.0)?,
        _ => {}
    }
    prepare(&cli.paths, &cli.command)?;
    let exit = match cli.command {
        Command::Init(args) => block_on(init::init(&cli.paths, &args))?,
        Command::Probe(args) => block_on(probe::probe(&cli.paths, &args))?,
        Command::Conformance(args) => block_on(conformance::conformance(&cli.paths, &args))?,
        Command::Measure(args) => block_on(measure::run(&cli.paths, &args))?,
        Command::Advise(args) => advise::run(&cli.paths, &args),
        Command::Run(args) => block_on(run::run(&cli.paths, &args))?,
        Command::CheckConsistency(args) => lab::with(&cli.paths, |lab| check_consistency::run(lab, &args)),
        Command::CheckHistory(args) => check_history::run(&args),
        Command::Staleness(args) => lab::with(&cli.paths, |lab| staleness::staleness(lab, &args)),
        Command::Report(args) if args.check => lab::with(&cli.paths, |lab| check_report::run(lab, &args)),
        Command::Report(args) => lab::with(&cli.paths, |lab| report::report(lab, &args)),
        Command::Aside(args) => aside::aside(&cli.paths, &args),
        Command::Up(args) => block_on(up::up(&cli.paths, &args))?,
        Command::Drive => match remote::drive(exit::message, |text| note!("{text}"))? {},
        Command::Down => block_on(up::down(&cli.paths))?,
        Command::Doctor => doctor::doctor(&cli.paths),
        Command::Explore(args) => block_on(explore::run(&cli.paths, &args))?,
        Command::Compare(args) => compare::run(&args),
        Command::Validate => experiments::validate(&cli.paths),
        Command::Completions { shell } => Ok(completions::print(shell)),
        Command::Man { folder } => manual(&folder),
        Command::Node | Command::Proxy | Command::Health | Command::Filter | Command::Supervise { .. } => {
            Ok(Exit::Success)
        }
    };
    let exit = exit.map_err(container::explain)?;
    Ok(if output::has_failed() { Exit::Machine.into() } else { exit.into() })
}

fn prepare(paths: &Paths, command: &Command) -> anyhow::Result<()> {
    container::become_folder_owner();
    if !matches!(command, Command::Completions { .. } | Command::Report(ReportArgs { check: true, .. })) {
        for folder in [Path::new("."), &paths.data, &paths.report] {
            container::check_mounted(folder)?;
        }
        for archive in DataFolder::recover(&paths.data)? {
            note!(
                "finished archiving the earlier results in {}, which a killed labctl process had begun",
                archive.data.display()
            );
        }
    }
    let colour = std::io::stderr().is_terminal() && env::var_os("NO_COLOR").is_none();
    let log = tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(colour);
    // If stderr is closed, reporting the logging failure on stderr would panic.
    let log = log.log_internal_errors(false).without_time().with_target(false);
    // A program that runs several commands, or that has its own logger, keeps the first logger.
    let _ = log.try_init();
    Ok(())
}

fn block_on<T>(future: impl Future<Output = T>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    Ok(runtime.context("cannot start the runtime")?.block_on(future))
}

/// Writes a manual page for each command.
fn manual(folder: &Path) -> anyhow::Result<Exit> {
    clap_mangen::generate_to(definition(), folder).with_context(|| folder.display().to_string())?;
    Ok(Exit::Success)
}
