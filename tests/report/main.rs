//! End-to-end tests of report rendering.

mod altered;
mod assumptions;
mod browser;
mod causes;
mod databases;
mod edge;
mod experiments;
mod fault_schedules;
mod golden;
mod lab_report;
mod legends;
mod logs;
mod losses;
mod markdown;
mod networks;
mod own_nodes;
mod referee;
mod sample;
mod schema;
mod short_delays;
mod slow_nodes;
mod statements;
mod summary;
mod unresponsive;
mod untraced;
mod verdicts;
