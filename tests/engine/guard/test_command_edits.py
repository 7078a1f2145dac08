"""Tests for which edits of a command job need `command:run`."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec import defstruct, structs

from engine.guard.command_edits import changed_command_field
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import JobSpec

JOB = {"name": "a", "schedule": "@daily", "command": "dump", "dependencies": ["up"]}
STEP = {"type": "script", "config": {"run": "dump"}}
FETCH = {"type": "http", "config": {"url": "http://127.0.0.1:9/a"}}
WORKFLOW = {"name": "a", "schedule": "@daily"}


def changed(before: dict[str, Any], after: dict[str, Any]) -> str:
    return changed_command_field(parse_job(before)[0], parse_job(after)[0])


def workflow(dump: dict[str, Any] = STEP, fetch: dict[str, Any] = FETCH, **options: Any) -> Any:
    steps = {"nodes": {"dump": dump, "fetch": fetch}, **options}
    return WORKFLOW | {"dispatch": {"type": "workflow", "workflow": steps}}


@pytest.mark.parametrize(
    "edit",
    [
        {"schedule": "5 2 * * *", "timezone": "Asia/Tokyo", "window": "5m"},
        {"covers": "previous-day"},
        {"timeout": "1m", "retry_policy": {"max_attempts": 5}, "guarantee": "at_least_once"},
        {"description": "Dumps.", "tags": {"team": "shop"}},
        {"concurrency": "allow", "semaphores": ["db"], "pause_after_failures": 3},
        {"dependencies": {"depends_on": ["up"], "timeout": "1h", "wait_for_repair": True}},
    ],
)
def test_times_limits_and_descriptions_are_harmless(edit: dict[str, Any]) -> None:
    assert changed(JOB, JOB | edit) == ""


@pytest.mark.parametrize(
    ("edit", "field"),
    [
        ({"command": "dump --all"}, "target"),
        ({"command": {"run": "dump", "env": {"A": "b"}}}, "target"),
        ({"host": "db1"}, "target"),
        ({"namespace": "other"}, "namespace"),
        ({"name": "b"}, "name"),
        ({"dependencies": ["other"]}, "dependencies"),
        ({"inputs": [{"name": "table", "default": "a"}]}, "inputs"),
        ({"region_config": {"regions": ["eu"]}}, "region_config"),
        ({"mail_output": "a@example.com"}, "mail_output"),
        ({"keep_log": True}, "keep_log"),
        ({"tags": {"chronos-template-values": "{}"}}, "tags"),
        ({"tags": {"origin-host": "db1"}}, "tags"),
    ],
)
def test_what_runs_where_and_with_which_values_is_not(edit: dict[str, Any], field: str) -> None:
    assert changed(JOB, JOB | edit) == field


def test_a_field_that_is_added_later_is_not_harmless() -> None:
    later = defstruct("Later", [("added", str, "")], bases=(JobSpec,), kw_only=True, frozen=True)
    fields = structs.asdict(parse_job(JOB)[0])
    assert changed_command_field(later(**fields), later(**fields, added="x")) == "added"


def test_the_limits_of_a_step_are_harmless() -> None:
    limits = {"timeout": "1m", "retry_policy": {"max_attempts": 2}, "description": "Dumps."}
    assert changed(workflow(), workflow(STEP | limits) | {"guarantee": "at_most_once"}) == ""
    assert changed(workflow(source="schedule: 0 2"), workflow(source="schedule: 0 3")) == ""


@pytest.mark.parametrize(
    "edited",
    [
        workflow(STEP | {"config": {"run": "other"}}),
        workflow(STEP | {"each": "[1, 2]"}),
        workflow(fetch=FETCH | {"config": {"url": "http://127.0.0.1:9/b"}}),
        workflow(edges=["fetch -> dump"]),
        workflow(inputs={"table": "a"}),
    ],
)
def test_any_step_of_a_workflow_may_pass_values_to_its_commands(edited: dict[str, Any]) -> None:
    assert changed(workflow(), edited) == "target"
