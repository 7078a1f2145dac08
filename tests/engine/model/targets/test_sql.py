"""Validation of the job options for SQL targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.connection import Connection
from engine.model.targets.server import hosts_of
from tests.kit.jobs import spec

URL = "postgresql://ann:${secret:db}@db/shop"


def dispatched(**options: Any) -> dict[str, Any]:
    document = {"url": URL, "statement": "SELECT 1", **options}
    return {"webhook": None, "dispatch": {"type": "sql", "sql": document}}


def problem_text(**options: Any) -> str:
    with pytest.raises(InvalidDocument) as refused:
        spec(**dispatched(**options))
    (problem,) = refused.value.problems
    return str(problem)


def test_the_history_shows_the_server_and_its_database() -> None:
    assert spec(**dispatched(url=f"{URL}?sslmode=require")).url == "postgresql://db/shop"
    assert spec(**dispatched(url="", connection="shop")).url == "sql:shop"


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"statement": "DROP TABLE ${secret:a}"}, "names a secret"),
        ({"statement": "SELECT 1\x00"}, "NUL"),
        ({"parameters": {"days": "3"}}, "the statement does not use :days"),
        (
            {"statement": "SELECT ':days'", "parameters": {"days": "3"}},
            "the statement does not use :days",
        ),
        ({"statement": "SELECT :attempt", "parameters": {"attempt": "3"}}, "the run's own"),
        ({"parameters": {"days": [3]}}, "parameters.days: is not text"),
        ({"url": f"{URL}?password=x"}, "only sslmode"),
        ({"url": f"{URL}?sslmode=maybe"}, "an unknown sslmode"),
        ({"url": "postgresql://ann:secret@db/shop"}, "holds a password"),
        ({"url": "oracle://db/shop"}, "begins with oracle://"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], reason: str) -> None:
    assert reason in problem_text(**options)


def test_numeric_parameters_are_accepted() -> None:
    written = spec(**dispatched(statement="SELECT :days", parameters={"days": 30}))
    assert written.target is not None
    assert written.target.options["parameters"] == {"days": "30"}


def test_each_database_has_a_default_port() -> None:
    assert hosts_of(Connection("mysql://db")) == [("db", 3306)]
    assert hosts_of(Connection("postgresql://db")) == [("db", 5432)]
