"""Polls the reports of the other nodes, and turns background tasks into alarms and metrics."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

import msgspec
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.node.leader_calls import call_node
from app.node.node_settings import SettingsReport
from app.writes.refused import Refused
from engine.core.alarms import Alarm, AlarmCode
from engine.core.lazy_imports import httpx
from engine.core.supervisor import Supervisor, TaskStatus
from engine.core.waiting import wait_for_next_poll
from engine.state.messages.cluster import NodeRegistered

PATH: Final = "/internal/tasks?full=true"
POLL_S: Final = 2.5
TIMEOUT_S: Final = 3.0
MISSES_MAX: Final = 5
"""A peer's last report stays valid for this many failed polls, so that its alarms do not flap."""


class NodeReport(msgspec.Struct, frozen=True):
    """A node's report about itself.

    Attributes:
        progress: what the node still lacks, while it is catching up.
        alarms: its own alarms, except those of its tasks.
        feature_alarms: the alarms of its features, as a reader of all namespaces sees them.
        lags: on the leader, how many log entries each member lacks, by Raft address.
        settings: the settings that it runs with.
        has_logs: whether it stores logs of runs, which a node with an empty disk must fetch.
    """

    failing_tasks: list[TaskStatus]
    progress: str | None = None
    alarms: tuple[Alarm, ...] = ()
    feature_alarms: tuple[Alarm, ...] = ()
    lags: dict[str, int] = {}
    settings: SettingsReport | None = None
    has_logs: bool = False


class TaskMonitor(Collector):
    """Reports the failing background tasks of this node and of its peers.

    Every node polls its peers, so any node can show the whole cluster, and a new leader continues
    the incidents of the old one.

    Args:
        node: this node's ID.
        supervisor: this node's task supervisor.
        peers: returns the other members, each with the URL of its API.
        tokens: authenticate this node to its peers.
    """

    def __init__(
        self,
        node: str,
        supervisor: Supervisor,
        peers: Callable[[], Iterable[tuple[NodeRegistered, str]]] = tuple,
        tokens: Sequence[str] = (),
    ):
        self._node = node
        self._supervisor = supervisor
        self._peers = peers
        self._tokens = tokens
        self.reports: dict[str, NodeReport] = {}
        """The latest report of each peer that responds. It is replaced, never changed."""
        self._misses: dict[str, int] = {}
        self.was_polled = False
        """Whether a peer has reached this node's API."""

    def failing_tasks(self) -> list[TaskStatus]:
        """Return the failing background tasks of this node."""
        return [task for task in self._supervisor.statuses() if task.is_failing]

    def alarms(self) -> list[Alarm]:
        """Return the alarms for the failing background tasks of this node."""
        return list(task_alarms({self._node: self.failing_tasks()}))

    def silent_nodes(self) -> set[str]:
        """Return the IDs of the peers that did not respond to the latest poll."""
        return {node for node in self._urls() if self._misses.get(node)}

    def unknown_nodes(self) -> set[str]:
        """Return the IDs of the peers that are silent, or that have not been polled yet."""
        return (self._urls().keys() - self.reports.keys()) | self.silent_nodes()

    def _urls(self) -> dict[str, str]:
        peers = self._peers()
        return {node.node: url for node, url in peers}

    async def run(self, on_polled: Callable[[], None]) -> None:
        """Poll the peers for their reports, until cancelled."""
        while True:
            await wait_for_next_poll(POLL_S)
            peers = self._urls()
            reports = await asyncio.gather(*(self._poll(*peer) for peer in peers.items()))
            self.reports = {
                node: report
                for node, report in zip(peers, reports, strict=True)
                if report is not None
            }
            on_polled()

    async def _poll(self, node: str, url: str) -> NodeReport | None:
        try:
            data = await call_node(url, self._tokens, "GET", PATH, within_s=TIMEOUT_S)
            fields = {"failing_tasks": data} if isinstance(data, list) else data
            report = msgspec.convert(fields, NodeReport)
        except httpx.HTTPError, Refused, ValueError, msgspec.ValidationError:
            self._misses[node] = self._misses.get(node, 0) + 1
            return self.reports.get(node) if self._misses[node] <= MISSES_MAX else None
        self._misses[node] = 0
        return report

    def collect(self) -> Iterator[Metric]:
        """Yield the restart and failure metrics of this node's background tasks."""
        restarts = CounterMetricFamily(
            "chronos_service_restarts",
            "Restarts of a background task after it failed.",
            labels=("task",),
        )
        failing = GaugeMetricFamily(
            "chronos_service_failing",
            "1 while a background task has not recovered from a failure, or fails on some items.",
            labels=("task",),
        )
        names = {task.name for task in self.failing_tasks()}
        for name, count in sorted(self._supervisor.restarts().items()):
            restarts.add_metric((name,), count)
            failing.add_metric((name,), name in names)
        yield restarts
        yield failing


def task_documents(tasks: Iterable[TaskStatus]) -> list[dict[str, Any]]:
    """Convert background task statuses to the form that the API returns."""
    return [msgspec.to_builtins(task) for task in tasks]


def task_alarms(failing: Mapping[str, Iterable[TaskStatus]]) -> Iterator[Alarm]:
    """Yield the alarms for failing background tasks, which are given by node ID.

    Every user can read alarms, so they contain neither error messages nor the names of items.
    """
    for node, tasks in failing.items():
        for task in tasks:
            if task.state != "running":
                yield (
                    Alarm(
                        AlarmCode.TASK_FAILED,
                        f"background task {task.name} failed on {node}: it is restarted "
                        f"automatically (restarts: {task.restarts}); see that node's log for the "
                        "traceback",
                        f"{node}/{task.name}",
                    )
                )
            if task.failing_items:
                yield (
                    Alarm(
                        AlarmCode.TASK_ITEMS_FAILING,
                        f"background task {task.name} cannot process some items on {node}: it "
                        f"continues with the others (failing: {task.failing_items}); see that "
                        "node's log for their names",
                        f"{node}/{task.name}",
                    )
                )
