//! The latencies and verdicts that `labctl advise` derives from each kind of input.

use serde_json::{Value, json};

use crate::advising::{json, write};
use crate::lab::Lab;

fn advise(input: &str, options: &str) -> Value {
    let lab = Lab::new("");
    write(&lab, "in.txt", input);
    json(&lab, format!("advise --ping in.txt {options}").trim_end())
}

#[test]
fn a_standby_that_stays_behind_another_loses_those_samples() {
    let busy = [1, 2, 3, 4, 5, 6, 7, 8];
    let stalled = [1, 2, 2, 2, 2, 2, 2, 8];
    for (case, near, far, lag, lost) in [
        ("stalled", busy, stalled, "0:0:0.002", 3),
        ("stalled with a NULL lag", busy, stalled, "", 3),
        ("idle", [1; 8], [1; 8], "", 0),
        ("distant", [5, 6, 7, 8, 9, 10, 11, 12], busy, "0:0:0.8", 0),
        ("distant and lightly loaded", [1, 2, 2, 2, 3, 3, 3, 3], [1, 1, 1, 2, 2, 2, 3, 3], "0:0:0.3", 0),
    ] {
        let mut view = "pid,application_name,flush_lsn,flush_lag\n1,a,0/1,0:0:0.001\n2,b,0/1,0:0:0.002\n".to_owned();
        for (near, far) in near.into_iter().zip(far) {
            // Neither the text nor the lower half is in the order of the positions.
            let [near, far] = [near, far].map(|step| format!("{:X}/{:X}", 13 + step, 99 - step));
            view += &format!("1,a,{near},0:0:0.001\n2,b,{far},{lag}\n");
        }
        let advice = advise(&view, "");
        assert_eq!(json!([advice["followers"][0]["lost"], advice["followers"][1]["lost"]]), json!([0, lost]), "{case}");
        assert_eq!(advice["conditions"].to_string().contains("b appears stalled"), lost > 0, "{case}");
    }
}
