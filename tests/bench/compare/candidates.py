"""The schedulers that are compared: Chronos from some source tree, and robfig/cron."""

from __future__ import annotations

import json
import os
import secrets
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from tests.bench.compare.build import go_program, scratch_folder
from tests.bench.compare.processes import kill_trees
from tests.bench.load import Document, add
from tests.kit.cluster import HTTP, PATIENCE_S, Cluster, Node

POLICIES = 100
HISTORY_POLL_S = 0.25
"""Queries cost the nodes CPU time, which is being measured."""


class Job(NamedTuple):
    """A job that posts to `url`, or one that runs `command`, on a worker if it has a `pool`."""

    schedule: str
    url: str = ""
    command: str = ""
    pool: str = ""

    @property
    def body(self) -> str:
        """A JSON document of about 200 bytes."""
        return json.dumps({"job": self.url, "pad": "x" * 150})


@dataclass(frozen=True)
class Candidate:
    """One column of the comparison. The baseline has no source tree."""

    name: str
    source: Path | None = None
    has_features: bool = False


class Chronos:
    """Running nodes with default settings."""

    def __init__(self, cluster: Cluster):
        self.cluster = cluster

    @property
    def pids(self) -> list[int]:
        return [node.pid for node in self.cluster.nodes if node.pid]

    def store(self, jobs: Sequence[Job]) -> None:
        """Create the jobs, and wait until every node has stored them."""
        add(self.cluster.leader(), 0, len(jobs), lambda number: _document(number, jobs[number]))
        self.wait_until_recorded(0)  # also keeps the cost of a first query out of the measurement

    def wait_until_recorded(self, runs: int) -> None:
        """Wait until the history of every node has at least that many successful runs."""
        deadline = time.monotonic() + PATIENCE_S
        for node in self.cluster.nodes:
            while _successful_runs(node) < runs:
                assert time.monotonic() < deadline, f"{node.name} did not record {runs} runs"
                time.sleep(HISTORY_POLL_S)


class RobfigCron:
    """The running baseline, which keeps its jobs in memory and records nothing."""

    def __init__(self, process: subprocess.Popen[str]):
        self._process = process
        self.pids = [process.pid]

    def store(self, jobs: Sequence[Job]) -> None:
        """Add the jobs and start the scheduler."""
        lines = "".join(f"{job.schedule}\t{job.url}\t{job.body}\n" for job in jobs)
        print(lines, file=self._process.stdin, flush=True)
        assert self._process.stdout is not None
        assert self._process.stdout.readline() == "ready\n", "the baseline has exited"

    def wait_until_recorded(self, runs: int) -> None:
        """Return at once, since there is no history."""


Scheduler = Chronos | RobfigCron


@contextmanager
def running_scheduler(
    candidate: Candidate, nodes: int, environment: Mapping[str, str]
) -> Iterator[Scheduler]:
    """Start a candidate with additional environment variables. The baseline is one process."""
    if candidate.source is None:
        pipe, variables = subprocess.PIPE, {**os.environ, **environment}
        command = [str(go_program()), "baseline"]
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, env=variables) as child:
            yield RobfigCron(child)
        return
    with unstarted_chronos(candidate, nodes, environment) as chronos:
        chronos.cluster.start()
        if candidate.has_features:
            _create_feature_resources(chronos.cluster.leader())
        yield chronos


@contextmanager
def unstarted_chronos(
    candidate: Candidate, nodes: int, environment: Mapping[str, str]
) -> Iterator[Chronos]:
    """Set up nodes for the caller to start. They are killed on exit, which saves time."""
    assert candidate.source is not None
    with ExitStack() as stack:
        cluster = Cluster(Path(stack.enter_context(scratch_folder())), nodes)
        for node in cluster.nodes:
            node.source = candidate.source
        stack.enter_context(source_environment(candidate, environment))
        if candidate.has_features:
            stack.enter_context(_authentication_and_tracing())
        chronos = Chronos(cluster)
        try:
            yield chronos
        finally:
            kill_trees(node.pid for node in cluster.up() if _is_alive(node))
            cluster.stop()


def source_environment(
    candidate: Candidate, environment: Mapping[str, str]
) -> AbstractContextManager[object]:
    """Set variables, and make helper processes and chronosctl use the candidate's source tree."""
    assert candidate.source is not None
    path = f"{candidate.source}{os.pathsep}{candidate.source / 'app' / 'launcher'}"
    return patch.dict(os.environ, environment, PYTHONPATH=path)


def wait_until_healthy(node: Node) -> None:
    """Wait for a node that is starting, and fail with its log if it exits."""
    while not node.healthy():
        assert _is_alive(node), node.log()
        time.sleep(0.02)


def _is_alive(node: Node) -> bool:
    return node.process is not None and node.process.poll() is None


def _successful_runs(node: Node) -> int:
    return int(node.request("GET", "/api/v1/executions?status=success&limit=1")["total"])


def _document(number: int, job: Job) -> Document:
    document = {"name": f"j{number}", "schedule": job.schedule, "enabled": True}
    if job.command:
        command = {"run": job.command, "labels": {"pool": job.pool} if job.pool else {}}
        return document | {"dispatch": {"type": "command", "command": command}}
    webhook = {"url": job.url, "method": "POST", "body": job.body}
    return document | {"webhook": webhook, "concurrency": "allow"}


@contextmanager
def _authentication_and_tracing() -> Iterator[None]:
    from tests.kit.collector import Collector  # its libraries would lower the nodes' PSS

    key, collector = secrets.token_hex(16), Collector()
    settings = {
        "CHRONOS_AUTH__TYPE": "api_key",
        "CHRONOS_AUTH__KEYS": json.dumps([{"name": "bench", "key": key}]),
        "CHRONOS_TRACES__ENDPOINT": collector.http(),
    }
    HTTP.headers["X-API-Key"] = key
    try:
        with patch.dict(os.environ, settings):
            yield
    finally:
        del HTTP.headers["X-API-Key"]
        collector.close()


def _create_feature_resources(leader: Node) -> None:
    """Create policies, alert rules and quotas that apply to every job, but stop none."""

    def create(collection: str, **document: object) -> None:
        leader.request("POST", f"/api/v1/{collection}", json=document)

    for number in range(POLICIES):
        condition = {"field": "webhook.url", "operator": "not_contains", "value": f"/old/{number}"}
        create("policies", id=f"p{number}", type="execution", rules=[{"condition": condition}])
    create("channels", name="ops", address=f"{leader.url}/unused")
    create("rules", name="failures", jobs=["default/*"], channels=["ops"])
    create("rules", name="slow", on=["long"], longer_than="1m", channels=["ops"])
    quotas = ("max_jobs", "max_concurrent_jobs", "max_executions_per_minute")
    create("namespaces", name="default", quotas=dict.fromkeys(quotas, 1_000_000))
