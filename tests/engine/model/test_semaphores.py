"""Parsing of a job's `semaphores` field."""

from __future__ import annotations

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.job_document import job_document
from tests.kit.jobs import known, spec


@pytest.mark.parametrize("given", [["road", "ops/press", "road"], "road, ops/press"])
def test_names_default_to_the_namespace_of_the_job(given: object) -> None:
    read = spec(namespace="etl", semaphores=given)
    assert read.semaphores == ("etl/road", "ops/press")
    assert job_document(known("job_a", read))["semaphores"] == ["road", "ops/press"]


@pytest.mark.parametrize("given", [7, ["a/b/c"], [""], [{}], ["x"] * 21, ["a b"]])
def test_invalid_names_are_rejected(given: object) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec(semaphores=given)
    assert refused.value.problems[0].field.startswith("semaphores")
