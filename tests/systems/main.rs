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
mod compose;
mod conformance;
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
mod http;
mod http_containers;
mod isolation;
mod kills;
mod machine;
mod marks;
mod mongodb;
mod own_node_page;
mod platforms;
mod polling;
mod postgres;
mod postgres_compose;
mod python_node;
mod read_levels;
mod redis;
mod redis_settings;
mod refusals;
mod resubmissions;
mod secrets;
mod shapes;
mod start;
mod startup;
mod terminal;
mod up_examples;
