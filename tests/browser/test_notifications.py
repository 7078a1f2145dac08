"""Browser tests of heartbeat monitors, email alerts and acknowledgements."""

from __future__ import annotations

import re
import subprocess

import pytest
from playwright.sync_api import Page, expect

from tests.kit.browser import accessibility_violations, fill
from tests.kit.cluster import Node, wait_for
from tests.kit.console import idle
from tests.kit.mailbox import mailbox

pytestmark = pytest.mark.browser


def test_the_displayed_curl_command_reports_an_external_job(
    node: Node, console: str, page: Page
) -> None:
    page.goto(f"{console}/editor")
    idle(page)
    fill(page, "Name", "offsite-backup")
    fill(page, "Schedule", "0 3 * * *")
    page.get_by_text("Heartbeat monitor").click()
    idle(page)
    page.get_by_role("button", name=re.compile("Save(?! and run)")).click()
    page.wait_for_url("**/job?id=*")
    line = page.locator("code", has_text="COMMAND && curl").inner_text()
    assert not accessibility_violations(page)
    subprocess.run(["bash", "-c", line.replace("COMMAND", "true")], check=True, timeout=60)
    path = "/api/v1/jobs/default%2Foffsite-backup/executions"
    (run,) = wait_for(lambda: node.request("GET", path)["executions"], what="the run is recorded")
    assert (run["status"], run["node_id"]) == ("success", "127.0.0.1")


def test_a_failure_sends_an_email_and_can_be_acknowledged(
    node: Node, console: str, private_page: Page
) -> None:
    page = private_page  # its size changes
    with mailbox() as box:
        page.goto(f"{console}/notifications?new=channel")
        idle(page)
        fill(page, "Recipients ∗", "ops@example.com")
        fill(page, "SMTP server ∗", "127.0.0.1")
        fill(page, "Port", str(box.port))
        page.get_by_role("button", name="Save", exact=True).click()
        wait_for(lambda: node.request("GET", "/api/v1/channels")["channels"], what="the channel")
        page.goto(f"{console}/notifications")
        expect(page.get_by_text("No incidents")).to_be_visible()
        idle(page)

        document = {
            "name": "backup",
            "schedule": "@yearly",
            "webhook": {"url": f"{node.url}/echo?status=507"},
            "retry_policy": {"max_attempts": 1},
            "enabled": True,
        }
        job = node.request("POST", "/api/v1/jobs", json=document)
        node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "30s"})
        wait_for(lambda: box.mails, what="the mail")
        assert box.mails[0][1]["Subject"] == "backup failed"
        expect(page.locator(".st-key-section_incident")).to_contain_text(
            "HTTP 507"
        )  # without a reload
        idle(page)
        page.locator(".st-key-section_incident").get_by_role("button", name="Acknowledge").click()
        page.get_by_role("button", name="Acknowledge 1 incident").click()
        expect(page.locator(".st-key-section_incident")).to_contain_text("Handled by")
        assert not accessibility_violations(page)

        page.set_viewport_size({"width": 390, "height": 800})
        page.goto(console)
        idle(page)
        row = page.locator(".item", has_text="backup failed")
        row.get_by_label("Actions for").press("Enter")
        expect(row.get_by_role("button", name="Repair")).to_be_in_viewport(ratio=1)
        row.get_by_role("button", name="Snooze").press("Enter")
        page.get_by_role("button", name="Snooze 1 incident").press("Enter")
        wait_for(lambda: node.request("GET", "/api/v1/incidents")["incidents"][0]["snoozed_until"])
