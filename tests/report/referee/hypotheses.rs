//! Checks the verdict and the evidence of each hypothesis.

use super::intervals::half_widths;
use super::raw::{Level, Results};
use super::text::{Row, assert_number, fields, integers, sentences};

/// Differences below this are floating-point error.
const ROUNDING_MS: f64 = 1e-6;

pub(super) fn check(results: &Results, rows: &[Row<'_>]) {
    assert_eq!(rows.len(), 6 + usize::from(results.case.link == "ordered"));
    if results.is_nothing_written() {
        return assert!(rows.iter().all(|row| ["inconclusive", "untested"].contains(&row.cell("Verdict"))), "{rows:?}");
    }
    // `answers` checks the row on W = N.
    for sentence in rows[..4].iter().chain(&rows[5..]).flat_map(|row| sentences(row.cell("Evidence"))) {
        let checks = [check_latency, check_consistency, super::answers::check_sentence];
        let is_known = checks.iter().any(|check| check(results, sentence));
        assert!(is_known || is_explanation(results, sentence), "no check recognizes: {sentence}");
    }
    let comparable = results.comparable();
    check_rises(results, &rows[0], whole_range(&comparable).as_slice());
    let synchronous: Vec<&Level> = comparable.into_iter().filter(|level| level.quorum > 0).collect();
    check_rises(results, &rows[1], &extreme_steps(results, &synchronous));
    check_tails(&rows[2], &synchronous);
    check_convergence(results, rows);
}

fn whole_range<'a>(levels: &[&'a Level]) -> Option<(&'a Level, &'a Level)> {
    match levels {
        [low, .., high] => Some((low, high)),
        _ => None,
    }
}

/// The pairs of quorums that must not fall if W = 1 is the fastest and W = N the slowest.
fn extreme_steps<'a>(results: &Results, levels: &[&'a Level]) -> Vec<(&'a Level, &'a Level)> {
    match levels {
        [low, between @ .., high] if (low.quorum, high.quorum) == (1, results.case.followers as usize) => {
            between.iter().flat_map(|level| [(*low, *level), (*level, *high)]).chain([(*low, *high)]).collect()
        }
        _ => Vec::new(),
    }
}

fn check_rises(results: &Results, row: &Row<'_>, steps: &[(&Level, &Level)]) {
    let rises = || steps.iter().map(|(low, high)| high.mean_ms() - low.mean_ms());
    // The last pair is the whole range, which must rise. The others may be tied.
    let rose = rises().next_back().is_some_and(|rise| rise > ROUNDING_MS) && rises().all(|rise| rise > -ROUNDING_MS);
    let is_evident = rose && steps.iter().all(|(low, high)| high.is_wholly_slower_than(low));
    let is_right = match row.cell("Verdict") {
        "confirmed" => rose,
        "refuted" => {
            !steps.is_empty()
                && (!rose || row.cell("Evidence").contains("whereas the injected delays and any timeouts predict"))
        }
        "observed but inconclusive" => rose && !(is_evident && results.is_separation_conclusive()),
        "inconclusive" => !rose,
        _ => false,
    };
    assert!(is_right, "{row:?}");
    assert_eq!(steps.is_empty(), !row.cell("Evidence").contains("rom W = "), "{row:?}");
}

pub(super) fn median_to_p95(level: &Level) -> f64 {
    level.quantile_ms(0.5) / level.quantile_ms(0.95)
}

fn check_tails(row: &Row<'_>, levels: &[&Level]) {
    let change = match levels {
        [low, .., high] => median_to_p95(high) - median_to_p95(low),
        _ => 0.0,
    };
    let is_right = match row.cell("Verdict") {
        "confirmed" => change > 0.0,
        "observed but inconclusive" => change > 0.05 - ROUNDING_MS,
        "refuted" => change < 0.0,
        "inconclusive" => change < 0.05 + ROUNDING_MS || change.is_nan(),
        _ => false,
    };
    assert!(is_right, "{row:?}");
}

fn has_fully_matched(level: &Level) -> bool {
    level.has_matched() && !level.has_absent_follower()
}

fn can_diverge(level: &Level) -> bool {
    level.has_diverged() || (level.has_matched() && level.overwritten() > 0)
}

fn check_convergence(results: &Results, rows: &[Row<'_>]) {
    let below: Vec<&Level> =
        results.levels.iter().filter(|level| level.quorum < results.case.followers as usize).collect();
    let has_counterexample = below.iter().any(|level| can_diverge(level));
    let is_right = match rows[3].cell("Verdict") {
        "confirmed" => {
            has_counterexample
                || ["simulated runs", "only timing"].iter().any(|text| rows[3].cell("Evidence").contains(text))
        }
        "refuted" => !has_counterexample && rows[3].cell("Evidence").contains("This is guaranteed"),
        "inconclusive" => !has_counterexample,
        _ => false,
    };
    assert!(is_right, "{:?}", rows[3]);
    // W = N is unnecessary exactly if a smaller W is enough, whatever happens at W = N.
    assert_eq!(rows[5].cell("Verdict") == "refuted", rows[3].cell("Verdict") == "refuted", "{:?}", rows[5]);
    let is_complete = (1..results.case.followers as usize).all(|w| below.iter().any(|level| level.quorum == w));
    let is_shown = is_complete && !below.is_empty() && below.iter().all(|level| can_diverge(level));
    assert!(
        if rows[5].cell("Verdict").starts_with("necessary") {
            is_complete && rows[3].cell("Verdict") == "confirmed"
        } else {
            !is_shown
        },
        "{:?}",
        rows[5]
    );
    if let Some(row) = rows.get(6) {
        let all_matched = results.levels.iter().all(has_fully_matched);
        let verdicts: &[&str] =
            if all_matched { &["confirmed", "observed but inconclusive"] } else { &["inconclusive"] };
        assert!(verdicts.contains(&row.cell("Verdict")), "{row:?}");
    }
}

/// Checks a text such as `153 ms (95% CI 128 to 178 ms)`, and returns the interval.
fn check_amount(results: &Results, [low, high]: [&str; 2], amount: &str, sentence: &str) -> Option<(f64, f64)> {
    let (low, high) = (results.at(low), results.at(high));
    assert!(low.exclusion().is_none() && high.exclusion().is_none(), "{sentence}");
    let difference = high.mean_ms() - low.mean_ms();
    assert_number(amount.split(' ').next().unwrap(), difference, sentence);
    let [_, lower, upper] = fields(amount, "{} ms (95% CI {} to {} ms)")?;
    let (lower, upper): (f64, f64) = (lower.parse().unwrap(), upper.parse().unwrap());
    let widths = half_widths(results, low, high);
    let width = widths.iter().find(|width| is_near(lower, difference - *width) && is_near(upper, difference + *width));
    let width = width.unwrap_or_else(|| panic!("the half-width should be one of {widths:?} in: {sentence}"));
    Some((difference - width, difference + width))
}

/// Allows for three significant digits, and for the rounding of each round's mean to a microsecond.
fn is_near(printed: f64, value: f64) -> bool {
    (printed - value).abs() <= 0.02 + 0.005 * value.abs()
}

fn check_latency(results: &Results, sentence: &str) -> bool {
    let comparable = results.comparable();
    if let Some([low, high, amount]) = fields(sentence, "The smallest step, from W = {} to W = {}, is {}") {
        check_amount(results, [low, high], amount, sentence);
        let smallest = results.at(high).mean_ms() - results.at(low).mean_ms() - ROUNDING_MS;
        assert!(comparable.windows(2).all(|pair| pair[1].mean_ms() - pair[0].mean_ms() >= smallest), "{sentence}");
    } else if let Some([low, high, change]) = fields(sentence, "From W = {} to W = {}, the mean {}") {
        check_change(results, [low, high], change, sentence);
    } else if let Some([quorums]) = fields(sentence, "The mean at W = {} was between these two") {
        let range = results.at("1").mean_ms()..=results.at(&results.case.followers.to_string()).mean_ms();
        assert!(integers(quorums).iter().all(|w| range.contains(&results.at(&w.to_string()).mean_ms())), "{sentence}");
    } else if let Some([quorums, reason]) = fields(sentence, "Latency at W = {} is excluded because {}") {
        assert_eq!(integers(quorums), results.quorums(|level| level.exclusion() == Some(reason)), "{sentence}");
    } else if let Some([a, low, b, high]) = fields(sentence, "The median is {}% of p95 at W = {} and {}% at W = {}") {
        assert_number(a, 100.0 * median_to_p95(results.at(low)), sentence);
        assert_number(b, 100.0 * median_to_p95(results.at(high)), sentence);
    } else if sentence == "There are too few writes for a confidence interval of p95" {
        // With 72 samples, the largest is above p95 with a probability of 97.5%.
        assert!(comparable.iter().any(|level| level.acknowledged() < 72), "{sentence}");
    } else if sentence == "The latencies have no tail" {
        let highest = comparable[comparable.len() - 1];
        assert!(highest.quantile_ms(0.99) - highest.quantile_ms(0.5) < ROUNDING_MS, "{sentence}");
    } else {
        return false;
    }
    true
}

fn check_change(results: &Results, ends: [&str; 2], change: &str, sentence: &str) {
    let [low, high] = ends.map(|quorum| results.at(quorum));
    let difference = high.mean_ms() - low.mean_ms();
    if let Some([amount]) = fields(change, "rose by {}") {
        let is_significant = check_amount(results, ends, amount, sentence).is_none_or(|(lower, _)| lower > 0.0);
        assert!(difference > 0.0 && (is_significant || high.quantile_ms(0.5) > low.quantile_ms(0.95)), "{sentence}");
    } else if let Some([amount]) = fields(change, "changed by {}, which is within sampling noise") {
        let interval = check_amount(results, ends, amount, sentence);
        assert!(interval.is_some_and(|(lower, upper)| lower <= 0.0 && upper >= 0.0), "{sentence}");
    } else if let Some([amount, explained]) = fields(change, "changed by {}, but the delays explain only {} ms") {
        check_amount(results, ends, amount, sentence);
        assert!(results.may_have_overhead() && explained.parse::<f64>().unwrap() < 0.51 * difference, "{sentence}");
    } else if let Some([rest]) = fields(change, "changed by {}") {
        let interval = check_amount(results, ends, rest.split(", whereas").next().unwrap(), sentence);
        assert!(interval.is_none_or(|(lower, _)| lower <= 0.0), "{sentence}");
    } else {
        assert!(change == "did not change" && difference.abs() < 0.001, "{sentence}");
    }
}

fn check_consistency(results: &Results, sentence: &str) -> bool {
    let followers = results.case.followers as usize;
    if let Some([quorums]) = fields(sentence, "Followers diverged at W = {}") {
        assert_eq!(integers(quorums), results.quorums(|level| level.quorum < followers && level.has_diverged()));
    } else if let Some([quorums, rest]) = fields(sentence, "At W = {}, every follower {}") {
        let (qualifier, clause) = rest.split_once("matched the leader").unwrap();
        for level in integers(quorums).iter().map(|w| results.at(&w.to_string())) {
            assert_eq!(qualifier == "that could be read ", level.has_absent_follower(), "{sentence}");
            check_match(results, level, clause, sentence);
        }
    } else if let Some([reason]) = fields(sentence, "This is guaranteed once every message has arrived, because {}") {
        check_mechanism(results, reason);
    } else if let Some([quorums]) = fields(sentence, "At W = {}, the final state of the followers is unknown") {
        assert!(integers(quorums).iter().all(|w| results.at(&w.to_string()).divergence().is_none()), "{sentence}");
    } else if let Some([quorums]) =
        fields(sentence, "With this configuration, followers can diverge at W = {}, so no W below N is enough")
    {
        assert!(integers(quorums).iter().all(|w| results.at(&w.to_string()).divergence().is_some()), "{sentence}");
    } else if let Some([quorum, reason]) =
        fields(sentence, "W = N is not necessary: in this experiment, even W = {} is enough, since {}")
    {
        assert!(results.at(quorum).has_matched() && results.at(quorum).quorum < followers, "{sentence}");
        check_mechanism(results, reason);
    } else if sentence == "No W below N was run" {
        assert_eq!(results.quorums(|_| true), [followers]);
    } else {
        return false;
    }
    true
}

/// Checks the clause that follows "every follower matched the leader".
fn check_match(results: &Results, level: &Level, clause: &str, sentence: &str) {
    assert!(level.has_matched(), "{sentence}");
    let overwritten = match clause {
        ", but an older write temporarily replaced a newer one on a follower" => 1,
        ", but that does not establish a guarantee" => 0,
        ", but only timing kept an older write from overwriting a newer one" => {
            let case = &results.case;
            assert!(case.order == "arrival" && case.link == "independent" && case.keys < case.writes, "{sentence}");
            0
        }
        ", but simulated runs with other delays diverged" => {
            assert!(!results.case.has_graded_delays && !results.case.delay.contains("constant"), "{sentence}");
            0
        }
        "" | ", because links deliver writes in order" => {
            assert!(!level.has_lost_messages(), "{sentence}");
            0
        }
        _ => {
            let count = fields(clause, ", but older writes temporarily replaced {} newer ones on a follower");
            count.map_or_else(|| panic!("no check recognizes: {sentence}"), |[count]| integers(count)[0])
        }
    };
    assert_eq!(level.overwritten(), overwritten, "{sentence}");
}

pub(super) fn check_mechanism(results: &Results, reason: &str) {
    let case = &results.case;
    let applies = match reason {
        "followers keep the newest version regardless of arrival order" => case.order == "version",
        "links deliver writes in order" => case.link == "ordered",
        "each key is written only once" => case.keys >= case.writes,
        "each write to a key starts only after the previous one has reached every follower" => {
            case.concurrency == 1 || (case.pacing == "batch" && case.concurrency <= case.keys)
        }
        _ => false,
    };
    assert!(applies, "the configuration does not ensure that {reason}");
}

/// Whether a sentence explains a verdict without reporting a measurement, and applies to this configuration.
fn is_explanation(results: &Results, sentence: &str) -> bool {
    let case = &results.case;
    match sentence {
        "W = 0 waits for no follower and is not part of this hypothesis" => case.quorums.contains(&0),
        "The model predicts no latency cost from ordering, because each link's delay is constant" => {
            case.has_graded_delays || case.delay.contains("constant")
        }
        "The median latency is zero, so it cannot be compared with the tail" => {
            results.comparable().iter().any(|level| level.quorum > 0 && level.quantile_ms(0.5) == 0.0)
        }
        "Too few quorums can be compared to test this hypothesis"
        | "These runs do not allow a comparison of W = 1 with W = N"
        | "The confidence intervals overlap"
        | "This does not mean that W = N is enough"
        | "These runs do not establish whether a W below N is enough" => true,
        _ if sentence.starts_with("The machine's CPUs were saturated, ") => case.is_machine_busy,
        _ if sentence.ends_with("so percentiles have no confidence interval") => sentence.contains("correlated"),
        _ if sentence.ends_with("requires independent rounds (`--rounds`)") => case.rounds == 1,
        _ if sentence.ends_with("these rounds do not give a confidence interval") => {
            results.levels.iter().flat_map(|level| &level.runs).any(|run| run.acknowledged().next().is_none())
        }
        _ if sentence.starts_with("With ordering, the model predicts a mean latency of") => case.link == "ordered",
        _ if sentence.ends_with("followers check versions") || sentence.ends_with("followers use version checks") => {
            case.order == "version" || case.fault.is_some() || results.levels.iter().any(Level::has_lost_messages)
        }
        _ => false,
    }
}
