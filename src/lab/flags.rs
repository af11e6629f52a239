//! The only list of the settings that have a flag of `labctl run`.

use std::fmt::Display;
use std::time::Duration;

use labctl_core::config::{Experiment, ExperimentName, Overrides};
use labctl_core::model::Quorum;
use labctl_run::systems::KINDS;

use crate::cli::{Run, Seed};

/// An experiment of the file, with the flags that bring it as close to the settings of a run as flags can.
pub(crate) struct Planned {
    pub flags: Vec<(&'static str, String)>,
    /// The values of the `flags`, other than the seed and the backend.
    overrides: Overrides,
    pub experiment: Experiment,
}

impl Planned {
    /// `run` has the settings of the run at `quorum`. There are no flags if they would conflict with `defined`.
    pub(crate) fn new(name: &ExperimentName, defined: &Experiment, run: &Experiment, quorum: Quorum) -> Self {
        // The file's description of a user's node applies to its saved runs, and needs no flag.
        let mut run = run.clone();
        run.declare(defined.system.settings.declaration);
        let run = &run;
        let (from, to) = (&defined.network, &run.network);
        let mut flags = Flags(Vec::new());
        flags.add("--backend", defined.backend, run.backend);
        flags.add("--seed", defined.seed, run.seed);
        let overrides = Overrides {
            followers: flags.add("--followers", defined.at(quorum).followers, run.followers),
            writes: flags.add("--writes", defined.workload.writes, run.workload.writes),
            concurrency: flags.add("--concurrency", defined.workload.concurrency, run.workload.concurrency),
            keys: flags.add("--keys", defined.workload.keys, run.workload.keys),
            order: flags.add("--order", from.order, to.order),
            link: flags.add("--link", defined.link_order(), run.link_order()),
            min_delay: flags.add_delay("--min-delay-ms", defined, run, |(min_ms, _)| min_ms),
            max_delay: flags.add_delay("--max-delay-ms", defined, run, |(_, max_ms)| max_ms),
            replication_timeout: flags
                .add("--replication-timeout-s", from.replication_timeout_s, to.replication_timeout_s)
                .map(|timeout| timeout.duration()),
            request_timeout: flags
                .add("--request-timeout-s", from.global_request_timeout_s, to.global_request_timeout_s)
                .map(|timeout| timeout.duration()),
        };
        match overrides.apply(name, defined.clone(), &KINDS) {
            Ok((changed, _)) => {
                let experiment = Experiment { seed: run.seed, backend: run.backend, ..changed };
                Self { flags: flags.0, overrides, experiment }
            }
            Err(_) => Self { flags: Vec::new(), overrides: Overrides::default(), experiment: defined.clone() },
        }
    }

    /// Gives `args` the value of one of the flags, unless that flag was typed. Returns whether it did so.
    pub(super) fn supply(&self, flag: &str, args: &mut Run) -> bool {
        let (typed, saved) = (&mut args.overrides, &self.overrides);
        match flag {
            "--backend" => fill(&mut args.backend, Some(self.experiment.backend)),
            "--seed" => fill(&mut args.seed, Some(Seed::Given(self.experiment.seed))),
            "--followers" => fill(&mut typed.followers, saved.followers),
            "--writes" => fill(&mut typed.writes, saved.writes),
            "--concurrency" => fill(&mut typed.concurrency, saved.concurrency),
            "--keys" => fill(&mut typed.keys, saved.keys),
            "--order" => fill(&mut typed.order, saved.order),
            "--link" => fill(&mut typed.link, saved.link),
            "--min-delay-ms" => fill(&mut typed.min_delay, saved.min_delay),
            "--max-delay-ms" => fill(&mut typed.max_delay, saved.max_delay),
            "--replication-timeout-s" => fill(&mut typed.replication_timeout_s, saved.replication_timeout),
            "--request-timeout-s" => fill(&mut typed.request_timeout_s, saved.request_timeout),
            _ => false,
        }
    }
}

fn fill<T>(typed: &mut Option<T>, saved: Option<T>) -> bool {
    if typed.is_some() {
        return false;
    }
    *typed = saved;
    true
}

struct Flags(Vec<(&'static str, String)>);

impl Flags {
    /// Adds the flag and returns its value, unless the setting already has that value.
    fn add<T: PartialEq + Display>(&mut self, flag: &'static str, defined: T, wanted: T) -> Option<T> {
        if defined == wanted {
            return None;
        }
        self.0.push((flag, wanted.to_string()));
        Some(wanted)
    }

    /// Adds one bound of a uniform delay. Flags cannot select any other delay.
    fn add_delay(
        &mut self,
        flag: &'static str,
        defined: &Experiment,
        run: &Experiment,
        bound: fn((f64, f64)) -> f64,
    ) -> Option<Duration> {
        let [defined_ms, wanted_ms] = [defined, run].map(|experiment| {
            let delay = &experiment.network.delay;
            delay.as_uniform_ms().filter(|_| delay.extra().is_zero()).map(bound)
        });
        let delay_ms = self.add(flag, defined_ms.unwrap_or(f64::INFINITY), wanted_ms?)?;
        Some(Duration::from_secs_f64(delay_ms / 1e3))
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;
    use crate::cli::OverrideArgs;
    use labctl_core::config::Config;

    #[test]
    fn every_override_has_its_flag_and_restores_its_setting() {
        let text = "default = 'e'\n[experiment.e]\nseed = 1\nbackend = 'sim'\nfollowers = 2\n\
                    workload = { writes = 7, concurrency = 3, keys = 2 }\n\
                    [experiment.e.network]\nmin_delay_ms = 0.3\nmax_delay_ms = 7.1\nreplication_timeout_s = 2.3\n\
                    global_request_timeout_s = 4.1\norder = 'version'\nlink = 'ordered'";
        let config = Config::from_bytes(text.into(), "file".as_ref(), &KINDS).unwrap();
        let run = &config.experiments[&config.default];
        let planned = Planned::new(&config.default, &Experiment::default(), run, Quorum::constant(1));
        assert_eq!(planned.experiment, *run);
        for argument in OverrideArgs::augment_args(clap::Command::new("run")).get_arguments() {
            let flag = format!("--{}", argument.get_long().unwrap());
            assert!(planned.flags.iter().any(|(listed, _)| *listed == flag), "{flag}");
        }

        let mut args =
            Run::from_arg_matches(&Run::augment_args(clap::Command::new("run")).get_matches_from(["run"])).unwrap();
        assert!(planned.flags.iter().all(|(flag, _)| planned.supply(flag, &mut args)));
        assert_eq!(Overrides::from(args.overrides), planned.overrides);
        assert_eq!((args.seed, args.backend), (Some(Seed::Given(1)), Some(run.backend)));
        assert!(!planned.flags.iter().any(|(flag, _)| planned.supply(flag, &mut args)));
    }
}
