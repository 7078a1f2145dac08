"""Tests for importing past runs and crontabs through the console and `chronosctl`."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import Page, expect

from tests.browser.test_console import accessibility_violations, fill, idle
from tests.contract.importers import kubernetes
from tests.kit.cluster import ROOT, Node, Target, target, wait_for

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
    already = page.get_by_test_id("stMetric").filter(has_text="Already imported")
    expect(already).to_contain_text("2")
    wait_for(arrived, what="and still only once")


def test_crontab_is_reimported_after_both_sides_changed(
    node: Node, console: str, page: Page
) -> None:
    def job(name: str) -> str:
        document = node.request("GET", f"/api/v1/jobs/moved/{name}")
        return str(document["schedule"])

    def paste(text: str) -> None:
        page.goto(f"{console}/import_jobs?import_system=cron")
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
    page.get_by_role("link", name="moved/backup.sh-1").click()
    page.wait_for_url("**/job?*")
    assert job("backup.sh-1") == "0 2 * * *"

    edited = node.request("GET", "/api/v1/jobs/moved/poll.sh-2") | {"schedule": "*/10 * * * *"}
    node.request("PUT", "/api/v1/jobs/moved/poll.sh-2", json=edited)
    paste(CHANGED)
    expect(page.get_by_text("1 conflict: the values changed in Chronos are kept")).to_be_visible()
    cells = page.locator("[data-testid=stDataFrame] td")
    for value in ("*/10 * * * *", "*/7 * * * *"):
        expect(cells.filter(has_text=value).first).to_have_count(1)
    idle(page)
    assert not accessibility_violations(page)
    page.get_by_role("button", name="Update 2 jobs").click()
    expect(page.get_by_text("2 jobs updated.")).to_be_visible()
    assert [job("backup.sh-1"), job("poll.sh-2")] == ["0 3 * * *", "*/10 * * * *"]


def test_a_cronjob_is_recognized_and_its_connection_is_added_in_place(
    node: Node, console: str, page: Page, tmp_path: Path
) -> None:
    file = tmp_path / "cronjobs.yaml"
    file.write_text(kubernetes.many(1))
    page.goto(f"{console}/import_wizard")
    idle(page)
    page.locator("input[type=file]").set_input_files(str(file))
    expect(page.get_by_role("button", name="Import 1 job")).to_be_disabled()
    page.get_by_role("button", name="Add connection").click()
    page.get_by_role("dialog").get_by_role("textbox", name="URL ∗").fill("https://cluster.test")
    page.get_by_role("dialog").get_by_label("Token", exact=True).fill("token")
    page.get_by_role("button", name="Save and import").click()
    expect(page.get_by_role("link", name="default/job-0")).to_be_visible()
    job = node.request("GET", "/api/v1/jobs/default/job-0")
    assert job["dispatch"]["kubernetes"]["connection"] == "default/kubernetes"


def chronosctl(node: Node, *arguments: str) -> tuple[int, list[dict[str, Any]], str]:
    """Run `chronosctl`, and return its exit code, per-line report and stderr."""
    command = [sys.executable, "-m", "app.cli.main", "--url", node.url, *arguments, "-o", "json"]
    done = subprocess.run(
        command, cwd=ROOT, check=False, capture_output=True, text=True, timeout=240
    )
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout), done.stderr


def import_crontab(
    node: Node, sink: Target, file: Path, namespace: str, *extra_args: str
) -> list[str]:
    """Import a crontab, check that every entry is reported, and return the new jobs."""
    template = f"{sink.url}/run?cmd={{command}}"
    code, report, stderr = chronosctl(
        node,
        *("import", "crontab", str(file), "--url-template", template),
        *("--namespace", namespace, "--method", "POST", "--enable", *extra_args),
    )
    refused = [line for line in report if line["outcome"] == "refused"]
    assert code == bool(refused), stderr
    assert all(line["reason"] for line in refused)
    lines = file.read_text(encoding="utf-8").splitlines()
    written = {
        number
        for number, line in enumerate(lines, 1)
        if line.strip() and not line.lstrip().startswith("#")
    }
    assert {line["line"] for line in report} == written
    return [line["job"] for line in report if line["outcome"] == "imported"]


def test_imported_crontab_runs_appear_in_the_api_sql_and_console(
    node: Node, console: str, page: Page, tmp_path: Path
) -> None:
    system = tmp_path / "crontab"
    system.write_text((DATA / "crontab-debian").read_text() + DUE_SOON, encoding="utf-8")
    with target() as sink:
        jobs = import_crontab(
            node, sink, system, "debian", "--system", "--timezone", "Europe/Berlin"
        )
        assert len(jobs) == 20
        assert len(import_crontab(node, sink, DATA / "crontab-user", "user")) > 5
        assert len(import_crontab(node, sink, DATA / "crontab-systemd-less", "plain")) > 3
        total = node.request("GET", "/api/v1/jobs?limit=1&namespace=debian")["total"]
        assert total == len(jobs)

        due = {"/usr/local/bin/due-soon --all", "/bin/also-due"}
        wait_for(lambda: due <= set(_commands(sink)), what="both fire within the next minute")
        key = _commands(sink)["/usr/local/bin/due-soon --all"]

        def run() -> dict[str, Any]:
            document: dict[str, Any] = node.request("GET", f"/api/v1/executions/{key}")
            return document

        wait_for(lambda: run()["status"] == "success", what="the run has ended")
        finished = run()
        assert finished["job_name"].startswith("due-soon")

        def found() -> list[Any]:
            sql = f"SELECT status, trigger FROM executions WHERE id = '{key}'"
            rows: list[Any] = node.request("POST", "/api/v1/sql", json={"sql": sql})["rows"]
            return rows

        wait_for(found, what="the run is in SQL")
        assert found() == [["success", "schedule"]]

        page.goto(f"{console}/executions?namespace=debian")
        idle(page)
        cell = page.locator("[data-testid=stDataFrame] td", has_text=finished["job_name"]).first
        expect(cell).to_have_count(1)
        page.goto(f"{console}/execution?id={key}")
        idle(page)
        expect(page.get_by_text("due-soon").first).to_be_visible()
        expect(page.get_by_text("HTTP 200").first).to_be_visible()
    for job in node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]:
        if job["namespace"] in ("debian", "user", "plain"):
            node.request("DELETE", f"/api/v1/jobs/{job['id']}")


def _commands(sink: Target) -> dict[str, str]:
    """Return the run ID of each command that the target received."""
    return {
        parse_qs(urlsplit(arrival.path).query)["cmd"][0]: arrival.key
        for arrival in list(sink.arrivals)
        if "/run?" in arrival.path
    }
