"""Browser test of a job's page while the job changes."""

import re

import pytest
from playwright.sync_api import expect

from tests.kit.console import choose_in_menu, idle

pytestmark = pytest.mark.browser


def test_a_job_starts_to_fail_and_is_paused_until_a_time(console, page, node):
    document = {
        "name": "browser-header",
        "schedule": "@at 2099-01-01T00:00:00Z",
        "enabled": True,
        "webhook": {"url": f"{node.url}/live", "success_codes": [204]},
        "retry_policy": {"max_attempts": 1},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)["id"]
    with page.expect_response(lambda response: "/live/changes" in response.url):
        page.goto(f"{console}/job?id={job}")
    expect(page.get_by_text("This job has not run yet")).to_be_visible()
    idle(page)
    node.request("POST", f"/api/v1/jobs/{job}/trigger")
    expect(page.get_by_text("failing", exact=True)).to_be_visible()
    expect(page.get_by_role("link", name="Open the run")).to_be_visible()
    idle(page)
    page.get_by_label("Results by day").get_by_role("link", name="1 failed").click()
    page.wait_for_url("**/execution?id=exe_*")
    page.goto(f"{console}/job?id={job}")
    expect(page.get_by_role("link", name="Open the run")).to_be_visible()
    idle(page)

    choose_in_menu(page, "Pause")
    page.get_by_text("until a time", exact=True).click()
    expect(page.get_by_role("button", name="Pause until a time")).to_be_disabled()
    page.get_by_role("textbox", name="Until").fill("Monday 09:00 UTC")
    page.keyboard.press("Enter")
    page.get_by_role("button", name=re.compile(r"Pause until .*\d:\d\d")).click()
    expect(page.get_by_text("Paused by").first).to_be_visible()
    assert "T09:00:00" in node.request("GET", f"/api/v1/jobs/{job}")["paused"]["until"]
