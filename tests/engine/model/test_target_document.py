"""Size limits and URL validation of job documents."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from tests.kit.jobs import known, spec

MANY = {f"name-{k}": "x" for k in range(50_000)}


def problems_by_field(stored: Job | None = None, **fields: Any) -> dict[str, str]:
    webhook = {"url": "http://127.0.0.1:9/run", **fields.pop("webhook", {})}
    document = {"name": "a", "schedule": "@daily", "webhook": webhook, **fields}
    try:
        parse_job(document, stored)
    except InvalidDocument as error:
        return {problem.field: problem.reason for problem in error.problems}
    return {}


@pytest.mark.parametrize(
    ("fields", "fault"),
    [
        ({"tags": {"a": "x" * (15 << 20)}}, {"tags": "is longer than 65536 bytes"}),
        ({"tags": {"x" * (1 << 20): "a"}}, {"tags": "is longer than 65536 bytes"}),
        ({"tags": MANY}, {"tags": "has 50000 entries"}),
        ({"webhook": {"headers": MANY}}, {"webhook.headers": "has 50000 entries"}),
        (
            {"webhook": {"headers": {"A": "x" * 70_000}}},
            {"webhook.headers": "is longer than 65536 bytes"},
        ),
        (
            {"webhook": {"success_codes": [200] * 50_000}},
            {"webhook.success_codes": "has 50000 entries"},
        ),
        ({"tags": {f"team-{k}": "data" for k in range(200)}}, {}),
        ({"webhook": {"headers": {"Authorization": "Bearer " + "x" * 16_000}}}, {}),
        ({"webhook": {"auth": {"type": "bearer", "token": "x" * 16_000}}}, {}),
    ],
)
def test_every_part_of_a_job_has_a_size_limit(fields: Any, fault: dict[str, str]) -> None:
    assert problems_by_field(**fields) == fault


def test_many_unknown_fields_give_a_short_error() -> None:
    problems = problems_by_field(**{f"field-{k}": 1 for k in range(50_000)})
    assert len(problems) == 51
    assert problems[""] == "has 50000 problems"


def test_a_job_stored_before_a_limit_existed_can_be_edited() -> None:
    stored = spec("a")
    webhook = {"url": "http://127.0.0.1:9/run", "headers": {"Cookie": "x" * 70_000}}
    large = known("job_a", type(stored)(name="a", schedule="@daily", tags=MANY))
    assert problems_by_field(large, tags=MANY) == {}
    assert problems_by_field(large, tags=MANY | {"one": "more"}) == {"tags": "has 50001 entries"}
    assert list(problems_by_field(large, webhook=webhook)) == ["webhook.headers"]


@pytest.mark.parametrize(
    ("url", "fault"),
    [
        ("http://bücher.example/größe?name=Müller", ""),
        ("http://straße..example/", "names no host"),
        ("http://a\u2100b.example/", "is not a URL"),
    ],
)
def test_a_url_must_be_sendable(url: str, fault: str) -> None:
    problems = problems_by_field(webhook={"url": url})
    assert ("webhook.url" in problems) == bool(fault)
    assert fault in problems.get("webhook.url", "")
