"""Tests for running a chaos experiment from the console."""

from __future__ import annotations

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import accessibility_violations
from tests.kit.cluster import Node, job, wait_for
from tests.kit.console import idle

pytestmark = pytest.mark.browser


def test_experiment_is_started_observed_and_stopped(node: Node, console: str, page: Page) -> None:
    beat = job("beat", f"{node.url}/echo", retry_policy={"max_attempts": 1}, concurrency="allow")
    node.request("POST", "/api/v1/jobs", json=beat)
    outage = {"name": "outage", "fault": "fails", "jobs": ["beat"], "duration": "10m"}
    outage |= {"failed": 100, "lateness": "1h"}
    node.request("POST", "/api/v1/experiments", json=outage)
    path = "/api/v1/jobs/default%2Fbeat/executions"
    wait_for(lambda: len(node.request("GET", path)["executions"]) > 2, what="it runs")

    page.goto(f"{console}/experiments")
    idle(page)
    page.get_by_role("button", name="Start experiment").click()
    expect(page.get_by_text("For 10m, targets of beat answer with errors.")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Start experiment now").click()
    expect(page.get_by_text("running the fault took effect")).to_be_visible()
    expect(page.get_by_text("· targets of beat answer with errors, for 10m")).to_be_visible()
    chart = page.get_by_label("Unsuccessful runs")
    expect(chart.first).to_be_visible()
    page.get_by_role("button", name="Stop", exact=True).click()
    expect(page.get_by_text("stopped a user stopped it")).to_be_visible()
    expect(page.get_by_role("button", name="Start experiment")).to_be_visible()
    assert not accessibility_violations(page)
