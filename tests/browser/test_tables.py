"""Browser tests of the console's table while its rows keep changing."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import current_accessibility_violations
from tests.kit.cluster import Node, job, wait_for
from tests.kit.console import choose_in_menu, idle, navigate

pytestmark = pytest.mark.browser


def fail(node: Node, name: str) -> str:
    document = job(name, f"{node.url}/echo?status=503", schedule="@yearly")
    node.request("POST", "/api/v1/jobs", json=document | {"retry_policy": {"max_attempts": 1}})
    return node.request("POST", f"/api/v1/jobs/default/{name}/trigger?wait=60s")["id"]


def reruns(node: Node) -> list[str]:
    runs = node.request("GET", "/api/v1/executions")["executions"]
    return [run["replay_of"] for run in runs if run["replay_of"]]


def test_a_selection_and_typed_text_stay_while_runs_fail(
    node: Node, console: str, tab: Page
) -> None:
    page, runs = tab, {name: fail(node, name) for name in ("first", "second")}
    navigate(page, f"{console}/work?work_view=List")
    rows = page.get_by_role("table", name="items").locator("tbody tr")
    page.get_by_role("checkbox", name="Select default/first").check()
    fail(node, "third")
    expect(page.get_by_role("button", name="Show changes")).to_be_visible()
    expect(rows).to_contain_text(["second", "first"])
    expect(rows).to_have_count(2)
    assert not current_accessibility_violations(page)

    page.get_by_role("toolbar").get_by_role("button", name="Repair").click()
    note = page.get_by_role("dialog").get_by_label("Note")
    note.press_sequentially("the database is back")
    fail(node, "fourth")
    expect(note).to_have_value("the database is back")
    page.get_by_role("button", name="Start repair").click()
    assert wait_for(lambda: reruns(node), what="the rerun") == [runs["first"]]
    assert node.request("GET", "/api/v1/repairs")["repairs"][0]["note"] == "the database is back"
    expect(page.get_by_text("1 selected")).to_be_hidden()
    expect(page.get_by_role("link", name="fourth")).to_be_visible()


def test_rows_are_sorted_selected_and_opened_by_keyboard(
    node: Node, console: str, tab: Page
) -> None:
    page = tab
    for name in ("key-a", "key-b", "key-c"):
        fail(node, name)
    navigate(page, f"{console}/jobs?jobs_q=key-")
    rows = page.locator("tbody tr")
    for order in ("name", "-name"):
        page.get_by_role("button", name="Job", exact=True).press("Enter")
        page.wait_for_url(f"**sort={order}")
        idle(page)
    expect(rows).to_contain_text(["key-c", "key-b", "key-a"])
    expect(rows.first.get_by_role("link").first).to_have_attribute("href", re.compile(r"/job\?id="))

    rows.first.focus()
    for key in ("Space", "ArrowDown", "ArrowDown", "Shift+Space"):
        page.keyboard.press(key)
    expect(page.get_by_text("3 selected")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_text("3 jobs", exact=True)).to_be_visible()
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="key-a")).to_be_visible()


def test_back_returns_to_the_same_page_and_row(node: Node, console: str, tab: Page) -> None:
    page, names = tab, [f"many-{number:03}" for number in range(110)]
    documents = [job(name, f"{node.url}/echo", schedule="@yearly") for name in names]
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
    navigate(page, f"{console}/jobs?jobs_q=many-")
    page.get_by_role("button", name="Next page").click()
    page.get_by_role("link", name="many-095").click()
    expect(page.get_by_role("heading", name="many-095")).to_be_visible()
    idle(page)
    page.go_back()
    expect(page.get_by_text("51–100 of 110 jobs")).to_be_visible()
    row = page.locator("tbody tr", has_text="many-095")
    expect(row).to_be_in_viewport()
    expect(row).to_be_focused()


def test_a_job_that_was_deleted_on_its_page_returns_with_undo(
    node: Node, console: str, tab: Page
) -> None:
    page, run = tab, fail(node, "regretted")
    navigate(page, f"{console}/job?id=default/regretted")
    choose_in_menu(page, "Delete")
    page.get_by_role("dialog").get_by_role("button", name="Delete").click()
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_text("1 job restored")).to_be_visible()
    runs = node.request("GET", "/api/v1/jobs/default/regretted/executions")["executions"]
    assert [listed["id"] for listed in runs] == [run]


def test_an_incident_stays_in_place_until_another_is_chosen(
    node: Node, console: str, tab: Page
) -> None:
    page, card = tab, tab.locator(".st-key-section_incident")
    node.request("POST", "/api/v1/channels", json={"name": "ops", "address": f"{node.url}/echo"})
    node.request("POST", "/api/v1/rules", json={"name": "apart", "incident_per_job": True})
    fail(node, "shown")
    navigate(page, f"{console}/notifications")
    expect(card).to_contain_text("default/shown")
    fail(node, "later")
    later = page.get_by_role("link", name="later failed")
    expect(later.or_(page.get_by_role("button", name="Show changes"))).to_be_visible()
    card.get_by_role("button", name="Acknowledge").click()
    page.get_by_label("Note").fill("on it")
    page.get_by_role("button", name="Acknowledge 1 incident").click()
    expect(card).to_contain_text("on it")
    incidents = node.request("GET", "/api/v1/incidents?state=acknowledged")["incidents"]
    assert [incident["jobs"] for incident in incidents] == [["default/shown"]]
    later.click()
    expect(card).to_contain_text("default/later")
    page.get_by_role("checkbox", name="shown failed").check()
    expect(card.get_by_role("button", name="Resolve")).to_be_hidden()
