//! The workload, delays and limits of the experiment that `labctl advise` writes.

use crate::advising::{json, words, write};
use crate::lab::Lab;

/// Returns a directory whose `a.toml` is the experiment for this input, and the output.
fn written(input: &str, options: &str) -> (Lab, String) {
    let lab = Lab::new("");
    write(&lab, "in.txt", input);
    let ended = lab.run(&words(format!("advise --ping in.txt --write-experiment a.toml {options}").trim_end()));
    assert!(lab.path("a.toml").exists(), "{ended:?}");
    (lab, ended.stdout)
}

#[test]
fn spikes_get_their_share_of_the_writes() {
    for (spike_ms, verdict) in [(1.0, "passes"), (100.0, "fails")] {
        let (lab, output) =
            written(&format!("a :{}", format!("{} {spike_ms}", " 1".repeat(14)).repeat(20)), "--p99 20ms");
        lab.ok(&words("run all --rounds 3 --config a.toml --backend sim --no-report"));
        let row = &json(&lab, "advise data --config a.toml")["quorums"][0];
        assert_eq!((row["p99_ms"].as_f64(), row["limits"][0]["verdict"].as_str()), (Some(spike_ms), Some(verdict)));
        assert!(output.contains("5 writes/s in 3 runs of 20 s. It takes up to 1 minute,"), "{output}");
    }
}
