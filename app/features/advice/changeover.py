"""Checks the order of jobs in the night in which a plan, or its undo, takes effect.

A job whose new time has already passed keeps its old time once more, or starts at once if it has
`covers`. That night can therefore have an order that neither the old nor the new nights have.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from statistics import median
from typing import Final, NamedTuple

import numpy as np

from analytics.planning.night import FEW_RUNS
from analytics.planning.order import UNKNOWN_LENGTH_MAX
from analytics.planning.replay import NIGHTS
from app.node.services import Services
from engine.core.clock import DAY_US, MINUTE_US, SECOND_US
from engine.core.ids import Instant
from engine.history.queries.job_patterns import recent_spans
from engine.model.jobs.job import Job
from engine.state.job_graph import with_followers
from engine.state.view import View
from engine.timing.shift import times_of_day

_FEW_RUNS_A_DAY: Final = FEW_RUNS // 7


class Retiming(NamedTuple):
    """A job with its intended schedule. If it `is_skipped`, it keeps its present one instead."""

    job: Job
    schedule: str
    is_skipped: bool = False


class _Run(NamedTuple):
    """When a run is due with the present and with the intended schedule, and when it starts."""

    present_us: Instant
    intended_us: Instant
    actual_us: Instant
    usual_length_us: int
    longest_length_us: int


def reversed_pair(
    services: Services, retimings: Sequence[Retiming]
) -> tuple[Retiming, Retiming] | None:
    """Return two jobs that run in turn with both schedules, but would not after the change."""
    view, now_us = services.context.view, services.clock.now_us()
    chains = {each.job.id: with_followers(view, each.job) for each in retimings}
    ids = [*{job.id for chain in chains.values() for job in chain}]
    history = recent_spans(services.history, ids, now_us - NIGHTS * DAY_US, now_us, NIGHTS)
    lengths = {key: [span.length_us for span in history[key]] for key in ids}
    # A skipped job is out of place for good, so it also meets the jobs that run once a week.
    days = 8 if any(each.is_skipped for each in retimings) else 1
    # As in a plan, a frequent job is only ordered among those that run equally often.
    groups = defaultdict[int, dict[_Run, Retiming]](dict)
    for retiming in retimings:
        job = retiming.job
        if not (job.enabled and (times := times_of_day(job.spec.timing))):
            continue
        usual_us = max(1, int(median(lengths[job.id] or [0])))
        longest_us = sum(
            max(lengths[each.id], default=UNKNOWN_LENGTH_MAX * MINUTE_US) for each in chains[job.id]
        )
        is_frequent = len(times) > _FEW_RUNS_A_DAY
        span_us = 2 * DAY_US // len(times) if is_frequent else DAY_US
        for fires in _fire_times(view, retiming, now_us, now_us - span_us, now_us + days * span_us):
            run = _Run(*fires, usual_us, max(1, longest_us))
            groups[len(times) if is_frequent else 0][run] = retiming
    return next((pair for runs in groups.values() for pair in _reversed_pairs(runs)), None)


def _fire_times(
    view: View, retiming: Retiming, now_us: Instant, since_us: Instant, until_us: Instant
) -> Iterator[tuple[Instant, Instant, Instant]]:
    """Yield the present, the intended and the actual time of a job's runs in a period."""
    job, shift_us = retiming.job, _shift_us(retiming)
    former_until_us = job.past[-1].until_us if job.past else 0
    for present_us in view.fires(job).between(since_us, until_us):
        is_of_former_schedule = present_us <= former_until_us
        intended_us = present_us if is_of_former_schedule else present_us + shift_us
        if retiming.is_skipped or present_us <= now_us:
            yield present_us, intended_us, present_us
        elif intended_us <= now_us:
            yield present_us, intended_us, now_us if job.spec.covers else present_us
        else:
            yield present_us, intended_us, intended_us


def _shift_us(retiming: Retiming) -> int:
    """Return how much later a job is meant to fire. A single daily run may cross midnight."""
    timing = retiming.job.spec.timing
    present, intended = times_of_day(timing), times_of_day(timing._replace(text=retiming.schedule))
    if not (present and intended):
        return 0
    shift_us = (intended[0] - present[0]) * SECOND_US
    return (shift_us + DAY_US // 2) % DAY_US - DAY_US // 2 if len(present) == 1 else shift_us


def _reversed_pairs(runs: dict[_Run, Retiming]) -> Iterator[tuple[Retiming, Retiming]]:
    """Yield the jobs of two runs that would get closer than they are with either schedule."""
    retimings = [*runs.values()]
    present, intended, actual = np.array([*runs], np.int64).T[:3]
    for run, first in runs.items():
        gaps = np.minimum(present - run.present_us, intended - run.intended_us)
        is_later = gaps >= run.usual_length_us
        is_too_close = actual - run.actual_us < np.minimum(gaps, run.longest_length_us)
        later = (retimings[index] for index in np.flatnonzero(is_later & is_too_close))
        yield from ((first, then) for then in later if then is not first)
