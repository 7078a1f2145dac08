"""End-to-end tests of the console in a real browser against a real node."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import fill
from tests.kit.cluster import Node, wait_for
from tests.kit.console import idle
from tests.kit.features.templates import install_outdated_digest

pytestmark = pytest.mark.browser


def test_secret_entered_by_keyboard_is_saved(node: Node, console: str, page: Page) -> None:
    page.goto(f"{console}/resources?new=channel")
    idle(page)
    fill(page, "Name ∗", "by-keyboard")
    fill(page, "Address ∗", f"{node.url}/echo")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_text("version 1,")).to_be_visible()
    channel = node.request("GET", "/api/v1/channels/by-keyboard")
    assert channel["where"] == "http://127.0.0.1"


def test_user_creates_edits_rolls_back_and_queries_a_job(
    node: Node, console: str, page: Page
) -> None:
    page.goto(f"{console}/editor")
    idle(page)
    fill(page, "Name", "browser-job")
    fill(page, "Schedule", "@every 1s")
    expect(page.get_by_text("Every second")).to_be_visible()
    fill(page, "URL", f"{node.url}/echo")
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    expect(page.get_by_role("tab", name="Overview")).to_be_visible()

    job = node.request("GET", "/api/v1/jobs/default/browser-job")
    wait_for(
        lambda: node.request("GET", f"/api/v1/jobs/{job['id']}/executions")["total"] > 1,
        30,
        "it fires",
    )

    page.goto(f"{console}/editor?id={job['id']}")
    idle(page)
    fill(page, "Description", "changed by a person")
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    wait_for(lambda: node.request("GET", f"/api/v1/jobs/{job['id']}")["version"] == 2)

    page.goto(f"{console}/job?id={job['id']}")
    idle(page)
    page.get_by_role("tab", name="Versions").click()
    idle(page)
    page.get_by_role("button", name="Roll back to version 1").click()
    wait_for(lambda: node.request("GET", f"/api/v1/jobs/{job['id']}")["version"] == 3)
    assert node.request("GET", f"/api/v1/jobs/{job['id']}")["description"] == ""

    def queried() -> bool:
        result = node.request(
            "POST", "/api/v1/sql", json={"sql": "SELECT count(*) FROM executions"}
        )
        return bool(result["rows"]) and result["rows"][0][0] > 0

    wait_for(queried, what="the history is queryable")
    page.goto(f"{console}/sql")
    idle(page)
    page.get_by_role("link", name="Runs by day").click()
    expect(page.get_by_text(re.compile("rows? in"))).to_be_visible()
    expect(page.get_by_text("The history as of")).to_be_visible()
    node.request("POST", f"/api/v1/jobs/{job['id']}/disable")


def test_validation_error_is_shown_beside_its_field(console: str, page: Page) -> None:
    page.goto(f"{console}/editor")
    idle(page)
    fill(page, "Name", "no good name")
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    expect(page.get_by_text("is not a name").first).to_be_visible()
    expect(page.get_by_label("Name", exact=True)).to_have_value("no good name")


def test_draft_is_restored_after_a_reload_and_a_visit_to_another_page(
    console: str, page: Page
) -> None:
    page.goto(f"{console}/editor")
    idle(page)
    fill(page, "Name", "half-written")
    page.wait_for_url("**/editor?draft=*")
    page.reload()
    expect(page.get_by_label("Name", exact=True)).to_have_value("half-written")
    idle(page)
    page.get_by_role("link", name="SQL").click()
    expect(page.get_by_label("Query", exact=True)).to_be_visible()
    idle(page)
    page.go_back()
    expect(page.get_by_text("Not saved yet")).to_be_visible()
    idle(page)
    expect(page.get_by_label("Name", exact=True)).to_have_value("half-written")
    page.get_by_role("button", name="Discard").click()
    # The old field may remain below the new one until Streamlit removes it.
    expect(page.get_by_label("Name", exact=True).first).to_have_value("")


def test_finished_run_shows_its_error_and_can_run_again(
    console: str, page: Page, ended: dict[str, str]
) -> None:
    page.goto(f"{console}/execution?id={ended['execution']}")
    idle(page)
    expect(page.get_by_text("HTTP 503").first).to_be_visible()
    page.get_by_role("button", name="Run again").click()
    page.get_by_role("button", name="Run", exact=True).click()
    page.wait_for_url(lambda url: ended["execution"] not in url)
    idle(page)
    page.get_by_role("tab", name="Details").click()
    facts = page.locator(".st-key-run_facts")
    expect(facts.get_by_text("run again", exact=True)).to_be_visible()
    expect(page.locator(".st-key-run_outcome")).to_contain_text("HTTP 503")  # without a reload


def test_live_page_shows_new_events(
    node: Node, console: str, page: Page, ended: dict[str, str]
) -> None:
    """The console pushes changes to the page, which does not poll."""
    with page.expect_request(lambda request: "/live/changes" in request.url) as stream_request:
        page.goto(f"{console}/executions?executions_live=true&live_kind=ended")
    assert stream_request.value.resource_type == "eventsource"
    idle(page)
    rows = page.locator(".st-key-live_table tr", has_text="browser-failing")
    expect(rows.first).to_be_attached()
    before = rows.count()
    node.request("POST", f"/api/v1/jobs/{ended['job']}/trigger", params={"wait": "30s"})
    expect(rows).to_have_count(before + 1)


def test_failure_count_links_to_the_failed_runs(
    console: str, page: Page, ended: dict[str, str]
) -> None:
    page.goto(console)
    idle(page)
    page.get_by_role("link", name=re.compile(r"^\d+ failed")).click()
    page.wait_for_url("**/executions?executions_status=failed&*")
    idle(page)
    expect(page.get_by_role("combobox", name="Status")).to_have_value("failed")
    expect(page.get_by_role("link", name="browser-failing").first).to_be_visible()


def test_user_installs_and_upgrades_a_template(node: Node, console: str, page: Page) -> None:
    """Edits made between the installation and the upgrade are preserved."""
    page.goto(f"{console}/marketplace?market_q=health+check")
    idle(page)
    page.get_by_role("link", name="Check an HTTP endpoint").click()
    page.wait_for_url("**/template?ref=*")
    idle(page)
    fill(page, "Address ∗", f"{node.url}/echo")
    expect(page.get_by_text("Every 2 minutes").first).to_be_visible()
    page.get_by_role("button", name="Install").click()
    expect(page.get_by_role("tab", name="Overview")).to_be_visible()
    job = node.request("GET", "/api/v1/jobs/default/http-health-check")
    assert job["enabled"]

    installed = install_outdated_digest(node, "browser-digest")
    page.goto(f"{console}/editor?id={installed['id']}")
    idle(page)
    fill(page, "Description", "told to the night shift")
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    wait_for(lambda: node.request("GET", f"/api/v1/jobs/{installed['id']}")["version"] == 2)
    page.goto(f"{console}/template?version=newest&job={installed['id']}")
    idle(page)
    page.get_by_role("button", name="Upgrade").click()
    expect(page.get_by_role("tab", name="Overview")).to_be_visible()
    now = node.request("GET", f"/api/v1/jobs/{installed['id']}")
    assert now["tags"]["chronos-template-version"] == "1.1.0"
    assert now["description"] == "told to the night shift"
