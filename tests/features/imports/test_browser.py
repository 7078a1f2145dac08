"""Tests for importing past runs and crontabs through the console and `chronosctl`."""

from __future__ import annotations

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import accessibility_violations, fill
from tests.kit.cluster import ROOT, Node, wait_for
from tests.kit.console import idle

pytestmark = pytest.mark.browser

CSV = """dag_id,logical_date,start_date,end_date,state,operator
etl,2026-01-31T09:00:00Z,2026-01-31T09:00:02Z,2026-01-31T09:00:30Z,success,bash
etl,2026-01-31T10:00:00Z,2026-01-31T10:00:02Z,tomorrow,success,bash
etl,2026-01-31T11:00:00Z,2026-01-31T11:00:02Z,2026-01-31T11:00:40Z,failed,bash
"""
CRONTAB = "0 2 * * * /srv/backup.sh\n*/5 * * * * /srv/poll.sh\n"
CHANGED = "0 3 * * * /srv/backup.sh\n*/7 * * * * /srv/poll.sh\n"
DATA = ROOT / "tests" / "data"
DUE_SOON = "* * * * * root /usr/local/bin/due-soon --all\n*/1 * * * * www-data /bin/also-due\n"


def test_history_file_is_dry_run_and_then_imported_only_once(
    node: Node, console: str, page: Page, tmp_path: Path
) -> None:
    file = tmp_path / "old-runs.csv"
    file.write_text(CSV)
    page.goto(f"{console}/import_history")
    page.wait_for_url("**/import_wizard?source=history")
    idle(page)
    page.locator("input[type=file]").set_input_files(str(file))
    dry = page.get_by_role("button", name="Dry run")
    expect(dry).to_be_visible()
    idle(page)
    expect(page.get_by_label("Label", exact=True)).to_have_value("old-runs")
    dry.click()
    expect(page.get_by_text("Dry run: nothing was written")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Import", exact=True).click()
    expect(page.get_by_role("main").get_by_role("link", name="Runs")).to_be_visible()
    idle(page)
    assert not accessibility_violations(page)

    def arrived() -> bool:
        rows = node.request("GET", "/api/v1/executions?limit=1000")["executions"]
        return [row["status"] for row in rows if row["node_id"] == "import:old-runs"] == [
            "failed",
            "success",
        ]

    wait_for(arrived, what="both good rows are there")
    page.get_by_role("button", name="Import", exact=True).click()
    already = page.locator(".tile").filter(has_text="Already imported")
    expect(already).to_contain_text("2")
    wait_for(arrived, what="and still only once")


def test_crontab_is_reimported_after_both_sides_changed(
    node: Node, console: str, page: Page
) -> None:
    def job(name: str) -> str:
        document = node.request("GET", f"/api/v1/jobs/moved/{name}")
        return str(document["schedule"])

    def paste(text: str) -> None:
        page.goto(f"{console}/import_wizard?source=crontab")
        idle(page)
        page.wait_for_url("**/import_wizard?*")
        idle(page)
        fill(page, "Namespace", "moved")
        page.get_by_label("Or paste it").fill(text)
        page.keyboard.press("Control+Enter")

    paste(CRONTAB)
    create = page.get_by_role("button", name="Import 2 jobs")
    expect(create).to_be_visible()
    assert node.request("GET", "/api/v1/jobs?namespace=moved")["total"] == 0
    create.click()
    idle(page)
    page.get_by_role("link", name="moved/backup.sh-1").click()
    page.wait_for_url("**/job?*")
    assert job("backup.sh-1") == "0 2 * * *"

    edited = node.request("GET", "/api/v1/jobs/moved/poll.sh-2") | {"schedule": "*/10 * * * *"}
    node.request("PUT", "/api/v1/jobs/moved/poll.sh-2", json=edited)
    paste(CHANGED)
    expect(page.get_by_text("1 conflict: the values changed in Chronos are kept")).to_be_visible()
    cells = page.get_by_role("cell")
    for value in ("*/10 * * * *", "*/7 * * * *"):
        expect(cells.filter(has_text=value).first).to_have_count(1)
    idle(page)
    assert not accessibility_violations(page)
    page.get_by_role("button", name="Update 2 jobs").click()
    expect(page.get_by_text("2 jobs updated.")).to_be_visible()
    assert [job("backup.sh-1"), job("poll.sh-2")] == ["0 3 * * *", "*/10 * * * *"]
