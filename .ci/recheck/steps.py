"""What each step of W costs: the same writes at two W, and what the lab said of it."""

import math
from dataclasses import dataclass

from .compare import Value, in_ms
from .facts import Fault, Run
from .faults import cut_off, spans
from .latency import copies_of, overheads_us
from .sample import Dependence, Interval, dependence_of, interval_of, mean, mean_interval, mean_of, quantiles_of
from .sample import quantile, standard_error, student_quantile


def delays_us(run: Run) -> dict[int, list[tuple[str, int]]]:
    """By write: the delay that was drawn for each follower, where the leader's trace has them all."""
    drawn = {number: [(copy.follower, copy.delay_us) for copy in copies] for number, copies in copies_of(run).items()}
    return {number: of_write for number, of_write in drawn.items() if len(of_write) == len(run.followers)}


@dataclass(frozen=True)
class Step:
    """The writes acknowledged at two W, by number: how long each took at either."""

    low: Run
    high: Run
    all: dict[int, tuple[int, int]]
    # Of these, those known to have drawn the same delay for every follower at both: what differs
    # between the two latencies is W alone.
    same: dict[int, tuple[int, int]]
    # Those known to have drawn others.
    other: int

    @staticmethod
    def between(low: Run, high: Run) -> "Step":
        before = {write.number: write.latency_us for write in low.acknowledged}
        after = {write.number: write.latency_us for write in high.acknowledged}
        both = {number: (before[number], after[number]) for number in sorted(before.keys() & after.keys())}
        drawn, again = delays_us(low), delays_us(high)
        known = [number for number in both if number in drawn and number in again]
        same = {number: both[number] for number in known if drawn[number] == again[number]}
        return Step(low, high, both, same, len(known) - len(same))

    @property
    def is_paired(self) -> bool:
        """Whether the interval compares write by write: all writes of both runs are paired, and independent."""
        is_complete = len(self.same) == len(self.low.acknowledged) == len(self.high.acknowledged)
        return is_complete and not self.is_correlated and not self.dependence.is_dependent

    @property
    def is_correlated(self) -> bool:
        """Whether one round gives no interval."""
        return any(is_dependent(run) or was_too_busy(run) for run in (self.low, self.high))

    @property
    def differences_us(self) -> list[int]:
        """How much later each of the same writes was answered at the higher W."""
        return [after - before for before, after in self.same.values()]

    @property
    def dependence(self) -> Dependence:
        """Whether the differences of writes that follow each other depend on each other."""
        return Dependence.of(self.differences_us)

    def of_writes(self, numbers: set[int]) -> "Step":
        """The same of these writes alone."""
        all_, same = ({k: v for k, v in of.items() if k in numbers} for of in (self.all, self.same))
        return Step(self.low, self.high, all_, same, self.other)


def of_neighbours(runs: list[Run]) -> dict[str, Value]:
    """The figures of each step from one W to the next, by their paths in summary.json."""
    found: dict[str, Value] = {}
    for index, (low, high) in enumerate(zip(runs, runs[1:])):
        at, step = f"paired[{index}]", Step.between(low, high)
        differences = step.differences_us
        dependence = step.dependence
        found |= {
            f"{at}.from": low.quorum,
            f"{at}.to": high.quorum,
            f"{at}.n": len(step.all),
            f"{at}.same_delays": len(step.same),
            f"{at}.other_delays": step.other,
            f"{at}.sooner": sum(difference < 0 for difference in differences),
            f"{at}.from_mean_ms": in_ms(mean([before for before, _ in step.same.values()])) if step.same else None,
            f"{at}.to_mean_ms": in_ms(mean([after for _, after in step.same.values()])) if step.same else None,
        }
        found |= mean_of(f"{at}.mean", differences, dependence)
        found |= quantiles_of(at, differences, dependence, {"median": "0.5"})
        found |= dependence_of(at, dependence)
    return found


def of_whole(runs: list[Run]) -> dict[str, Value]:
    """What one further acknowledgement costs on average, from the lowest W to the highest, and the
    cheapest and the dearest step between, all of the writes that were acknowledged at every W with
    the same delays. Nothing where there is none, or where the latencies of either end depend on each other."""
    tested = [run for run in runs if 1 <= run.quorum <= len(run.followers)]
    if len(tested) < 2:
        return {"cost_per_ack": None}
    steps = [Step.between(low, high) for low, high in zip(tested, tested[1:])]
    numbers = set.intersection(*(set(step.same) for step in steps))
    whole = Step.between(tested[0], tested[-1]).of_writes(numbers)
    differences, width = whole.differences_us, tested[-1].quorum - tested[0].quorum
    if not differences or is_dependent(tested[0]) or is_dependent(tested[-1]):
        return {"cost_per_ack": None}
    interval = mean_interval(differences, whole.dependence)
    costs = [
        mean(step.of_writes(numbers).differences_us) / (step.high.quorum - step.low.quorum) for step in steps
    ]
    return {
        "cost_per_ack.from": tested[0].quorum,
        "cost_per_ack.to": tested[-1].quorum,
        "cost_per_ack.n": len(differences),
        "cost_per_ack.mean_ms": in_ms(mean(differences) / width),
        "cost_per_ack.least_ms": in_ms(min(costs)),
        "cost_per_ack.most_ms": in_ms(max(costs)),
    } | interval_of("cost_per_ack", tuple(end if end is None else end / width for end in interval))


def welch(low: list[int], high: list[int]) -> tuple[float, Interval]:
    """The difference of the means of two independent series, and its interval (Welch)."""
    rise = float(mean(high) - mean(low))
    if len(low) < 2 or len(high) < 2:
        return rise, (None, None)
    one, other = standard_error(low) ** 2, standard_error(high) ** 2
    if not one + other:
        return rise, (rise, rise)
    degrees = (one + other) ** 2 / (one**2 / (len(low) - 1) + other**2 / (len(high) - 1))
    half = student_quantile(degrees) * math.sqrt(one + other)
    return rise, (rise - half, rise + half)


def rise_us(step: Step) -> tuple[float, Interval]:
    """The difference of the means of all acknowledged writes, and its interval."""
    rise, interval = welch(latencies_us(step.low), latencies_us(step.high))
    if step.is_paired:
        return rise, mean_interval(step.differences_us, step.dependence)
    return rise, (None, None) if step.is_correlated else interval


def is_comparable(run: Run) -> bool:
    """Whether a run may be used for a trend: no fault interrupted it, and at least ten and half of its writes succeeded."""
    return not cut_off(run) and len(run.acknowledged) >= max(10, len(run.writes) / 2)


def latencies_us(run: Run) -> list[int]:
    return [write.latency_us for write in run.acknowledged]


def is_dependent(run: Run) -> bool:
    """Whether the latencies of a run depend on each other: then one run is no verdict."""
    return Dependence.of(latencies_us(run)).is_dependent


def was_too_busy(run: Run) -> bool:
    """Whether the machine was saturated, and the overhead reached half of the delays' standard deviation."""
    cost = run.manifest.get("load_cost") or {}
    if (cost.get("machine_busy") or 0) < 0.8:
        return False
    if predicted_mean_us(run) is None or run.config.get("faults"):
        return True
    deviation_us = (predicted_quantile_us(run, 0.99) - predicted_quantile_us(run, 0.01)) / 4
    return mean_overhead_us(run) >= deviation_us / 2


def mean_overhead_us(run: Run) -> float:
    """The part of the mean latency that the drawn delays do not explain."""
    overheads = overheads_us(run).values()
    return sum(overheads) / max(len(overheads), 1)


def predicted_quantile_us(run: Run, share: float) -> float:
    """A quantile of the W-th of N delays that are uniform between 0 and the greatest, by bisection."""
    low, high, n = 0.0, 1.0, len(run.followers)
    for _ in range(50):
        x = (low + high) / 2
        below = sum(math.comb(n, k) * x**k * (1 - x) ** (n - k) for k in range(run.quorum, n + 1))
        low, high = (x, high) if below < share else (low, x)
    return float(run.config["network"]["max_delay_ms"] * 1000 * low)


def may_be_load(step: Step, rise: float) -> bool:
    """Whether most of a rise is overhead, on a machine that is not known to have been quiet."""
    for run in (step.low, step.high):
        busy = (run.manifest.get("load_cost") or {}).get("machine_busy")
        is_unknown = busy is None and run.manifest["backend"]["name"] != "sim"
        if is_unknown or (busy or 0) >= 0.8 or run.manifest.get("gaps"):
            return mean_overhead_us(step.high) - mean_overhead_us(step.low) > rise / 2
    return False


def predicted_mean_us(run: Run) -> float | None:
    """The mean of the W-th of N delays that are uniform between 0 and the greatest. Followers that
    are slower than that from before the load until after it come last. None of any other fault, of
    other delays, and where a slow follower's acknowledgement is waited for."""
    network, slow = run.config["network"], 0
    if network.get("min_delay_ms") != 0 or "follower" in network:
        return None
    for fault, ended in spans(run):
        if fault.kind != "slow" or fault.begun_us > 0 or ended < math.inf or added_ms(fault) < network["max_delay_ms"]:
            return None
        slow += 1
    fast = len(run.followers) - slow
    return network["max_delay_ms"] * 1000 * run.quorum / (fast + 1) if run.quorum <= fast else None


def added_ms(fault: Fault) -> int:
    """What a slow fault adds to each delay, as in `+1500 ms`."""
    return int("".join(character for character in fault.detail if character.isdigit()))


def judge(steps: list[Step]) -> str:
    """Confirmed if the mean rises beyond chance at every step; refuted if it does not at one, or rises by less
    than half of what the delays alone would make it; no verdict where latencies depend on each other,
    unless the median at the higher W exceeds p95 at the lower one."""
    directions = []
    for step in steps:
        predicted = [predicted_mean_us(run) for run in (step.low, step.high)]
        expected = max(0, predicted[1] - predicted[0]) if None not in predicted else 0
        rise, (lower, upper) = rise_us(step)
        if (step.is_correlated or lower > 0) and may_be_load(step, float(rise)):
            directions.append("unclear")
        elif step.is_correlated:
            is_separated = quantile(latencies_us(step.high), "0.5") > quantile(latencies_us(step.low), "0.95")
            # With a slow follower, only the run that waits for it has no closed form; its prediction is far higher.
            is_predicted = predicted[0] is not None and rise >= expected / 2
            if not (is_separated and is_predicted):
                return "not_testable"
            directions.append("rises")
        elif lower > 0:
            directions.append("rises")
        else:
            directions.append("no" if upper < expected / 2 or lower == upper == 0 else "unclear")
    if "no" in directions:
        return "refuted"
    return "confirmed" if directions and "unclear" not in directions else "not_testable"


def judge_extremes(whole: Step, steps: list[Step]) -> str:
    """The whole range has to rise. Of the steps to and from the other quorums, a tie is no objection, a significant
    fall refutes, and any other that is not a rise leaves the statement open."""
    if judge([whole]) != "confirmed":
        return judge([whole])
    intervals = [rise_us(step)[1] for step in steps]
    if any(upper is not None and upper < 0 for _, upper in intervals):
        return "refuted"
    holds = all(interval == (0, 0) or judge([step]) == "confirmed" for step, interval in zip(steps, intervals))
    return "confirmed" if holds else "not_testable"


def claims(runs: list[Run]) -> dict[str, Value]:
    """What became of the statements on latency, by their paths in summary.json: it rises with W,
    and W = 1 has the lowest and W = N the highest."""
    tested = [run for run in runs if run.quorum <= len(run.followers) and is_comparable(run)]
    lowest = [run for run in tested if run.quorum == 1]
    highest = [run for run in tested if run.quorum == len(run.followers)]
    neighbours = [Step.between(low, high) for low, high in zip(tested, tested[1:])]
    extremes = []
    if lowest and highest and lowest != highest:
        extremes = [Step.between(lowest[0], run) for run in tested if run.quorum > 1]
        between = [run for run in tested if 1 < run.quorum < highest[0].quorum]
        extremes += [Step.between(run, highest[0]) for run in between]
    found: dict[str, Value] = {}
    found["claims[0].finding"] = judge([Step.between(tested[0], tested[-1])] if neighbours else [])
    found["claims[1].finding"] = judge_extremes(Step.between(lowest[0], highest[0]), extremes) if extremes else judge([])
    for claim, of_claim in ((0, neighbours), (1, extremes)):
        shown = [(step, rise_us(step)) for step in of_claim]
        for index, (step, (rise, interval)) in enumerate(shown):
            at = f"claims[{claim}].evidence.steps[{index}]"
            found |= {f"{at}.from": step.low.quorum, f"{at}.to": step.high.quorum, f"{at}.is_paired": step.is_paired}
            found |= {f"{at}.rise.value_ms": in_ms(rise)} | interval_of(f"{at}.rise", interval)
    return found
