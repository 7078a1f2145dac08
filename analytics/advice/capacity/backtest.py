"""Backtests autoscaling strategies by simulating each past day.

Each day is planned using only the days before it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from analytics.advice.capacity.demand import BEFORE, MINUTE_S, Coming, Demand, demand
from analytics.advice.capacity.habits import HOUR_S, Habits, Past, learned
from analytics.advice.capacity.planning import Bounds, Strategy, planned
from analytics.advice.capacity.pool import Day, Played, played

DAY_S: Final = 24 * HOUR_S
DAY_MIN: Final = DAY_S // MINUTE_S
LEARNED_DAYS: Final = 14
"""Days of history used to learn run durations. Older runs no longer reflect current behavior."""
COMPARED_DAYS: Final = 7
"""Days over which actual demand is compared with predicted demand, to calibrate the forecast."""
COMPARED_MIN: Final = 60
"""Minimum number of minutes with comparable demand needed to calibrate the forecast."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Judged:
    """The result of simulating one day with each autoscaling strategy."""

    begin_s: int
    runs: int
    by: Mapping[Strategy, Played]


def known_demand(habits: Habits, past: Past, begin_s: float, minutes: int, wait_s: float) -> Demand:
    """Return the slot demand of the runs whose fire times were known, from `begin_s` on."""
    scheduled_runs = past.only(past.is_known)
    coming = Coming(
        due_s=scheduled_runs.due_s - begin_s,
        habit=habits.of(scheduled_runs.job, scheduled_runs.due_s),
        took_s=habits.took_s,
    )
    return demand(coming, minutes, wait_s, habits.shares)


def learned_before(past: Past, begin_s: float, wait_s: float) -> Habits:
    """Learn run durations from the runs before `begin_s`, and measure their forecast error."""
    before = _within(past, begin_s - LEARNED_DAYS * DAY_S, begin_s)
    before = before.only(before.due_s + before.took_s <= begin_s)
    habits = learned(before)
    before = _within(before, begin_s - COMPARED_DAYS * DAY_S, begin_s)
    first = begin_s - COMPARED_DAYS * DAY_S
    minutes = COMPARED_DAYS * DAY_MIN
    foretold = known_demand(habits, before, first, minutes, wait_s)
    scheduled_runs = before.only(before.is_known)
    really = Coming(
        due_s=scheduled_runs.due_s - first,
        habit=np.arange(len(scheduled_runs.due_s)),
        took_s=scheduled_runs.took_s[:, None],
    )
    needed = demand(really, minutes, wait_s).mean
    # Skip minutes with less than one predicted slot, where a single run would distort the ratio.
    shares = (needed / np.maximum(1.0, foretold.mean))[foretold.mean >= 1.0]
    if len(shares) < COMPARED_MIN:
        return habits
    return replace(habits, shares=np.quantile(shares, np.linspace(0.0, 1.0, 101)))


def backtest(
    past: Past, days: int, bounds: Mapping[Strategy, Bounds], wait_s: float
) -> Iterator[Judged]:
    """Yield simulation results for the most recent `days` days, oldest first.

    Only complete days that are preceded by another day of history are simulated.
    """
    if not len(past.due_s):
        return
    end = int(past.due_s[-1] // DAY_S) * DAY_S
    first = max(end - days * DAY_S, int(past.due_s[0] // DAY_S + 2) * DAY_S)
    for begin in range(first, end, DAY_S):
        habits = learned_before(past, begin, wait_s)
        runs = _within(past, begin, begin + DAY_S)
        day = Day(
            due_s=runs.due_s - begin,
            took_s=runs.took_s,
            is_known=runs.is_known,
            places=habits.places(wait_s)[habits.of(runs.job, runs.due_s)],
        )
        looked_at = _within(past, begin - BEFORE * MINUTE_S, begin + DAY_S)
        needs = known_demand(habits, looked_at, begin, DAY_MIN, wait_s)
        results = {
            strategy: played(day, strategy, limits, planned(needs, limits), wait_s)
            for strategy, limits in bounds.items()
        }
        yield Judged(begin_s=begin, runs=len(runs.due_s), by=results)


def _within(past: Past, since: float, until: float) -> Past:
    low, high = np.searchsorted(past.due_s, (since, until))
    return past.only(slice(int(low), int(high)))


def summed(parts: Sequence[tuple[int, Played]]) -> Played:
    """Merge the simulation results of several days, each given with its number of runs."""
    runs = max(1, sum(count for count, _ in parts))

    def mean(name: str) -> float:
        return sum(count * float(getattr(result, name)) for count, result in parts) / runs

    return Played(
        worker_hours=sum(result.worker_hours for _, result in parts),
        wait_mean_s=mean("wait_mean_s"),
        wait_p95_s=mean("wait_p95_s"),
        late=mean("late"),
        changes=sum(result.changes for _, result in parts),
    )
