"""Values of documents as people type them: understood, or refused with what is wrong."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import JobSpec
from engine.model.kinds import KINDS


def job(webhook: dict[str, Any] | None = None, **fields: Any) -> JobSpec:
    called = {"url": "http://127.0.0.1:9/", **(webhook or {})}
    return parse_job({"name": "nightly", "schedule": "@daily", "webhook": called, **fields})[0]


def fault(**fields: Any) -> Problem:
    with pytest.raises(InvalidDocument) as refused:
        job(**fields)
    [found] = refused.value.problems
    return found


@pytest.mark.parametrize(
    "typed", ["EXECUTE_ALL", "Execute all", "execute-all", " execute_all ", "ｅｘｅｃｕｔｅ_all"]
)
def test_a_word_of_a_few_is_known_however_it_is_typed(typed: str) -> None:
    assert job(missed_run_policy=typed).missed_run_policy == "execute_all"


def test_a_method_and_a_kind_of_key_are_such_words() -> None:
    webhook = job({"method": " post", "auth": {"type": "API key", "api_key": "abc"}}).webhook
    assert webhook.method == "POST"
    assert webhook.auth is not None
    assert webhook.auth.type == "api_key"


def test_a_slip_is_answered_by_the_nearest_word_in_any_letter_case() -> None:
    assert fault(missed_run_policy="IGNOR").hint == "did you mean ignore?"


def test_a_number_in_quotes_is_refused_for_the_quotes() -> None:
    assert fault(retry_policy={"max_attempts": "3"}).hint == "write it without quotes"
    assert fault(retry_policy={"max_attempts": 300}).hint == "a whole number from 1 to 200"


@pytest.mark.parametrize(("typed", "is_enabled"), [("Yes", True), ("off", False), ("true", True)])
def test_a_truth_may_be_a_word(typed: str, is_enabled: bool) -> None:
    document = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    assert parse_job(document | {"enabled": typed})[1] is is_enabled
    assert fault(enabled="maybe").hint == "true or false"


def test_a_whole_number_may_have_a_fraction_of_nothing() -> None:
    assert job(retry_policy={"max_attempts": 3.0}).retry_policy.max_attempts == 3
    assert fault(retry_policy={"max_attempts": 3.5}).field == "retry_policy.max_attempts"


@pytest.mark.parametrize("typed", ["europe/berlin", " Europe/Berlin", "EUROPE/BERLIN"])
def test_a_zone_in_other_letters_is_answered_by_its_name(typed: str) -> None:
    assert fault(timezone=typed).hint == "did you mean Europe/Berlin?"


def test_a_field_of_a_channel_without_a_value_is_left_out() -> None:
    given = {"name": "ops", "address": "https://chat.example/hook"}
    assert KINDS["channel"].read(given | {"description": None}) == KINDS["channel"].read(given)
    with pytest.raises(InvalidDocument, match="address: is missing"):
        KINDS["channel"].read(given | {"address": None})
