"""Tests for the log format level that features require and that a cluster supports."""

import threading

import pytest

from engine.core.version import LEVEL, OLDEST_LEVEL
from engine.model.jobs.job import JobSpec
from engine.state import features
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.view import View
from engine.state.view.cluster import Roster
from tests.kit.jobs import Log, new_job

OLDEST_FIELDS = {
    *("name", "namespace", "description", "schedule", "timezone", "webhook", "report", "target"),
    *("retry_policy", "timeout_us", "concurrency", "missed_run_policy", "tags", "window_us"),
    *("window_start", "dialect", "dst", "starts_us", "ends_us", "catch_up_us", "calendar"),
    *("on_closed", "guarantee", "secrets", "semaphores", "on_full", "after_last_run"),
    *("dependencies", "region_config", "written", "steps", "has_escapes", "anomaly_sensitivity"),
    *("has_expressions", "inputs", "schedule_inputs", "pause_after_failures"),
    *("success_condition", "metrics", "goals", "as_cron", "mail_output", "schedule_seed"),
    *("repeatable", "separate_streams", "keep_log", "covers", "follows_upstream"),
    *("inherits_covers", "latest_only", "code", "template_secrets", "compatibility"),
    *("set_by_upgrade",),
}
"""The job fields that every live node knows."""
COMMAND = {"webhook": None, "dispatch": {"type": "command", "command": {"run": "true"}}}


@pytest.mark.parametrize(
    ("written", "needed"), [({}, (0, "")), ({"fresh": True}, (8, "the field fresh of a job"))]
)
def test_a_job_requires_the_level_of_its_fields(written, needed):
    job = new_job("b", **COMMAND, **written)
    assert CreateJobs(jobs=(new_job("a"), job)).required_level() == needed
    edited = UpdateJob(id=job.id, spec=job.spec, enabled=True, next_us=None)
    assert edited.required_level() == needed


def test_every_new_field_of_a_job_has_a_level():
    assert set(JobSpec.__struct_fields__) == OLDEST_FIELDS | set(features._FIELD_LEVELS)


def view_of(**levels):
    """Return the view of a cluster whose nodes have registered with these levels."""
    log = Log()
    for name, level in levels.items():
        log.ok(RegisterNode(node=name, raft_address=name, http_address="", version="", level=level))
    return View(log.state, threading.Lock())


def level_with(view, voters, own_address=""):
    view.roster = Roster(voters, own_address=own_address)
    return view.level()


def test_a_cluster_is_at_the_level_of_its_oldest_node():
    assert view_of().level() == LEVEL
    view = view_of(n1=LEVEL, n2=OLDEST_LEVEL)
    assert level_with(view, ["n1", "n2"]) == OLDEST_LEVEL
    assert level_with(view, ["n1"]) == LEVEL, "n2 is gone"


def test_a_registration_from_before_the_oldest_level_does_not_lower_the_cluster_below_it():
    assert level_with(view_of(n1=2, n2=6), ["n1", "n2"]) == OLDEST_LEVEL


def test_an_upgraded_node_knows_its_own_level_before_it_registers_again():
    assert level_with(view_of(n1=6), ["n1"], own_address="n1") == LEVEL


def test_an_unregistered_member_is_assumed_to_have_the_oldest_level():
    """A node with an empty data directory has no address book, and registers itself first."""
    assert level_with(view_of(), ["n1"]) == LEVEL, "it is the only one"
    view = view_of(n1=LEVEL)
    assert level_with(view, ["n1", "n2"]) == OLDEST_LEVEL
    assert (view.older_than(LEVEL), view.older_than(OLDEST_LEVEL)) == (["n2"], [])
