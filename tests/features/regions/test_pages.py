"""Tests for a job's region settings in the editor."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.features.resources.test_pages import field
from tests.kit.fixtures.responses.jobs import JOB

REGION_CONFIG = {"data_residency": ["DE", "FR"], "latitude": 50.1, "longitude": 8.7}


def test_the_editor_loads_and_saves_region_config(pages: Any, recorder: Any) -> None:
    recorder.answers["job"] = JOB | {"region_config": REGION_CONFIG}
    at = pages.open("jobs.editor", id="job_a")
    assert field(at, "text_input", "Runs only in the countries").value == "DE, FR"
    field(at, "selectbox", "Its region is chosen").set_value("nearest").run(timeout=30)
    field(at, "number_input", "Latitude").set_value(48.9).run(timeout=30)
    field(at, "text_input", "Runs only in the regions").set_value("paris").run(timeout=30)
    press(at, "Save")
    [(args, _)] = recorder.called("update_job")
    assert args[1]["region_config"] == {
        "data_residency": "DE, FR",
        "regions": "paris",
        "routing": "nearest",
        "latitude": 48.9,
        "longitude": 8.7,
    }


def test_saving_a_job_without_region_config_adds_none(pages: Any, recorder: Any) -> None:
    recorder.answers["job"] = JOB
    press(pages.open("jobs.editor", id="job_a"), "Save")
    [(args, _)] = recorder.called("update_job")
    assert args[1]["region_config"] is None
