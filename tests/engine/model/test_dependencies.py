"""Parsing of a job's `dependencies` field."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.job_document import job_document
from engine.model.jobs.written_fields import as_written, explicit_field_markers
from tests.kit.jobs import known, spec

USUAL = {"depends_on": ["extract"], "condition": "all_success", "timeout": "24h"}


@pytest.mark.parametrize(
    "fields",
    [
        {"dependencies": "extract"},
        {"dependencies": ["extract", "etl/extract"]},
        {"dependencies": {"depends_on": ["extract"]}},
        {"dependencies": {"dependsOn": "extract", "condition": "All Success"}},
        {"dependsOn": ["extract"]},
        {"depends_on": ["extract"], "dependencies": None},
    ],
)
def test_alternative_spellings_are_accepted(fields: dict[str, Any]) -> None:
    read = spec(namespace="etl", **fields)
    assert read.depends_on == ("etl/extract",)
    assert job_document(known("job_a", read))["dependencies"] == USUAL
    document = {"name": "backup", "schedule": "@daily", **fields}
    assert not any("dependencies" in path for path in explicit_field_markers(document, read))
    assert as_written(read, True)["dependencies"] == USUAL


def test_names_in_other_namespaces_stay_qualified() -> None:
    dependencies = {
        "depends_on": ["b", "billing/close"],
        "condition": "any_complete",
        "timeout": "2h",
    }
    assert (
        job_document(known("job_a", spec(dependencies=dependencies)))["dependencies"]
        == dependencies
    )
    assert job_document(known("job_a", spec(dependencies=[])))["dependencies"] is None


def test_a_heartbeat_job_cannot_have_dependencies() -> None:
    heartbeat = {"type": "heartbeat", "heartbeat": {}}
    with pytest.raises(InvalidDocument, match="runs elsewhere"):
        spec(webhook=None, dispatch=heartbeat, dependencies="extract")
