"""Browser tests of collaborative editing by two users."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.kit.cluster import Node, wait_for
from tests.kit.console import idle
from tests.kit.fixtures.browser import opened

pytestmark = pytest.mark.browser
FLOW = {
    "name": "together",
    "nodes": {"load": {"type": "delay", "config": {"duration": "1s"}}},
    "edges": [],
}


@pytest.fixture
def two(chromium: Browser) -> Iterator[tuple[Page, Page]]:
    with opened(chromium) as first, opened(chromium) as second:
        yield first, second


def append_line(page: Page, text: str) -> None:
    """Append a line to the text in the editor."""
    page.locator(".cm-content").click()
    page.keyboard.press("Control+End")
    page.keyboard.type(f"{text}\n")


def test_concurrent_edits_are_merged(two: tuple[Page, Page], node: Node, console: str) -> None:
    document = {"name": "nightly", "schedule": "@daily", "webhook": {"url": f"{node.url}/echo"}}
    job = node.request("POST", "/api/v1/jobs", json=document | {"enabled": False})
    first, second = two
    for page in two:
        page.goto(f"{console}/editor?id={job['id']}&view=YAML")
        expect(page.locator(".cm-content")).to_contain_text("schedule: '@daily'")
        expect(page.locator(".people li")).to_have_count(0 if page is first else 1)
    expect(first.locator(".people li")).to_have_text("AN")
    append_line(first, "# by one")
    second.locator(".cm-content").press("Control+End")  # only lines near the view are rendered
    expect(second.locator(".cm-content")).to_contain_text("# by one")
    for page in two:
        expect(page.get_by_text("Not saved yet")).to_be_visible()
    # Both users keep typing while the node is down. Their edits merge when it returns.
    node.kill()
    expect(second.get_by_text("what you type is kept in this browser")).to_be_visible()
    append_line(first, "# alone")
    append_line(second, "# alone, too")
    node.start()
    wait_for(node.healthy)
    for page in two:
        expect(page.locator(".cm-content")).to_contain_text("# alone, too")
        expect(page.locator(".cm-line", has_text="alone")).to_have_count(2)
    first.keyboard.press("Control+Home")
    first.locator(".cm-line", has_text="@daily").dblclick()
    first.keyboard.press("Home")
    first.keyboard.press("Shift+End")
    first.keyboard.type("schedule: '@hourly'")
    expect(first.get_by_text("Not saved yet")).to_be_visible()
    first.keyboard.press("Control+Enter")
    expect(first.get_by_text("Saved as version 2")).to_be_visible()
    expect(second.get_by_text("Not saved yet")).to_have_count(0)
    assert node.request("GET", f"/api/v1/jobs/{job['id']}")["schedule"] == "@hourly"


def test_canvas_and_text_edits_by_two_users_are_merged(
    two: tuple[Page, Page], node: Node, console: str
) -> None:
    flow = node.request("POST", "/api/v1/workflows", json=FLOW)
    first, second = two
    for page in two:
        page.goto(f"{console}/job?id={flow['id']}&job_tab=Definition&definition_view=Editor")
        expect(page.locator(".cm-content")).to_contain_text("load:")
    append_line(first, "# of the night")
    second.get_by_role("button", name="Add step").click()
    for page in two:
        expect(page.locator(".cm-content")).to_contain_text("http: ")
        expect(page.locator(".cm-content")).to_contain_text("# of the night")
        expect(page.locator(".react-flow__node")).to_have_count(2)


def test_a_late_editor_message_does_not_blank_the_next_page(
    node: Node, console: str, page: Page
) -> None:
    flow = node.request("POST", "/api/v1/workflows", json=FLOW | {"name": "left"})
    page.goto(f"{console}/job?id={flow['id']}&job_tab=Definition&definition_view=Editor")
    add_step = page.get_by_role("button", name="Add step").element_handle()
    idle(page)
    link = page.get_by_role("link", name="Reports")
    link.evaluate("(link, addStep) => { link.click(); addStep.click() }", add_step)
    page.wait_for_url("**/reports*")
    idle(page)
    expect(page.get_by_role("heading", name="Weekly operations")).to_be_visible()
