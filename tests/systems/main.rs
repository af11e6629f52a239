//! End-to-end tests of databases, HTTP nodes and adapters as systems under test. Most are in the second tier of
//! docs/testing.md, which runs only with `--ignored`.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod adapter;
mod adapter_nodes;
mod adapter_page;
mod adapter_restarts;
mod assignment_node;
mod backend_choice;
mod cassandra;
#[cfg(target_os = "linux")]
mod class_robustness;
mod closed_terminal;
mod compose;
mod conformance;
mod control_characters;
mod discovery;
mod drawn_project;
mod drawn_referee;
mod dumps;
mod etcd;
mod evidence;
mod failover;
mod failover_compose;
mod faults;
mod feedback;
mod grade_files;
mod graded_run;
mod http;
mod http_containers;
mod isolation;
mod kills;
mod leader_data;
mod logs;
mod machine;
mod marks;
mod mongodb;
mod own_node_page;
mod platforms;
mod polling;
mod postgres;
mod postgres_compose;
mod postgres_warm_up;
mod python_node;
mod read_levels;
mod redis;
mod redis_settings;
mod refusals;
mod rejections;
mod resubmissions;
mod secrets;
mod shapes;
mod start;
mod startup;
mod terminal;
mod terminal_width;
mod up_examples;
