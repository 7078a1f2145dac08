"""On a fresh demo, every analysis shows with its defaults what the demo's manual says was planted.

With `CHRONOS_TEST_SHOTS=FOLDER`, it saves a screenshot of each view in both themes.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import urljoin

import psutil
import pytest
from playwright.sync_api import Locator, Page, expect

from analytics.demo import facts
from app.console.navigation import MENU
from tests.kit.cluster import ROOT, Node, wait_for
from tests.kit.console import THEMES, choose_in_menu, idle, navigate

pytestmark = [pytest.mark.browser, pytest.mark.analytics]

ANOMALOUS = {"index-rebuild", "orders-load", "price-feed", "report-build"}
ADVISED = {"address-check", "margin-report", "parcel-tracking", "price-feed", "report-build"}
EXPORTS = {job.name for job in facts.HERD}


def steady_jobs() -> set[str]:
    """Return the jobs that the manual lists as showing only random variation."""
    manual = (ROOT / "docs/getting-started/demo.md").read_text()
    (row,) = re.findall(r"^\| None \|.*", manual, re.MULTILINE)
    return set(re.findall(r"`(.+?)`", row))


def names_in(part: Locator) -> set[str]:
    return set(re.findall(r"[a-z]+(?:-[a-z]+)+", part.inner_text()))


def raise_priority_of_analyses() -> None:
    """Let the node's background processes compete with the tests that run beside this one."""
    for process in psutil.Process().children(recursive=True):  # they are not the node's children
        with suppress(psutil.Error, OSError):  # it has ended, or this is not root
            for thread in process.threads() if process.nice() > 0 else ():
                os.setpriority(os.PRIO_PROCESS, thread.id, 0)


class Visitor:
    """Clicks through the console in one session, and checks that no page shows an error."""

    def __init__(self, page: Page):
        self.page, self.main = page, page.get_by_test_id("stMain")

    def open(self, title: str, menu: str = "menu") -> None:
        self.page.locator(f".st-key-{menu}").get_by_role("link", name=title).click()
        current = f"menu_current_{title}" if menu == "menu" else "tab_current"
        expect(self.page.locator(f".st-key-{current}")).to_contain_text(title)
        self.check(title)

    def press(self, name: str, role: str = "button") -> None:
        self.main.get_by_role(role, name=re.compile(rf"{name}\b")).last.click()
        idle(self.page)

    def card(self, key: str) -> Locator:
        return self.page.locator(f".st-key-section_{key}")

    def check(self, name: str) -> None:
        idle(self.page)
        errors = self.page.locator("[data-testid=stException], [data-testid=stAlertContentError]")
        assert not errors.all_inner_texts(), name
        if folder := os.environ.get("CHRONOS_TEST_SHOTS"):
            for theme in reversed(THEMES):
                self.page.emulate_media(color_scheme=theme)
                idle(self.page)
                self.page.screenshot(path=Path(folder, f"{name}-{theme}.png"))


def test_the_default_views_show_what_was_planted(node: Node, console: str, page: Page) -> None:
    node.request("POST", "/api/v1/demo?company=true")
    page.goto(console)
    visitor = Visitor(page)
    for title in MENU:
        if title not in ("Explore", "Schedules", "Reports"):  # they need the analyses
            visitor.open(title)
    check_links_of_figures(visitor)

    def anomalous_jobs() -> set[str]:
        raise_priority_of_analyses()
        query = {"sql": "SELECT job_name FROM anomalies"}
        return {name for (name,) in node.request("POST", "/api/v1/sql", json=query)["rows"]}

    wait_for(lambda: anomalous_jobs() >= ANOMALOUS, what="the planted anomalies are found")
    check_explore(visitor)
    check_recommendations(visitor)
    check_plan(visitor)
    check_anomalies(visitor)
    check_weekly_report(visitor)
    manual = (ROOT / "docs/getting-started/demo.md").read_text()
    assert anomalous_jobs() <= set(re.findall(r"`(.+?)`", manual)) - steady_jobs()
    check_capacity(visitor)
    check_forecasts(visitor)


def check_links_of_figures(visitor: Visitor) -> None:
    page = visitor.page
    visitor.open("Runs")
    search = visitor.main.get_by_role("textbox", name="Search")
    search.fill("price-feed")
    search.press("Enter")
    page.wait_for_url(re.compile("price-feed"))
    idle(page)
    visitor.open("Overview")
    figure = visitor.main.get_by_role("link", name=re.compile(r"^\d+ failed$"))
    failed = re.findall(r"\d+", figure.inner_text())[0]
    figure.click()
    expect(search).to_have_value("")
    expect(visitor.main.get_by_text(re.compile(rf"\b{failed} runs?$"))).to_be_visible()


def check_explore(visitor: Visitor) -> None:
    visitor.open("Explore")
    changed = visitor.main.locator(".tiles").first
    assert "index-rebuild" in names_in(changed)
    assert names_in(changed).isdisjoint(steady_jobs())
    changed.get_by_role("link", name="index-rebuild").click()
    expect(visitor.main.locator(".js-plotly-plot")).to_be_visible()
    visitor.page.go_back()
    expect(visitor.main.locator(".answer")).to_contain_text("became slower")


def check_recommendations(visitor: Visitor) -> None:
    visitor.open("Schedules")
    rows = visitor.main.locator(".st-key-recommendations .items")
    expect(rows).to_be_visible()
    listed = names_in(rows)
    assert listed >= ADVISED
    assert listed.isdisjoint(steady_jobs())


def check_plan(visitor: Visitor) -> None:
    sentence = visitor.main.locator(".answer").inner_text()
    count, before, after = map(int, re.findall(r"\d+", sentence)[:3])
    assert len(EXPORTS) <= before <= len(EXPORTS) + 4  # with the jobs of every full hour
    assert after < len(EXPORTS)  # the orders that arrive together while loading are load too
    moved = {*visitor.main.locator(".lane:has(i.moved) .name").all_inner_texts()}
    assert moved <= EXPORTS
    assert len(moved) == count >= before - after
    visitor.check("Plan the night")


def check_anomalies(visitor: Visitor) -> None:
    visitor.open("Anomalies")
    for name in ANOMALOUS:
        expect(visitor.main).to_contain_text(name)
    assert names_in(visitor.main.locator(".items")).isdisjoint(steady_jobs())


def check_weekly_report(visitor: Visitor) -> None:
    visitor.open("Reports")
    changes = visitor.main.locator("[class*=st-key-report_tile_]", has_text="What changed")
    changes.scroll_into_view_if_needed()
    rows = changes.locator("tbody tr")
    expect(rows.filter(has_text="orders-load")).to_contain_text("Failed once")
    for name in steady_jobs() | EXPORTS:
        expect(rows.filter(has_text=name)).to_have_count(0)
    visitor.press("Export")
    with visitor.page.expect_download() as download:
        visitor.page.get_by_role("button", name="PDF").click()
    assert Path(download.value.path()).read_bytes().startswith(b"%PDF")


def check_capacity(visitor: Visitor) -> None:
    navigate(visitor.page, urljoin(visitor.page.url, "/costs"))
    expect(visitor.main).to_contain_text("$")
    navigate(visitor.page, urljoin(visitor.page.url, "/capacity"))
    visitor.press("Run simulation")
    expect(visitor.card("capacity_past")).not_to_contain_text("Compare this plan")
    visitor.check("Capacity")


def check_forecasts(visitor: Visitor) -> None:
    visitor.open("Schedules")
    visitor.open("Forecasts", "page_tabs")
    choose_in_menu(visitor.page, "Train now")
    expect(visitor.main).to_contain_text(re.compile("Training has been in progress|held-out"))
    visitor.check("Forecasts")
