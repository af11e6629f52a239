//! Reduces a violation to a few operations that have no valid order on their own.
//!
//! Any read looks wrong if the write of its value is left out. A list is therefore a proof only if, with each read, it
//! contains every write that can explain that read. A valid order of the whole history would then also be a valid order
//! of the list. A compare-and-set that matters only as a write is treated as one, and needs no explanation itself.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::action::{Action, Completion};
use super::limits::{Budget, Limit};
use super::register::{Register, Verdict, WORK_PER_ACTION};
use crate::history::Entry;

/// The number of operations in the first list that is tried.
const FIRST_WINDOW: usize = 8;

#[derive(Debug)]
pub(crate) struct Proof<'a> {
    /// In order of start time.
    pub(crate) entries: Vec<&'a Entry>,
    /// The reads and compare-and-sets among them whose results the proof relies on.
    pub(crate) observers: Vec<&'a Entry>,
    /// The successful observer that ends last.
    pub(crate) violating: &'a Entry,
}

/// An operation that is in the list for its own sake, and not only as the source of another.
#[derive(Debug, Clone, Copy)]
struct Premise {
    index: usize,
    /// Whether the value that the operation expects counts.
    is_checked: bool,
}

impl<'a> Register<'_, 'a> {
    /// Proves that the history is violated at the end of `last`. Returns `None` if the budget does not suffice.
    pub(crate) fn prove(&self, last: &Entry, budget: &mut Budget<'_>) -> Option<Proof<'a>> {
        let position = self.entries.iter().position(|entry| entry.is(last))?;
        let mut prover = Prover::new(self, self.known_at(Completion { end: last.end, position }), budget);
        let mut premises = prover.violated_window()?;
        // The list remains a proof at every step, so running out of time only leaves it longer.
        let _ = prover.shorten(&mut premises);

        let mut actions = prover.list(&premises);
        actions.retain(|action| action.completion.position != Action::INITIAL);
        let violating = actions.iter().filter(|action| action.is_observer()).max_by_key(|action| action.completion)?;
        let observers = actions.iter().filter(|action| action.effect.expected.is_some());
        Some(Proof {
            entries: actions.iter().map(|action| self.entries[action.completion.position]).collect(),
            observers: observers.map(|action| self.entries[action.completion.position]).collect(),
            violating: self.entries[violating.completion.position],
        })
    }
}

struct Prover<'r, 'k> {
    register: &'r Register<'r, 'r>,
    budget: &'r mut Budget<'k>,
    actions: Vec<Action>,
    /// The indices of the certain actions, in order of end time.
    by_end: Vec<usize>,
    /// The indices of the actions that store each value.
    writers: HashMap<u32, Vec<usize>>,
    /// The results of [`Self::find_sources`].
    sources: HashMap<usize, Vec<usize>>,
}

impl<'r, 'k> Prover<'r, 'k> {
    fn new(register: &'r Register<'r, 'r>, actions: Vec<Action>, budget: &'r mut Budget<'k>) -> Self {
        let mut by_end: Vec<usize> = (0..actions.len()).filter(|index| actions[*index].is_certain).collect();
        by_end.sort_by_key(|index| actions[*index].completion);
        let mut writers: HashMap<u32, Vec<usize>> = HashMap::new();
        for (index, action) in actions.iter().enumerate() {
            if let Some(value) = action.effect.stored {
                writers.entry(value).or_default().push(index);
            }
        }
        Self { register, budget, actions, by_end, writers, sources: HashMap::new() }
    }

    /// The most recent operations that suffice for a proof, oldest first.
    fn violated_window(&mut self) -> Option<Vec<Premise>> {
        let mut all: Vec<Premise> = (1..self.actions.len()).map(|index| Premise { index, is_checked: true }).collect();
        all.sort_by_key(|premise| {
            let action = &self.actions[premise.index];
            if action.is_certain { action.end() } else { action.start }
        });
        let mut length = FIRST_WINDOW;
        loop {
            let window = &all[all.len().saturating_sub(length)..];
            if self.is_proof(window).ok()? {
                return Some(window.to_vec());
            }
            if length >= all.len() {
                return None;
            }
            length *= 2;
        }
    }

    /// Removes ever smaller runs of premises, and finally the conditions of compare-and-sets, as long as a proof remains.
    fn shorten(&mut self, premises: &mut Vec<Premise>) -> Result<(), Limit> {
        let mut length = premises.len();
        while length > 1 {
            length = length.div_ceil(2);
            let mut start = 0;
            while start < premises.len() {
                let shorter = [&premises[..start], &premises[premises.len().min(start + length)..]].concat();
                if self.is_proof(&shorter)? {
                    *premises = shorter;
                } else {
                    start += length;
                }
            }
        }
        for position in 0..premises.len() {
            let effect = self.actions[premises[position].index].effect;
            let mut weaker = premises.clone();
            weaker[position].is_checked = false;
            if effect.stored.is_some() && effect.expected.is_some() && self.is_proof(&weaker)? {
                *premises = weaker;
            }
        }
        Ok(())
    }

    fn is_proof(&mut self, premises: &[Premise]) -> Result<bool, Limit> {
        self.find_missing_sources(premises)?;
        let verdict = self.register.decide(self.list(premises), self.budget)?;
        Ok(!matches!(verdict, Verdict::Valid))
    }

    /// The initial write, the premises and their sources, in order of start time.
    fn list(&self, premises: &[Premise]) -> Vec<Action> {
        let mut is_checked = BTreeMap::from([(0, false)]);
        for premise in premises {
            is_checked.insert(premise.index, premise.is_checked);
            if premise.is_checked {
                for source in &self.sources[&premise.index] {
                    is_checked.entry(*source).or_insert(false);
                }
            }
        }
        let mut list = Vec::with_capacity(is_checked.len());
        for (index, is_checked) in is_checked {
            let mut action = self.actions[index];
            if !is_checked {
                action.effect.expected = None;
            }
            list.push(action);
        }
        list
    }

    fn find_missing_sources(&mut self, premises: &[Premise]) -> Result<(), Limit> {
        for premise in premises {
            if !self.sources.contains_key(&premise.index) {
                let sources = self.find_sources(self.actions[premise.index])?;
                self.sources.insert(premise.index, sources);
            }
            self.budget.spend(WORK_PER_ACTION * self.sources[&premise.index].len())?;
        }
        Ok(())
    }

    /// The writes that can explain what `observer` found. If all were overwritten too early, it returns the last of
    /// them, so that the proof must show how it was overwritten.
    fn find_sources(&mut self, observer: Action) -> Result<Vec<usize>, Limit> {
        let Some(writers) = observer.effect.expected.and_then(|value| self.writers.get(&value)) else {
            return Ok(Vec::new());
        };
        self.budget.spend(writers.len())?;
        let cutoff = self.overwritten_before(&observer);
        let started = writers.iter().copied().filter(|index| self.actions[*index].start <= observer.end());
        let mut sources: Vec<usize> = started.clone().filter(|index| self.actions[*index].end() >= cutoff).collect();
        if sources.is_empty() {
            sources.extend(started.max_by_key(|index| self.actions[*index].end()));
        }
        Ok(sources)
    }

    /// A write that ended before this time cannot explain `observer`, because another write, or a read of another value,
    /// came between them.
    fn overwritten_before(&self, observer: &Action) -> i64 {
        let count = self.by_end.partition_point(|index| self.actions[*index].end() < observer.start);
        let mut cutoff = i64::MIN;
        for earlier in self.by_end[..count].iter().rev().map(|index| &self.actions[*index]) {
            if earlier.end() <= cutoff {
                break;
            }
            if earlier.effect.stored.is_some() || earlier.effect.expected != observer.effect.expected {
                cutoff = cutoff.max(earlier.start);
            }
        }
        cutoff
    }
}
