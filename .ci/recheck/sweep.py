"""Many seeds of the committed experiments of the lab's node, in virtual time: figures recomputed."""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterable
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from . import figures
from .compare import Value, differences
from .summary import check as check_summary

CONFIG = Path(__file__).resolve().parents[2] / "experiments.toml"
# Every figure of these is recomputed.
EXPERIMENTS = ("follower-crash", "leader-crash", "partition", "slow-follower", "catch-up")
# Of these, the summary table.
ONLY_STATED = (
    "quorum",
    "barrier",
    "versioned",
    "ordered",
    "lab-ordered",
    "lab-ordered-jitter",
    "open-loop",
    "failover",
    "lab-ordered-failover",
    "pbs-disk",
    "three-regions",
)


def simulate(labctl: str, experiment: str, seed: int, folder: Path) -> tuple[Path, Path]:
    """Runs every W of an experiment in virtual time. Returns where its data and its report are."""
    data, report = folder / "data", folder / "report"
    command = [labctl, "run", "all", "-e", experiment, "--seed", str(seed), "--backend", "sim"]
    command += ["--config", CONFIG, "--data", data, "--report", report]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{experiment} at seed {seed}: exit {done.returncode}\n{done.stderr}")
    # The default experiment has no folder of its own.
    inside = experiment if (data / experiment).is_dir() else "."
    return data / inside, report / inside


def figures_of(data: Path, report: Path) -> tuple[dict[str, Value], object]:
    """What the raw files say, and what summary.json says."""
    return figures.of(figures.read_runs(data)), json.loads((report / "summary.json").read_text("utf-8"))


def recheck(labctl: str, experiment: str, seed: int) -> tuple[int, int, list[str]]:
    """The runs of one seed of an experiment, one at each W, how many figures were checked, and what is wrong."""
    with tempfile.TemporaryDirectory() as folder:
        data, report = simulate(labctl, experiment, seed, Path(folder))
        runs, summary = figures.read_runs(data), json.loads((report / "summary.json").read_text("utf-8"))
        ours = figures.of(runs) if experiment in EXPERIMENTS else {}
        wrong = check_summary(runs, (report / "report.md").read_text("utf-8"))
    return len(runs), len(ours), [*map(str, differences(ours, summary)), *wrong]


def sweep(labctl: str, seeds: Iterable[int]) -> list[str]:
    """Rechecks each experiment with faults at each seed, the others at every fifth. Returns all that is wrong, in words."""
    seeds = list(seeds)
    runs, wrong = 0, []
    with ProcessPoolExecutor(os.cpu_count()) as pool:
        for experiment in EXPERIMENTS + ONLY_STATED:
            own = seeds if experiment in EXPERIMENTS else seeds[::5]
            found = list(pool.map(partial(recheck, labctl, experiment), own))
            texts = [f"{experiment} at seed {seed}: {text}" for seed, (*_, texts) in zip(own, found) for text in texts]
            checked = sum(count for _, count, _ in found)
            print(f"{experiment}: {len(own)} seeds, {checked} figures beside the summary table, {len(texts)} wrong", flush=True)
            runs, wrong = runs + sum(count for count, *_ in found), wrong + texts
    print(f"{runs} runs in virtual time: {len(wrong)} figures that the raw files refute")
    return wrong
