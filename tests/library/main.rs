//! Tests of configuration and saved data that need several crates, and the generated reference pages.

mod config_faults;
mod config_file;
mod config_network;
mod corrupt_data;
mod documented;
mod generated;
mod reference_page;
mod reports;
mod settings_page;
mod unicode;
