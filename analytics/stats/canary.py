"""Compares a job's canary version with the previous one and decides to advance or roll back."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa
import scipy  # its submodules are loaded on first use
from numpy.typing import NDArray

from analytics.charts.units import milliseconds
from analytics.stats.compare import chance_of_larger, chance_of_more, wilson
from analytics.stats.evidence import evidence_of_more
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.ids import Instant
from engine.model.jobs.canary import Canary, TrialClaim

WORSE_EVIDENCE: Final = 100.0
"""Evidence at which a canary is declared worse. An equally good version rarely reaches it."""
DOUBTFUL_EVIDENCE: Final = 4.0
"""Evidence above which a canary must complete more runs before its share is increased."""
TOLERATED_SLOWDOWN_MS: Final = 100.0
"""Slowdown that is always tolerated in a canary, no matter how short the runs are."""
_WARMUP_RUNS: Final = 8
"""Number of initial runs that establish normal durations before any run counts as slow."""
TRIAL_CHANCE_MAX: Final = 0.05
UNCLAIMED_CHANCE_MAX: Final = 0.002
"""The p-value that a gain needs if it is not the one that the trial's claim predicted."""
CLAIM_RUNS_MIN: Final = 4
"""The runs at each time to which a claim must apply before it is judged."""
CLAIM_ROUNDS_MAX: Final = 8
"""The multiple of its runs after which the trial of a claim gives up."""
TRIAL_GAIN_MIN: Final = 1.1
"""How many times as long the old time's runs must take for a trial to keep the new time."""
TRIAL_SETBACK: Final = 2
"""A trial stops once the new time has this many more failures, or takes this many times as long."""


class Interval(NamedTuple):
    """An observed value with its 95% confidence interval."""

    value: float
    low: float
    high: float


@dataclass(frozen=True, slots=True)
class VersionStatistics:
    """One job version's run counts, success rate and median duration of successful runs."""

    runs: int
    failed: int
    success: Interval | None
    median_ms: Interval | None


@dataclass(frozen=True, slots=True)
class Comparison:
    """The comparison of a canary version with the previous version of a job.

    Attributes:
        regression: describes how the new version is clearly worse, or is empty if it is not.
        is_doubtful: whether the new version may be worse.
        successes: the number of successful canary runs since its share of the job's runs last
            changed.
    """

    before: VersionStatistics
    new: VersionStatistics
    regression: str
    is_doubtful: bool
    successes: int

    @property
    def summary(self) -> str:
        """One-sentence summary of the canary comparison."""
        if self.regression:
            return f"the new version is worse: {self.regression}"
        if not self.new.runs or not self.before.runs:
            return "both versions must have runs before they can be compared"
        if self.is_doubtful:
            return "the new version may be worse; more runs are needed to be sure"
        return (
            "there is no sign that the new version is worse; the confidence intervals show "
            "how certain that is"
        )


def compare(canary: Canary, table: pa.Table) -> Comparison:
    """Compare a canary with the previous version, using the history's `tried_runs` query."""
    names = "is_new", "went_well", "took_ms", "started_us"
    is_new, went_well, took_ms, started_us = (table[name].to_numpy() for name in names)
    step = np.searchsorted(canary.begun_us, started_us, side="right") - 1
    new, before = (
        _version_statistics(went_well[chosen], took_ms[chosen]) for chosen in (is_new, ~is_new)
    )
    evidence = evidence_of_more(is_new, ~went_well, step)
    if limit := canary.rule.may_take:
        # Count failures here too. Otherwise the version that fails more would have too few runs.
        adjusted_ms = np.where(is_new, (took_ms - TOLERATED_SLOWDOWN_MS) / limit, took_ms)
        is_bad = ~went_well | _are_slow(adjusted_ms, went_well & ~is_new)
        evidence = max(
            evidence, evidence_of_more(*(o[_WARMUP_RUNS:] for o in (is_new, is_bad, step)))
        )
    return Comparison(
        before=before,
        new=new,
        regression=_describe_comparison(new, before) if evidence >= WORSE_EVIDENCE else "",
        is_doubtful=evidence >= DOUBTFUL_EVIDENCE,
        successes=int(np.count_nonzero(is_new & went_well & (step == len(canary.begun_us) - 1))),
    )


def verdict(canary: Canary, comparison: Comparison, now: Instant) -> tuple[bool, str] | None:
    """Decide whether a canary advances to a larger share of the job's runs or rolls back.

    Returns (True, reason) to advance, (False, reason) to roll back, or None to keep waiting.
    """
    rule, good = canary.rule, comparison.successes
    if comparison.regression:
        return (False, comparison.regression) if rule.rolls_back else None
    if comparison.is_doubtful or not good:
        return None
    if rule.good_runs and good >= rule.good_runs:
        return True, f"{good} runs succeeded at {canary.percent} %"
    if rule.after_us and now - canary.begun_us[-1] >= rule.after_us:
        lasted = format_duration(rule.after_us)
        return True, (
            f"the new version was healthy for {lasted} at {canary.percent} %, with {good} "
            "successful runs"
        )
    return None


class _TrialSide(NamedTuple):
    """The runs at one of a trial's two times, with the durations of the successful ones."""

    runs: int
    failed: int
    took_ms: NDArray[np.float64]

    @property
    def median_ms(self) -> float:
        return float(np.median(self.took_ms)) if len(self.took_ms) else math.nan

    def __str__(self) -> str:
        took = f", median {milliseconds(self.median_ms)}" if len(self.took_ms) else ""
        return f"{counted(self.runs, 'run')}, {self.failed} failed{took}"


def _trial_sides(table: pa.Table) -> list[_TrialSide]:
    is_new, went_well, took_ms = (
        np.array(table[name].to_pylist(), dtype=kind)
        for name, kind in (("is_new", bool), ("went_well", bool), ("took_ms", float))
    )
    return [
        _TrialSide(int(side.sum()), int((side & ~went_well).sum()), took_ms[side & went_well])
        for side in (~is_new, is_new)
    ]


def _claimed_sides(table: pa.Table) -> list[_TrialSide]:
    return _trial_sides(
        table.filter(table["applies"]) if "applies" in table.column_names else table
    )


def _trial_results(table: pa.Table) -> str:
    old, new = _claimed_sides(table)
    scope = "; only periods with the other job count" * (old.runs + new.runs < len(table))
    return f"new time: {new}; old time: {old}{scope}"


def trial_progress(canary: Canary, table: pa.Table) -> str:
    """Describe a trial's results so far."""
    least = canary.rule.good_runs
    most = least * (CLAIM_ROUNDS_MAX if canary.rule.claim else 2)
    return f"cannot tell yet ({_trial_results(table)}); it takes {least} to {most} runs at each"


def trial_verdict(canary: Canary, table: pa.Table) -> tuple[bool, str] | None:
    """Return whether a trial keeps the new time, and why, or None if it cannot tell yet.

    Stopping by mistake only restores the old time, so harm needs little evidence. A claim is tested
    on the runs to which it applies. Without one, any gain over all runs counts.
    """
    (old, new), claim = _trial_sides(table), canary.rule.claim
    overall, results = f"new time: {new}; old time: {old}", _trial_results(table)
    extra_failures = new.failed - new.runs * old.failed / max(1, old.runs)
    is_slower = len(new.took_ms) > 1 and (
        new.median_ms > TRIAL_SETBACK * old.median_ms + TOLERATED_SLOWDOWN_MS
    )
    if extra_failures >= TRIAL_SETBACK or is_slower:
        return False, f"the new time is worse ({overall})"
    rounds = min(old.runs, new.runs) // canary.rule.good_runs
    if not rounds:
        return None
    chances = []
    if extra_failures < 0:
        chances.append(chance_of_more(old.failed, old.runs, new.failed, new.runs))
    ratio, _, chance = _speedup(old, new)
    if (
        extra_failures < 1
        and max(ratio * new.median_ms, old.median_ms) >= TRIAL_GAIN_MIN * new.median_ms
    ):
        chances += [chance, chance_of_larger(old.took_ms, new.took_ms)]
    if min(chances, default=1.0) <= (UNCLAIMED_CHANCE_MAX if claim else TRIAL_CHANCE_MAX):
        return True, overall
    holds = _claim_holds(claim, *_claimed_sides(table)) if claim else None
    if holds and (extra_failures < 0 or ratio >= 1):  # the other runs must not pay for it
        return True, results
    if (holds is False or not claim) and not chances:
        return False, f"the new time is no better ({results})"
    tested = min(side.runs for side in _claimed_sides(table))
    lacks_runs = claim and holds is not False and tested < 2 * canary.rule.good_runs
    is_over = rounds >= (CLAIM_ROUNDS_MAX if lacks_runs else 2)
    return (
        (False, f"the trial could not tell which time is better ({results})") if is_over else None
    )


def _claim_holds(claim: TrialClaim, old: _TrialSide, new: _TrialSide) -> bool | None:
    """Return whether runs confirm a claim or rule out its least effect, or None if neither."""
    if min(old.runs, new.runs) < CLAIM_RUNS_MIN:
        return None
    is_possible = False
    if claim.slower is not None:
        ratio, high, chance = _speedup(old, new)
        if chance <= TRIAL_CHANCE_MAX and ratio >= max(TRIAL_GAIN_MIN, math.sqrt(claim.slower)):
            return True
        is_possible = high >= max(TRIAL_GAIN_MIN, claim.slower)
    if claim.failing is not None:
        if chance_of_more(old.failed, old.runs, new.failed, new.runs) <= TRIAL_CHANCE_MAX:
            return True
        is_possible |= wilson(old.failed, old.runs)[1] - new.failed / new.runs >= claim.failing
    return None if is_possible else False


def _speedup(old: _TrialSide, new: _TrialSide) -> tuple[float, float, float]:
    """Return the ratio of the geometric mean durations, its upper bound and Welch's p-value."""
    logs = np.log1p(old.took_ms), np.log1p(new.took_ms)
    if (freedom := min(map(len, logs)) - 1) < 1:
        return 1.0, math.inf, 1.0
    gain = logs[0].mean() - logs[1].mean()
    error = math.sqrt(sum(side.var(ddof=1) / len(side) for side in logs)) + 1e-9
    high = gain + error * scipy.special.stdtrit(freedom, 0.975)
    return math.exp(gain), math.exp(high), float(scipy.special.stdtr(freedom, -gain / error))


def _are_slow(took_ms: NDArray[np.float64], is_usual: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return a mask of the runs slower than the 75th percentile of earlier baseline runs.

    The threshold is recomputed each time the number of runs doubles, and never uses later runs.
    """
    is_slow, start = np.zeros(len(took_ms), dtype=bool), _WARMUP_RUNS
    while start < len(took_ms):
        usual = took_ms[:start][is_usual[:start]]
        if len(usual):
            is_slow[start : 2 * start] = took_ms[start : 2 * start] > np.quantile(usual, 0.75)
        start *= 2
    return is_slow


def _describe_comparison(new: VersionStatistics, before: VersionStatistics) -> str:
    """Describe the failures and durations of both job versions when the canary is worse."""
    text = (
        f"{new.failed} of its {new.runs} runs failed, compared with {before.failed} of "
        f"{before.runs} for the previous version"
    )
    if new.median_ms and before.median_ms:
        takes, took = milliseconds(new.median_ms.value), milliseconds(before.median_ms.value)
        text += f"; the median run takes {takes}, compared with {took} before"
    return text


def _version_statistics(
    went_well: NDArray[np.bool_], took_ms: NDArray[np.float64]
) -> VersionStatistics:
    runs, good = len(went_well), int(np.count_nonzero(went_well))
    success = Interval(good / runs, *wilson(good, runs)) if runs else None
    return VersionStatistics(
        runs, runs - good, success, median(took_ms[went_well & ~np.isnan(took_ms)])
    )


def median(values: NDArray[np.float64]) -> Interval | None:
    """Return the median and its rank-based confidence interval, or None below six values.

    >>> median(np.arange(100.0))
    Interval(value=49.5, low=39.0, high=60.0)
    """
    count = len(values)
    if count < 6:
        return None
    ordered, reach = np.sort(values), 0.98 * math.sqrt(count)
    low = max(0, math.floor(count / 2 - reach) - 1)
    high = min(count - 1, math.ceil(count / 2 + reach))
    return Interval(float(np.median(ordered)), float(ordered[low]), float(ordered[high]))
