"""Tests for pauses: scopes, resuming and cleanup."""

from __future__ import annotations

import threading

import pytest

from engine.core import limits
from engine.core.ids import Instant
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.pauses import PauseJobs, ResumeJobs
from engine.state.rules.pauses import PAUSE_RETENTION_US
from engine.state.view import View
from tests.kit.jobs import SECOND, Log, new_job


def pause(
    identity: str = "pau_1", scope: str = "all", start: Instant = 0, until: Instant | None = None
) -> PauseJobs:
    new_pause = Pause(
        id=identity, scope=parse_scope(scope), from_us=start, until_us=until, note="", by="ann"
    )
    return PauseJobs(pause=new_pause)


@pytest.fixture
def log() -> Log:
    return Log().with_jobs(new_job("backup", tags={"team": "data"}), new_job("mail"))


def active_pause_id(log: Log, name: str, at_us: Instant = 5 * SECOND) -> str | None:
    view = View(log.state, threading.Lock())
    job = view.job(f"default/{name}")
    assert job is not None
    active = view.pause_at(job, at_us)
    return active.id if active else None


@pytest.mark.parametrize(
    ("scope", "held"),
    [
        ("all", ["backup", "mail"]),
        ("namespace:default", ["backup", "mail"]),
        ("namespace:ops", []),
        ("tag:team=data", ["backup"]),
        ("tag:team=", []),
        ("job:job_mail", ["mail"]),
    ],
)
def test_scope_pauses_the_matching_jobs(log: Log, scope: str, held: list[str]) -> None:
    log.ok(pause(scope=scope))
    assert [name for name in ("backup", "mail") if active_pause_id(log, name)] == held


def test_pause_that_ends_last_is_reported(log: Log) -> None:
    log.ok(pause("pau_1", until=10 * SECOND))
    log.ok(pause("pau_2", scope="job:job_mail"))
    assert active_pause_id(log, "backup") == "pau_1"
    assert active_pause_id(log, "mail") == "pau_2"


def test_resuming_ends_an_active_pause_and_deletes_a_future_one(log: Log) -> None:
    log.ok(pause("pau_1", start=1 * SECOND))
    log.ok(pause("pau_2", start=50 * SECOND))
    log.now = 7 * SECOND
    assert log.ok(ResumeJobs(id="pau_1")) == log.ok(ResumeJobs(id="pau_1"))
    log.ok(ResumeJobs(id="pau_2"))
    assert active_pause_id(log, "mail", 6 * SECOND) == "pau_1"
    assert active_pause_id(log, "mail", 7 * SECOND) is None
    assert list(log.state.pauses) == ["pau_1"]
    assert log.refused(ResumeJobs(id="pau_2")).code == "NOT_FOUND"


def test_job_pause_requires_the_job_and_is_deleted_with_it(log: Log) -> None:
    log.ok(pause(scope="job:job_mail"))
    log.ok(DeleteJob(id="job_mail"))
    assert not log.state.pauses
    assert log.refused(pause(scope="job:job_mail")).code == "NOT_FOUND"


def test_expired_pauses_do_not_count_towards_the_limit(log: Log) -> None:
    for number in range(limits.PAUSES.maximum):
        log.ok(pause(f"pau_{number}", until=SECOND))
    assert log.refused(pause("one_more")).code == "CONFLICT"
    log.live(PAUSE_RETENTION_US + 2 * SECOND)
    log.ok(pause("one_more"))
    assert list(log.state.pauses) == ["one_more"]


def test_next_run_is_the_first_fire_time_after_all_pauses(log: Log) -> None:
    view = View(log.state, threading.Lock())
    job = view.job("default/backup")
    assert job is not None
    first = view.next_us(job.id)
    assert view.next_run(job) == first
    log.ok(pause("pau_1", until=30 * SECOND))
    log.ok(pause("pau_2", start=30 * SECOND, until=60 * SECOND))
    next_run = view.next_run(job)
    assert next_run is not None
    assert 60 * SECOND <= next_run < 70 * SECOND
    log.ok(pause("pau_3"))
    assert view.next_run(job) is None
