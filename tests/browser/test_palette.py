"""Tests for the Ctrl+K command palette, by keyboard and by mouse."""

from __future__ import annotations

import pytest
from playwright.sync_api import Page, expect

from app.console.widgets.format import clock
from tests.kit.browser import accessibility_violations, fill
from tests.kit.cluster import Node
from tests.kit.console import choose_in_menu, idle

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def failed(node: Node) -> str:
    """ID of a run that failed because of its request."""
    document = {
        "name": "nightly-export",
        "schedule": "@yearly",
        "timezone": "Asia/Tokyo",
        "enabled": False,
        "webhook": {"url": f"{node.url}/echo?status=503&token=hunter2", "body": '{"day": 1}'},
        "retry_policy": {"max_attempts": 1},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)
    run = node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "60s"})
    return str(run["id"])


def test_palette_finds_a_failed_run_and_a_modified_replay_succeeds(
    node: Node, console: str, page: Page, failed: str
) -> None:
    page.goto(console)
    idle(page)
    expect(page.get_by_role("button", name="Search Ctrl K")).to_be_visible()
    page.keyboard.press("Control+k")
    box = page.get_by_role("combobox", name="Search jobs, runs, pages and actions")
    expect(page.get_by_role("option", name="New job")).to_be_visible()
    assert not accessibility_violations(page)
    box.fill("export failed")
    expect(page.get_by_role("option", name="nightly-export").first.locator(".kind")).to_have_text(
        "run"
    )
    page.keyboard.press("Enter")
    page.wait_for_url(f"**/execution?id={failed}")

    idle(page)
    choose_in_menu(page, "Run with changes")
    expect(page.get_by_text("the same request is sent again")).to_be_visible()
    idle(page)
    fill(page, "URL", f"{node.url}/echo?token=***")
    run = page.get_by_role("button", name="Run with this change")
    expect(run).to_be_visible()
    assert not accessibility_violations(page)
    run.click()
    expect(page.locator(".st-key-run_outcome")).to_contain_text("success")
    idle(page)
    page.get_by_role("tab", name="Details").click()
    page.get_by_role("link", name="Open original run").click()
    page.wait_for_url(f"**/execution?id={failed}")
    idle(page)
    expect(page.get_by_role("tab", name="Details")).to_have_attribute("aria-selected", "false")
    page.get_by_role("tab", name="Details").click()
    expect(page.get_by_text("Later runs")).to_be_visible()


@pytest.mark.parametrize(
    ("choice", "zone", "since"),
    [("mine", "Europe/Berlin", "01:00"), ("job", "Asia/Tokyo", "01:00"), ("UTC", "UTC", "00:00")],
)
def test_palette_shows_times_in_the_chosen_zone(
    node: Node, console: str, page: Page, failed: str, choice: str, zone: str, since: str
) -> None:
    scheduled = node.request("GET", f"/api/v1/executions/{failed}")["scheduled_time"]
    page.goto(f"{console}/?zone={choice}")
    idle(page)
    page.get_by_role("button", name="Search").click()
    page.get_by_role("combobox", name="Search").fill("export failed since:2020-01-01")
    expect(page.get_by_role("option").first).to_contain_text(f"failed · {clock(scheduled, zone)}")
    expect(
        page.get_by_role("button", name=f"Without since Wed 1 Jan 2020, {since}")
    ).to_be_visible()


def test_palette_reports_no_results_and_closes_on_escape(console: str, page: Page) -> None:
    page.goto(console)
    idle(page)
    page.get_by_role("button", name="Search").click()
    page.get_by_role("combobox", name="Search").fill("no such thing")
    expect(page.get_by_text("Nothing found")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_role("combobox", name="Search")).not_to_be_visible()


def test_inferred_filter_can_be_removed(console: str, page: Page, failed: str) -> None:
    page.goto(console)
    idle(page)
    page.get_by_role("button", name="Search").click()
    box = page.get_by_role("combobox", name="Search")
    box.fill("paused hourly export")
    expect(page.get_by_role("button", name="Without paused")).to_be_visible()
    expect(page.get_by_role("option", name="nightly-export")).to_have_count(0)
    assert not accessibility_violations(page)
    page.get_by_role("button", name="Without hourly").click()
    expect(box).to_have_value("paused export")
    expect(page.get_by_role("option", name="nightly-export").first).to_be_visible()
