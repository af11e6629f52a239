//! Removes a password from the command line, which every user of the machine can read.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use anyhow::Context;
use labctl_core::input::without_passwords;

/// Passes the complete URL to the replaced process. Only the owner of a process can read its environment.
const URL: &str = "LABCTL_MEASURE_URL";

/// If `url` is an argument with a password, replaces this process by one that has the URL in its environment instead. In that
/// process, restores `url`.
pub(super) fn hide_password(url: &mut String) -> anyhow::Result<()> {
    if let Some(complete) = env::var(URL).ok().filter(|complete| without_passwords(complete) == *url) {
        *url = complete;
        return Ok(());
    }
    let masked = without_passwords(url);
    if masked == *url || env::args_os().all(|argument| argument != **url) {
        return Ok(());
    }
    let mut arguments = env::args_os().map(|argument| if argument == **url { masked.clone().into() } else { argument });
    let mut command = Command::new(env::current_exe().context("cannot locate the labctl executable")?);
    let error = command.arg0(arguments.next().unwrap_or_default()).args(arguments).env(URL, &url).exec();
    Err(error).context("cannot remove the password from the command line; pass it in PGPASSWORD or REDISCLI_AUTH")
}
