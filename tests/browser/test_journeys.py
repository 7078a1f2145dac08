"""Browser tests of common tasks: debugging, imports, workflows and natural language."""

from __future__ import annotations

import hmac
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import accessibility_violations, current_accessibility_violations, fill
from tests.kit.cluster import Node, wait_for
from tests.kit.console import choose_in_menu, idle

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def broken(node: Node) -> str:
    """A job that succeeded until its URL was changed."""
    document = {
        "name": "nightly-load",
        "schedule": "0 2 * * *",
        "webhook": {"url": f"{node.url}/echo"},
        "retry_policy": {"max_attempts": 1},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)["id"]
    worse = {**document, "webhook": {"url": f"{node.url}/echo?status=503"}}
    node.request("POST", f"/api/v1/jobs/{job}/trigger", params={"wait": "60s"})
    node.request("PUT", f"/api/v1/jobs/{job}", json=worse, headers={"X-Chronos-Actor": "ann"})
    node.request("POST", f"/api/v1/jobs/{job}/trigger", params={"wait": "60s"})
    return str(job)


def test_user_finds_why_a_run_failed(console: str, page: Page, broken: str) -> None:
    page.goto(console)
    idle(page)
    page.locator(".item", has_text="nightly-load failed").get_by_role("link").first.click()
    page.wait_for_url("**/execution?id=*")
    idle(page)
    expect(page.get_by_text("HTTP 503").first).to_be_visible()

    choose_in_menu(page, "Replay")
    expect(page.locator(".st-key-section_replay_step")).to_contain_text("503")
    idle(page)
    first_change = page.locator(".run-changes details").first
    first_change.get_by_text("Show").click()
    expect(first_change.locator("ins")).to_contain_text("/echo?status=503")
    idle(page)
    assert not accessibility_violations(page)


def test_user_finds_who_changed_a_job(console: str, page: Page, broken: str) -> None:
    page.goto(f"{console}/job?id={broken}")
    idle(page)
    page.get_by_role("link", name="Changed by ann").click()
    page.wait_for_url(f"**audit_on={broken}**")
    page.get_by_role("link", name="update job").first.click()
    expect(page.get_by_text("ann: update job")).to_be_visible()
    expect(page.get_by_text("status=503").first).to_be_visible()


def test_a_workflow_is_drawn_undone_saved_and_run(node: Node, console: str, page: Page) -> None:
    page.goto(f"{console}/workflow")
    idle(page)
    text = page.get_by_label("YAML")
    graph = page.get_by_label("Steps of the workflow")
    expect(text).to_contain_text("nodes: {}")
    idle(page)  # the editor's first rerun would drop an edit
    page.get_by_label("Type of the new step").select_option("join")
    page.get_by_role("button", name="Add step").press("Enter")
    expect(text).to_contain_text("join: {type: join}")
    step = graph.get_by_role("group", name="join, join", exact=True)
    idle(page)
    step.press("Enter")
    page.get_by_role("button", name="Add next step").press("Enter")
    expect(text).to_contain_text("source_node: join, target_node: join-2")
    idle(page)
    step.press("Control+z")
    expect(text).to_contain_text("edges: []")
    expect(graph.get_by_role("group", name="join-2, join")).to_have_count(0)
    idle(page)
    step.press("Control+Shift+Z")
    expect(text).to_contain_text("target_node: join-2")
    expect(text).to_contain_text("# or a cron expression")
    assert not accessibility_violations(page)

    idle(page)
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("heading", name="my-workflow")).to_be_visible()
    idle(page)  # Streamlit can drop a click while it is still drawing the page
    page.get_by_role("button", name="Run now").click()
    page.get_by_role("button", name="Run", exact=True).click()
    page.get_by_role("tab", name="Graph").click()
    run = page.get_by_label("Steps of the run")
    expect(run.get_by_role("group", name=re.compile("join-2, join, success"))).to_be_visible()
    stored = node.request("GET", "/api/v1/workflows/default/my-workflow")
    assert "# or a cron expression" in stored["source"]


def test_workflow_starts_on_a_new_file_and_waits_for_approval(
    node: Node, console: str, page: Page, inbox: Path
) -> None:
    steps = {
        "load": {"type": "http", "config": {"url": f"{node.url}/echo"}},
        "sign": {"type": "approval", "config": {"message": "Publish it?"}},
    }
    document = {"name": "file-load", "nodes": steps, "edges": ["load -> sign"]}
    workflow = node.request("POST", "/api/v1/workflows", json=document)["id"]
    page.goto(f"{console}/job?id={workflow}")
    idle(page)
    page.get_by_role("button", name="New trigger").click()
    page.get_by_role("radio", name="File").click()
    idle(page)
    fill(page, "Path or pattern ∗", f"{inbox}/*.csv")
    fill(page, "Wait until unchanged for", "1s")
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_role("link", name="default/file-load-file")).to_be_visible()
    (inbox / "monday.csv").write_text("id\n7\n")
    idle(page)
    page.get_by_role("link", name=re.compile("^sign on .*: waiting")).click()
    page.wait_for_url("**/execution?*step=sign*")
    expect(page.get_by_text("Publish it?", exact=True)).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Approve").click()
    expect(page.locator(".st-key-run_outcome")).to_contain_text("success")
    idle(page)
    page.locator(".st-key-run_steps").get_by_role("button", name="load").click()
    expect(page.locator(".st-key-section_output")).to_contain_text("HTTP 200")
    assert not accessibility_violations(page)


def test_job_is_created_from_a_natural_language_description(
    node: Node, console: str, page: Page
) -> None:
    page.goto(f"{console}/editor")
    idle(page)
    request = "every second Tuesday at half past six in the morning, Berlin time, call"
    fill(page, "Schedule", f"{request} {node.url}/echo")
    expect(page.get_by_text("is that the 2nd Tuesday of each month?")).to_be_visible()

    page.get_by_role("button", name="the 2nd Tuesday of the month").click()
    idle(page)
    page.get_by_role("button", name="Use these values").click()
    idle(page)
    schedule = page.get_by_label("Schedule", exact=True).first  # the old field may remain
    expect(schedule).to_have_value("30 6 * * TUE#2")
    expect(page.get_by_text("All policies allow this")).to_be_visible()
    expect(page.get_by_text(re.compile("second Tuesday.*06:30.*Berlin")).first).to_be_visible()
    assert current_accessibility_violations(page) == []
    assert node.request("GET", "/api/v1/jobs?q=TUE")["total"] == 0, "nobody said yes yet"

    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    expect(page.get_by_role("tab", name="Overview")).to_be_visible()
    job = node.request("GET", "/api/v1/jobs/default/echo")
    assert (job["schedule"], job["timezone"]) == ("30 6 * * TUE#2", "Europe/Berlin")


def test_failure_links_to_a_fix_and_a_question_becomes_sql(
    ended: dict[str, str], console: str, page: Page
) -> None:
    page.goto(f"{console}/execution?id={ended['execution']}")
    idle(page)
    page.get_by_role("link", name="Show suggested fixes").click()
    expect(page.get_by_text("1 failure", exact=True)).to_be_visible()
    expect(page.get_by_text("Check the target's logs")).to_be_visible()

    page.goto(f"{console}/sql")
    idle(page)
    fill(page, "Ask in your own words", "which jobs failed today?")
    expect(page.get_by_label("Query", exact=True)).to_contain_text("is_failure")
    page.get_by_role("button", name=re.compile(r"\bRun\b")).click()
    expect(page.get_by_text("Result", exact=True)).to_be_visible()


def test_captured_webhook_appears_live_and_its_signature_is_explained(
    node: Node, console: str, page: Page
) -> None:
    path = node.request("POST", "/api/v1/bins", json={"name": "pushes"})["capture_path"]
    page.goto(f"{console}/subscriptions?tab=webhooks&bin=default/pushes")
    idle(page)
    expect(page.get_by_text("No requests yet.")).to_be_visible()
    signed = hmac.digest(b"s", b'{"ref":"main"}', "sha256").hex()
    headers = {"X-Hub-Signature-256": f"sha256={signed}", "Content-Type": "application/json"}
    httpx.post(f"{node.url}{path}/git", content=b'{"ref": "main"}', headers=headers)
    expect(page.get_by_text("1 request", exact=True)).to_be_visible()
    page.get_by_role("link", name="POST /git").click()
    idle(page)
    page.get_by_text("Signature", exact=True).click()
    idle(page)
    fill(page, "Secret", "s")
    page.get_by_role("button", name="Check").click()
    expect(page.get_by_text("reserialized, without spaces")).to_be_visible()


def old_log() -> str:
    """Return a CSV of 40 days of hourly 30-second runs; the last six take 300 seconds."""
    lines = ["job,started,seconds,exit_code"]
    begun = datetime(2026, 1, 5, tzinfo=UTC)
    for hour in range(40 * 24):
        took = 300 if hour >= 40 * 24 - 6 else 30 + hour % 7
        lines.append(f"dump,{(begun + timedelta(hours=hour)).isoformat()},{took},0")
    return "\n".join(lines) + "\n"


def test_imported_log_shows_its_anomalies(
    node: Node, console: str, page: Page, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This test is the last, because it turns on the node's background analytics."""
    node.stop()
    monkeypatch.setattr(Node, "environment", {"CHRONOS_ANALYTICS__INTERVAL": "10s"})
    wait_for(node.start().healthy, what="the node has restarted")
    file = tmp_path / "crond.csv"
    file.write_text(old_log())
    page.goto(f"{console}/import_wizard")
    idle(page)
    page.locator("input[type=file]").set_input_files(str(file))
    idle(page)
    page.get_by_role("button", name="Import", exact=True).click()
    expect(page.get_by_role("main").get_by_role("link", name="Runs")).to_be_visible()
    wait_for(
        lambda: node.request("GET", "/api/v1/findings?state=open")["total"], 240, "it is judged"
    )

    idle(page)
    page.get_by_role("link", name="Anomalies").click()
    page.wait_for_url("**/anomalies*")
    idle(page)
    expect(page.locator(".js-plotly-plot, .st-key-anomaly [role=img]")).to_be_visible()
    expect(page.get_by_text("Imported: this cluster has no such job.")).to_be_visible()
    idle(page)
    assert not accessibility_violations(page)
