//! Compares the model's count of lost writes with the replay that analyses measured runs.

use labctl_core::config::{Experiment, Timeout};
use labctl_core::model::{Micros, ReplicationOrder, named_stream, uniform_ms};
use labctl_trials::{Loss, Model, Scratch};

use crate::copies::{Event, Replay};

fn replayed(model: &Model, scratch: &Scratch, experiment: &Experiment, load_us: Micros) -> [Loss; 3] {
    let mut writes_by_key = vec![Vec::new(); model.keys()];
    let mut events = Vec::new();
    for ((index, write), key) in scratch.writes().enumerate().zip(model.write_keys.iter().copied()) {
        let place = writes_by_key[key].len();
        writes_by_key[key].push((index, write.acknowledged_us.is_some()));
        for (follower, at_us) in write.arrivals() {
            // These events let the replay decide whether the follower applies the write.
            events.push((at_us, Event::MayArrive { follower, key, place, latest_us: at_us }));
            events.push((at_us, Event::MustHaveArrived { follower, key, place, earliest_us: at_us }));
        }
        events.extend(write.acknowledged_us.map(|at_us| (at_us, Event::Acknowledge { key, place })));
    }
    events.sort_by_key(|(at_us, event)| (*at_us, matches!(event, Event::Acknowledge { .. })));
    let is_by_version = experiment.network.order == ReplicationOrder::Version;
    let mut replay =
        Replay::new(experiment.followers.get() as usize, writes_by_key.into_iter(), is_by_version, load_us);
    for (at_us, event) in events {
        replay.apply(at_us, event);
    }
    let tally = replay.finish();
    let counts = [tally.most_advanced, tally.random, tally.on_no_follower()];
    counts.map(|count| Loss { mean: count.mean().upper, max: count.most.upper })
}

#[test]
fn the_model_counts_the_same_losses_as_a_replay() {
    let mut experiment = Experiment::default();
    experiment.network.replication_timeout_s = Timeout::try_from(1.0).unwrap();
    let mut rng = named_stream(experiment.seed, "test: losses");
    for order in [ReplicationOrder::Arrival, ReplicationOrder::Version] {
        for (min_ms, max_ms) in [(0, 1000), (0, 0), (5, 5), (0, 2000)] {
            (experiment.network.order, experiment.network.delay) = (order, uniform_ms(min_ms, max_ms).unwrap());
            for quorum in [0, 1, 2, 5] {
                let model = Model::new(&experiment, quorum.try_into().unwrap());
                let mut scratch = model.scratch();
                let load_us = model.load(&mut scratch, &mut rng).load_us;
                let expected = replayed(&model, &scratch, &experiment, load_us);
                assert_eq!(model.losses(&scratch, load_us), expected, "{order:?}, {max_ms} ms, W = {quorum}");
            }
        }
    }
}
