"""Parsing and validation of jobs that generate a report."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.job_document import job_document
from tests.kit.jobs import known

KINDS = Defaults(report_kinds=("failures", "weekly"))


def document(**report: Any) -> dict[str, Any]:
    return {
        "name": "a",
        "schedule": "@daily",
        "dispatch": {"type": "report", "report": {"kind": "weekly", **report}},
    }


@pytest.mark.parametrize("span", ["24h", "previous-month"])
def test_a_report_job_round_trips(span: str) -> None:
    written = document(span=span, namespace="data", tags={"team": "x"}, slo=0.999)
    spec, _ = parse_job(written, defaults=KINDS)
    assert spec.protocol == "report"
    assert (spec.url, spec.method) == ("report:weekly", "WRITE")
    job = known("job_1", spec)
    serialized = job_document(job)
    assert "webhook" not in serialized
    assert parse_job({**written, "dispatch": serialized["dispatch"]}, defaults=KINDS)[0] == spec


@pytest.mark.parametrize(
    ("report", "field", "hint"),
    [
        ({"kind": "weakly"}, "dispatch.report.kind", "did you mean weekly?"),
        ({"kind": ""}, "dispatch.report.kind", "one of failures, weekly"),
        ({"span": "1m"}, "dispatch.report.span", "from 1h"),
        ({"span": "previous month"}, "dispatch.report.span", "previous-month"),
        ({"slo": 99}, "dispatch.report.slo", "a number from 0.5 to 0.99999"),
        ({"layout": "wide"}, "dispatch.report.layout", "one of"),
        ({"tags": {"team": "x" * 1001}}, "dispatch.report.tags", "fewer"),
        ({"tags": {"team": 1}}, "dispatch.report.tags.team", "quotes"),
    ],
)
def test_a_problem_names_its_field_and_has_a_hint(
    report: dict[str, Any], field: str, hint: str
) -> None:
    with pytest.raises(InvalidDocument) as caught:
        parse_job(document(**report), defaults=KINDS)
    (problem,) = caught.value.problems
    assert problem.field == field
    assert hint in problem.hint


def test_a_job_has_one_target() -> None:
    both = {**document(), "webhook": {"url": "https://example.org"}}
    with pytest.raises(InvalidDocument, match="cannot be combined with webhook"):
        parse_job(both, defaults=KINDS)


def test_an_unknown_protocol_suggests_a_known_one() -> None:
    with pytest.raises(InvalidDocument, match="did you mean report"):
        parse_job({**document(), "dispatch": {"type": "reports"}})
