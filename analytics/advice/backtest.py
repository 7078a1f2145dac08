"""Checks that a difference between two groups of runs also holds for the latest runs of each."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.advice.comparison import compare
from analytics.advice.slots import score_slots
from analytics.models.runs import Runs
from engine.core.clock import DAY_US

TRAINING_FRACTION: Final = 0.7
_RESAMPLES: Final = 100


@dataclass(frozen=True, slots=True, kw_only=True)
class BackTest:
    """How a recommended time did in the latest runs.

    Attributes:
        learned, judged: the number of earlier and of later runs at the two times.
        holds: whether the current time was worse in both the earlier and the later runs.
        time_saved: the fraction of the mean duration that the suggested time saves.
        failures_saved: the absolute reduction in the failure rate.
        agreement: the fraction of resamples of the later runs in which the suggested time wins.
    """

    learned: int
    judged: int
    holds: bool
    time_saved: float
    failures_saved: float
    agreement: float


def latest(chosen: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the last 30 % of a mask's runs."""
    return np.asarray(chosen & (np.cumsum(chosen) > int(chosen.sum() * TRAINING_FRACTION)))


def split(runs: Runs) -> tuple[Runs, Runs]:
    """Split runs chronologically into a training set and a test set."""
    later = latest(np.ones(len(runs), dtype=bool))
    return runs.only(~later), runs.only(later)


def backtest(runs: Runs, current: NDArray[np.bool_], suggested: NDArray[np.bool_]) -> BackTest:
    """Test a time at which a job has run before. Each time's runs are split on their own."""
    later = latest(current), latest(suggested)
    random = np.random.default_rng(0)
    drawn = [random.choice(np.flatnonzero(mask), (_RESAMPLES, mask.sum())) for mask in later]
    took, suggested_took = (runs.duration_ms[rows].mean(axis=1) for rows in drawn)
    failing, suggested_failing = (runs.failed[rows].mean(axis=1) for rows in drawn)
    before, after = (float(runs.duration_ms[mask].mean()) for mask in later)
    comparison = compare(runs, *later)
    earlier = compare(runs, current & ~later[0], suggested & ~later[1])
    judged = int(later[0].sum() + later[1].sum())
    return BackTest(
        learned=int(current.sum() + suggested.sum()) - judged,
        judged=judged,
        holds=comparison.looks_worse and earlier.looks_worse,
        time_saved=1 - after / before if before else 0.0,
        failures_saved=comparison.failing,
        agreement=float(np.mean((suggested_took < took) | (suggested_failing < failing))),
    )


def agreement_on_best(runs: Runs, best: int) -> float:
    """Return the fraction of day-level resamples in which `best` is a job's best hour."""
    random = np.random.default_rng(0)
    days = runs.at_us // DAY_US
    names, day_indexes = np.unique(days, return_inverse=True)
    order = [np.flatnonzero(day_indexes == day) for day in range(len(names))]
    same = 0
    for _ in range(_RESAMPLES):
        drawn = random.integers(0, len(names), len(names))
        rows = np.concatenate([order[day] for day in drawn])
        slots = score_slots(runs.only(rows))
        same += bool(slots) and slots[0].hour == best
    return same / _RESAMPLES
