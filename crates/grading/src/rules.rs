//! What each check asks of running nodes, and what their answers say.

use std::time::Duration;

use futures_util::future::join_all;

use super::bench::{Acknowledged, Bench, shortened};
use super::verdict::{BrokenRule, CheckVerdict};
use labctl_core::model::{Act, NodeId, WriteOutcome};
use labctl_run::systems::PlannedWrite;

/// How soon a leader can say that it has too few followers.
const SOON: Duration = Duration::from_secs(1);
/// Writes of a check that looks for what is always so.
const WRITES: usize = 12;
/// The least spread of delays that tells one follower from the others, and the longest that asking them may take then.
const LEAST_SPREAD_MS: f64 = 40.0;
/// Writes one after the other that take less than this together are too quick to compare with simultaneous ones.
const LEAST_IN_TURN: Duration = Duration::from_millis(200);
/// Simultaneous writes that take more than this share of that time have waited for each other.
const MOST_OF_IN_TURN: f64 = 0.7;

pub(super) async fn read_after_write(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    for _ in 0..3 {
        let Acknowledged { write, .. } = bench.acknowledge(bench.new_write()).await?;
        returned(bench, &write).await?;
    }
    Ok(())
}

/// Whether the leader returns the value of a write.
async fn returned(bench: &Bench<'_>, write: &PlannedWrite) -> Result<(), CheckVerdict> {
    let holds = bench.session.holds(NodeId::Leader, write).await;
    if holds.map_err(|error| CheckVerdict::not_judged(format!("the leader cannot be read: {error}")))? {
        return Ok(());
    }
    let found = bench.session.read(NodeId::Leader, &write.key).await.ok().flatten();
    let got = found.map_or_else(|| "the leader has no such key".to_owned(), |found| shortened(&found.value));
    Err(CheckVerdict::fails(bench.described(write), got, "the leader returns what it has acknowledged", None))
}

pub(super) async fn unknown_key(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let known = bench.acknowledge(bench.new_write()).await?.write;
    let unknown = bench.new_write();
    if bench.session.read(NodeId::Leader, &known.key).await.is_err() {
        return Err(CheckVerdict::does_not_apply("nothing says how a key is read"));
    }
    for node in [NodeId::Leader, NodeId::Follower(0)] {
        let got = match bench.session.read(node, &unknown.key).await {
            Ok(None) => continue,
            Ok(Some(found)) => format!("the value {}", shortened(&found.value)),
            Err(error) => error.to_string(),
        };
        let sent = format!("a read of {}, which nobody wrote, to {node}", unknown.key);
        return Err(CheckVerdict::fails(sent, got, "a key that nobody wrote is not there, and that is no error", None));
    }
    Ok(())
}

pub(super) async fn replication(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let mut writes = Vec::new();
    for _ in 0..WRITES {
        writes.push(bench.acknowledge(bench.new_write()).await?.write);
    }
    let lacking = bench.await_arrival(&writes).await?;
    if lacking.is_empty() {
        return Ok(());
    }
    let has_none = |(_, lacked): &(NodeId, usize)| *lacked == WRITES;
    let usually = match lacking.len() == bench.followers().len() && lacking.iter().all(has_none) {
        true => "the leader does not know where its followers are, or takes their errors for answers",
        false => "once W followers have answered, the leader drops the other requests, or never sends them",
    };
    let each: Vec<String> = lacking.iter().map(|(node, lacked)| format!("{node} lacks {lacked}")).collect();
    let sent = format!("{WRITES} writes of a key each at W = 1, all acknowledged");
    let rule = "every follower gets every write in the end, also those beyond the quorum";
    Err(CheckVerdict::fails(sent, format!("{} long after the longest delay", each.join(", ")), rule, Some(usually)))
}

/// Which followers hold each of some writes when it is acknowledged. Writes whose followers took long to answer are left out.
async fn holders_at_acknowledgement(bench: &Bench<'_>) -> Result<Vec<Vec<NodeId>>, CheckVerdict> {
    let links = bench.experiment.network.links(bench.followers().len() as u32);
    let ends = |share: f64| links.iter().map(move |link| link.write.quantile_ms(share));
    let spread_ms = ends(0.9).fold(0.0, f64::max) - ends(0.1).fold(f64::INFINITY, f64::min);
    if links.len() < 2 || spread_ms < LEAST_SPREAD_MS {
        return Err(CheckVerdict::does_not_apply("here all followers get a write at about the same time"));
    }
    let mut seen = Vec::new();
    for _ in 0..2 * WRITES {
        let write = bench.acknowledge(bench.new_write()).await?.write;
        let asked = bench.now();
        let holders = bench.holders(&write).await?;
        if bench.now() - asked < Duration::from_secs_f64(spread_ms / 4_000.0) {
            seen.push(holders);
        }
        if seen.len() == WRITES {
            return Ok(seen);
        }
    }
    Err(CheckVerdict::not_judged("followers answer too slowly to tell who had a write first"))
}

pub(super) async fn not_late(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let seen = holders_at_acknowledgement(bench).await?;
    if seen.iter().any(|holders| holders.len() < bench.followers().len()) {
        return Ok(());
    }
    Err(CheckVerdict::fails(
        format!("{WRITES} writes at W = 1"),
        format!("all {} followers had each of them when it was acknowledged", bench.followers().len()),
        "at W = 1 a write is acknowledged as soon as one follower has it",
        Some(
            "the leader waits for all its requests: for each thread, or at the end of a `with ThreadPoolExecutor` block",
        ),
    ))
}

pub(super) async fn at_once(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let network = &bench.experiment.network;
    if !network.follower.is_empty() || bench.followers().len() < 3 {
        return Err(CheckVerdict::does_not_apply("here one follower is always the first"));
    }
    let seen = holders_at_acknowledgement(bench).await?;
    let is_always_first =
        |node: &NodeId| seen.iter().all(|holders| holders.contains(node) && holders.len() < bench.followers().len());
    let Some(first) = bench.followers().into_iter().find(is_always_first) else { return Ok(()) };
    let usually = match first {
        NodeId::Follower(0) => "the leader sends one request, waits for its answer, and then sends the next one",
        _ => "each follower has one delay for good, where each copy is to have its own",
    };
    Err(CheckVerdict::fails(
        format!("{WRITES} writes at W = 1, over links that are equally fast"),
        format!("{first} always had the write first"),
        "copies are sent to all followers at once, each with a delay of its own",
        Some(usually),
    ))
}

pub(super) async fn side_by_side(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let begun = bench.now();
    for _ in 0..WRITES {
        bench.acknowledge(bench.new_write()).await?;
    }
    let in_turn = bench.now() - begun;
    if in_turn < LEAST_IN_TURN {
        return Err(CheckVerdict::does_not_apply("here a write takes too little time"));
    }
    let begun = bench.now();
    for written in join_all((0..WRITES).map(|_| bench.acknowledge(bench.new_write()))).await {
        written?;
    }
    let at_once = bench.now() - begun;
    if at_once.as_secs_f64() < MOST_OF_IN_TURN * in_turn.as_secs_f64() {
        return Ok(());
    }
    let [in_turn, at_once] = [in_turn, at_once].map(|took| took.as_secs_f64() * 1e3);
    Err(CheckVerdict::fails(
        format!("{WRITES} writes of different keys, first one after the other, then at the same time"),
        format!("they took {in_turn:.0} ms, then {at_once:.0} ms"),
        "writes of different keys do not wait for each other",
        Some("the leader serves one request at a time, or holds a lock while it replicates"),
    ))
}

pub(super) async fn hang_up(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    for wait_ms in [1, 5, 20] {
        let dropped = bench.new_write();
        // Dropping a request closes its connection.
        let _ = bench.clock.timeout(Duration::from_millis(wait_ms), bench.session.write(&dropped)).await;
    }
    let Acknowledged { write, .. } = bench.acknowledge(bench.new_write()).await?;
    returned(bench, &write).await
}

pub(super) async fn one_leader(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let (write, follower) = (bench.new_write(), NodeId::Follower(0));
    let Some(answer) = bench.session.write_at(follower, &write).await else {
        return Err(CheckVerdict::does_not_apply("labctl writes to the leader of such systems alone"));
    };
    if answer.outcome != WriteOutcome::Ok {
        return Ok(());
    }
    let holds = bench.session.holds(NodeId::Leader, &write).await;
    if holds.map_err(|error| CheckVerdict::not_judged(format!("the leader cannot be read: {error}")))? {
        return Ok(());
    }
    Err(CheckVerdict::fails(
        format!("{}, to {follower}", bench.described(&write)),
        "ok, and the leader does not have it",
        "a follower takes no write of a client, or passes it on to the leader",
        Some("leader and followers serve the same requests, and none looks at its role"),
    ))
}

pub(super) async fn keys(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    for text in ["\u{e9}\u{65e5}\u{1f600}", "/a/b", "%2F 100%", "?a=b&c#d", "'\"\\", "."] {
        let drawn = bench.new_write();
        let write = PlannedWrite { key: format!("{}{text}", drawn.key).into(), ..drawn };
        let Acknowledged { write, .. } = bench.acknowledge(write).await?;
        returned(bench, &write).await?;
    }
    Ok(())
}

pub(super) async fn values(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let long = "x".repeat(64 * 1024);
    for value in ["\u{e9}\u{65e5}\u{672c}\u{1f600}", "a/b%2Fc?d=e&f", "'\"\\", "two\nlines", " ", "", &long] {
        let write = PlannedWrite { value: value.to_owned(), ..bench.new_write() };
        let Acknowledged { write, .. } = bench.acknowledge(write).await?;
        returned(bench, &write).await?;
    }
    Ok(())
}

pub(super) async fn one_key(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let key = bench.new_write().key;
    let writes: Vec<PlannedWrite> = (0..WRITES).map(|_| PlannedWrite { key, ..bench.new_write() }).collect();
    let answers = join_all(writes.iter().map(|write| bench.session.write(write))).await;
    if answers.iter().any(|answer| answer.outcome != WriteOutcome::Ok) {
        return Err(CheckVerdict::not_judged("not all of the simultaneous writes were acknowledged"));
    }
    let read = bench.session.read(NodeId::Leader, &key).await;
    let held = read.ok().flatten().ok_or_else(|| CheckVerdict::not_judged("the leader cannot be read"))?;
    let last = PlannedWrite { key, value: held.value, ..bench.new_write() };
    let lacking = bench.await_arrival(std::slice::from_ref(&last)).await?;
    if lacking.is_empty() {
        return Ok(());
    }
    let nodes: Vec<String> = lacking.iter().map(|(node, _)| node.to_string()).collect();
    Err(CheckVerdict::fails(
        format!("{WRITES} simultaneous writes of {key}"),
        format!("{} ended with another value than the leader", nodes.join(", ")),
        "a follower keeps the newer of two writes, whichever arrives last",
        Some("writes carry no version, or followers do not compare it"),
    ))
}

/// Kills the last follower. If that cannot be done, nothing is judged.
async fn without_last_follower(bench: &Bench<'_>) -> Result<NodeId, CheckVerdict> {
    let last = bench.followers().pop().ok_or_else(|| CheckVerdict::not_judged("there is no follower"))?;
    bench.power.apply(last, Act::Kill).await.map_err(CheckVerdict::not_judged)?;
    match bench.session.ready(last).await {
        Ok(()) => Err(CheckVerdict::not_judged(format!("{last} was killed, and answers all the same"))),
        Err(_) => Ok(last),
    }
}

/// Has a few writes acknowledged although one follower is `broken`, such as `f1 was killed`.
async fn acknowledged_without(bench: &Bench<'_>, broken: &str, usually: &str) -> Result<(), CheckVerdict> {
    for _ in 0..3 {
        bench.acknowledge(bench.new_write()).await.map_err(|verdict| match verdict {
            CheckVerdict::Fails(finding) => CheckVerdict::Fails(BrokenRule {
                sent: format!("{}, after {broken}", finding.sent),
                rule: format!("{} followers are left, so a write still finds W of them", bench.quorum),
                usually: Some(usually.to_owned()),
                ..finding
            }),
            other => other,
        })?;
    }
    Ok(())
}

pub(super) async fn slow_follower(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let first = NodeId::Follower(0);
    bench.power.apply(first, Act::Freeze).await.map_err(CheckVerdict::not_judged)?;
    let usually = "the leader waits for one follower before it sends to the next";
    let judged = acknowledged_without(bench, &format!("{first} was frozen"), usually).await;
    bench.power.apply(first, Act::Thaw).await.map_err(CheckVerdict::not_judged)?;
    judged
}

pub(super) async fn spare_follower(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let dead = without_last_follower(bench).await?;
    acknowledged_without(bench, &format!("{dead} was killed"), "one follower's error fails the whole write").await
}

pub(super) async fn not_early(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    if bench.acks_unseen {
        return Err(CheckVerdict::does_not_apply("its followers acknowledge a write before they show it"));
    }
    for _ in 0..WRITES / 2 {
        let Acknowledged { write, took } = bench.acknowledge(bench.new_write()).await?;
        let holders = bench.holders(&write).await?;
        let lacking: Vec<String> =
            bench.followers().iter().filter(|node| !holders.contains(node)).map(ToString::to_string).collect();
        if !lacking.is_empty() {
            bench.can_show().await?;
            let got =
                format!("ok after {:.0} ms, when {} did not have it", took.as_secs_f64() * 1e3, lacking.join(", "));
            let rule =
                format!("W = {} means that so many followers have a write before its client hears of it", bench.quorum);
            let usually = "the leader counts itself, caps W, or answers before its followers do";
            return Err(CheckVerdict::fails(bench.described(&write), got, rule, Some(usually)));
        }
    }
    Ok(())
}

pub(super) async fn no_quorum(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let dead = without_last_follower(bench).await?;
    never_acknowledged(bench, &format!("after {dead} was killed")).await?;
    bench.power.apply(dead, Act::Start).await.map_err(CheckVerdict::not_judged)?;
    // Its leader may look for it now and then only.
    let deadline = bench.now() + Duration::from_secs(15);
    loop {
        match bench.acknowledge(bench.new_write()).await {
            Ok(_) => return Ok(()),
            Err(CheckVerdict::Fails(finding)) if bench.now() > deadline => {
                let (sent, rule) =
                    (format!("{}, 15 s after {dead} was started again", finding.sent), "all nodes run, so it succeeds");
                return Err(CheckVerdict::fails(sent, finding.got, rule, None));
            }
            Err(_) => bench.clock.sleep(Duration::from_millis(200)).await,
        }
    }
}

pub(super) async fn own_copies(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let Acknowledged { write, .. } = bench.acknowledge(bench.new_write()).await?;
    let holders = bench.holders(&write).await?;
    if holders.is_empty() {
        return Err(CheckVerdict::not_judged("no follower showed a write while its leader was there"));
    }
    bench.power.apply(NodeId::Leader, Act::Kill).await.map_err(CheckVerdict::not_judged)?;
    for node in holders {
        if !bench.session.holds(node, &write).await.unwrap_or(false) {
            return Err(CheckVerdict::fails(
                format!("a read of {} from {node}, before and after the leader was killed", write.key),
                "the value, and then none",
                "a follower answers from a copy of its own",
                Some("followers ask the leader for what they are asked"),
            ));
        }
    }
    Ok(())
}

pub(super) async fn impossible_quorum(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    never_acknowledged(bench, &format!("with {} followers", bench.followers().len())).await
}

pub(super) async fn quick_refusal(bench: &Bench<'_>) -> Result<(), CheckVerdict> {
    let (write, begun) = (bench.new_write(), bench.now());
    let answer = bench.session.write(&write).await;
    let took = bench.now() - begun;
    if answer.outcome == WriteOutcome::Ok || took < SOON {
        return Ok(());
    }
    Err(CheckVerdict::fails(
        format!("{}, with {} followers", bench.described(&write), bench.followers().len()),
        format!("no success, after {:.1} s", took.as_secs_f64()),
        "a leader knows how many followers it has, and can say at once that they are too few",
        None,
    ))
}

/// Whether a write that cannot reach W followers is not acknowledged.
async fn never_acknowledged(bench: &Bench<'_>, when: &str) -> Result<(), CheckVerdict> {
    let write = bench.new_write();
    if bench.session.write(&write).await.outcome != WriteOutcome::Ok {
        return Ok(());
    }
    let usually = "errors are counted as acknowledgements, W is capped, or the answer is sent before the count";
    let rule = format!("fewer than {} followers can have it, so it must fail", bench.quorum);
    Err(CheckVerdict::fails(format!("{}, {when}", bench.described(&write)), "ok".to_owned(), rule, Some(usually)))
}
