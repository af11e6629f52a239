//! Recomputes the 95% confidence interval of a mean latency, or of a difference between two.

use std::f64::consts::FRAC_PI_2;

use super::raw::{Level, Results, Write, mean};

/// The area under Student's density from 0 to `sqrt(freedom) * tan(angle)`, up to a constant, by the midpoint rule.
fn area(freedom: f64, angle: f64) -> f64 {
    const STEPS: u32 = 500;
    let width = angle / f64::from(STEPS);
    (0..STEPS).map(|step| ((f64::from(step) + 0.5) * width).cos().powf(freedom - 1.0) * width).sum()
}

fn critical_value(freedom: f64) -> f64 {
    let (mut low, mut high, target) = (0.0, FRAC_PI_2, 0.95 * area(freedom, FRAC_PI_2));
    for _ in 0..30 {
        let middle = f64::midpoint(low, high);
        if area(freedom, middle) < target {
            low = middle;
        } else {
            high = middle;
        }
    }
    freedom.sqrt() * low.tan()
}

/// The variance of the mean, and its degrees of freedom.
fn variance(values: &[f64]) -> (f64, f64) {
    let (centre, freedom) = (mean(values), values.len() as f64 - 1.0);
    (values.iter().map(|value| (value - centre).powi(2)).sum::<f64>() / freedom / (freedom + 1.0), freedom)
}

fn paired(low: &[f64], high: &[f64]) -> f64 {
    let (variance, freedom) = variance(&low.iter().zip(high).map(|(low, high)| high - low).collect::<Vec<_>>());
    variance.sqrt() * critical_value(freedom)
}

fn welch(low: &[f64], high: &[f64]) -> f64 {
    let ((a, a_freedom), (b, b_freedom)) = (variance(low), variance(high));
    (a + b).sqrt() * critical_value((a + b).powi(2) / (a * a / a_freedom + b * b / b_freedom))
}

/// The half-width of the interval of one mean, if the writes are independent.
pub(super) fn half_width(level: &Level) -> f64 {
    let (variance, freedom) = variance(&level.latencies_ms());
    variance.sqrt() * critical_value(freedom)
}

fn round_means(level: &Level) -> Vec<f64> {
    level.runs.iter().map(|run| mean(&run.acknowledged().map(Write::latency_ms).collect::<Vec<_>>())).collect()
}

/// The half-width of the interval under each method that is valid for these runs.
pub(super) fn half_widths(results: &Results, low: &Level, high: &Level) -> Vec<f64> {
    let (low_ms, high_ms) = (low.latencies_ms(), high.latencies_ms());
    let mut widths = Vec::new();
    if results.case.rounds > 1 {
        widths.push(paired(&round_means(low), &round_means(high)));
    }
    // On an ordered link, a write also waits for earlier writes, so the writes of a run are not independent.
    if results.case.link != "ordered" {
        widths.push(welch(&low_ms, &high_ms));
        widths.extend((low_ms.len() == high_ms.len()).then(|| paired(&low_ms, &high_ms)));
    }
    widths
}
