//! Tests of configuration and saved data that need several crates.

mod config_faults;
mod config_file;
mod config_network;
mod corrupt_data;
mod cross_check;
mod settings_page;
