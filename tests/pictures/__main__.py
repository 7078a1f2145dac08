"""`python -m tests.pictures [NAME ...]`: regenerate the manual's console screenshots.

Without names, all screenshots are taken. The main pages show the demo as it loads. The others show
a sample shop whose warehouse has an outage. No traffic leaves the machine. It takes some minutes,
and needs an idle machine, because a node analyzes its history at a low priority.
"""

from __future__ import annotations

import hmac
import json
import os
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from typing import Final

import httpx
from PIL import Image
from playwright.sync_api import Browser, FilePayload, Page, sync_playwright

from tests.bench.console import has_examined
from tests.kit.cluster import ROOT, Node, free_ports, wait_for
from tests.kit.console import THEMES, console_of, idle, launch_chromium
from tests.kit.fixtures.browser import opened
from tests.kit.mailbox import mailbox
from tests.pictures.workspace import (
    CRONTAB,
    LONG_S,
    PAST_RUNS,
    WAREHOUSE,
    Services,
    load_sample_data,
    services,
    train_models,
)

IMAGES: Final = ROOT / "docs" / "images"
SETTLED_MS: Final = 1_500
"""Time to wait for charts, which render after the page."""


class Camera:
    """Takes the requested screenshots of the console, or all of them if none is named."""

    def __init__(self, page: Page, url: str, wanted: set[str]) -> None:
        self._page, self._url, self._wanted = page, url, wanted

    def take(
        self,
        name: str,
        path: str,
        prepare: Callable[[Page], object] = lambda _page: None,
        height: int = 1000,
    ) -> None:
        """Open a console page, call `prepare` on it, and save it in light and dark themes."""
        if self._wanted and name not in self._wanted:
            return
        self._page.set_viewport_size({"width": 1440, "height": height})
        self._page.goto(f"{self._url}/{path}")
        idle(self._page)
        prepare(self._page)
        for theme in THEMES:
            self._page.emulate_media(color_scheme=theme)
            idle(self._page)
            self._page.wait_for_timeout(SETTLED_MS)
            save_screenshot(self._page.screenshot(), IMAGES / f"{name}-{theme}.png")


def plan_night(page: Page) -> None:
    page.get_by_role("button", name="Apply the plan").wait_for(timeout=60_000)


def save_screenshot(png: bytes, file: Path) -> None:
    """Save a screenshot with 256 colours, to keep the file small."""
    image = Image.open(BytesIO(png)).convert("RGB")
    # The default method merges colours that cover little area, such as those of a legend.
    image = image.quantize(256, Image.Quantize.MAXCOVERAGE, dither=Image.Dither.NONE)
    image.save(file, optimize=True)


def capture_demo(camera: Camera, node: Node) -> None:
    """Take the screenshots of the demo as it loads, on a node with the default settings."""
    load = f"{node.url}/api/v1/demo?company=true"
    httpx.post(load, timeout=LONG_S, trust_env=False).raise_for_status()
    wait_for(lambda: has_examined(node), LONG_S, what="the demo's anomalies")
    camera.take("overview", "")
    camera.take("jobs", "jobs")
    camera.take("work", "work")
    failures = node.request("GET", "/api/v1/jobs/demo-data/sales/executions?status=failed")
    camera.take("cause", f"execution?id={failures['executions'][0]['id']}")
    camera.take("anomalies", "anomalies")
    camera.take("explore", "explore")
    camera.take("herd", "schedules", plan_night)
    camera.take("reports", "reports", height=1300)
    camera.take("costs", "reports?report=costs")
    train_models(node)
    camera.take("forecasts", "forecasts", height=1300)


def capture_normal_operation(camera: Camera, node: Node) -> None:
    """Take the screenshots of the shop in normal operation."""
    wait_for(lambda: node.request("GET", "/api/v1/overview")["failing_total"] > 1, what="failures")
    camera.take("resources", "resources?id=namespace/shop")
    camera.take("import-crontab", "import_wizard", paste_crontab)
    camera.take("import-history", "import_wizard", upload_history)
    camera.take("pauses", "jobs?jobs_state=paused", height=760)
    camera.take("calendars", "calendars?calendar_name=munich")
    camera.take("marketplace", "marketplace")
    stand_up = node.request("GET", "/api/v1/jobs/default/stand-up")["id"]
    camera.take("upgrade", f"template?job={stand_up}&version=newest")


def webhook(camera: Camera, node: Node) -> None:
    """Take a screenshot of a push webhook whose JSON was reserialized after signing."""
    path = node.request("POST", "/api/v1/bins", json={"name": "pushes"})["capture_path"]
    body = {"ref": "refs/heads/main", "commits": [{"id": "6dcb09b", "message": "Fix the till"}]}
    sent, signed = json.dumps(body), json.dumps(body, separators=(",", ":"))
    digest = hmac.digest(b"s3cret", signed.encode(), "sha256").hex()
    headers = {"Content-Type": "application/json", "X-GitHub-Event": "push"}
    for suffix, signature in (("/ping", "0" * 64), ("/push", digest)):
        signed_headers = headers | {"X-Hub-Signature-256": f"sha256={signature}"}
        httpx.post(
            f"{node.url}{path}{suffix}", content=sent, headers=signed_headers, trust_env=False
        )
    (newest, *_) = node.request("GET", "/api/v1/bins/pushes/-/captures")["captures"]
    address = f"subscriptions?tab=webhooks&bin=default/pushes&capture={newest['id']}"
    camera.take("webhooks", address, check_signature, height=800)


def capture_target_outage(camera: Camera, node: Node, served: Services) -> None:
    """Take screenshots of a warehouse outage: the circuit opens and an alert is sent."""
    with mailbox() as box:
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": address})
        served.down.add(WAREHOUSE)
        wait_for(lambda: box.mails, what="the mail")
        wait_for(lambda: "open" in states(node), what="the warehouse is open")
        camera.take("targets", f"targets?target={WAREHOUSE}:80")
        camera.take("notifications", "notifications")
    letters = node.request("GET", "/api/v1/dead-letters?limit=500")["dead_letters"]
    failed = next(
        letter["execution_id"]
        for letter in letters
        if letter["attempts"] and WAREHOUSE in letter["target"]
    )
    camera.take("replay", f"replay?id={failed}&step=4&breakpoint=3", height=760)
    camera.take("again", f"again?id={failed}", change_body)
    camera.take("search", "", search)


def states(node: Node) -> set[str]:
    return {target["state"] for target in node.request("GET", "/api/v1/targets/-/usage")["targets"]}


def paste_crontab(page: Page) -> None:
    page.get_by_label("Or paste it").fill(CRONTAB)
    page.keyboard.press("Control+Enter")
    idle(page)


def upload_history(page: Page) -> None:
    file = FilePayload(name="airflow.csv", mimeType="text/csv", buffer=PAST_RUNS.encode())
    page.locator("input[type=file]").set_input_files(file)
    page.get_by_role("button", name="Dry run").click()
    idle(page)


def check_signature(page: Page) -> None:
    page.get_by_text("Signature", exact=True).click()
    idle(page)
    page.get_by_label("Secret", exact=True).fill("s3cret")
    page.get_by_role("button", name="Check").click()
    page.get_by_text("reserialized").wait_for()
    idle(page)


def change_body(page: Page) -> None:
    page.get_by_label("Body", exact=True).fill('{"day": "yesterday"}')
    page.get_by_label("Timeout").focus()
    idle(page)


def search(page: Page) -> None:
    # the shortcut works only after this
    page.get_by_role("button", name="Search Ctrl K").wait_for()
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Search jobs, runs, pages and actions").fill("restock")
    page.get_by_role("option", name="restock").first.wait_for()


@contextmanager
def new_installation(browser: Browser, wanted: set[str]) -> Iterator[tuple[Camera, Node]]:
    """Run an empty node with a console, and yield a camera for it."""
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    with tempfile.TemporaryDirectory() as folder:
        node = Node("chronos-1", Path(folder) / "chronos-1", http, raft).start()
        try:
            wait_for(node.healthy, what=f"the node is healthy: {node.data_dir}")
            with console_of(node, Path(folder)) as console, opened(browser) as page:
                page.set_default_timeout(LONG_S * 1000)
                yield Camera(page, console.url, wanted), node
        finally:
            node.stop()


def main(wanted: set[str]) -> None:
    with sync_playwright() as playwright, launch_chromium(playwright) as browser:
        with new_installation(browser, wanted) as (camera, node):
            capture_demo(camera, node)
        with services() as served:
            os.environ["CHRONOS_DISPATCHER__HTTP__PROXY"] = served.url
            with new_installation(browser, wanted) as (camera, node):
                load_sample_data(node)
                capture_normal_operation(camera, node)
                webhook(camera, node)
                capture_target_outage(camera, node, served)


if __name__ == "__main__":
    main(set(sys.argv[1:]))
