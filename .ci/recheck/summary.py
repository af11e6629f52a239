"""Recomputes the summary table at the top of report.md from the raw files."""

from collections.abc import Iterator
from fractions import Fraction

from . import consistency, faults, survival
from .facts import Run
from .sample import mean, quantile


def differs(what: str, text: str, value: Fraction | float) -> Iterator[str]:
    """Whether a printed number is not this value, to its last digit, or `2.5 to 3.1` not around it."""
    ends = [end.strip().replace(",", "").removesuffix("%") for end in text.split(" to ")]
    half = Fraction(1, 2 * 10 ** len(ends[0].partition(".")[2])) + Fraction(1, 10**6)
    if not Fraction(ends[0]) - half <= Fraction(value) <= Fraction(ends[-1]) + half:
        yield f"{what} is {text}, recomputed {float(value):.6g}"


def table(page: str) -> list[dict[str, str]]:
    """The rows of the first table, by column heading."""
    text = next(block for block in page.split("\n\n") if block.startswith("| W |"))
    header, _, *rows = (line.strip("| ").split(" | ") for line in text.splitlines())
    return [dict(zip(header, row, strict=True)) for row in rows]


def check_row(run: Run, row: dict[str, str]) -> Iterator[str]:
    writes = run.acknowledged
    yield from differs("failed writes", row["Failed writes"], len(run.writes) - len(writes))
    if faults.cut_off(run):
        writes = [write for write in writes if write.answered_us <= run.faults[0].begun_us]
    if latencies := [write.latency_us for write in writes]:
        yield from differs("the mean", row["mean (ms)"], mean(latencies) / 1000)
        for name, p in (("median", "0.5"), ("p95", "0.95"), ("p99", "0.99")):
            yield from differs(name, row[f"{name} (ms)"], Fraction(quantile(latencies, p)) / 1000)
    expected = {"W": str(run.quorum), "Divergent values": "n/a"}
    if consistency.is_compared(run):
        mismatches = [pair.state != "match" for pair in consistency.pairs(run, run.settled)]
        expected["Divergent values"] = f"{sum(mismatches):,}/{len(mismatches):,}"
    if run.failover:
        expected["Lost writes"] = f"{survival.lost(run, [run.failover['held']]):,}/{len(run.acknowledged):,}"
    yield from (f"{name} is {row[name]}, recomputed {value}" for name, value in expected.items() if row[name] != value)


def check(runs: list[Run], page: str) -> list[str]:
    """Describes each cell that disagrees with the raw files."""
    rows = zip(runs, table(page), strict=True)
    return [f"summary at W = {run.quorum}: {error}" for run, row in rows for error in check_row(run, row)]
