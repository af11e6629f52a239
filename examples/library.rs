//! Runs a small experiment and writes its report through the library: `cargo run --example library DIRECTORY`.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use labctl::config::{BackendChoice, Experiment};
use labctl::data::DataFolder;
use labctl::model::uniform_ms;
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
    let name = "short-delays".parse().map_err(anyhow::Error::msg)?;
    let runs = Runtime::new()?.block_on(labctl::run_experiment(&name, &experiment, &CancellationToken::new()))?;

    let data = DataFolder::at(directory.join("data"));
    for run in &runs {
        run.save(&data.run(run.manifest.quorum))?;
    }
    let report = labctl::report::render(&runs, &[])?;
    report.write(&directory.join("report"))?;
    println!("{}", report.terminal);
    Ok(ExitCode::SUCCESS)
}
