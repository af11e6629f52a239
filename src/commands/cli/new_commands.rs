//! The complete command line: the released [`Cli`], and the subcommands that its enum cannot gain.

use clap::{ArgMatches, Command, CommandFactory as _, FromArgMatches as _, Subcommand};

use super::{Additions, Cli, Paths, help};

// Add a subcommand here. A doc comment on the enum would replace labctl's own description.
#[derive(Debug, Subcommand)]
pub(crate) enum NewCommand {}

/// A parsed command line.
#[derive(Debug)]
pub(crate) enum Invocation<New = NewCommand> {
    Released(Box<(Cli, Additions)>),
    New(Paths, New),
}

/// The definition of every subcommand, for the help, the completions and the reference.
#[doc(hidden)]
pub fn definition() -> Command {
    NewCommand::augment_subcommands(Cli::command())
}

impl Invocation {
    pub(crate) fn from_env() -> Result<Self, clap::Error> {
        help::with_groups(definition()).try_get_matches().and_then(Self::from_matches)
    }
}

impl<New: Subcommand> Invocation<New> {
    fn from_matches(matches: ArgMatches) -> Result<Self, clap::Error> {
        if matches.subcommand_name().is_some_and(New::has_subcommand) {
            return Ok(Self::New(Paths::from_arg_matches(&matches)?, New::from_arg_matches(&matches)?));
        }
        Ok(Self::Released(Box::new(Cli::with_additions(matches)?)))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use super::*;

    #[derive(Debug, Subcommand)]
    enum Example {
        /// Count the runs
        Count { quorum: u32 },
    }

    fn labctl() -> Command {
        help::with_groups(Example::augment_subcommands(Cli::command()))
    }

    fn parse(line: &str) -> Invocation<Example> {
        Invocation::from_matches(labctl().get_matches_from(line.split(' '))).unwrap()
    }

    #[test]
    fn a_new_subcommand_gets_its_arguments_the_shared_paths_and_a_line_in_the_help() {
        let parsed = parse("labctl count 3 --data saved");
        let Invocation::New(paths, Example::Count { quorum }) = parsed else { panic!("{parsed:?}") };
        assert_eq!((quorum, paths.data.as_path()), (3, Path::new("saved")));
        let help = labctl().render_help().to_string();
        assert!(help.starts_with("Measures how") && help.contains("Count the runs"), "{help}");
    }

    #[test]
    fn a_released_subcommand_keeps_its_newer_arguments() {
        let parsed = parse("labctl check-history file --time-limit 50ms");
        let Invocation::Released(released) = parsed else { panic!("{parsed:?}") };
        assert_eq!(released.1.history_time_limit, Some(Duration::from_millis(50)));
    }
}
