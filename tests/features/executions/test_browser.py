"""Browser test of the log viewer."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.kit.browser import current_accessibility_violations
from tests.kit.cluster import Cluster, Node
from tests.kit.console import THEMES, idle

pytestmark = pytest.mark.browser

COMMAND = r"""
printf '\033[32m<b>green</b>\033[0m \033[38;5;226myellow\033[0m \033[44mon blue\033[0m\n'
seq 2 50000
printf '\033[31mERROR\033[0m: disk full\n'
seq 50002 100000
exit 3
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("commands")
    config = folder / "config.json"
    config.write_text(json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}}))
    cluster = Cluster(folder, 1)
    cluster.nodes[0].flags = ("--config", str(config))
    cluster.start()
    yield cluster.nodes[0]
    cluster.nodes[0].stop()


def test_log_is_scrolled_searched_and_linked(console: str, page: Page, node: Node) -> None:
    def row(number: int) -> Locator:
        return page.locator(f"a.number[href$='line={number}']").locator("..")

    document = {
        "name": "browser-log",
        "schedule": "@yearly",
        "dispatch": {"type": "command", "command": {"run": COMMAND}},
        "retry_policy": {"max_attempts": 1},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)
    run = node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "60s"})
    page.goto(f"{console}/execution?id={run['id']}")
    expect(row(50_001)).to_be_in_viewport()
    expect(row(50_001).locator(".color")).to_have_text("ERROR")

    row(50_200).scroll_into_view_if_needed()
    expect(row(50_400)).to_be_attached()
    expect(row(50_200)).to_be_in_viewport()
    expect(row(49_800)).not_to_be_attached()

    page.get_by_label("Search the log").fill("7777")
    expect(page.locator("[data-part=found]")).to_have_text("1 of 19")
    page.get_by_label("Previous match").click()
    expect(row(97_777).locator("mark")).to_be_in_viewport()

    row(97_777).locator(".number").click()
    page.wait_for_url("**attempt=1&line=97777")
    page.reload()
    expect(row(97_777)).to_be_in_viewport()
    page.get_by_role("link", name="ERROR: disk full").click()
    expect(row(50_001)).to_be_in_viewport()

    page.get_by_role("button", name="Start", exact=True).click()
    expect(row(1).locator(".text")).to_have_text("<b>green</b> yellow on blue")
    for theme in THEMES:
        page.emulate_media(color_scheme=theme)
        idle(page)
        assert not current_accessibility_violations(page)
