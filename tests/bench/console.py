"""Benchmark of the console's pages on a large installation.

One node has 10,000 jobs, each of which runs every five minutes, and ten million runs; set
`CHRONOS_ROWS` for fewer. A page is timed from the navigation to it, in an open console, until it
shows something below its heading and filters ("first content"; on a list, its rows) and until its
script finishes ("whole").
The result is the median of three visits, and the first visit is reported too.

    python -m tests.bench.console [--large] [--rounds N] [CHECKOUT ...]

measures the first visit, each menu entry and the bytes, on the demo or with `--large` on that
installation. Other checkouts, such as one of an earlier release, are measured at the same URLs.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import product
from pathlib import Path
from statistics import median
from typing import Any, Final
from urllib.parse import urlsplit

import httpx
import psutil
from playwright.sync_api import Page, sync_playwright

from app.feature import features
from tests.bench.compare.report import table
from tests.bench.compare.workloads import Round
from tests.bench.scale import ROWS, load_history
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import ROOT, Node, cluster, free_ports, job, wait_for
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
    if (document.querySelector(".st-key-empty_again")) return
    const took = performance.now() - begun
    if (!first && elements().some(isShown)) first = took
    if (!first || app.dataset.testScriptState !== "notRunning") return
    clearInterval(timer)
    done([first, took])
  }, 20)
  history.pushState({}, "", url)
  dispatchEvent(new PopStateEvent("popstate"))
})"""
"""Goes from a nearly empty page to a URL, and returns both times in milliseconds."""
_TIME_TO_COMPLETE: Final = """url => new Promise(done => {
  const begun = url ? performance.now() : 0
  const pending = "[data-testid=stSkeleton], [data-testid=stSpinner], .chart-frame:empty"
  let hasRun = !url, completed = 0
  const watch = new MutationObserver(() => (hasRun = true))
  watch.observe(document, { subtree: true, attributeFilter: ["data-test-script-state"] })
  const timer = setInterval(() => {
    const isComplete = hasRun && !document.querySelector(pending) && document.querySelector(
      "[data-test-script-state=notRunning] [data-testid=stMain] [data-testid=stElementContainer]")
    completed = isComplete ? completed || performance.now() : 0
    const hasTimedOut = performance.now() - begun > 60000
    if (!hasTimedOut && (!completed || performance.now() - completed < 500)) return
    clearInterval(timer)
    watch.disconnect()
    done(hasTimedOut ? 60000 : completed - begun)
  }, 10)
  if (!url) return
  history.pushState({}, "", url)
  dispatchEvent(new PopStateEvent("popstate"))
})"""
"""Goes to a URL, or waits for the page being loaded. Returns the milliseconds until it is complete,
which it must remain for half a second, or at most a minute."""
DEMO_TIMEOUT_S: Final = 600
QUIET_S: Final = 5
READING_MS: Final = 5_000
"""How long the visitor looks at the first page."""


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
    """Return the path of every page."""
    pages = sorted({page for feature in features() for page in feature.pages})
    return [f"{page}?{PARAMETERS.get(page, '').format(**names)}".rstrip("?") for page in pages]


@contextmanager
def open_console(url: str) -> Iterator[Page]:
    """Open a console in a new browser."""
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright, "--js-flags=")  # with the usual optimizations
        page = browser.new_page(viewport={"width": 1440, "height": 1000})
        page.set_default_timeout(120_000)
        page.goto(f"{url}/again")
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
        page.wait_for_selector(".st-key-changes .panel")
        took_ms = (time.perf_counter() - begun) * 1000
        yield Row(f"{label}: reloading the console, first content", f"{took_ms:,.0f} ms")


def time_visit(page: Page, url: str, path: str) -> tuple[float, float]:
    """Return the milliseconds until a page has its first content, and until it is whole."""
    page.evaluate(GO_TO, f"{url}/again")
    page.wait_for_selector(".st-key-empty_again")
    idle(page)
    first, whole = page.evaluate(_TIME_VISIT, f"{url}/{'' if path == 'overview' else path}")
    return first, whole


@contextmanager
def installation(source: Path, folder: Path, *, is_large: bool) -> Iterator[str]:
    """Run a checkout's node and console with the demo or many jobs, and yield the console's URL."""
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    node = Node("chronos-1", folder / "node", http, raft, source=source).start()
    try:
        wait_for(node.healthy)
        with Sink() as sink:
            if is_large:
                load_history(node, create_jobs(node, sink.url))
            else:
                load = f"{node.url}/api/v1/demo?company=true"
                httpx.post(load, timeout=DEMO_TIMEOUT_S).raise_for_status()
                wait_for(lambda: has_examined(node), DEMO_TIMEOUT_S, "the demo's anomalies")
            with console_of(node, folder, source) as running:
                yield running.url
    finally:
        node.stop()


def has_examined(node: Node) -> bool:
    """Return whether a node has found the anomalies, and is no longer busy with the new history."""
    processes = [psutil.Process(node.pid), *psutil.Process(node.pid).children(recursive=True)]
    try:
        before_s = sum(process.cpu_times().user for process in processes)
        time.sleep(QUIET_S)
        is_quiet = sum(process.cpu_times().user for process in processes) - before_s < QUIET_S / 10
    except psutil.NoSuchProcess:  # an analysis has just ended
        return False
    return is_quiet and bool(node.request("GET", "/api/v1/findings")["findings"])


def time_menu(url: str, source: Path, entries: dict[str, str], *, is_large: bool) -> Round:
    """Measure a first visit, and then each entry twice. Without entries, the menu's are added."""
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright, "--js-flags=")
        page = browser.new_page(viewport={"width": 1440, "height": 1000})
        sizes: list[int] = []
        network = page.context.new_cdp_session(page)
        network.send("Network.enable")
        network.on("Network.loadingFinished", lambda sent: sizes.append(sent["encodedDataLength"]))
        page.goto(url, wait_until="commit")
        figures = {"first visit, ms": page.evaluate(_TIME_TO_COMPLETE, "")}
        figures["files of the first visit, MB"] = sum(sizes) / 1e6
        page.wait_for_timeout(READING_MS)
        for link in [] if entries else page.locator(".st-key-menu a").all():
            entries[link.locator("p").inner_text()] = urlsplit(link.evaluate("a => a.href")).path
        if is_large:  # Schedules would start an analysis of minutes, which slows down the rest
            entries.pop("Schedules", None)
        overview, *others = entries.items()
        for click, (name, path) in product(("first", "second"), (*others, overview)):
            has_page = source == ROOT or path == "/" or any(source.glob(f"pages/*{path}.py"))
            if has_page:
                figures[f"{name}, {click} click, ms"] = page.evaluate(_TIME_TO_COMPLETE, url + path)
        figures["files of all entries, MB"] = sum(sizes) / 1e6
        browser.close()
    return Round(figures)


def main() -> None:
    """Print a table that compares this checkout with the others. They take turns in each round."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.console")
    parser.add_argument("checkouts", nargs="*", type=Path, help="other source trees to measure")
    parser.add_argument("--large", action="store_true", help=f"{JOBS:,} jobs instead of the demo")
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    arguments = parser.parse_args()
    sources = [ROOT, *(checkout.resolve() for checkout in arguments.checkouts)]
    rounds: dict[str, list[Round]] = {str(source): [] for source in sources}
    entries: dict[str, str] = {}
    with ExitStack() as stack:
        urls = {}
        for source in sources:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            running = installation(source, folder, is_large=arguments.large)
            urls[source] = stack.enter_context(running)
        for number in range(arguments.rounds):
            for source in reversed(sources) if number % 2 else sources:
                result = time_menu(urls[source], source, entries, is_large=arguments.large)
                rounds[str(source)].append(result)
    sys.stdout.write(table(rounds) + "\n")


if __name__ == "__main__":
    main()
