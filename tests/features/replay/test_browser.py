"""Browser tests of the replay debugger, in the console and as an offline HTML export."""

from __future__ import annotations

import re
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import current_accessibility_violations
from tests.kit.cluster import Node
from tests.kit.console import THEMES

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def failing(node: Node) -> str:
    """ID of a run that failed twice, with 13 steps in two attempts."""
    document = {
        "name": "browser-replay",
        "schedule": "@yearly",
        "webhook": {"url": f"{node.url}/echo?status=503&token=hunter2"},
        "retry_policy": {"max_attempts": 2, "initial_interval": "10ms"},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)
    execution = node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "30s"})
    return str(execution["id"])


@pytest.fixture(scope="module")
def file(node: Node, failing: str, tmp_path_factory: pytest.TempPathFactory) -> str:
    """URL of the run's exported HTML file."""
    url = f"{node.url}/api/v1/executions/{failing}/replay.html"
    response = httpx.get(url, params={"breakpoint": "error", "watch": "state.failures"})
    path: Path = tmp_path_factory.mktemp("export") / "replay.html"
    path.write_bytes(response.content)
    return path.as_uri()


def test_export_is_navigable_by_keyboard_offline(private_page: Page, file: str) -> None:
    page = private_page
    requested_urls: list[str] = []
    complaints: list[str] = []
    page.on("request", lambda request: requested_urls.append(request.url))
    page.on("console", lambda message: complaints.append(message.text))
    page.on("pageerror", lambda error: complaints.append(str(error)))
    page.context.set_offline(True)
    page.goto(file)
    position = page.locator("#where")
    total = page.locator("#strip button").count()
    assert total > 8
    expect(position).to_have_text(f"step 0 of {total} · initialized")
    page.keyboard.press("ArrowRight")
    expect(position).to_have_text(f"step 1 of {total} · paused")
    page.keyboard.press("ArrowLeft")
    expect(position).to_have_text(f"step 0 of {total} · initialized")
    page.keyboard.press("c")
    expect(position).to_have_text(re.compile("at breakpoint"))
    expect(page.locator("#step-title")).to_have_text(re.compile("^response"))
    expect(page.locator("#breakpoints")).to_contain_text("stops here")
    expect(page.locator("#request")).to_contain_text("token=***")
    page.keyboard.press("n")
    expect(page.locator("#watches")).to_have_text("state.failures1")
    page.locator("#strip button").nth(total - 1).click()
    expect(position).to_have_text(f"step {total} of {total} · completed")
    page.keyboard.press("r")
    page.keyboard.press("g")
    page.keyboard.type("2")
    page.keyboard.press("Enter")
    expect(position).to_have_text(f"step 2 of {total} · paused")
    assert requested_urls == [file]
    assert complaints == []


def test_export_plays_until_paused(page: Page, file: str) -> None:
    page.goto(file)
    page.keyboard.press(" ")
    expect(page.locator("#where")).to_have_text(re.compile("step [1-9].*running"))
    page.keyboard.press(" ")
    expect(page.locator("#where")).to_have_text(re.compile("paused"))


def test_export_has_no_serious_accessibility_violation(page: Page, file: str) -> None:
    page.goto(file)
    page.keyboard.press("c")
    for theme in THEMES:
        page.emulate_media(color_scheme=theme)
        assert not current_accessibility_violations(page)


def test_page_is_navigable_by_keyboard(console: str, page: Page, failing: str) -> None:
    page.goto(f"{console}/replay?id={failing}")
    current = page.locator("[aria-current=step]")
    expect(current).to_contain_text("10 Response HTTP 503")
    for key in ("Home", "ArrowRight", "ArrowRight", "b", "Home", "End"):
        page.keyboard.press(key)
    expect(page.get_by_text("Stopped at breakpoint 3")).to_be_visible()
    page.get_by_role("button", name="Breakpoint at step 5").click()
    page.wait_for_url("**breakpoint=5**")
    page.reload()
    expect(current).to_contain_text("3 Request")
    expect(page.get_by_role("button", name="Breakpoint at", pressed=True)).to_have_count(2)
    page.keyboard.press("p")
    expect(page.get_by_text("Stopped at breakpoint 5")).to_be_visible()
    expect(page.get_by_role("button", name="Play")).to_be_visible()
