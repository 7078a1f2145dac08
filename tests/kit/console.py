"""Helpers that run a real console for a node and drive it with a real browser."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Literal
from urllib.parse import urljoin

import httpx

from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Node, free_ports, wait_for
from tests.kit.forks import Forked, Forks
from tests.kit.programs import require_program

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page, Playwright

FLAGS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-software-rasterizer",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    # A test's pages are short-lived: optimizing their scripts and collecting garbage wastes CPU.
    "--js-flags=--no-turbofan --no-maglev --no-flush-bytecode --single-threaded-gc"
    " --min-semi-space-size=64 --initial-old-space-size=512",
]
RAN = "[data-testid=stApp][data-test-script-state=notRunning]"
"""Selector that matches once a page's script has finished."""
GO_TO = """url => {
  history.pushState({}, "", url)
  dispatchEvent(new PopStateEvent("popstate"))
}"""
"""Changes the page as the browser's Back and Forward buttons do."""
CONSOLE_MODULES = (
    *("streamlit.web.cli", "uvicorn", "httpx", "pandas", "pyarrow", "plotly.graph_objects"),
    *("app.features.jobs.schemas", "app.client.api", "app.config.load", "app.node.datadir"),
    "engine.guard.caller",
)
"""The modules that take most of a console's start-up.

`app.console` is not among them: it registers components, which needs a running Streamlit.
"""
THEMES: tuple[Literal["light", "dark"], ...] = ("light", "dark")


def launch_chromium(playwright: Playwright, *flags: str, program: str = "chromium") -> Browser:
    path = require_program(program)
    return playwright.chromium.launch(executable_path=path, args=[*FLAGS, *flags])


@dataclass(frozen=True)
class Console:
    """The URL and process ID of a running console."""

    forks: ClassVar[Forks | None] = None
    """Starts consoles with their libraries already imported. None outside of tests."""

    url: str
    pid: int


@contextmanager
def console_of(node: Node, folder: Path, source: Path = ROOT) -> Iterator[Console]:
    """Run a console for a node, with its log in `folder`."""
    (port,) = free_ports(1)
    url = f"http://127.0.0.1:{port}"
    arguments = ["run", "app", "--server.port", str(port)]
    log_file = folder / "console.log"
    process: Forked | subprocess.Popen[bytes]
    with log_file.open("wb") as log:
        if Console.forks and source == ROOT:
            process = Console.forks.start("streamlit", arguments, log, CHRONOS_URL=node.url)
        else:
            command = [sys.executable, "-m", "streamlit", *arguments]
            environment = os.environ | {"CHRONOS_URL": node.url}
            process = subprocess.Popen(command, cwd=source, env=environment, stdout=log, stderr=log)

    def up() -> bool:
        try:
            return HTTP.get(f"{url}/_stcore/health", timeout=10).text == "ok"
        except httpx.HTTPError:
            return False

    try:
        wait_for(up, what=f"the console: {log_file}")
        yield Console(url, process.pid)
    finally:
        process.terminate()
        process.wait(PATIENCE_S)


def idle(page: Page) -> None:
    """Wait until the script has finished and no loading skeleton is left."""
    page.wait_for_timeout(300)
    page.wait_for_selector(RAN)
    page.wait_for_function("!document.querySelector('[data-testid=stSkeleton]')")


def navigate(page: Page, url: str) -> None:
    """Show a page of the console and wait until it is idle, without loading the console again.

    This takes a fraction of the CPU time of `page.goto`, but continues the Streamlit session. It
    goes by way of a nearly empty page, so that Streamlit discards the state of all widgets.
    """
    if page.url == "about:blank":
        page.goto(url)
    else:
        empty_page = page.locator(".st-key-empty_again")
        page.evaluate(GO_TO, urljoin(url, "/again"))
        empty_page.wait_for()
        page.wait_for_selector(RAN)
        page.evaluate(GO_TO, url)
        empty_page.wait_for(state="detached")
    idle(page)


def choose_in_menu(page: Page, entry: str) -> None:
    """Choose an entry of the menu of rare actions in a page's header."""
    page.locator("[class*=st-key-actions_]").get_by_role("button", name="More").click()
    page.get_by_role("menuitem", name=entry).click()
