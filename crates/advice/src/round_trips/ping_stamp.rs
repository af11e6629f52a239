//! Removes the time stamp that a shell loop, `ts` or `ping -D` puts before each line of ping.

use super::ping_counts::counts;

/// A date in words, such as `Tuesday, January 5, 2027`, is no longer than this.
const MAX_DATE_BYTES: usize = 48;

/// The line without its leading date and time, in any common format and language.
pub(super) fn without_stamp(line: &str) -> &str {
    let Some(mut rest) = after_time(line.trim_start()) else { return line };
    loop {
        rest = rest.trim_start();
        let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        if word.is_empty() || !continues_stamp(word, rest) {
            return rest;
        }
        rest = after;
    }
}

/// The text after a leading Unix time, or after a time of day that only a date precedes.
fn after_time(line: &str) -> Option<&str> {
    let number = line.trim_start_matches('[');
    if number.bytes().take_while(u8::is_ascii_digit).count() >= 10 {
        return Some(number.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ',')));
    }
    let colon = line.bytes().take(MAX_DATE_BYTES).position(|byte| byte == b':')?;
    let (date, time) = line.split_at(colon);
    let rest = time.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ':' | '.' | ','));
    let time = &time[..time.len() - rest.len()];
    let hour_digits = date.bytes().rev().take_while(u8::is_ascii_digit).count();
    let minute_digits = time[1..].bytes().take_while(u8::is_ascii_digit).count();
    // An IPv6 address has more groups or an empty one.
    let is_address = time.contains("::") || time.trim_end_matches(':').matches(':').count() > 2;
    let is_time = (1..=2).contains(&hour_digits) && minute_digits == 2 && !is_address;
    (is_time && !rest.starts_with(|c: char| c.is_ascii_hexdigit())).then_some(rest)
}

/// Whether `word`, which starts the `rest` of the line, is a separator, a time zone, AM or PM, or the year.
fn continues_stamp(word: &str, rest: &str) -> bool {
    let core = word.trim_end_matches([':', ',', ';', '|', ']', ')', '>']);
    let is_zone = core.len() <= 5 && core != "PING" && core.bytes().all(|byte| byte.is_ascii_uppercase());
    let is_offset =
        core.strip_prefix(['+', '-']).is_some_and(|rest| rest.bytes().all(|byte| matches!(byte, b'0'..=b':')));
    let is_half_of_day = matches!(core.replace('.', "").as_str(), "a" | "p" | "m" | "am" | "pm");
    // In `2000 packets transmitted`, the number is a count.
    let may_be_count = core == word && rest[word.len()..].trim_start().starts_with(char::is_alphabetic);
    let is_year = core.len() == 4 && core.starts_with("20") && core.parse::<u16>().is_ok();
    is_zone || is_offset || is_half_of_day || (is_year && !(may_be_count && counts(rest).is_some()))
}
