"""Fetches a fleet cluster's status, and determines whether the cluster is healthy."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import msgspec

from app.node.remote_clusters import ClusterClient, ClusterRequestError
from engine.core.alarms import AlarmCode

if TYPE_CHECKING:
    from packaging.version import Version

WINDOW: Final = "24h"
REPORTED_ITEMS_MAX: Final = 5
"""Maximum number of alarms and of failing jobs that are stored per cluster."""
LENGTH_MAX: Final = 300


class _Node(msgspec.Struct):
    node_id: str = ""
    connected: bool = True
    version: str | None = None


class _Status(msgspec.Struct, kw_only=True):
    """The fields used from `GET /api/v1/cluster/status`."""

    version: str = ""
    leader: str | None = None
    nodes: list[_Node] = []  # a struct copies its default
    jobs_total: int = 0
    running: int = 0
    healthy: bool = True
    held: bool = False
    alarms: list[str] = []  # a struct copies its default
    alarm_details: list[dict[str, Any]] = []
    uptime_s: float = 0.0


class _Overview(msgspec.Struct):
    """The fields used from `GET /api/v1/overview`."""

    counts: dict[str, int] = {}  # a struct copies its default
    success_rate: float | None = None
    failing: list[dict[str, Any]] = []  # a struct copies its default


class ClusterHealth(msgspec.Struct, frozen=True, kw_only=True):
    """Snapshot of a cluster's health. `troubles` lists problems, `failing` failing jobs."""

    version: str
    nodes: int
    nodes_up: int
    jobs: int
    running: int
    failed: int
    success_rate: float | None
    failing: tuple[str, ...]
    troubles: tuple[str, ...]
    uptime_s: float


async def fetch_cluster_health(calls: ClusterClient) -> ClusterHealth:
    """Query a fleet cluster for its current health.

    Raises:
        ClusterRequestError: the cluster does not respond, or its response is not valid.
    """
    status_data = await calls.request("GET", "/api/v1/cluster/status")
    runs = await calls.request("GET", "/api/v1/overview", params={"window": WINDOW})
    try:
        status, overview = msgspec.convert(status_data, _Status), msgspec.convert(runs, _Overview)
    except msgspec.ValidationError as error:
        raise ClusterRequestError(
            f"the cluster's status response is not in the format of any Chronos release: {error}"
        ) from None
    return ClusterHealth(
        version=_oldest_version(status)[:LENGTH_MAX],
        nodes=len(status.nodes),
        nodes_up=sum(node.connected for node in status.nodes),
        jobs=status.jobs_total,
        running=status.running,
        failed=overview.counts.get("failed", 0),
        success_rate=overview.success_rate,
        failing=tuple(_failing(overview))[:REPORTED_ITEMS_MAX],
        troubles=tuple(text[:LENGTH_MAX] for text in _health_problems(status)[:REPORTED_ITEMS_MAX]),
        uptime_s=status.uptime_s,
    )


def parse_version(text: str | None) -> Version | None:
    """Parse a version for comparison, or return None if the text is not a version.

    >>> parse_version("v0.10") > parse_version("0.9.1"), parse_version("latest")
    (True, None)
    """
    from packaging.version import Version  # not needed at start-up

    try:
        return Version(text or "")
    except ValueError:
        return None


def _oldest_version(status: _Status) -> str:
    """Return the oldest version among a cluster's nodes, which counts as its version."""
    texts = [status.version, *(node.version for node in status.nodes if node.version)]
    parsed = {text: version for text in texts if (version := parse_version(text))}
    unparsed = [text for text in texts if text not in parsed]
    return unparsed[0] if unparsed else min(parsed, key=parsed.__getitem__)


def _health_problems(status: _Status) -> list[str]:
    """List a cluster's problems that need attention, most severe first."""
    away = [node.node_id for node in status.nodes if not node.connected]
    # An absent worker is no reason to hold back an upgrade of the nodes.
    workers = [
        row.get("message")
        for row in status.alarm_details
        if row.get("code") == AlarmCode.WORKER_LOST
    ]
    return [
        *(["it has no leader"] if status.leader is None else []),
        *(["the responding node cannot serve requests"] if not status.healthy else []),
        *([f"no connection to {', '.join(away)}"] if away else []),
        *(["it is in standby and runs no jobs"] if status.held else []),
        *(alarm for alarm in status.alarms if alarm not in workers),
    ]


def _failing(overview: _Overview) -> list[str]:
    names = (
        f"{row.get('namespace') or 'default'}/{row.get('job_name')}"
        for row in overview.failing
        if row.get("status") == "failing"
    )
    return [name[:LENGTH_MAX] for name in dict.fromkeys(names)]
