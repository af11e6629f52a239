//! `labctl completions`.

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command, ValueHint};
use clap_complete::{Shell, generate};
use labctl_core::model::STORES;
use labctl_run::catalog;

use crate::cli::{Exit, definition};
use crate::terminal::output::verbatim;

pub(super) fn print(shell: Shell) -> Exit {
    // The generators would offer hidden commands, so they get a definition without them.
    let labctl = definition();
    let public = labctl.get_subcommands().filter(|command| !command.is_hide_set());
    let mut completed = Command::new("labctl")
        .version(env!("LABCTL_VERSION"))
        .propagate_version(true)
        .args(labctl.get_arguments())
        .subcommands(public.map(|command| command.clone().mut_args(with_candidates)));
    let mut script = Vec::new();
    generate(shell, &mut completed, "labctl", &mut script);
    verbatim(String::from_utf8_lossy(&script).trim_end());
    Exit::Success
}

/// Offers the known values of an argument, and file names only if it takes a file.
fn with_candidates(argument: Arg) -> Arg {
    let value_name = argument.get_value_names().and_then(<[_]>::first).map_or("", |name| name.as_str());
    let candidates: Vec<&'static str> = if argument.get_short() == Some('e') {
        // clap needs static names, and the process exits after it has printed the script.
        catalog::entries().map(|entry| &*entry.name.to_string().leak()).collect()
    } else if argument.get_long() == Some("store") {
        STORES.iter().map(|store| store.name).collect()
    } else if value_name.starts_with("all|") {
        vec!["all"]
    } else {
        let is_path = ["FILE", "DIR"].iter().any(|word| value_name.contains(word));
        let is_plain = argument.get_action().takes_values() && argument.get_value_hint() == ValueHint::Unknown;
        return if is_plain && !is_path { argument.value_hint(ValueHint::Other) } else { argument };
    };
    argument.value_parser(PossibleValuesParser::new(candidates))
}
