"""Two people with a browser each write one text, and see each other."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.browser.conftest import opened
from tests.kit.cluster import Node, wait_for
from tests.kit.console import idle

pytestmark = pytest.mark.browser
FLOW = {
    "name": "together",
    "nodes": {"load": {"type": "delay", "config": {"duration": "1s"}}},
    "edges": [],
}


@pytest.fixture
def two(chromium: Browser) -> Iterator[tuple[Page, Page]]:
    with opened(chromium) as one, opened(chromium) as other:
        yield one, other


def line(page: Page, text: str) -> None:
    """Write a line at the end of the text."""
    page.locator(".cm-content").click()
    page.keyboard.press("Control+End")
    page.keyboard.type(f"{text}\n")


def test_what_two_write_is_one_text(two: tuple[Page, Page], node: Node, console: str) -> None:
    document = {"name": "nightly", "schedule": "@daily", "webhook": {"url": f"{node.url}/echo"}}
    job = node.request("POST", "/api/v1/jobs", json=document | {"enabled": False})
    one, other = two
    for page in two:
        page.goto(f"{console}/job_text?id={job['id']}")
        expect(page.locator(".cm-content")).to_contain_text("schedule: '@daily'")
        expect(page.locator(".people li")).to_have_count(0 if page is one else 1)
    expect(one.locator(".people li")).to_have_text("AN")
    line(one, "# by one")
    expect(other.locator(".cm-content")).to_contain_text("# by one")
    for page in two:
        expect(page.get_by_text("Not saved yet")).to_be_visible()
    # While no node hears them, both go on; what they typed meets when it is back.
    node.kill()
    expect(other.get_by_text("what you type is kept in this browser")).to_be_visible()
    line(one, "# alone")
    line(other, "# alone, too")
    node.start()
    wait_for(node.healthy)
    for page in two:
        expect(page.locator(".cm-content")).to_contain_text("# alone, too")
        expect(page.locator(".cm-line", has_text="alone")).to_have_count(2)
    one.locator(".cm-line", has_text="@daily").dblclick()
    one.keyboard.press("Home")
    one.keyboard.press("Shift+End")
    one.keyboard.type("schedule: '@hourly'")
    expect(one.get_by_text("Not saved yet")).to_be_visible()
    one.keyboard.press("Control+Enter")
    expect(one.get_by_text("Saved as version 2")).to_be_visible()
    expect(other.get_by_text("Not saved yet")).to_have_count(0)
    assert node.request("GET", f"/api/v1/jobs/{job['id']}")["schedule"] == "@hourly"


def test_the_canvas_of_one_and_the_text_of_another(
    two: tuple[Page, Page], node: Node, console: str
) -> None:
    flow = node.request("POST", "/api/v1/workflows", json=FLOW)
    one, other = two
    for page in two:
        page.goto(f"{console}/workflow?id={flow['id']}")
        expect(page.locator(".cm-content")).to_contain_text("load:")
    line(one, "# of the night")
    other.get_by_role("button", name="Add step").click()
    for page in two:
        expect(page.locator(".cm-content")).to_contain_text("http: ")
        expect(page.locator(".cm-content")).to_contain_text("# of the night")
        expect(page.locator(".react-flow__node")).to_have_count(2)


def test_a_message_from_the_editor_that_was_left_does_not_blank_the_next_page(
    node: Node, console: str, page: Page
) -> None:
    flow = node.request("POST", "/api/v1/workflows", json=FLOW | {"name": "left"})
    page.goto(f"{console}/workflow?id={flow['id']}")
    add_step = page.get_by_role("button", name="Add step").element_handle()
    idle(page)
    link = page.get_by_role("link", name="Start it by files or events")
    link.evaluate("(link, addStep) => { link.click(); addStep.click() }", add_step)
    page.wait_for_url("**/resources?**draft=*")
    idle(page)
    expect(page.get_by_label("YAML")).to_contain_text("job: left")
