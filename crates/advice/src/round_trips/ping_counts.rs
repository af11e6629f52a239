//! The numbers of probes that ping's summary reports as sent and received.

/// `300 packets transmitted, 298 received, 0.666667% packet loss` and `Sent = 4, Received = 3, Lost = 1 (25% loss)`.
/// The order is the same in all languages, and a third number confirms the first two.
pub(super) fn counts(line: &str) -> Option<(u32, u32)> {
    let is_part = |c: char| c.is_ascii_digit() || c == '.';
    let numbers: Vec<&str> = line.split(|c| !is_part(c)).filter(|word| !word.is_empty()).collect();
    let [sent, received, others @ ..] = numbers.as_slice() else { return None };
    let (sent, received) = (sent.parse::<u32>().ok()?, received.parse::<u32>().ok()?);
    let lost = sent.checked_sub(received)?;
    let percent = 100.0 * f64::from(lost) / f64::from(sent.max(1));
    let is_percent = |word: &&str| word.parse::<f64>().is_ok_and(|number| (number - percent).abs() <= 1.0);
    let is_confirmed = if line.matches('=').count() == 3 {
        others.first().and_then(|word| word.parse().ok()) == Some(lost)
    } else {
        line.contains(['%', '\u{ff05}']) && others.iter().any(is_percent)
    };
    (sent > 0 && is_confirmed).then_some((sent, received))
}
