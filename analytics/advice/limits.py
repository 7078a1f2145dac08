"""Compares a job's durations with its timeout and with the time between its runs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
import scipy  # its submodules are loaded on first use

from analytics.advice.comparison import MIN_FAILURES, onsets
from analytics.advice.gains import MONTH_US, Gain, predict_recurring
from analytics.advice.job_history import JobHistory
from analytics.advice.recommendation import Recommendation
from analytics.charts.units import milliseconds
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from engine.core.durations import format_duration
from engine.timing.interval import shortest_interval
from engine.timing.parse import schedule_of

MIN_RUNS: Final = 10
RECENT_RUNS: Final = 60
NEAR_FRACTION: Final = 0.8
"""A limit is about to be reached once slow runs use this fraction of it."""
NEAR_TIMEOUT_FRACTION: Final = 0.6
"""If successful runs use this fraction of the timeout, slower runs are being cut off by it."""
FAR_FACTOR: Final = 20
"""A timeout of an hour or more is far too long at this multiple of the longest run."""
_FAR_HISTORY_US: Final = 35 * DAY_US
"""A shorter timeout needs a history that includes a month end."""
_SAFETY_FACTOR: Final = 4


def advise_limits(history: JobHistory) -> Iterator[Recommendation]:
    """Yield advice on a timeout that is too short or too long, and on runs that will overlap."""
    job, runs = history.job, history.all_runs
    good = runs.only(runs.succeeded & (runs.attempts <= 1))
    if len(good) < MIN_RUNS or job.is_external:
        return
    recent = good.only(slice(-RECENT_RUNS, None))
    slow_us = 1000 * float(np.quantile(recent.duration_ms[-2 * MIN_RUNS :], 0.9))
    growth_us = _monthly_growth_us(recent.at_us, recent.duration_ms)
    state = f"slow runs take {milliseconds(slow_us / 1000)}"
    if growth_us:
        state += f", and about {milliseconds(growth_us / 1000)} more each month"

    def is_near(limit_us: int) -> bool:
        return slow_us >= NEAR_FRACTION * limit_us or slow_us + growth_us >= limit_us

    limit = f"the timeout is {format_duration(job.timeout_us)}"
    longest_us = 1000 * float(runs.duration_ms[runs.succeeded].max())
    latest = runs.only(runs.at_us >= recent.at_us[0])
    cut_off = latest.failed & (1000 * latest.duration_ms >= job.timeout_us * latest.attempts)
    count = int(cut_off.sum())
    times_out = (
        cut_off[-2 * MIN_RUNS :].sum() >= MIN_FAILURES
        and 1000 * recent.duration_ms.max() >= NEAR_TIMEOUT_FRACTION * job.timeout_us
    )
    if 0 < job.timeout_us < job.timeout_us_max and (times_out or is_near(job.timeout_us)):
        timeout = longer_timeout(job.timeout_us, slow_us + growth_us, job.timeout_us_max)
        timed_out = (
            f", {count} of the last {len(latest)} runs failed after that long" if count else ""
        )
        yield Recommendation(
            history=history,
            part="timeout",
            title=f"raise the timeout to {timeout}",
            reason=f"{limit}{timed_out}, and {state}",
            change={"timeout": timeout},
            prediction=predict_recurring(
                runs, Gain(count), int(onsets(cut_off).sum()), latest.at_us[0]
            ),
            limit_us=job.timeout_us,
            group="" if count else "raise the timeout",
        )
    elif (
        job.timeout_us >= max(HOUR_US, FAR_FACTOR * (longest_us + growth_us))
        and good.at_us[-1] - good.at_us[0] >= _FAR_HISTORY_US
    ):
        needed_us = _round_up(max(5 * MINUTE_US, _SAFETY_FACTOR * (longest_us + growth_us)))
        timeout = format_duration(needed_us)
        yield Recommendation(
            history=history,
            part="timeout",
            title=f"lower the timeout to {timeout}",
            reason=f"{limit}, but the longest successful run took {milliseconds(longest_us / 1000)}"
            ", so a run that hangs is noticed late",
            change={"timeout": timeout},
            group="lower the timeout",
        )
    gap_us = shortest_interval(schedule_of(job.timing, job.id))
    if gap_us and is_near(gap_us):
        yield Recommendation(
            history=history,
            part="overlap",
            title="make it faster, or run it less often",
            reason=f"the next run is due after {format_duration(gap_us)}, but {state}",
            limit_us=gap_us,
        )


def longer_timeout(current_us: int, slow_us: float, limit_us: int) -> str:
    """Return the timeout to recommend for a job whose slow runs come close to the current one."""
    return format_duration(min(_round_up(2 * max(slow_us, current_us)), limit_us))


def _monthly_growth_us(at_us: np.ndarray, took_ms: np.ndarray) -> float:
    """Return how much durations grow in a month, or 0 unless they clearly do for a week or more."""
    if at_us[-1] - at_us[0] < 7 * DAY_US:
        return 0.0
    slope, _, low, _ = scipy.stats.theilslopes(took_ms, (at_us - at_us[0]) / MONTH_US, 0.999)
    return 1000 * float(slope) if low > 0 else 0.0


def _round_up(duration_us: float) -> int:
    """Round a duration up to whole hours, five minutes, minutes or seconds, as suits its size."""
    units = (HOUR_US, 5 * MINUTE_US, MINUTE_US, SECOND_US)
    unit = next((unit for unit in units if duration_us >= 2 * unit), SECOND_US)
    return int(-(-duration_us // unit)) * unit
