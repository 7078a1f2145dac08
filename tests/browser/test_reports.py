"""Browser tests of downloading and scheduling reports, the SQL editor, and of cost explanations."""

from __future__ import annotations

import re
import zipfile
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from engine.core.clock import DAY_US, SECOND_US, SystemClock, rfc3339, to_datetime
from tests.kit.browser import accessibility_violations
from tests.kit.cluster import Node, job, wait_for
from tests.kit.console import idle
from tests.kit.fixtures.browser import opened

pytestmark = pytest.mark.browser


def test_a_report_is_downloaded_and_then_scheduled(
    node: Node, console: str, chromium: Browser, page: Page, tmp_path: Path
) -> None:
    earlier = SystemClock().now_us() - 2 * DAY_US
    failed = {
        "job_name": "nightly-load",
        "scheduled_time": rfc3339(earlier),
        "started_at": rfc3339(earlier),
        "completed_at": rfc3339(earlier + 5 * SECOND_US),
        "status": "failed",
        "error": "disk full",
    }
    past = {"label": "old", "executions": [failed]}
    node.request("POST", "/api/v1/history/import", json=past)
    rows = {"sql": "SELECT count(*) FROM executions"}
    wait_for(
        lambda: node.request("POST", "/api/v1/sql", json=rows)["rows"][0][0] == 1,
        what="the run is in reports",
    )
    page.goto(f"{console}/reports")
    idle(page)
    page.get_by_role("button", name="Export").click()
    with page.expect_download() as download:
        page.get_by_role("button", name="HTML").click()
    assert download.value.suggested_filename == "chronos-weekly.html"
    report = tmp_path / "weekly.html"
    download.value.save_as(report)
    with opened(chromium) as reader:
        reader.context.set_offline(True)
        reader.goto(report.as_uri())
        expect(reader.get_by_text("nightly-load").first).to_be_visible()
        expect(reader.get_by_role("table").first).to_be_visible()
        drawn = reader.get_by_role("figure", name="Succeeded and Failed by day")
        expect(drawn.get_by_text("Succeeded", exact=True)).to_be_visible()
        buttons = drawn.locator(".modebar-btn")
        assert "Share" not in " ".join(
            button.get_attribute("aria-label") for button in buttons.all()
        )
    with page.expect_download() as download:
        page.get_by_role("button", name="PDF").click()
    assert download.value.suggested_filename == "chronos-weekly.pdf"
    assert Path(download.value.path()).read_bytes().startswith(b"%PDF")

    idle(page)
    page.keyboard.press("Escape")
    page.get_by_role("button", name="More", exact=True).click()
    page.get_by_role("menuitem", name="Schedule report").click()
    idle(page)
    expect(page.get_by_text("Every Monday at 07:00").first).to_be_visible()
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    expect(page.get_by_role("tab", name="Overview")).to_be_visible()
    (written,) = node.request("GET", "/api/v1/jobs?q=weekly-report")["jobs"]
    assert written["dispatch"]["report"]["kind"] == "weekly"
    node.request("POST", f"/api/v1/jobs/{written['id']}/trigger")
    wait_for(
        lambda: node.request("GET", "/api/v1/reports/written")["reports"],
        what="the report is written",
    )
    page.goto(f"{console}/reports?reports_tab=Scheduled")
    idle(page)
    expect(page.get_by_text("from the job default/weekly-report")).to_be_visible()


def test_a_query_is_written_with_completion_and_exported_with_its_chart(
    console: str, page: Page
) -> None:
    page.goto(f"{console}/sql")
    idle(page)
    editor = page.get_by_role("textbox", name="Query", exact=True)
    editor.click()
    for typed, suggestion in (
        ("SELECT count(lateness_", "lateness_ms"),
        (") FROM executio", "executions"),
    ):
        page.keyboard.type(typed)
        page.get_by_role("option", name=suggestion).first.click()
    expect(editor).to_have_text("SELECT count(lateness_ms) FROM executions")
    page.keyboard.press("Control+Enter")
    expect(page.get_by_text("1 row in")).to_be_visible()
    run = page.get_by_role("button", name=re.compile(r"\bRun\b"))
    page.keyboard.press("Tab")
    expect(run).to_be_focused()

    editor.fill("SELECT 'job-' || range AS job, range AS runs FROM range(3)")
    run.click()
    expect(page.get_by_text("3 rows in")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Export").click()
    with page.expect_download() as download:
        page.get_by_role("button", name="PDF").click()
    assert Path(download.value.path()).read_bytes().startswith(b"%PDF")
    with page.expect_download() as download:
        page.get_by_role("button", name="Excel").click()
    with zipfile.ZipFile(download.value.path()) as book:
        assert b"<c:barChart>" in book.read("xl/charts/chart1.xml")
    assert not accessibility_violations(page)


def runs(job_id: str, month: datetime, count: int) -> list[dict[str, Any]]:
    """Return `count` runs that start in the first second of a month."""
    return [
        {
            "job_id": job_id,
            "scheduled_time": (month + timedelta(milliseconds=number)).isoformat(),
            "started_at": (month + timedelta(milliseconds=number)).isoformat(),
            "completed_at": (month + timedelta(milliseconds=number + 250)).isoformat(),
            "status": "success",
        }
        for number in range(count)
    ]


def test_costs_page_explains_an_increase_over_last_month(
    node: Node, console: str, page: Page
) -> None:
    this_month = to_datetime(SystemClock().now_us()).replace(
        day=1, hour=0, minute=0, second=0, microsecond=0
    )
    last = (this_month - timedelta(days=1)).replace(day=1)
    orders = job("orders", f"{node.url}/echo", namespace="shop", schedule="@yearly")
    identity = node.request("POST", "/api/v1/jobs", json=orders)["id"]
    past = runs(identity, last, 20) + runs(identity, this_month, 60)
    node.request("POST", "/api/v1/history/import", json={"label": "old", "executions": past})
    path = "/api/v1/cost/summary"
    wait_for(lambda: node.request("GET", path)["unpriced_executions"] >= 60, what="they are there")

    page.goto(f"{console}/reports?report=costs")
    page.get_by_role("link", name="Prices, budgets and savings").click()
    expect(page.get_by_text("No prices are set yet")).to_be_visible()
    page.get_by_role("button", name="Use these prices").click()
    expect(page.get_by_text("runs cost $0.")).to_be_visible()
    idle(page)
    page.get_by_text("Explain this month's cost increase").click()
    expect(page.get_by_role("link", name="shop/orders").first).to_be_visible()
    expect(page.get_by_text("ran 60 times instead of 20")).to_be_visible()
    idle(page)
    assert not accessibility_violations(page)


def test_tiles_are_moved_resized_and_restored(node: Node, console: str, page: Page) -> None:
    tiles = [{"view": {}, "show": "number", "title": title, "width": 4} for title in "ABC"]
    node.request("POST", "/api/v1/report_definitions", json={"name": "board", "queries": tiles})

    def wait_until_saved(*layout: str) -> None:
        def is_saved() -> bool:
            stored = node.request("GET", "/api/v1/report_definitions/default/board")["queries"]
            return tuple(f"{tile['title']}{tile['width']}" for tile in stored) == layout

        wait_for(is_saved, what=f"the tiles are {layout}")
        idle(page)

    def grip(title: str) -> Any:
        return page.get_by_role("button", name=f"Move or resize {title}")

    page.goto(f"{console}/reports")
    page.get_by_role("button", name="Switch report").click()
    page.get_by_role("menuitem", name="Board").click()
    grip("A").drag_to(grip("C"))
    wait_until_saved("B4", "C4", "A4")
    grip("B").press("ArrowRight")
    page.keyboard.press("Shift+ArrowRight")
    wait_until_saved("C4", "B5", "A4")
    expect(grip("B")).to_be_focused()
    box = page.locator("[class*=st-key-report_tile_0_]").bounding_box()
    assert box
    right, bottom = box["x"] + box["width"] - 5, box["y"] + box["height"] - 5
    page.mouse.move(right, bottom)
    page.mouse.down()
    page.mouse.move(right + box["width"] / 2, bottom, steps=3)
    page.mouse.up()
    wait_until_saved("C6", "B5", "A4")
    page.get_by_label("More about B").click()
    page.get_by_role("button", name="Remove tile").click()
    wait_until_saved("C6", "A4")
    page.get_by_role("button", name="Undo").click()
    wait_until_saved("C6", "B5", "A4")
    assert not accessibility_violations(page)


def test_the_marketplace_and_saved_queries_filter_while_typing(console: str, page: Page) -> None:
    page.goto(f"{console}/marketplace")
    page.get_by_role("searchbox").press_sequentially("check my website")
    expect(page.get_by_role("link", name="Check an HTTP endpoint")).to_be_visible()
    expect(page.get_by_role("link", name="PostgreSQL backup")).to_be_hidden()
    page.get_by_role("link", name="Backup", exact=True).click()
    expect(page.get_by_text("No template matches")).to_be_visible()
    assert "market_q=check" in page.url
    assert not accessibility_violations(page)

    page.goto(f"{console}/sql?sql_tab=Saved+queries")
    page.get_by_role("searchbox").press_sequentially("slowest")
    expect(page.get_by_role("link", name="Runs by day")).to_be_hidden()
    page.get_by_role("link", name="Slowest jobs").click()
    expect(page.get_by_text("Result", exact=True)).to_be_visible()
    page.get_by_role("searchbox").fill("raft_pos")
    expect(page.get_by_text("executions", exact=True)).to_be_visible()
    assert not accessibility_violations(page)
