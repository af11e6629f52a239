"""The original lab's statements, each held against the data.

A statement is `confirmed`, `refuted` or `not_testable`. How an experiment whose runs were not
disturbed might have ended otherwise is the model's to say, not the data's: here every such run
may end otherwise that has no mechanism against it.
"""

from dataclasses import dataclass

from . import consistency, durability
from .compare import Value
from .copies import Account
from .facts import Run


def lost_nothing(run: Run) -> bool:
    """Whether nothing was broken and each write reached each follower: every copy acknowledged."""
    whole = len(run.copies) == len(run.writes) * len(run.followers)
    return not run.config.get("faults") and whole and all(copy.outcome == "acked" for copy in run.copies)


def written_once(run: Run) -> bool:
    """Whether no key is written twice."""
    workload = run.config["workload"]
    return bool(workload.get("key_order", "rotation") == "rotation" and workload["writes"] <= workload["keys"])


def never_overlap(run: Run) -> bool:
    """Whether a successful write reaches every follower before the next write to its key starts."""
    workload = run.config["workload"]
    in_batches = workload.get("key_order", "rotation") == "rotation" and workload["pacing"] == "batch"
    apart = workload["concurrency"] == 1 or in_batches and workload["concurrency"] <= workload["keys"]
    return bool(run.quorum == len(run.followers) and apart)


def allows_race(run: Run) -> bool:
    """Whether neither the followers nor the workload keep an older write from overwriting a newer one."""
    return not (run.keeps_newest or written_once(run) or never_overlap(run))


def mechanism(run: Run) -> str | None:
    """Why the run's followers could not but end as their leader did, if they could not."""
    if not lost_nothing(run) and run.config["network"].get("catch_up") != "snapshot":
        return None
    if not lost_nothing(run):
        return "caught_up" if run.keeps_newest or written_once(run) else None
    if run.keeps_newest:
        return "versions"
    if written_once(run):
        return "written_once"
    return "no_overlap" if never_overlap(run) and len(run.acknowledged) == len(run.writes) else None


@dataclass(frozen=True)
class Ending:
    """How one run ended, and whether it might have ended otherwise."""

    quorum: int
    verdict: str
    diverged: int
    replaced: int
    mechanism: str | None
    might_differ: bool

    @staticmethod
    def of(account: Account) -> "Ending":
        run = account.run
        verdict = consistency.verdict(run)
        diverged = sum(pair.state != "match" for pair in consistency.pairs(run, run.settled))
        replaced, _ = durability.replaced(account)
        why = mechanism(run)
        modelled = not run.config.get("faults") and run.config["network"].get("catch_up") != "snapshot"
        differs = diverged > 0 or replaced > 0 or why is None and (modelled or allows_race(run))
        return Ending(run.quorum, verdict, diverged, replaced, why, differs and consistency.is_compared(run))

    @property
    def had_to_match(self) -> bool:
        """Whether the followers matched, and could not but match."""
        return self.mechanism is not None and self.verdict == "consistent" and self.replaced == 0


def inconsistent_below_n(below: list[Ending]) -> str:
    """Followers are inconsistent for W < N: one counterexample shows it."""
    if any(ending.might_differ for ending in below):
        return "confirmed"
    return "refuted" if any(ending.had_to_match for ending in below) else "not_testable"


def only_at_n(below: list[Ending], followers: int) -> str:
    """W = N is necessary: a guarantee at a smaller W refutes it, and a counterexample at each smaller W shows it."""
    if inconsistent_below_n(below) == "refuted":
        return "refuted"
    differing = {ending.quorum for ending in below if ending.might_differ}
    return "confirmed" if differing and differing >= set(range(1, followers)) else "not_testable"


def consistent_at_n(ending: Ending | None) -> str:
    """Followers are consistent at W = N: one run that matched is no proof, a mechanism is."""
    if ending is None:
        return "not_testable"
    if ending.might_differ:
        return "refuted"
    return "confirmed" if ending.had_to_match else "not_testable"


def of(accounts: list[Account]) -> dict[str, Value]:
    """What became of each statement on consistency, by their paths in summary.json."""
    followers = len(accounts[0].run.followers)
    endings = [Ending.of(account) for account in accounts]
    below = [ending for ending in endings if ending.quorum < followers]
    at_n = [ending for ending in endings if ending.quorum == followers]
    below_n, guaranteed = inconsistent_below_n(below), consistent_at_n(at_n[0] if at_n else None)
    found: dict[str, Value] = {
        "claims[3].finding": below_n,
        "claims[4].finding": guaranteed,
        "claims[5].finding": only_at_n(below, followers),
    }
    for index, (account, ending) in enumerate(zip(accounts, endings)):
        is_compared = consistency.is_compared(account.run)
        matched = "guaranteed" if ending.had_to_match else "matched"
        state = "unknown" if not is_compared else "diverged" if ending.diverged else matched
        found |= {
            f"rows[{index}].consistency.state": state,
            f"rows[{index}].consistency.divergent": ending.diverged,
            f"rows[{index}].failed_writes": len(account.run.writes) - len(account.run.acknowledged),
        }
    for claim, of_claim in ((3, below), (4, at_n)):
        for index, ending in enumerate(of_claim):
            at = f"claims[{claim}].evidence.runs[{index}]"
            found |= {
                f"{at}.quorum": ending.quorum,
                f"{at}.verdict": ending.verdict,
                f"{at}.diverged": ending.diverged,
                f"{at}.replaced": ending.replaced,
                f"{at}.mechanism": ending.mechanism,
            }
    return found
