"""Tests that the due queue returns near and distant fire times in order."""

from __future__ import annotations

import random
import threading

import pytest

from engine.core.ids import Instant, JobId
from engine.model.pause import Pause, Scope, ScopeKind
from engine.scheduler.advance_plans import AHEAD_US
from engine.scheduler.queue import DueQueue
from engine.state.messages.jobs import DeleteJob, DisableJob, EnableJob
from engine.state.messages.pauses import JobsResumed
from engine.state.view import View
from tests.kit.engine.scheduler import committed
from tests.kit.jobs import SECOND, Log, new_job

NOW = 100 * SECOND


def queue_of(log: Log) -> DueQueue:
    return DueQueue(View(log.state, threading.Lock()))


def drained(queue: DueQueue, until: Instant) -> list[JobId]:
    """Advance the time to `until`, and return the jobs in the order they were popped."""
    popped: list[JobId] = []
    now = NOW
    while (fire_us := queue.next_fire(now)) is not None and fire_us <= until:
        now = max(now, fire_us)
        popped += queue.pop_fires(now, 1)
    return popped


@pytest.fixture
def log() -> Log:
    """100 jobs due within 20 seconds, some at the same time."""
    drawn = random.Random(1)
    times = [NOW + drawn.randrange(100) * SECOND // 5 for _ in range(100)]
    return Log().with_jobs(
        *(new_job(f"{n:02}", next_us=fire_us) for n, fire_us in enumerate(times))
    )


def in_order(log: Log) -> list[JobId]:
    return [job for _, job in sorted((fire_us, job) for job, fire_us in log.state.next_us.items())]


def test_jobs_are_ordered_by_fire_time_and_then_id(log: Log) -> None:
    queue = queue_of(log)
    queue.rebuild()
    assert drained(queue, NOW + 60 * SECOND) == in_order(log)


def test_queue_built_from_events_matches_a_rebuilt_one(log: Log) -> None:
    queue = queue_of(log)
    assert queue.pop_fires(NOW + 5 * SECOND, 100) == []
    for entry in log.committed:
        queue.on_committed(entry)
    assert drained(queue, NOW + 60 * SECOND) == in_order(log)


def test_distant_fire_time_is_rounded_down_to_the_second(log: Log) -> None:
    queue = queue_of(Log().with_jobs(new_job(next_us=NOW + SECOND // 4)))
    queue.rebuild()
    assert queue.next_fire(NOW - SECOND) == NOW
    assert queue.wait_us(NOW - SECOND, 0) == SECOND
    assert queue.next_fire(NOW - AHEAD_US) == NOW + SECOND // 4
    assert queue.pop_fires(NOW, 10) == []
    assert queue.pop_fires(NOW + SECOND // 4, 10) == ["job_backup"]


def test_rescheduled_job_is_popped_once_at_its_new_time(log: Log) -> None:
    queue = queue_of(log)
    queue.rebuild()
    for moment in (NOW + 30 * SECOND, NOW + 7, NOW + 5 * SECOND, NOW + 5 * SECOND):
        queue.on_committed(log.do(DisableJob(id="job_00")))
        queue.on_committed(log.do(EnableJob(id="job_00", next_us=moment)))
    queue.on_committed(log.do(DeleteJob(id="job_01")))
    popped = drained(queue, NOW + 60 * SECOND)
    assert popped == in_order(log)
    assert len(popped) == 99


def test_postponed_job_waits_until_its_time_or_the_end_of_a_pause() -> None:
    log = Log().with_jobs(new_job(next_us=NOW))
    queue = queue_of(log)
    queue.postpone([(NOW + 60 * SECOND, "job_backup", NOW)])
    assert queue.pop_fires(NOW + SECOND, 10) == []
    assert queue.wait_us(NOW, 0) == 60 * SECOND
    every = Scope(ScopeKind.ALL, "")
    pause = Pause(id="pau_1", scope=every, from_us=0, until_us=NOW, note="", by="ann")
    queue.on_committed(committed(JobsResumed(pause=pause)))
    assert queue.pop_fires(NOW + SECOND, 10) == ["job_backup"]


def test_all_jobs_are_listed_soonest_first(log: Log) -> None:
    queue = queue_of(log)
    queue.rebuild()
    queue.next_fire(NOW)  # moves some jobs into the near queue
    listed = [log.state.next_us[job] // SECOND for job in queue.soonest_first()]
    assert listed == sorted(listed)
    assert len(listed) == 100
