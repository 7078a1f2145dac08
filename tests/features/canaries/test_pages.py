"""Tests for the job page during a canary rollout."""

from __future__ import annotations

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts

JOB = {"schedule": "@daily", "webhook": {"url": "http://api.example/run"}}


@pytest.mark.slow
def test_canary_is_compared_and_promoted_with_a_reason(module_pages: Pages, module_node) -> None:
    client = module_pages.client
    job = client.jobs.create(JOB | {"name": "promoted"})["id"]
    rollout = {"changes": {"timeout": "9s"}, "steps": [20, 50], "after_runs": 30}
    client.jobs.start_canary(job, rollout)
    at = module_pages.open("jobs.job", id=job)
    assert "Version 2 handles 20 % of the runs" in texts(at)
    assert "50 % after 30 good runs" in texts(at)
    assert client.jobs.read_canary(job)["summary"] in texts(at).replace("\\", "")
    press(at, "Raise to 50 %")
    assert client.jobs.read_canary(job)["percent"] == 50
    at.text_input(key="canary_reason").set_value("looks good")
    press(at, "Promote")
    promoted = client.jobs.read(job)
    assert (promoted.get("canary"), promoted["timeout"]) == (None, "9s")
    assert module_node.api_node.history.wait_for(module_node.api_node.store.view.applied_index, 60)
    assert "looks good" in str(client.audit.list().first())


@pytest.mark.slow
def test_canary_is_started_from_the_page(module_pages: Pages) -> None:
    client = module_pages.client
    job = client.jobs.create(JOB | {"name": "started"})["id"]
    at = module_pages.open("jobs.job", id=job, job_tab="Versions")
    at.text_area(key="canary_changes").set_value("{")
    assert "no JSON" in press(at, "Start canary").error[0].value
    at.text_area(key="canary_changes").set_value('{"timeout": "9s"}')
    press(at, "Start canary")
    assert client.jobs.read_version(job, 2)["config"]["timeout"] == "9s"
    assert client.jobs.read_canary(job)["steps"] == [10]
