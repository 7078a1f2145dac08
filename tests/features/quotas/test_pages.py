"""Tests for quotas and semaphores on the namespaces page."""

from __future__ import annotations

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode


@pytest.mark.slow
def test_saving_a_quota_preserves_the_other_fields(served: ServedNode, pages: Pages) -> None:
    client = pages.client
    quotas = {"max_jobs": 50, "max_history_bytes": 9_500_000}
    client.namespaces.create(
        {"name": "etl", "weight": 2.0, "labels": {"cost": "7"}, "quotas": quotas}
    )
    client.semaphores.create({"name": "db"})
    job = {"name": "a", "schedule": "@daily", "webhook": {"url": served.url}, "semaphores": ["db"]}
    served.api_node.begin(client.jobs.trigger(client.jobs.create(job)["id"])["id"])
    at = pages.open("quotas.namespaces")
    assert "1 of 1 taken" in texts(at)
    at.selectbox(key="namespace_chosen").select("etl").run()
    at.number_input(key="quota_max_concurrent_jobs").set_value(5)
    press(at, "Save")
    saved = client.namespaces.read("etl")
    assert (saved["labels"], saved["weight"]) == ({"cost": "7"}, 2.0)
    assert saved["quotas"] == quotas | {"max_concurrent_jobs": 5}
