"""Tests that imported Dkron jobs do what the originals do, or say that they do not."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.imports.importers.report import ImportItem
from engine.core.clock import to_datetime
from tests.features.imports.dry_runs import accepts_body, document_of, plan, run_command

REQUEST = {"method": "GET", "url": "https://example.org/", "expectCode": "200"}


def convert(config: Any, **fields: Any) -> ImportItem:
    job = {
        "name": "nightly-report",
        "schedule": "0 0 3 * * *",
        "tags": {"role": "app:1"},
        "executor": "http" if "url" in config else "shell",
        "executor_config": config,
    }
    return plan("dkron", [job | fields])[0]


def test_a_hashed_field_follows_dkrons_formula() -> None:
    item = convert({"command": "date"}, schedule="0 0 ~ * * *")
    assert {to_datetime(fire).hour for fire in item.times.here} == {16}
    item = convert({"command": "date"}, schedule="CRON_TZ=Asia/Tokyo ~ ~ ~ ~ ~ ~")
    assert document_of(item)["schedule"] == "40 40 16 25 5 3"
    assert document_of(item)["timezone"] == "Asia/Tokyo"


def test_a_descriptor_ignores_the_jobs_time_zone() -> None:
    item = convert({"command": "date"}, schedule="@daily", timezone="Asia/Tokyo")
    assert document_of(item)["timezone"] == "UTC"


@pytest.mark.parametrize(
    ("config", "fields", "difference"),
    [
        ({"command": "date"}, {"schedule": "@every 1h30m"}, "at fixed times"),
        ({"command": "date"}, {"tags": None}, "on every node"),
        ({"command": "date"}, {"tags": {"role": "web:3"}}, "on 3 nodes with role=web"),
        ({"command": "date", "mem_limit": "1GB"}, {}, "executor_config.mem_limit"),
        ({"command": "date"}, {"ephemeral": True}, "ephemeral"),
        (REQUEST | {"method": "POST", "body": "a=1"}, {}, "Content-Type"),
        (REQUEST | {"expectCode": ""}, {}, "any status"),
    ],
)
def test_differences_are_reported(config: Any, fields: Any, difference: str) -> None:
    (reported,) = convert(config, **fields).differs
    assert difference in reported


def test_the_expected_body_decides_the_result() -> None:
    item = convert(REQUEST | {"expectBody": r'"rows": \d+'})
    assert item.outcome == "equal"
    assert [accepts_body(item, body) for body in ('{"rows": 3}', "login")] == [True, False]


def test_the_lowest_count_of_all_tags_applies() -> None:
    assert convert({"command": "date"}, tags={"role": "web:1", "dc": "east"}).outcome == "equal"


@pytest.mark.parametrize(
    ("config", "output"),
    [
        ({"command": 'echo /e* $A \'b  c\' "d\\""', "env": "A=1"}, '/e* $A b  c d"\n'),
        ({"command": "echo $A $ENV_JOB_NAME", "env": "A=1", "shell": "true"}, "1 nightly-report\n"),
        ({"command": "cat", "payload": "aGk="}, "hi"),
    ],
)
def test_a_command_does_what_it_does_in_dkron(config: Any, output: str) -> None:
    item = convert(config)
    assert item.outcome == "equal"
    assert run_command(item) == (0, output)


def test_shell_syntax_without_a_shell_is_refused() -> None:
    assert "without a shell" in convert({"command": "date; rm x"}).source_job.reason


@pytest.mark.parametrize(("timeout", "expected"), [("900", "900s"), ("", "30s")])
def test_a_request_keeps_its_timeout(timeout: str, expected: str) -> None:
    assert document_of(convert(REQUEST | {"timeout": timeout}))["timeout"] == expected


def test_text_that_looks_like_a_reference_is_sent_unchanged() -> None:
    item = convert(REQUEST | {"method": "POST", "body": "${env:HOME}"})
    assert document_of(item)["webhook"]["body"] == "${!env:HOME}"


@pytest.mark.parametrize("parents_policy", ["allow", "forbid"])
@pytest.mark.parametrize(("policy", "outcome"), [("allow", "equal"), ("forbid", "differs")])
def test_a_dependent_job_that_forbids_overlaps_differs(
    parents_policy: str, policy: str, outcome: str
) -> None:
    common = {"tags": {"role": "app:1"}, "executor": "http", "executor_config": REQUEST}
    export = [
        common | {"name": "parent", "schedule": "*/5 * * * * *", "concurrency": parents_policy},
        common | {"name": "child", "parent_job": "parent", "concurrency": policy},
    ]
    parent, child = plan("dkron", export)
    assert (parent.outcome, child.outcome) == ("equal", outcome)
    assert all("is waiting for parent" in difference for difference in child.differs)
