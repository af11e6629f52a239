//! Runs a small experiment and writes its report through the library: `cargo run --example library DIRECTORY`.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use labctl::config::{BackendChoice, Experiment};
use labctl::data::{DataFolder, RunData};
use labctl::model::uniform_ms;
use labctl::{AssignmentTests, Plan, Schedule};
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

fn main() -> anyhow::Result<ExitCode> {
    // The nodes are copies of this executable.
    if let Some(code) = labctl::run_if_helper() {
        return Ok(code);
    }
    let directory = PathBuf::from(std::env::args_os().nth(1).context("usage: library DIRECTORY")?);

    let mut experiment = Experiment { backend: BackendChoice::Process, ..Experiment::default() };
    experiment.network.delay = uniform_ms(0, 100).map_err(anyhow::Error::msg)?;
    let mut plan = Plan::new("short-delays".parse().map_err(anyhow::Error::msg)?, experiment);
    plan.data = Some(DataFolder::at(directory.join("data")));
    plan.resume = true;
    plan.tests = Some(&AssignmentTests);

    let _lock = DataFolder::lock(&directory.join("data"))?;
    let mut runs: Vec<RunData> = Vec::new();
    Runtime::new()?.block_on(Schedule::new(&[plan])?.run(&mut runs, &CancellationToken::new()))?;

    let report = labctl::report::render(&runs, &[])?;
    report.write(&directory.join("report"))?;
    println!("{}", report.terminal);
    Ok(ExitCode::SUCCESS)
}
