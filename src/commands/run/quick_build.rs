//! Warns if an unoptimized labctl would distort an experiment.

use labctl_clusters::OwnContainer;
use labctl_core::config::Experiment;
use labctl_core::model::Quorum;
use labctl_metrics::Prediction;
use labctl_run::execute::expected_rate_per_s;

/// A quick build adds up to 2 ms to a write, which is a tenth of this latency.
const MIN_LATENCY_MS: f64 = 20.0;

/// Above this many writes per second, a quick build keeps a CPU core busy.
const MAX_RATE_PER_S: f64 = 300.0;

/// The warning for the first quorum at which the build's own CPU time would matter, if there is one.
pub(super) fn warning(experiment: &Experiment, quorums: &[Quorum]) -> Option<String> {
    let quorum = quorums.iter().find(|quorum| is_distorted(&experiment.at(**quorum), **quorum))?;
    let remedy = match OwnContainer::image_command() {
        Some(_) => "build the image with `docker build -t labctl --build-arg PROFILE=release .`",
        None => "use `cargo run --release --`, or install labctl without `--debug`",
    };
    Some(format!(
        "warning: this is a quick, unoptimized build of labctl, and its CPU time will distort the latency at \
         W = {quorum}; for accurate results, {remedy}"
    ))
}

fn is_distorted(experiment: &Experiment, quorum: Quorum) -> bool {
    let Ok(prediction) = Prediction::new(experiment, quorum) else { return false };
    prediction.mean_ms() < MIN_LATENCY_MS || expected_rate_per_s(experiment, quorum) > Some(MAX_RATE_PER_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::uniform_ms;

    fn warns(experiment: &Experiment) -> bool {
        warning(experiment, &experiment.quorums).is_some()
    }

    #[test]
    fn only_short_delays_and_high_rates_cause_a_warning() {
        let mut experiment = Experiment::default();
        assert!(!warns(&experiment));
        experiment.workload.concurrency = 64.try_into().unwrap();
        assert!(warns(&experiment));
        experiment.workload.concurrency = 1.try_into().unwrap();
        experiment.network.delay = uniform_ms(0, 0).unwrap();
        assert!(warns(&experiment));
    }
}
