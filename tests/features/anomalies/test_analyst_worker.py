"""Tests that the analyst checks jobs round-robin, so that no busy job is starved."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator

from hypothesis import given
from hypothesis import strategies as st

from analytics.anomaly_detection import runs_needed
from app.features.anomalies.analyst_worker import ROUND_US, RUNS_PER_READ, take_job_batches
from engine.core.ids import Instant, JobId

JOBS_PER_READ = math.ceil(RUNS_PER_READ / runs_needed())
RUN_COUNTS: dict[JobId, int] = defaultdict(runs_needed)


class ManualClock:
    """A clock that the test advances."""

    def __init__(self) -> None:
        self.us = 0

    def now_us(self) -> Instant:
        return self.us

    def monotonic_us(self) -> int:
        return self.us


def run_round(jobs: Iterator[list[JobId]], clock: ManualClock, each_us: int) -> list[JobId]:
    """Return the jobs processed in one round when each takes `each_us`."""
    processed = []
    for batch in jobs:
        processed += batch
        clock.us += each_us * len(batch)
    return processed


def test_next_round_continues_where_the_previous_one_stopped() -> None:
    clock, waiting = (
        ManualClock(),
        dict.fromkeys(f"job_{number:03}" for number in range(3 * JOBS_PER_READ)),
    )
    first = run_round(take_job_batches(waiting, RUN_COUNTS, clock), clock, ROUND_US)
    waiting |= dict.fromkeys([*first, f"job_{2 * JOBS_PER_READ}"])  # all of them ran again
    second = run_round(take_job_batches(waiting, RUN_COUNTS, clock), clock, ROUND_US)
    assert len(first) == len(second) == JOBS_PER_READ
    assert not set(first) & set(second)
    assert list(waiting)[:JOBS_PER_READ] == [
        f"job_{number:03}" for number in range(2 * JOBS_PER_READ, 3 * JOBS_PER_READ)
    ]


@given(
    busy=st.integers(1, 4 * JOBS_PER_READ),
    each_us=st.integers(0, ROUND_US),
    news=st.lists(st.lists(st.integers(0, 4 * JOBS_PER_READ), max_size=20), max_size=6),
)
def test_every_waiting_job_is_analyzed_despite_new_runs(
    busy: int, each_us: int, news: list[list[int]]
) -> None:
    clock, waiting = ManualClock(), dict.fromkeys(str(number) for number in range(busy))
    expected, processed = set(waiting), set[JobId]()
    for ran in (*news, *[[]] * 6):
        waiting |= dict.fromkeys(map(str, ran))
        expected |= set(waiting)
        processed |= set(run_round(take_job_batches(waiting, RUN_COUNTS, clock), clock, each_us))
    assert processed == expected
    assert not waiting
