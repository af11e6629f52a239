//! Seeded input with arbitrary Unicode, for testing that a parser never panics.

use std::panic::{AssertUnwindSafe, catch_unwind};

use labctl_network::delay::named_stream;
use rand::{Rng, RngExt};

/// Characters that look like syntax, count as white space or digits, or change their length with their case.
const AWKWARD: [char; 18] = [
    'é', 'я', '“', '’', '–', '\u{a0}', '\u{85}', '\u{2028}', '\u{3000}', '٣', '½', 'İ', 'ẞ', '\u{212a}', '\u{301}',
    '\u{feff}', '\u{fffd}', '😀',
];

/// The number of variants per sample, unless `UNICODE_CASES` selects a longer run.
const CASES: usize = 300;

/// Calls `parse` with each sample, and with variants in which arbitrary characters are inserted or replace others, or that
/// end early. A panic names the input. The samples should be valid, so that the variants reach every part of the parser.
pub fn for_each_variant<T>(samples: &[&str], mut parse: impl FnMut(&str) -> T) {
    let cases = std::env::var("UNICODE_CASES").map_or(CASES, |cases| cases.parse().unwrap());
    let mut rng = named_stream(1, "tests: unicode");
    for sample in samples {
        let characters: Vec<char> = sample.chars().collect();
        let variants = (0..cases).map(|case| variant(&characters, case, cases, &mut rng));
        for text in variants.chain([(*sample).to_owned()]) {
            assert!(catch_unwind(AssertUnwindSafe(|| drop(parse(&text)))).is_ok(), "the input was {text:?}");
        }
    }
}

/// The first change moves through the sample from case to case, so that every position of a short sample gets one.
fn variant(sample: &[char], case: usize, cases: usize, rng: &mut impl Rng) -> String {
    let mut text = sample.to_vec();
    let mut at = case * (sample.len() + 1) / cases;
    loop {
        let character = match rng.random_range(0..8) {
            0 => char::from(rng.random_range(0..0x80_u8)),
            1 | 2 => rng.random(),
            _ => AWKWARD[rng.random_range(0..AWKWARD.len())],
        };
        let end = match rng.random_range(0..8) {
            0 => text.len(),
            1..4 => text.len().min(at + 1),
            _ => at,
        };
        text.splice(at..end, [character]);
        if rng.random_bool(0.7) {
            return text.into_iter().collect();
        }
        at = rng.random_range(0..=text.len());
    }
}
