//! Compares the proxy with a reference model in virtual time, checking the arrival time of every byte.

use std::sync::Arc;

use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, duplex, split};
use tokio::time::timeout;

use super::*;
use crate::clock::Clock;
use crate::proxy::connection::forward;

impl Socket for DuplexStream {
    fn reset(self) {}
}

/// Larger than the data of any script, so that writes never block.
const BUFFER_BYTES: usize = 1 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Dialer,
    Target,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    Send(Side, usize),
    Close(Side),
    Order(Order),
}

impl Event {
    /// Returns the event's time. Data is sent and delivered at even microseconds, and other events occur at odd
    /// microseconds, which avoids ties.
    fn time_us(self, step: u64) -> u64 {
        2 * step + u64::from(!matches!(self, Self::Send(..)))
    }
}

/// The proxy's settings and a list of events, with times in microseconds.
#[derive(Debug, Clone)]
struct Script {
    variables: Vec<(&'static str, &'static str)>,
    events: Vec<(u64, Event)>,
}

impl Script {
    fn config(&self) -> ProxyConfig {
        config(&self.variables).unwrap()
    }

    /// Generates a distinct payload for each event number.
    fn bytes(number: usize, length: usize) -> Vec<u8> {
        (0..length).map(|i| (number * 31 + i * 7) as u8).collect()
    }
}

/// The bytes that one side received, with their arrival times, and the time of EOF.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Received {
    bytes: Vec<(u64, u8)>,
    end: Option<u64>,
}

impl Received {
    fn add(&mut self, at_us: u64, bytes: &[u8]) {
        self.bytes.extend(bytes.iter().map(|byte| (at_us, *byte)));
    }
}

/// Returns the data that the model predicts for the dialer and the target.
fn model(script: &Script) -> [Received; 2] {
    let config = script.config();
    let ends_all = |event: &Event| match event {
        Event::Order(Order::Drop) => true,
        Event::Close(Side::Dialer) => config.writes_from == WriteSource::Dialer,
        _ => false,
    };
    let end_us = script.events.iter().find(|(_, event)| ends_all(event)).map_or(u64::MAX, |(at_us, _)| *at_us);
    [Side::Target, Side::Dialer].map(|from| {
        let mut received = deliver(script, &config, from, end_us);
        received.bytes.retain(|(at_us, _)| *at_us < end_us);
        received.end = Some(received.end.unwrap_or(u64::MAX).min(end_us)).filter(|at_us| *at_us < u64::MAX);
        received
    })
}

/// Predicts the delivery of one side's data on a connection that lasts until `end_us`.
fn deliver(script: &Script, config: &ProxyConfig, from: Side, end_us: u64) -> Received {
    let carries_writes = (from == Side::Dialer) == (config.writes_from == WriteSource::Dialer);
    let [write, ack] = config.directions(config.seed.unwrap());
    let mut delay = if carries_writes { write } else { ack };
    let (mut epoch_us, mut added_us, mut previous_us, mut closed) = (None, 0, 0, false);
    let mut received = Received::default();
    for (number, (at_us, event)) in script.events.iter().enumerate().take_while(|(_, (at_us, _))| *at_us < end_us) {
        let mut arrival_us = || {
            let drawn_us = delay.as_mut().map_or(0, |delay| {
                let entry_us = epoch_us.map_or(-1, |epoch_us| at_us.cast_signed() - epoch_us);
                delay.draw_us(entry_us).cast_unsigned()
            });
            let due_us = at_us + drawn_us + if carries_writes { added_us } else { 0 };
            previous_us = open_from(script, carries_writes, due_us.max(previous_us));
            previous_us
        };
        match event {
            Event::Send(side, length) if *side == from && !closed => {
                received.add(arrival_us(), &Script::bytes(number, *length));
            }
            Event::Close(side) if *side == from && !closed => {
                closed = true;
                received.end = Some(arrival_us());
            }
            Event::Order(Order::Epoch) => epoch_us = Some(at_us.cast_signed()),
            Event::Order(Order::Slow { added_ms }) => added_us = u64::from(*added_ms) * 1_000,
            Event::Order(Order::Pass | Order::Cut | Order::Mute) => added_us = 0,
            _ => {}
        }
    }
    received
}

/// Returns the earliest time at or after `due_us` at which the direction is open.
fn open_from(script: &Script, carries_writes: bool, due_us: u64) -> u64 {
    let modes = script.events.iter().filter_map(|(at_us, event)| match event {
        Event::Order(Order::Cut) => Some((*at_us, false)),
        Event::Order(Order::Mute) => Some((*at_us, carries_writes)),
        Event::Order(Order::Pass | Order::Slow { .. }) => Some((*at_us, true)),
        _ => None,
    });
    let before = modes.clone().take_while(|(at_us, _)| *at_us <= due_us).last();
    if before.is_none_or(|(_, is_open)| is_open) {
        return due_us;
    }
    modes.filter(|(at_us, is_open)| *at_us > due_us && *is_open).map(|(at_us, _)| at_us).next().unwrap_or(u64::MAX)
}

/// Runs a script through the proxy and returns the data received by the dialer and the target.
async fn run_script(script: &Script, clock: Clock) -> [Received; 2] {
    let (commands, state) = watch::channel(LinkState::default());
    let config = script.config();
    let link = Link { seed: config.seed.unwrap(), config: Arc::new(config), clock, state };
    let (dialer, dialer_end) = duplex(BUFFER_BYTES);
    let (target, target_end) = duplex(BUFFER_BYTES);
    tokio::spawn(forward(dialer_end, async { Ok(target_end) }, link));
    let (dialer_in, mut dialer_out) = split(dialer);
    let (target_in, mut target_out) = split(target);
    let readers = [dialer_in, target_in].map(|from| tokio::spawn(receive(from, clock)));
    for (number, (at_us, event)) in script.events.iter().enumerate() {
        clock.sleep_until_us(*at_us).await;
        match event {
            Event::Order(command) => commands.send_modify(|state| state.apply(*command, clock.now_us())),
            Event::Send(side, length) => {
                let to = if *side == Side::Dialer { &mut dialer_out } else { &mut target_out };
                // The peer may have closed the connection.
                let _ = to.write_all(&Script::bytes(number, *length)).await;
            }
            Event::Close(Side::Dialer) => dialer_out.shutdown().await.unwrap(),
            Event::Close(Side::Target) => target_out.shutdown().await.unwrap(),
        }
    }
    // Longer than the longest delay.
    clock.sleep(Duration::from_millis(3_600)).await;
    let [dialer, target] = readers;
    drop(commands);
    [dialer.await.unwrap(), target.await.unwrap()]
}

/// Records incoming data until EOF or a long idle period.
async fn receive(mut from: ReadHalf<DuplexStream>, clock: Clock) -> Received {
    let (mut received, mut buffer) = (Received::default(), vec![0; BUFFER_BYTES]);
    while let Ok(Ok(bytes)) = clock.timeout(Duration::from_secs(3), from.read(&mut buffer)).await {
        if bytes == 0 {
            received.end = Some(clock.now_us());
            break;
        }
        received.add(clock.now_us(), &buffer[..bytes]);
    }
    received
}

fn play(script: &Script) -> [Received; 2] {
    Clock::simulate(|clock| run_script(script, clock)).unwrap()
}

/// Generates messages and commands at intervals shorter than the delays, so that they overlap.
fn scripts() -> impl Strategy<Value = Script> {
    let side = || prop_oneof![Just(Side::Dialer), Just(Side::Target)];
    let command = prop_oneof![
        Just(Order::Pass),
        (0_u32..3).prop_map(|added_ms| Order::Slow { added_ms }),
        Just(Order::Cut),
        Just(Order::Mute),
        Just(Order::Epoch),
    ];
    let event = prop_oneof![
        12 => (side(), 1_usize..300).prop_map(|(side, length)| Event::Send(side, length)),
        4 => command.prop_map(Event::Order),
        1 => side().prop_map(Event::Close),
    ];
    let last = prop_oneof![
        6 => Just(vec![Event::Order(Order::Pass)]),
        1 => Just(vec![Event::Order(Order::Drop)]),
        1 => Just(vec![]),
    ];
    let drawn = "mixture(2*constant(0.1),2*constant(0.5),1*constant(3))";
    let delay = move || prop_oneof![1 => Just(""), 1 => Just("constant(0.3)"), 3 => Just(drawn)];
    let source = prop_oneof![Just("dialer"), Just("target")];
    let events = (prop::collection::vec((1_u64..450, event), 1..40), last);
    (source, delay(), delay(), prop_oneof![Just("1"), Just("0.2"), Just("")], events).prop_map(
        |(source, write, ack, coherence, (events, last))| {
            let mut step = 0;
            let last = last.into_iter().map(|event| (200, event));
            let events = events.into_iter().chain(last).map(|(gap, event)| {
                step += gap;
                (event.time_us(step), event)
            });
            Script {
                variables: vec![
                    ("PROXY_TO", "f1:80"),
                    ("NODE_NAME", "link-f1"),
                    ("WRITES_FROM", source),
                    ("DELAY", write),
                    ("ACK_DELAY", ack),
                    ("DELAY_SEED", "5"),
                    ("REPLICATION_COHERENCE_MS", coherence),
                ],
                events: events.collect(),
            }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn arrival_times_match_the_model(script in scripts()) {
        prop_assert_eq!(play(&script), model(&script));
    }
}

/// Builds a script whose only delays are those in `variables`.
fn script(variables: &[(&'static str, &'static str)], events: Vec<(u64, Event)>) -> Script {
    let variables = [("PROXY_TO", "f1:80"), ("DELAY_SEED", "5")].into_iter().chain(variables.iter().copied());
    Script { variables: variables.collect(), events }
}

#[test]
fn each_direction_has_its_own_delay() {
    let events = vec![(10, Event::Send(Side::Dialer, 1)), (20, Event::Send(Side::Target, 1))];
    let delays = [("DELAY", "constant(7)"), ("ACK_DELAY", "constant(2)")];
    let times = |variables: &[(&'static str, &'static str)]| {
        play(&script(variables, events.clone())).map(|side| side.bytes.first().map(|(at_us, _)| *at_us))
    };
    assert_eq!(times(&delays), [Some(2_020), Some(7_010)]);
    assert_eq!(times(&[delays[0], delays[1], ("WRITES_FROM", "target")]), [Some(7_020), Some(2_010)]);
}

#[test]
fn eof_follows_earlier_data_and_leaves_the_other_direction_open() {
    let events = vec![
        (10, Event::Send(Side::Dialer, 3)),
        (20, Event::Close(Side::Dialer)),
        (500, Event::Send(Side::Target, 5)),
        (900, Event::Close(Side::Target)),
    ];
    let [dialer, target] =
        play(&script(&[("WRITES_FROM", "target"), ("DELAY", "constant(1)"), ("ACK_DELAY", "constant(2)")], events));
    assert_eq!((target.bytes.len(), target.end), (3, Some(2_020)));
    assert_eq!((dialer.bytes.len(), dialer.end), (5, Some(1_900)));
}

#[test]
fn queued_writes_are_discarded_when_the_leader_closes() {
    let events = vec![
        (10, Event::Send(Side::Dialer, 3)),
        (2_000, Event::Send(Side::Dialer, 4)),
        (2_500, Event::Close(Side::Dialer)),
    ];
    let [_, target] = play(&script(&[("DELAY", "constant(1)")], events));
    assert_eq!((target.bytes.len(), target.end), (3, Some(2_500)));
}

#[test]
fn slots_count_from_the_epoch() {
    let delay = ("DELAY", "uniform(0,3)");
    let first = |epoch_us: Option<u64>, sent_us: u64| {
        let epoch = epoch_us.map(|at_us| (at_us, Event::Order(Order::Epoch)));
        let events = epoch.into_iter().chain([(sent_us, Event::Send(Side::Dialer, 1))]).collect();
        let [_, target] = play(&script(&[delay, ("REPLICATION_COHERENCE_MS", "1")], events));
        target.bytes[0].0 - sent_us
    };
    let before = first(None, 4_500);
    assert_eq!(first(None, 9_700), before, "slot 0 lasts until the epoch");
    assert_eq!(first(Some(4_000), 4_500), before);
    assert_ne!(first(Some(3_000), 4_500), before);
    assert_eq!(first(Some(3_000), 4_500), first(Some(20_000), 21_500));
}

#[test]
fn connections_share_delays_without_blocking_each_other() {
    Clock::simulate(async |clock| {
        // The second connection sends while the first is blocked by a long delay.
        let variables =
            [("PROXY_TO", "f1:80"), ("DELAY_SEED", "5"), ("DELAY", "uniform(0,3)"), ("REPLICATION_COHERENCE_MS", "1")];
        let config = Arc::new(config(&variables).unwrap());
        let (commands, state) = watch::channel(LinkState::default());
        commands.send_modify(|state| state.apply(Order::Epoch, 0));
        let open = || {
            let link = Link { config: Arc::clone(&config), seed: 5, clock, state: state.clone() };
            let ((dialer, dialer_end), (target, target_end)) = (duplex(64), duplex(64));
            tokio::spawn(forward(dialer_end, async { Ok(target_end) }, link));
            (dialer, target)
        };
        let mut delay = config.directions(5)[0].take().unwrap();
        let mut slot_delay_us = |slot: i64| delay.draw_us(slot * 1_000);
        let slow = (0..).find(|slot| slot_delay_us(*slot) > slot_delay_us(*slot + 1) + 1_500).unwrap();
        let ((mut blocked, mut blocked_out), (mut other, mut other_out)) = (open(), open());
        clock.sleep(Duration::from_millis(slow.unsigned_abs())).await;
        blocked.write_all(b"a").await.unwrap();
        clock.sleep(Duration::from_millis(1)).await;
        other.write_all(b"b").await.unwrap();
        blocked.write_all(b"c").await.unwrap();
        let arrivals = async |stream: &mut DuplexStream, bytes: usize| {
            let mut times = Vec::new();
            for _ in 0..bytes {
                stream.read_u8().await.unwrap();
                times.push(clock.now_us().cast_signed());
            }
            times
        };
        let (first, second) = tokio::join!(arrivals(&mut blocked_out, 2), arrivals(&mut other_out, 1));
        assert_eq!(second, [(slow + 1) * 1_000 + slot_delay_us(slow + 1)], "connections must not block each other");
        assert_eq!(first, [slow * 1_000 + slot_delay_us(slow); 2], "a slow message must block later messages");
    })
    .unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_stalled_reader_uses_bounded_memory_and_loses_no_data() {
    let config = config(&[("PROXY_TO", "f1:80"), ("WRITES_FROM", "target")]).unwrap();
    let (_orders, state) = watch::channel(LinkState::default());
    let link = Link { config: Arc::new(config), seed: 5, clock: Clock::at_zero(), state };
    let (mut dialer, dialer_end) = duplex(1_024);
    let (mut target, target_end) = duplex(1_024);
    tokio::spawn(forward(dialer_end, async { Ok(target_end) }, link));
    // Send one-byte messages, which have the highest relative overhead, while the target is not reading.
    let mut accepted = 0_usize;
    while timeout(Duration::from_secs(60), dialer.write_all(&[(accepted % 251) as u8])).await.is_ok() {
        accepted += 1;
        tokio::task::yield_now().await;
    }
    assert!((10_000..60_000).contains(&accepted), "{accepted} one-byte messages are queued");
    // The opposite direction is not blocked.
    target.write_all(b"back").await.unwrap();
    let mut back = [0; 4];
    dialer.read_exact(&mut back).await.unwrap();
    assert_eq!(&back, b"back");
    let mut read = vec![0; accepted];
    target.read_exact(&mut read).await.unwrap();
    assert!(read.iter().enumerate().all(|(i, byte)| usize::from(*byte) == i % 251));
}
