"""The sentences of a report's answer, each held against the raw files. One that nothing here knows counts as wrong."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from math import inf

from . import consistency, durability, faults, latency, reads, steps, survival
from .copies import Account
from .facts import Run
from .sample import mean, quantile

# What a sentence says, and what the raw files say in its place.
Wrong = Iterator[str]

# Writes of a run whose every instant is looked at: more would take minutes.
MOST_REPLAYED = 500


@dataclass(frozen=True)
class Runs:
    """The runs of one experiment."""

    accounts: list[Account]

    @cached_property
    def runs(self) -> list[Run]:
        return [account.run for account in self.accounts]

    def at(self, quorum: str) -> Account:
        return next(account for account in self.accounts if account.run.quorum == int(quorum))

    @cached_property
    def has_faults(self) -> bool:
        return any(run.faults for run in self.runs)


def differs(what: str, text: str, value: Fraction | float | int) -> Wrong:
    """Whether a printed number is not this value, to its last digit, or `2.5 to 3.1` not around it."""
    ends = [end.strip().replace(",", "").removesuffix("%") for end in text.split(" to ")]
    half = Fraction(1, 2 * 10 ** len(ends[0].partition(".")[2])) + Fraction(1, 10**6)
    if not Fraction(ends[0]) - half <= Fraction(value) <= Fraction(ends[-1]) + half:
        yield f"{what} is {text}, recomputed {float(value):.6g}"


def quorums_in(text: str) -> list[str]:
    """Those that a list such as `W = 1, W = 3 and 5` names."""
    return re.findall(r"\d+", text)


def mean_ms(run: Run) -> Fraction:
    return mean([write.latency_us for write in run.acknowledged]) / 1000


def means(found: re.Match, of: Runs) -> Wrong:
    for quorum, text in re.findall(r"\(W = (\d+)\), (?:a write|it) took ([\d.]+) ms", found[0]):
        run = of.at(quorum).run
        yield from differs(f"mean latency at W = {quorum}", text, mean_ms(run))
        if faults.cut_off(run):
            yield f"the mean at W = {quorum} lacks the writes that a fault cut off"
    counts = [len(run.acknowledged) for run in of.runs if run.acknowledged]
    for text, count in zip(re.findall(r"([\d,]+)(?: to| acknowledged)", found[0]), sorted({min(counts), max(counts)})):
        yield from differs("acknowledged writes", text, count)


def cost_per_ack(found: re.Match, of: Runs) -> Wrong:
    ours = steps.of_whole(of.runs)
    yield from differs("the cost of an acknowledgement", found[1], ours.get("cost_per_ack.mean_ms") or 0)


def cut_off(found: re.Match, of: Runs) -> Wrong:
    items = re.findall(r"([\d,]+) writes? at W = (\d+) \(including them, the mean would be at least ([\d.]+) ms", found[0])
    told = {quorum for _, quorum, _ in items}
    if told != {str(run.quorum) for run in of.runs if faults.cut_off(run)}:
        yield f"writes were not cut off at W = {told} alone"
    for count, quorum, least in items:
        run = of.at(quorum).run
        waited = faults.cut_off(run)
        yield from differs(f"writes cut off at W = {quorum}", count, len(waited))
        with_them = [*(write.latency_us for write in run.acknowledged), *waited.values()]
        yield from differs(f"the least mean at W = {quorum}", least, mean(with_them) / 1000)


def spared(found: re.Match, of: Runs) -> Wrong:
    for quorum in quorums_in(found[1]):
        run = of.at(quorum).run
        if not any(write.outcome != "ok" and faults.is_disturbed(run, write) for write in run.writes):
            yield f"at W = {quorum} the faults spared every write"


def failures(found: re.Match, of: Runs) -> Wrong:
    writes = [write for run in of.runs for write in run.writes]
    yield from differs("writes", found[1], len(writes))
    for name, outcome in (("missed the quorum", "failed"), ("received no response", "unknown")):
        text = re.search(rf"([\d,]+) {name}", found[0])
        yield from differs(name, text[1] if text else "0", sum(write.outcome == outcome for write in writes))


def met_a_fault(found: re.Match, of: Runs) -> Wrong:
    for missed, met, quorum in re.findall(r"([\d,]+) of ([\d,]+) at W = (\d+)", found[0]):
        run = of.at(quorum).run
        disturbed = [write for write in run.writes if faults.is_disturbed(run, write)]
        yield from differs(f"writes that met a fault at W = {quorum}", met, len(disturbed))
        yield from differs(f"of these not acknowledged at W = {quorum}", missed, sum(w.outcome != "ok" for w in disturbed))


def leader_loss(found: re.Match, of: Runs) -> Wrong:
    item = r"W = (\d+), ([\d.]+) of \d+ with the most up-to-date [a-z ]+, ([\d.]+) on average with a random survivor, and (\d+) with"
    for quorum, *told in re.findall(item, found[0]):
        account = of.at(quorum)
        end = durability.instants(account)[-1]
        for (name, count), text in zip(durability.losses(account).items(), told):
            yield from differs(f"lost with the leader, {name}, at W = {quorum}", text, count(end))


def caught_up(found: re.Match, of: Runs) -> Wrong:
    expected = {" caught up": True, " did not catch up": False}[found[2]]
    named = quorums_in(found[1] or "") or [str(run.quorum) for run in of.runs]
    for quorum in named:
        figures = faults.of(of.at(quorum))
        is_caught_up = all(value for path, value in figures.items() if path.endswith(".caught_up"))
        if is_caught_up != expected:
            yield f"at W = {quorum} followers that came back{' made' if is_caught_up else ' did not make'} good what they missed"


def in_the_end(found: re.Match, of: Runs) -> Wrong:
    judged = [run for run in of.runs if consistency.verdict(run) != "unknown"]
    named = quorums_in(found["at"] or "") or [str(run.quorum) for run in of.runs]
    if named != [str(run.quorum) for run in judged]:
        yield f"how followers ended is known at W = {[run.quorum for run in judged]}"
    counts = [sum(pair.state != "match" for pair in consistency.pairs(run, run.settled)) for run in judged]
    ends = " to ".join(str(count) for count in sorted({min(counts), max(counts)}))
    if (found["wrong"] or "0") != ends:
        yield f"{ends} copies were wrong"


def not_known(_: re.Match, of: Runs) -> Wrong:
    if any(consistency.verdict(run) != "unknown" for run in of.runs):
        yield "it is known"


def lost(found: re.Match, of: Runs) -> Wrong:
    for text, count, quorum in re.findall(r"([\d,]+(?: to [\d,]+)?) of ([\d,]+) at W = (\d+)", found[0]):
        run = of.at(quorum).run
        yield from differs(f"acknowledged writes at W = {quorum}", count, len(run.acknowledged))
        count = survival.lost(run, run.settled.values())
        if text != str(count):
            yield f"{text} were lost at W = {quorum}, recomputed {count}"


def lost_to_the_next(found: re.Match, of: Runs) -> Wrong:
    for text, _, quorum in re.findall(r"([\d,]+) of ([\d,]+) at W = (\d+)", found[0]):
        run = of.at(quorum).run
        yield from differs(f"lost with the leader at W = {quorum}", text, survival.lost(run, [run.failover["held"]]))


def if_the_leader_had_died(found: re.Match, of: Runs) -> Wrong:
    account = of.at(found[1])
    if len(account.run.writes) > MOST_REPLAYED:
        return
    instants = durability.instants(account)
    for (name, count), text in zip(durability.losses(account).items(), found.groups()[1:]):
        course = durability.Course.of(instants, account.run.load_us, count)
        yield from differs(f"lost on average, {name}", text, course.mean)


def none_with_the_best(found: re.Match, of: Runs) -> Wrong:
    account = of.at(found[1])
    if len(account.run.writes) > MOST_REPLAYED:
        return
    instants = durability.instants(account)
    texts = {"most_advanced": "0.0", "random": found[2]}
    for name, count in durability.losses(account).items():
        if name in texts:
            course = durability.Course.of(instants, account.run.load_us, count)
            yield from differs(f"lost on average, {name}", texts[name], course.mean)


def lost_on_average(found: re.Match, of: Runs) -> Wrong:
    who = "random" if found[1] else "most_advanced"
    for text, quorum in re.findall(r"([\d.]+|none) at W = (\d+)", found[0]):
        account = of.at(quorum)
        if len(account.run.writes) <= MOST_REPLAYED:
            count = durability.losses(account)[who]
            course = durability.Course.of(durability.instants(account), account.run.load_us, count)
            yield from differs(f"lost on average at W = {quorum}", text.replace("none", "0"), course.mean)


def wrong_at_each(found: re.Match, of: Runs) -> Wrong:
    counts = {str(run.quorum): sum(pair.state != "match" for pair in consistency.pairs(run, run.settled)) for run in of.runs}
    rows = re.findall(r"(?m)^\| (\d+) \| \S+ \| \S+ \| ([\d,]+) \|", found[0])
    if [(quorum, n) for quorum, n in rows if n != "0"] != [(quorum, f"{n:,}") for quorum, n in counts.items() if n]:
        yield f"the wrong copies are {counts}"


def stale(found: re.Match, of: Runs) -> Wrong:
    item = r"missed the write in ([^a]+?) of cases(?: and been stale in ([^a]+?))? at W = (\d+)"
    for missed, older, quorum in re.findall(item, found[0]):
        account = of.at(quorum)
        if "request_delay" in account.run.config.get("reads", {}):
            # A read that takes time is another figure.
            continue
        for name, text, chance in (("missed", missed, reads.misses_write), ("older", older, reads.returns_older)):
            if text and text[0] not in "<>":
                yield from differs(f"{name} at W = {quorum}, %", text, 100 * chance(account, 1))


def added(found: re.Match, of: Runs) -> Wrong:
    if bool(found[2]) != of.has_faults:
        yield "it does not say of which writes"
    by_run = [latency.overheads_us(run).values() for run in of.runs]
    medians = [Fraction(quantile(list(values), "0.5")) / 1000 for values in by_run if values]
    ends = found[1].split(" to ")
    for text, value in zip((ends[0], ends[-1]), (min(medians), max(medians))):
        yield from differs("time that the software added", text, value)


def anything(_: re.Match, __: Runs) -> Wrong:
    """Of what follows from the settings alone."""
    return iter(())


def never(_: re.Match, __: Runs) -> Wrong:
    """Of what cannot be in virtual time."""
    yield "the lab's node has neither locks nor a machine"


def slowest(found: re.Match, of: Runs) -> Wrong:
    worst = max((write for run in of.runs for write in run.acknowledged), key=lambda write: write.latency_us)
    yield from differs("the slowest write", found[2], Fraction(worst.latency_us, 1000))
    run = of.at(found[1]).run
    writes = [write.number for write in run.acknowledged if write.latency_us == worst.latency_us]
    acked = sorted((copy.acked_us, copy.follower) for copy in run.copies if copy.write in writes and copy.acked_us is not None)
    if found[3] and len(writes) == 1 and acked[run.quorum - 1][1] != found[3]:
        yield f"{acked[run.quorum - 1][1]} was the last that it waited for"


def unknown_latency(_: re.Match, of: Runs) -> Wrong:
    quorums = {run.quorum for run in of.runs if steps.is_comparable(run)}
    if {1, len(of.runs[0].followers)} <= quorums:
        yield "that of each W is"


def rises(found: re.Match, of: Runs) -> Wrong:
    """Whether the mean rose by this much between two comparable quorums."""
    low, high = of.at(found[1]).run, of.at(found[2]).run
    if not (steps.is_comparable(low) and steps.is_comparable(high) and mean_ms(high) > mean_ms(low)):
        yield f"it does not from W = {low.quorum} to W = {high.quorum}"
    yield from differs("the rise", found[3], mean_ms(high) - mean_ms(low))


def left_out(found: re.Match, _: Runs) -> Wrong:
    """Whether a section has figures of a W of which it says that there are none."""
    for quorum in quorums_in(found[1]):
        if re.search(rf"(?m)^\| {quorum} \| (?!0 \|).*\d", found[0]):
            yield f"the section has figures at W = {quorum}"


def replaced(_: re.Match, of: Runs) -> Wrong:
    if not any(account.replaced for account in of.accounts):
        yield "no older write replaced a newer one"


def never_everywhere(found: re.Match, of: Runs) -> Wrong:
    for text, count, quorum in re.findall(r"([\d,]+(?: to [\d,]+)?) of ([\d,]+) at W = (\d+)", found[0]):
        lags = reads.lags_us(of.at(quorum))
        yield from differs(f"acknowledged writes at W = {quorum}", count, len(lags))
        yield from differs(f"never everywhere at W = {quorum}", text, sum(lag == inf for lag in lags))


def all_met_a_fault(_: re.Match, of: Runs) -> Wrong:
    if not all(faults.is_disturbed(run, write) for run in of.runs for write in run.acknowledged):
        yield "some met none"


def no_delays(_: re.Match, of: Runs) -> Wrong:
    if any(len(copies) == len(run.followers) for run in of.runs for copies in latency.copies_of(run).values()):
        yield "the trace has all delays of some writes"


NUMBER = r"([\d,]+(?:\.\d+)?)"
AT = r"(?P<at> at W = [\d, and]+)?"
STATEMENTS: list[tuple[str, Callable[[re.Match, Runs], Wrong]]] = [
    (r"Waiting for [^.;]*\(W = \d+\), a write took .*? (?:per quorum|writes\)).*?\.(?= |$)", means),
    (rf"Each additional acknowledgement delayed the same writes by {NUMBER} ms .*?\.(?= |$)", cost_per_ack),
    (r"Latency over the whole run is unknown where a fault interrupted .*? ms\)\.", cut_off),
    (r"At ([W=\d, and]+) the latency covers only the writes that succeeded despite the faults\.", spared),
    (rf"Of {NUMBER} writes, .*?; they are excluded from the latency statistics\.", failures),
    (r"Failed writes among those that overlapped a fault: .*?\.", met_a_fault),
    (r"Acknowledged writes lost in the leader failure: .*? data combined\.", leader_loss),
    (
        r"(?:At W = ([\d, and]+), (?:a|the)|A|The) recovered followers?( caught up| did not catch up) "
        r"on the writes that \w+ had missed\.",
        caught_up,
    ),
    (r"Differences caused by out-of-order writes are not attributed to the fault\.", anything),
    (r"Acknowledged writes missing from the most up-to-date follower after the leader failure: .*?\.", lost_to_the_next),
    (
        r"After replication had finished, (?:every follower matched the leader|(?P<wrong>\d+(?: to \d+)?) of \d+ "
        rf"follower values differed from the leader's){AT}(?:; in simulation, .*?)?\.(?= |$)",
        in_the_end,
    ),
    (r"It is unknown whether the followers converged\.", not_known),
    (r"Acknowledged writes that no node held at the end: .*?\.", lost),
    (
        rf"If the leader had failed at a random instant at W = (\d+), the mean loss would have been {NUMBER} acknowledged writes "
        rf"with the most up-to-date follower promoted, {NUMBER} with a random follower, and {NUMBER} with all followers' "
        r"data combined.*?\.(?= |$)",
        if_the_leader_had_died,
    ),
    (
        rf"If the leader had failed at a random instant at W = (\d+), promoting the most up-to-date follower would have lost no "
        rf"acknowledged write, and promoting a random follower would have lost {NUMBER}(?: to [\d,.]+)? on average\.",
        none_with_the_best,
    ),
    (r"A read from a random follower at the moment of the acknowledgement would have .*? at W = \d+\.", stale),
    (r"Beyond the injected delays, the median overhead was ([\d. to]+) ms per write( outside fault periods)?\.", added),
    (r"No delay was injected.*?\.(?= |$)", anything),
]


# Sentences of the page that were false once.
ELSEWHERE: list[tuple[str, Callable[[re.Match, Runs], Wrong]]] = [
    (r"(?:wait for each other|competed for CPU time|queueing behind other writes)[^.]*\.", never),
    (r"was saturated[^.]*\.", never),
    (r"The slowest write, at W = (\d+), took ([\d.]+) ms(?:: it waited for (f\d+))?", slowest),
    (r"Too few quorums can be compared|These runs do not allow a comparison of W = 1", unknown_latency),
    (r"From W = (\d+) to W = (\d+), the mean rose by ([\d.]+) ms", rises),
    (r"(?m)^There is no usable trace at ([W=\d, and]+) so [^\n]*\n\n(?:(?!##)[^\n]*\n)*", left_out),
    (r"an older write may have overwritten it", replaced),
    (r"Acknowledged writes that at least one follower never received: [^.*]*", never_everywhere),
    (r"Every acknowledged write overlapped a fault, so the overhead is unknown", all_met_a_fault),
    (r"No acknowledged write has all its delays in the trace", no_delays),
    (r"Estimated mean number of lost writes( if a random follower is promoted)?: [^*\]]+", lost_on_average),
    (r"\| W \| Values compared \|.*\n.*\n(?:\|.*\n)+", wrong_at_each),
]


def check(accounts: list[Account], summary: dict, page: str) -> tuple[int, list[str]]:
    """How many sentences were held against the raw files, and what these refute. Each of the answer has to be known here."""
    of, rest, checked, wrong = Runs(accounts), summary["answer"], 0, []
    for pattern, refute in STATEMENTS:
        found = list(re.finditer(pattern, rest))
        wrong += [f"{text}: {match[0]}" for match in found for text in refute(match, of)]
        checked += len(found)
        rest = re.sub(pattern, "", rest)
    for pattern, refute in ELSEWHERE:
        found = list(re.finditer(pattern, page))
        wrong += [f"{text}: {match[0]}" for match in found for text in refute(match, of)]
        checked += len(found)
    return checked, wrong + ([f"nothing checks: {rest.strip()}"] if rest.strip() else [])
