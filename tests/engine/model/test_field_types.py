"""Lenient parsing of document values, and hints for those that are rejected."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.document import parse_job
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.job import JobSpec
from engine.model.kinds import KINDS


def job(webhook: dict[str, Any] | None = None, **fields: Any) -> JobSpec:
    called = {"url": "http://127.0.0.1:9/", **(webhook or {})}
    return parse_job({"name": "nightly", "schedule": "@daily", "webhook": called, **fields})[0]


def single_problem(**fields: Any) -> Problem:
    with pytest.raises(InvalidDocument) as refused:
        job(**fields)
    [problem] = refused.value.problems
    return problem


@pytest.mark.parametrize(
    "typed", ["EXECUTE_ALL", "Execute all", "execute-all", " execute_all ", "ｅｘｅｃｕｔｅ_all"]
)
def test_enum_values_ignore_case_spacing_and_width(typed: str) -> None:
    assert job(missed_run_policy=typed).missed_run_policy == "execute_all"


def test_method_and_auth_type_are_parsed_leniently() -> None:
    webhook = job({"method": " post", "auth": {"type": "API key", "api_key": "abc"}}).webhook
    assert webhook.method == "POST"
    assert webhook.auth is not None
    assert webhook.auth.type == "api_key"


def test_a_typo_suggests_the_closest_value_in_any_case() -> None:
    assert single_problem(missed_run_policy="IGNOR").hint == "did you mean ignore?"


def test_a_quoted_number_is_rejected_with_a_hint_about_quotes() -> None:
    assert single_problem(retry_policy={"max_attempts": "3"}).hint == "write it without quotes"
    assert single_problem(retry_policy={"max_attempts": 300}).hint == "a whole number from 1 to 200"


@pytest.mark.parametrize(("typed", "is_enabled"), [("Yes", True), ("off", False), ("true", True)])
def test_a_boolean_may_be_written_as_a_word(typed: str, is_enabled: bool) -> None:
    document = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    assert parse_job(document | {"enabled": typed})[1] is is_enabled
    assert single_problem(enabled="maybe").hint == "true or false"


def test_an_integer_may_be_written_with_a_zero_fraction() -> None:
    assert job(retry_policy={"max_attempts": 3.0}).retry_policy.max_attempts == 3
    assert single_problem(retry_policy={"max_attempts": 3.5}).field == "retry_policy.max_attempts"


@pytest.mark.parametrize("typed", ["europe/berlin", " Europe/Berlin", "EUROPE/BERLIN"])
def test_a_miscapitalized_time_zone_suggests_the_right_name(typed: str) -> None:
    assert single_problem(timezone=typed).hint == "did you mean Europe/Berlin?"


def test_a_wrong_value_does_not_hide_the_other_problems_or_add_to_them() -> None:
    wrong = {"url": "ftp://a", "auth": {"type": "bearer", "token": 5}, "metod": "GET"}
    with pytest.raises(InvalidDocument) as refused:
        job(wrong, schedule="61 * * * *", timeout=30, retry_policy={"max_attempts": 0})
    assert sorted(problem.field for problem in refused.value.problems) == [
        *("retry_policy.max_attempts", "schedule", "timeout"),
        *("webhook.auth.token", "webhook.metod", "webhook.url"),
    ]


@pytest.mark.parametrize(("typed", "meant"), [("comand", "command"), ("timout", "timeout")])
def test_a_misspelled_field_suggests_the_name_that_users_write(typed: str, meant: str) -> None:
    assert single_problem(**{typed: "1s"}).hint == f"did you mean {meant}?"


def test_values_without_a_template_are_refused() -> None:
    assert single_problem(values={"days": 3}).reason == "applies only to the field template"


def test_every_default_in_the_schema_is_the_one_that_a_job_gets() -> None:
    properties = JobDocument.model_json_schema()["properties"]
    stated = {name: field["default"] for name, field in properties.items() if "default" in field}
    assert {"concurrency", "window", "window_start", "tags"} <= stated.keys()
    assert job(**stated) == job()


def test_a_null_channel_field_counts_as_omitted() -> None:
    document = {"name": "ops", "address": "https://chat.example/hook"}
    assert KINDS["channel"].read(document | {"description": None}) == KINDS["channel"].read(
        document
    )
    with pytest.raises(InvalidDocument, match="address: is missing"):
        KINDS["channel"].read(document | {"address": None})
