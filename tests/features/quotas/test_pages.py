"""Tests for quotas and semaphores on the namespaces page."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient


def test_saving_a_quota_preserves_the_other_fields(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["resource"] = {
        "name": "etl",
        "title": "Nightly loads",
        "owner": "data",
        "weight": 2.0,
        "labels": {"cost": "7"},
        "quotas": {"max_jobs": 50, "max_history_bytes": 9_500_000},
    }
    at = pages.open("quotas.namespaces")
    assert "1 of 1 taken" in texts(at)
    at.selectbox(key="namespace_chosen").select("etl").run()
    at.number_input(key="quota_max_concurrent_jobs").set_value(5)
    press(at, "Save")
    (saved,) = recorder.called("save_resource")
    plural, document = saved[0]
    assert (plural, document["labels"], document["weight"]) == ("namespaces", {"cost": "7"}, 2.0)
    assert document["quotas"] == {
        "max_jobs": 50,
        "max_concurrent_jobs": 5,
        "max_history_bytes": 9_500_000,
    }
