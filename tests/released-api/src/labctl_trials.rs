// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_trials::{Loss, Model, Scratch, SimulatedWrite, Trial}; };

pub fn Loss() {
    match crate::any::<labctl_trials::Loss>() { labctl_trials::Loss { mean: _0, max: _1 } => { let _: &f64 = _0; let _: &f64 = _1; } }
}

pub fn Model() {
    match crate::any::<labctl_trials::Model>() { labctl_trials::Model { write_keys: _0, .. } => { let _: &Vec<usize> = _0; } }
    let _: fn(&'static labctl_trials::Model, &'static labctl_trials::Scratch, labctl_core::model::Micros) -> [labctl_trials::Loss; 3] = labctl_trials::Model::losses;
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum) -> labctl_trials::Model = labctl_trials::Model::new;
    let _: fn(&'static labctl_trials::Model) -> usize = labctl_trials::Model::keys;
    let _: fn(&'static labctl_trials::Model) -> usize = labctl_trials::Model::pairs;
    let _: fn(&'static labctl_trials::Model) -> labctl_trials::Scratch = labctl_trials::Model::scratch;
    let _: fn(labctl_trials::Model, usize) -> labctl_trials::Model = labctl_trials::Model::with_writes;
    let _: fn(&'static labctl_trials::Model, &'static mut labctl_trials::Scratch, &'static mut _) -> labctl_trials::Trial = labctl_trials::Model::run;
    let _: fn(&'static labctl_trials::Model, &'static mut labctl_trials::Scratch, &'static mut _) -> labctl_trials::Trial = labctl_trials::Model::load;
}

pub fn Scratch() {
    let _: fn(&'static labctl_trials::Scratch) -> _ = labctl_trials::Scratch::writes;
}

pub fn SimulatedWrite() {
    match crate::any::<labctl_trials::SimulatedWrite<'static>>() { labctl_trials::SimulatedWrite { started_us: _0, acknowledged_us: _1, arrivals_us: _2 } => { let _: &labctl_core::model::Micros = _0; let _: &Option<labctl_core::model::Micros> = _1; let _: &&'static [labctl_core::model::Micros] = _2; } }
    let _: fn(&'static labctl_trials::SimulatedWrite<'static>) -> _ = labctl_trials::SimulatedWrite::arrivals;
}

pub fn Trial() {
    match crate::any::<labctl_trials::Trial>() { labctl_trials::Trial { diverged: _0, behind_at_last_ack: _1, load_us: _2, .. } => { let _: &u64 = _0; let _: &u64 = _1; let _: &labctl_core::model::Micros = _2; } }
    let _: fn(&'static labctl_trials::Trial) -> Option<f64> = labctl_trials::Trial::mean_latency_ms;
}
