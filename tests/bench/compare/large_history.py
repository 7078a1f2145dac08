"""The workload that opens pages and searches runs on a node with a large history."""

from __future__ import annotations

import atexit
import os
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.bench.compare.build import release_source, scratch_folder
from tests.bench.compare.candidates import Candidate, source_environment, wait_until_healthy
from tests.bench.compare.processes import cpu_seconds, kill_trees
from tests.bench.compare.workloads import Round
from tests.bench.console import VISITS, create_jobs, open_console, time_visit
from tests.bench.load import wait_until_idle
from tests.bench.scale import load_history
from tests.bench.sink import Sink
from tests.kit.cluster import Cluster, Node, wait_for
from tests.kit.console import console_of

SEARCHES = {
    "a job's name": "job-0077",
    "two words of an error": "upstream down",
    "a word that no run has": "timeout",
    "a word that every run has": "job",
    "a number, which IDs may contain": "503",
    "a run's ID": "{old}",
}


class StoredHistory(NamedTuple):
    """A stopped node, and the IDs of a job and a run.

    The node has runs but no jobs, because those would miss fire times between the rounds.
    """

    node: Node
    names: dict[str, str]


def large_history(candidate: Candidate) -> Round:
    """Time pages and searches. The first round writes the history, which takes minutes."""
    original, names = _upgraded_history(candidate)
    with (
        scratch_folder() as folder,
        Sink() as sink,
        _running(candidate, _copy(original, Path(folder))) as node,
    ):
        jobs = create_jobs(node, sink.url)
        assert jobs[0]["id"] == names["job"], "the history belongs to other jobs"
        figures = _time_pages(node, names["job"])
        for label, words in SEARCHES.items():
            figures |= _time_search(node, label, words.format(**names))
    return Round(figures)


def _time_pages(node: Node, job_id: str) -> dict[str, float]:
    paths = {"Overview": "overview", "Jobs": "jobs", "a job's page": f"job?id={job_id}"}
    figures = {}
    with (
        console_of(node, node.data_dir.parent, node.source) as console,
        open_console(console.url) as page,
    ):
        for label, path in paths.items():
            visits = [time_visit(page, console.url, path) for _ in range(VISITS)]
            first, whole = (median(times) for times in zip(*visits, strict=True))
            figures |= {f"{label}, first content, ms": first, f"{label}, whole, ms": whole}
    return figures


def _time_search(node: Node, label: str, words: str) -> dict[str, float]:
    """Search all runs once, as the Runs page does."""
    cpu_before, begun = cpu_seconds([node.pid]), time.monotonic()
    node.request("GET", "/api/v1/executions", params={"q": words, "limit": 50})
    return {
        f"search for {label}, s": time.monotonic() - begun,
        f"search for {label}, CPU s": cpu_seconds([node.pid]) - cpu_before,
    }


@cache
def _released_history() -> StoredHistory:
    """Write the history in the format of the previous release, which every candidate can read."""
    release = Candidate("release", release_source())
    (node,) = Cluster(_folder_until_exit(), 1).nodes
    with Sink() as sink, _running(release, node):
        jobs = create_jobs(node, sink.url)  # only to learn their IDs
    shutil.rmtree(node.data_dir)
    with _running(release, node):
        names = load_history(node, jobs)
        node.stop()
    return StoredHistory(node, names)


@cache
def _upgraded_history(candidate: Candidate) -> StoredHistory:
    """Return a copy of the history that a candidate has migrated and derived its tables from."""
    original, names = _released_history()
    with _running(candidate, _copy(original, _folder_until_exit())) as node:
        wait_until_idle(node, under=0.1)
        node.stop()
    return StoredHistory(node, names)


@contextmanager
def _running(candidate: Candidate, node: Node) -> Iterator[Node]:
    node.source = candidate.source
    with source_environment(candidate, {}):
        try:
            wait_until_healthy(node.start())
            wait_for(lambda: node.status()["is_leader"], what="the node leads")
            yield node
        finally:
            kill_trees([node.pid] if node.pid else [])
            node.stop()


def _copy(node: Node, folder: Path) -> Node:
    (copy,) = Cluster(folder, 1).nodes
    shutil.copytree(node.data_dir, copy.data_dir)
    os.sync()  # otherwise the node's flushes would wait for the copy
    return copy


def _folder_until_exit() -> Path:
    folder = scratch_folder()
    atexit.register(folder.cleanup)
    return Path(folder.name)
