use super::*;
use crate::fixture::{RunBuilder, right_leader, without_trace};
use crate::latency::open_loop::tests::open;
use labctl_core::model::NodeId;

/// Five followers; write 0 draws 50, 10, 40, 20, 30 ms and takes 32.5 ms.
fn run(quorum: u32) -> RunData {
    RunBuilder::new(quorum).write_with_delays(0, 32_500, &[50_000, 10_000, 40_000, 20_000, 30_000]).build()
}

#[test]
fn is_latency_minus_the_wth_smallest_delay() {
    for (quorum, expected_ms) in [(0, 32.5), (1, 22.5), (2, 12.5), (3, 2.5), (4, -7.5), (5, -17.5)] {
        let overhead = Overhead::of(&run(quorum));
        assert_eq!(overhead.p50.map(|q| q.value_ms), Some(expected_ms), "W = {quorum}");
        assert_eq!((overhead.n, overhead.without_trace), (1, 0));
    }
}

#[test]
fn a_write_with_a_gap_in_its_trace_is_counted_not_used() {
    let mut run =
        RunBuilder::new(1).write_with_delays(0, 9_000, &[8_000; 5]).write_with_delays(1, 9_000, &[1_000; 5]).build();
    run.replication.edit().retain(|row| row.write != WriteId::new(0) || row.follower != NodeId::Follower(1));
    let overhead = Overhead::of(&run);
    assert_eq!((overhead.n, overhead.without_trace), (1, 1));
    assert_eq!(overhead.p99.map(|q| q.value_ms), Some(8.0));
}

#[test]
fn uses_recorded_acknowledgement_delays() {
    let mut run = run(1);
    run.manifest.config.network.ack_delay = Some("uniform(0,50)".parse().unwrap());
    // The round trips are 51, 31, 41, 22 and 31 ms.
    for (row, ack_ms) in run.replication.edit().iter_mut().zip([1, 21, 1, 2, 1]) {
        row.ack_delay_us = Some(TimeSpan::new(ack_ms * 1_000));
    }
    let overheads = write_overheads(&run);
    assert_eq!((overheads[0].injected_us, overheads[0].overhead_us), (TimeSpan::new(22_000), Micros::new(10_500)));
    // Older files lack acknowledgement delays, which must not be regenerated.
    run.replication.edit()[0].ack_delay_us = None;
    let overhead = Overhead::of(&run);
    assert_eq!((overhead.n, overhead.without_trace, overhead.p50), (0, 1, None));
}

#[test]
fn reports_warm_up_separately() {
    let latency_us = |write| if write < 10 { 3_750 } else { 2_120 };
    let writes = (0..40).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, latency_us(i), &[1_000; 5]));
    let overhead = Overhead::of(&writes.build());
    assert_eq!(overhead.warm_up, Some(WarmUp { n: 10, p50_ms: 2.75, rest_p50_ms: 1.12 }));
    assert_eq!(overhead.share_of_latency, Some((10.0 * 2.75 + 30.0 * 1.12) / (10.0 * 3.75 + 30.0 * 2.12)));
    assert_eq!(Overhead::of(&run(1)).warm_up, None);
}

#[test]
fn overhead_at_w_zero_is_not_saturation_with_delayed_links() {
    let run = |max_ms| {
        (0..40).fold(RunBuilder::new(0).delay_ms(0, max_ms), |run, i| run.write_with_delays(i, 300, &[9_000; 5]))
    };
    let [delayed, undelayed] = [run(1_000).build(), run(0).build()];
    assert_eq!((is_saturated(&delayed, Some(1.0)), is_saturated(&undelayed, Some(1.0))), (false, true));
}

#[test]
fn without_acknowledged_writes_there_are_no_figures() {
    let mut run = run(3);
    run.writes[0].outcome = WriteOutcome::Failed;
    let overhead = Overhead::of(&run);
    assert_eq!((overhead.n, overhead.without_trace, overhead.p50), (0, 0, None));
}

fn load(run: &RunData) -> Load {
    Load::of(run, &Overhead::of(run)).unwrap()
}

#[test]
fn writes_in_flight_are_rate_times_latency() {
    let run = RunBuilder::new(1).load(right_leader).build();
    let load = load(&run);
    let mean_s = run.writes.iter().map(|row| row.latency_us.get() as f64).sum::<f64>() / 100.0 / 1e6;
    assert!((load.in_flight - load.rate_per_s * mean_s).abs() < 1e-9, "{load:?}");
    assert!(load.in_flight <= 10.0 && load.is_saturated == Some(false));
}

#[test]
fn a_write_of_an_open_loop_is_in_flight_from_when_it_was_sent() {
    // Ten writes of 50 ms each. The last ends 1,350 ms after the first was scheduled.
    let load = load(&open(&[(400, 50); 10], 1_000));
    assert!((load.in_flight - 500.0 / 1_350.0).abs() < 1e-9, "{load:?}");
}

#[test]
fn latency_that_is_mostly_overhead_is_saturation_where_writes_overlap() {
    let run = |concurrency: i64| {
        let writes = (0..40).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 21_000, &[9_000; 5]));
        writes.configure(|config| config.workload.concurrency = concurrency.try_into().unwrap()).build()
    };
    assert_eq!(load(&run(64)).is_saturated, Some(true));
    assert_eq!(load(&run(1)).is_saturated, Some(false));
    assert_eq!(load(&without_trace(run(64))).is_saturated, None);
}

#[test]
fn an_open_loop_is_saturated_if_its_latency_grows() {
    let run = |taken_ms: &dyn Fn(u64) -> u64| {
        let all: Vec<(u64, u64)> = (0..40).map(|write| (0, taken_ms(write))).collect();
        let mut run = open(&all, 1_000);
        run.replication.edit().iter_mut().for_each(|row| row.delay_us = TimeSpan::new(1_000));
        load(&run).is_saturated
    };
    assert_eq!(run(&|write| 100 + 10 * write), Some(true));
    assert_eq!(run(&|_| 250), Some(false));
}

#[test]
fn compares_cpu_usage_with_the_thresholds() {
    let mut run = RunBuilder::new(1).load(right_leader).build();
    assert_eq!(load(&run).driver, None);
    let load_us = run.manifest.load_us.get();
    let mut driver = |cpu_us: u64, machine_busy: Option<f64>| {
        run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(cpu_us), machine_busy });
        load(&run).driver.unwrap()
    };
    let light = driver(1_500, Some(0.5));
    assert_eq!((light.cpu_us_per_write, light.is_bound, light.is_machine_saturated), (15.0, false, Some(false)));
    let heavy = driver(load_us * 9 / 10, Some(0.96));
    assert_eq!((heavy.is_bound, heavy.is_machine_saturated), (true, Some(true)));
    assert_eq!(driver(0, None).is_machine_saturated, None);
}
