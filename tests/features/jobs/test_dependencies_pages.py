"""Tests for job dependencies in the console: links and editor fields."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.features.resources.test_pages import field
from tests.kit.fixtures.responses.jobs import EXECUTION, JOB

DEPENDENCIES = {
    "depends_on": ["extract", "billing/close"],
    "condition": "any_success",
    "timeout": "2h",
}


def test_a_job_links_to_its_dependencies_and_dependents(pages: Any, recorder: Any) -> None:
    job = JOB | {"dependencies": DEPENDENCIES, "waited_for_by": ["etl/report"]}
    recorder.answers["job"] = job
    at = pages.open("jobs.job", id="job_a")
    assert "Begins once one succeeded" in texts(at)
    for name in ("default/extract", "billing/close", "etl/report"):
        press(pages.open("jobs.job", id="job_a"), name)
    assert pages.went == [
        ("job", {"id": "default/extract"}),
        ("job", {"id": "billing/close"}),
        ("job", {"id": "etl/report"}),
    ]


def test_a_pending_run_links_to_its_dependency(pages: Any, recorder: Any) -> None:
    reason = "waits for etl/extract of 2026-12-23T02:00:00Z"
    recorder.answers["execution"] = EXECUTION | {"status": "pending", "reason": reason}
    press(pages.open("executions.execution", id="exe_a"), "The job etl/extract")
    assert pages.went == [("job", {"id": "etl/extract"})]


def test_the_editor_loads_and_saves_dependencies(pages: Any, recorder: Any) -> None:
    recorder.answers["job"] = JOB | {"dependencies": DEPENDENCIES}
    for label, value in (("Waits at most", "3h"), ("Waits for jobs", "")):
        at = pages.open("jobs.editor", id="job_a")
        assert field(at, "text_input", "Waits for jobs").value == "extract, billing/close"
        field(at, "text_input", label).set_value(value).run(timeout=30)
        press(at, "Save")
    saved = [args[1]["dependencies"] for args, _ in recorder.called("update_job")]
    assert saved == [DEPENDENCIES | {"timeout": "3h"}, None]
