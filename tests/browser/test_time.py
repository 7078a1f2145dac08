"""Browser tests of calendars and pauses."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import accessibility_violations, fill
from tests.kit.cluster import Node, wait_for
from tests.kit.console import choose_in_menu, idle

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def each_second(node: Node) -> str:
    document = {
        "name": "each-second",
        "schedule": "* * * * * *",
        "concurrency": "allow",
        "webhook": {"url": f"{node.url}/echo"},
        "enabled": True,
    }
    return str(node.request("POST", "/api/v1/jobs", json=document)["id"])


def test_a_job_avoids_the_holidays_of_a_new_calendar(node: Node, console: str, page: Page) -> None:
    page.goto(f"{console}/calendars")
    idle(page)
    fill(page, "Name", "munich")
    page.get_by_role("combobox", name="Country for public holidays").click()
    page.keyboard.type("Germany")
    page.get_by_role("option", name="Germany").click()
    idle(page)
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_text("Upcoming closures:")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_text("Jobs that use this calendar")).to_be_visible()
    idle(page)
    assert node.request("GET", "/api/v1/calendars/munich")["weekend"] == ["SAT", "SUN"]
    assert not accessibility_violations(page)

    page.goto(f"{console}/editor")
    idle(page)
    fill(page, "Name", "payroll")
    fill(page, "Schedule", "0 9 25 12 *")
    fill(page, "URL", f"{node.url}/echo")
    page.get_by_text("Schedule options").click()
    idle(page)  # a rerender closes an open dropdown
    page.get_by_role("combobox", name="Calendar").click()
    page.get_by_role("option", name="munich").click()
    idle(page)
    page.get_by_role("combobox", name="During a closure, the job").click()
    page.get_by_role("option", name="runs on the next open day").click()
    expect(page.get_by_text("on the next open day when munich is closed")).to_be_visible()
    idle(page)
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    page.wait_for_url("**/job?id=*")
    coming = node.request("GET", "/api/v1/jobs/default/payroll/next?count=9")["next"]
    assert not any(fire["utc"][5:10] in ("12-25", "12-26") for fire in coming)


def test_a_paused_job_shows_why_it_did_not_run(
    node: Node, console: str, page: Page, each_second: str
) -> None:
    page.goto(f"{console}/job?id={each_second}")
    idle(page)
    choose_in_menu(page, "Pause")
    page.get_by_label("Note").fill("the disk is full")
    page.get_by_label("Note").press("Tab")
    idle(page)
    page.get_by_text("1h", exact=True).click()  # it is already chosen, and stays so
    idle(page)
    page.get_by_role("button", name="Pause for 1 hour").click()
    expect(page.get_by_text(re.compile(r"Paused by anonymous, until \d"))).to_be_visible()
    wait_for(
        lambda: (
            node.request("GET", f"/api/v1/jobs/{each_second}/why")["verdict"]
            in ("paused", "skipped")
        ),
        what="the pause holds",
    )
    page.goto(f"{console}/job?id={each_second}&job_tab=Runs&runs_view=Troubleshoot")
    idle(page)
    explanation = page.get_by_text("paused by anonymous").first
    expect(explanation).to_contain_text("the disk is full")
    assert not accessibility_violations(page)
    page.goto(f"{console}/jobs?jobs_state=paused")
    idle(page)
    assert not accessibility_violations(page)
    pauses = page.get_by_role("table", name="pauses")
    pauses.get_by_role("checkbox", name="Select default/each-second").check()
    page.get_by_role("button", name="Resume").click()
    page.get_by_role("button", name="End 1 pause").click()
    expect(page.get_by_text("Nothing is paused")).to_be_visible()
    assert node.request("GET", f"/api/v1/jobs/{each_second}")["paused"] is None
