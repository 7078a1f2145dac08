"""Benchmark of the console's pages on a large installation.

One node has 10,000 jobs, each of which runs every five minutes, and ten million runs; set
`CHRONOS_ROWS` for fewer. A page is timed from the navigation to it, in an open console, until it
shows something below its heading and filters ("first content"; on a list, its rows) and until its
script finishes ("whole").
The result is the median of three visits, and the first visit is reported too.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import Any, Final

from playwright.sync_api import Page, sync_playwright

from app.feature import features
from tests.bench.scale import ROWS, load_history
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, job
from tests.kit.console import GO_TO, console_of, idle, launch_chromium

JOBS: Final = 10_000
VISITS: Final = 3
PARAMETERS: Final = {
    "job": "id={job}",
    "editor": "id={job}",
    "execution": "id={old}",
    "again": "id={old}",
    "template": "ref=notification%2Fslack-message",
}
_TIME_VISIT: Final = """url => new Promise(done => {
  const app = document.querySelector("[data-testid=stApp]")
  const frame = "[class*=st-key-head_], [class*=st-key-filters_], .st-key-page_tabs"
  const elements = () => [...document.querySelectorAll(
    "[data-testid=stMain] [data-testid=stElementContainer]:not([data-stale=true])")]
  const isContent = element => element.offsetHeight && !element.closest(frame)
    && !element.querySelector("[data-testid=stSkeleton], [data-testid=stSpinner]")
  const hosts = ".stBidiComponent, .stBidiComponent *"
  const hasRows = element => [...element.querySelectorAll(hosts)].some(
    host => host.shadowRoot?.querySelector(".table :is(tbody tr, .empty)"))
  const isList = /\\/(jobs|executions|pauses)?$/.test(url)
  const isShown = isList ? hasRows : isContent
  const begun = performance.now()
  let first = 0
  const timer = setInterval(() => {
    if (document.querySelector(".st-key-head_Conflicts")) return
    const took = performance.now() - begun
    if (!first && elements().some(isShown)) first = took
    if (!first || app.dataset.testScriptState !== "notRunning") return
    clearInterval(timer)
    done([first, took])
  }, 20)
  history.pushState({}, "", url)
  dispatchEvent(new PopStateEvent("popstate"))
})"""
"""Goes from the Conflicts page to a URL, and returns both times in milliseconds."""


def console() -> Iterator[Row]:
    """Measure every page of the console."""
    with (
        tempfile.TemporaryDirectory() as folder,
        Sink() as sink,
        cluster(Path(folder), 1) as nodes,
    ):
        (node,) = nodes.nodes
        names = load_history(node, create_jobs(node, sink.url))
        with console_of(node, Path(folder)) as running:
            yield from time_pages(running.url, page_paths(names))


def create_jobs(node: Node, url: str) -> list[dict[str, Any]]:
    documents = [
        job(
            f"job-{number:04d}",
            f"{url}/{number}",
            schedule=f"{number % 60} {number // 60 % 5}/5 * * * *",
            namespace=f"team-{number % 20}",
        )
        for number in range(JOBS)
    ]
    key = {"Idempotency-Key": "console"}  # gives the jobs the same IDs on every new node
    ids = node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents}, headers=key)["ids"]
    return [{**document, "id": job_id} for document, job_id in zip(documents, ids, strict=True)]


def page_paths(names: dict[str, str]) -> list[str]:
    """Return the path of every page except Conflicts, from which each visit starts."""
    pages = sorted({page for feature in features() for page in feature.pages} - {"conflicts"})
    return [f"{page}?{PARAMETERS.get(page, '').format(**names)}".rstrip("?") for page in pages]


@contextmanager
def open_console(url: str) -> Iterator[Page]:
    """Open a console in a new browser."""
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright, "--js-flags=")  # with the usual optimizations
        page = browser.new_page(viewport={"width": 1440, "height": 1000})
        page.set_default_timeout(120_000)
        page.goto(f"{url}/conflicts")
        idle(page)
        yield page
        browser.close()


def time_pages(url: str, paths: list[str]) -> Iterator[Row]:
    label = f"{JOBS:,} jobs, {ROWS / 1e6:.0f} million runs"
    with open_console(url) as page:
        for path in paths:
            visits = [time_visit(page, url, path) for _ in range(VISITS)]
            first, whole = (median(times) for times in zip(*visits, strict=True))
            yield Row(
                f"{label}: {path.partition('?')[0]}, first content (first visit) / whole",
                f"{first:,.0f} ({visits[0][0]:,.0f}) / {whole:,.0f} ms",
            )
        begun = time.perf_counter()
        page.goto(url, wait_until="commit")
        page.wait_for_selector(".st-key-attention .frame")
        took_ms = (time.perf_counter() - begun) * 1000
        yield Row(f"{label}: reloading the console, first content", f"{took_ms:,.0f} ms")


def time_visit(page: Page, url: str, path: str) -> tuple[float, float]:
    """Return the milliseconds until a page has its first content, and until it is whole."""
    page.evaluate(GO_TO, f"{url}/conflicts")
    page.wait_for_selector(".st-key-head_Conflicts")
    idle(page)
    first, whole = page.evaluate(_TIME_VISIT, f"{url}/{'' if path == 'overview' else path}")
    return first, whole
