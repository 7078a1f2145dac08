"""Browser test of live updates, keyboard shortcuts and the back button."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Page, expect

from tests.kit.cluster import Node, job
from tests.kit.console import GO_TO, choose_in_menu, idle

pytestmark = pytest.mark.browser


def test_job_page_updates_live_and_back_restores_the_filtered_list(
    node: Node, console: str, page: Page
) -> None:
    job = node.request(
        "POST",
        "/api/v1/jobs",
        json={
            "name": "follow-me",
            "schedule": "@every 10s",
            "webhook": {"url": f"{node.url}/echo"},
            "enabled": True,
        },
    )["id"]
    page.goto(f"{console}/jobs?jobs_q=follow")
    idle(page)
    page.get_by_role("link", name="follow-me").click()
    page.wait_for_url(f"**/job?id={job}")
    idle(page)
    today = page.get_by_label("Results by day").get_by_role("link").last
    expect(today).to_have_accessible_name(re.compile("[2-9] succeeded"))  # without any interaction
    # On a busy machine, a redraw can swallow a key press or a step back.
    node.request("PATCH", f"/api/v1/jobs/{job}", json={"schedule": "@yearly"})
    page.reload()
    idle(page)

    page.keyboard.press("x")
    expect(page.get_by_text("Run this job now?")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_text("Run this job now?")).to_be_hidden()
    idle(page)  # closing the dialog reruns the page, which would rewrite the URL after going back
    triggers = node.request("GET", f"/api/v1/jobs/{job}/executions")["executions"]
    assert {run["trigger"] for run in triggers} == {"schedule"}

    page.go_back()
    page.wait_for_url("**/jobs?jobs_q=follow")
    expect(page.get_by_text("1 job", exact=True)).to_be_visible()

    page.goto(f"{console}/job?id={job}&job_tab=Runs&runs_view=Troubleshoot")
    expect(page.get_by_role("radio", name="Troubleshoot")).to_be_checked()


def test_the_menu_and_the_settings_fit_on_one_screen(console: str, page: Page) -> None:
    page.goto(f"{console}/channels?tab=rules")
    idle(page)
    menu, settings = page.locator(".st-key-menu"), page.locator(".st-key-settings_menu")
    tabs = page.locator(".st-key-page_tabs")
    expect(menu.get_by_role("link")).to_have_count(11)
    for links in (menu, settings):
        expect(links.get_by_role("link").last).to_be_in_viewport()
    expect(tabs.get_by_role("link")).to_have_text(["Channels", "Rules", "On-call"])
    assert page.locator(".st-key-head_Alerts").bounding_box()["y"] < tabs.bounding_box()["y"]

    tabs.get_by_role("link", name="On-call").click()
    expect(page.get_by_text("No on-call schedules yet")).to_be_visible()
    page.wait_for_url("**/channels?tab=on_call")
    settings.get_by_role("link", name="Integrations").click()
    expect(tabs.get_by_role("link")).to_have_text(["Subscriptions", "Request bins", "Plugins"])


def test_the_chosen_namespace_follows_the_user_from_page_to_page(
    node: Node, console: str, page: Page
) -> None:
    for namespace in ("billing", "shop"):
        document = job(f"{namespace}-report", f"{node.url}/echo", schedule="@yearly")
        node.request("POST", "/api/v1/jobs", json=document | {"namespace": namespace})
    page.goto(f"{console}/jobs?ns=shop")
    idle(page)
    page.get_by_role("combobox", name="Filter by namespace").click()
    page.get_by_role("option", name="billing").click()
    page.wait_for_url("**/jobs?ns=billing")
    idle(page)
    page.locator(".st-key-menu").get_by_role("link", name="Overview").click()
    expect(page.get_by_role("heading", name="Coming up")).to_be_visible()
    assert page.url.endswith("?ns=billing")
    idle(page)
    page.get_by_role("button", name="New job").click()
    expect(page.get_by_text("in the namespace billing")).to_be_visible()
    idle(page)
    page.go_back()
    expect(page.get_by_role("heading", name="Coming up")).to_be_visible()
    assert page.url.endswith("/?ns=billing")


def test_a_live_event_does_not_cancel_a_navigation(console: str, private_page: Page) -> None:
    page = private_page
    page.add_init_script(
        "EventSource = class extends EventSource { constructor(url) { window.live = super(url) } }"
    )
    page.goto(f"{console}/notifications")
    page.wait_for_function("window.live")
    idle(page)
    page.evaluate(f"url => {{ ({GO_TO})(url); live.onmessage() }}", f"{console}/again")
    idle(page)
    expect(page.locator(".st-key-empty_again")).to_be_visible()


def test_a_job_does_not_open_on_the_tab_of_another(node: Node, console: str, page: Page) -> None:
    first, second = (
        node.request("POST", "/api/v1/jobs", json=job(name, node.url, schedule="@yearly"))["id"]
        for name in ("tab-first", "tab-second")
    )
    page.goto(f"{console}/job?id={first}&job_tab=Runs&runs_view=Troubleshoot")
    expect(page.get_by_role("radio", name="Troubleshoot")).to_be_checked()
    idle(page)
    page.get_by_role("button", name="Search Ctrl K").click()
    page.get_by_role("combobox", name="Search jobs, runs, pages and actions").fill("tab-second")
    page.get_by_role("option", name="tab-second").first.click()
    page.wait_for_url(f"**/job?id={second}")
    expect(page.get_by_role("tab", name="Overview")).to_have_attribute("aria-selected", "true")


def test_an_action_can_set_a_filter_of_the_page_that_is_shown(
    node: Node, console: str, page: Page
) -> None:
    document = job("removed", f"{node.url}/echo", schedule="@yearly")
    created = node.request("POST", "/api/v1/jobs", json=document)
    node.request("DELETE", f"/api/v1/jobs/{created['id']}")
    page.goto(f"{console}/jobs?jobs_state=enabled")
    for entry, state in (("Pause jobs", "paused"), ("Restore a deleted job", "deleted")):
        idle(page)
        choose_in_menu(page, entry)
        page.wait_for_url(f"**/jobs?jobs_state={state}")
        expect(page.get_by_role("combobox", name="State")).to_have_value(state)
    expect(page.get_by_role("link", name="removed")).to_be_visible()


def test_the_chosen_theme_survives_a_reload_of_another_page(console: str, page: Page) -> None:
    page.goto(f"{console}/jobs")
    idle(page)
    page.get_by_test_id("stMainMenu").click()
    page.get_by_role("menuitemradio", name="Dark").click()
    page.keyboard.press("Escape")
    page.locator(".st-key-menu").get_by_role("link", name="SQL").click()
    page.wait_for_url("**/sql")
    page.reload()
    expect(page.locator(".stApp")).to_have_css("color-scheme", "dark")
