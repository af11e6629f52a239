//! End-to-end tests of the command line, on local processes and in virtual time.

mod advised_experiment;
mod advised_histogram;
mod advised_latency;
mod advising;
mod agreement;
mod aside;
mod before;
mod catalog;
mod checking;
mod comparing;
mod configuration;
mod credentials;
mod docker;
mod documentation;
mod environment;
mod exploring;
#[cfg(target_os = "linux")]
mod fallback;
mod faults;
mod hand_in;
mod histories;
#[cfg(target_os = "linux")]
mod image;
mod installed;
mod integration;
#[cfg(target_os = "linux")]
mod interruption;
mod measuring;
mod output;
mod output_files;
mod overrides;
mod oversized;
#[cfg(target_os = "linux")]
mod processes;
mod projects;
mod proxies;
mod released;
mod reporting;
mod resource_limits;
mod rounds;
mod running;
mod second_day;
mod sequences;
mod simulation;
mod spreadsheets;
mod staleness;
mod stored;
mod suggestions;
mod untraced;
mod usage;
mod user_environment;

use labctl_test_support::{broken, fake_docker, lab, program};
