"""Tests for the log format level that features require and that a cluster supports."""

from __future__ import annotations

import threading

import pytest

from engine.core.version import LEVEL, RELEASED_LEVEL
from engine.model.jobs.job import JobSpec
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.jobs import CreateJobs, DisableJob, EnableJob, UpdateJob
from engine.state.messages.pauses import ResumeJobs
from engine.state.view import View
from engine.state.view.cluster import Roster
from tests.kit.jobs import Log, new_job, spec

LEVEL_0 = {
    *("name", "namespace", "description", "schedule", "timezone", "webhook", "report"),
    *("retry_policy", "timeout_us", "concurrency", "missed_run_policy", "tags", "window_us"),
}
"""Job fields that predate log format levels."""


@pytest.mark.parametrize(
    ("written", "level"),
    [
        ({}, 0),
        ({"window": "5s", "window_start": "fixed"}, 0),
        ({"window": "5s"}, 1),
        ({"dialect": "robfig"}, 1),
        ({"dialect": "aws", "schedule": "0 2-20 ? * * *"}, 1),
        ({"dialect": "aws", "schedule": "cron(0/30 20-2 ? * MON-FRI *)"}, 3),
        ({"dst": "skip"}, 1),
        ({"starts_at": "2026-01-01T00:00:00Z"}, 1),
        ({"ends_at": "2036-01-01T00:00:00Z"}, 1),
        ({"catch_up_window": "1h"}, 1),
        ({"calendar": "office"}, 1),
        ({"on_closed": "next"}, 0),
        ({"anomaly_sensitivity": "normal"}, 0),
        ({"anomaly_sensitivity": "low"}, 4),
        ({"webhook": {"url": "http://h/", "body": "${!secret:a}"}}, 4),
        ({"webhook": {"url": "http://h/", "body": "${secret:sm/rds!db-1#password}"}}, 4),
        ({"webhook": {"url": "http://h/", "body": "${file:/a!b} ${!name} ${!file:-x}"}}, 3),
    ],
)
def test_job_requires_the_level_of_its_fields(written: dict[str, str], level: int) -> None:
    created = CreateJobs(jobs=(new_job("a"), new_job("b", **written)))
    assert created.required_level()[0] == level
    edited = UpdateJob(id="job_a", spec=spec(**written), enabled=True, next_us=None)
    assert edited.required_level()[0] == level
    assert bool(edited.required_level()[1]) is bool(level)


def test_a_limit_on_the_wait_for_a_worker_requires_level_6() -> None:
    command = {"run": "true", "labels": {"host": "db1"}, "max_wait": "1h"}
    job = new_job("a", webhook=None, dispatch={"type": "command", "command": command})
    assert CreateJobs(jobs=(job,)).required_level()[0] == 6


def test_every_field_of_a_job_has_a_level() -> None:
    fields = set(JobSpec.__struct_fields__)
    from engine.state import features

    assert fields == LEVEL_0 | set(features._FIELD_LEVELS) | {
        "window_start",
        "on_closed",
        "has_escapes",
        "has_expressions",
        "set_by_upgrade",
    }


def test_commands_report_their_required_level() -> None:
    assert ResumeJobs(id="pau_1").required_level() == (1, "pauses")
    assert DisableJob(id="job_a").required_level() == (0, "")
    assert EnableJob(id="job_a", next_us=1).required_level() == (0, "")
    assert EnableJob(id="job_a", next_us=1, generation=3).required_level()[0] == 2


def register(log: Log, name: str, level: int) -> None:
    node = RegisterNode(
        node=name, raft_address=f"{name}:7000", http_address="", version="", level=level
    )
    log.ok(node)


def level_with(view, voters):
    view.roster = Roster(voters)
    return view.level()


def test_a_cluster_is_at_the_level_of_its_oldest_node() -> None:
    log = Log()
    view = View(log.state, threading.Lock())
    assert view.level() == LEVEL
    register(log, "n1", LEVEL)
    register(log, "n2", 0)
    assert view.level() == 0
    assert level_with(view, ["n1:7000", "n2:7000"]) == 0
    assert level_with(view, ["n1:7000"]) == LEVEL, "n2 is gone"
    assert level_with(view, ["n1:7000", "elsewhere:7000"]) == 0, "who knows how n2 is reached"
    register(log, "n2", LEVEL)
    assert level_with(view, ()) == LEVEL


def test_unregistered_member_is_assumed_to_run_the_first_release() -> None:
    """A node with an empty data directory has no address book, and registers itself first."""
    log = Log()
    view = View(log.state, threading.Lock())
    members = ["n1:7000", "n2:7000"]
    assert level_with(view, members) == RELEASED_LEVEL
    assert level_with(view, members[:1]) == LEVEL, "it is the only one"
    register(log, "n1", LEVEL)
    assert level_with(view, members) == RELEASED_LEVEL
    assert view.older_than(LEVEL) == ["n2:7000"]
    assert view.older_than(RELEASED_LEVEL) == []
    register(log, "n2", LEVEL)
    assert level_with(view, members) == LEVEL
