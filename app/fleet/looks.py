"""What a cluster says of itself, and whether it does well."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import msgspec

from app.fleet.calls import Calls, Unread
from engine.model.job import Document

if TYPE_CHECKING:
    from packaging.version import Version

WINDOW: Final = "24h"
SHOWN_MAX: Final = 5
"""So many of its alarms and failing jobs are kept."""
LENGTH_MAX: Final = 300


class _Node(msgspec.Struct):
    node_id: str = ""
    connected: bool = True
    version: str | None = None


class _Status(msgspec.Struct, kw_only=True):
    """Of `GET /api/v1/cluster/status` what is looked at; earlier releases say less."""

    version: str = ""
    leader: str | None = None
    nodes: list[_Node] = []  # a struct's default, made anew for each
    jobs_total: int = 0
    running: int = 0
    healthy: bool = True
    held: bool = False
    alarms: list[str] = []  # as above
    uptime_s: float = 0.0


class _Overview(msgspec.Struct):
    """The same of `GET /api/v1/overview`."""

    counts: dict[str, int] = {}  # as above
    success_rate: float | None = None
    attention: list[dict[str, Any]] = []  # as above


class Look(msgspec.Struct, frozen=True, kw_only=True):
    """A cluster at one moment; `troubles` are what is wrong there, `failing` jobs that fail."""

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


async def look(calls: Calls) -> Look:
    """Ask a cluster how it does.

    Raises:
        Unread: it does not answer, or not so.
    """
    told = await calls.ask("GET", "/api/v1/cluster/status")
    runs = await calls.ask("GET", "/api/v1/overview", params={"window": WINDOW})
    try:
        status, overview = msgspec.convert(told, _Status), msgspec.convert(runs, _Overview)
    except msgspec.ValidationError as error:
        raise Unread(f"it answers as no release of Chronos does: {error}") from None
    return Look(
        version=_oldest_version(status)[:LENGTH_MAX],
        nodes=len(status.nodes),
        nodes_up=sum(node.connected for node in status.nodes),
        jobs=status.jobs_total,
        running=status.running,
        failed=overview.counts.get("failed", 0),
        success_rate=overview.success_rate,
        failing=tuple(_failing(overview.attention))[:SHOWN_MAX],
        troubles=tuple(text[:LENGTH_MAX] for text in _troubles(status)[:SHOWN_MAX]),
        uptime_s=status.uptime_s,
    )


def parse_version(text: str | None) -> Version | None:
    """A version that can be compared, or None if the text is not one.

    >>> parse_version("v0.10") > parse_version("0.9.1"), parse_version("latest")
    (True, None)
    """
    from packaging.version import Version  # not needed at start-up

    try:
        return Version(text or "")
    except ValueError:
        return None


def _oldest_version(status: _Status) -> str:
    """A cluster has a version only when all of its nodes do. Release 0.1.0 lists none."""
    texts = [status.version, *(node.version for node in status.nodes if node.version)]
    parsed = {text: version for text in texts if (version := parse_version(text))}
    unparsed = [text for text in texts if text not in parsed]
    return unparsed[0] if unparsed else min(parsed, key=parsed.__getitem__)


def _troubles(status: _Status) -> list[str]:
    """What somebody should look at, the worst first."""
    away = [node.node_id for node in status.nodes if not node.connected]
    return [
        *(["it has no leader"] if status.leader is None else []),
        *(["the node that answers cannot serve"] if not status.healthy else []),
        *([f"not in touch with {', '.join(away)}"] if away else []),
        *(["it is held, and runs no job"] if status.held else []),
        *status.alarms,
    ]


def _failing(rows: list[Document]) -> list[str]:
    names = (
        f"{row.get('namespace') or 'default'}/{row.get('job_name')}"
        for row in rows
        if row.get("status") == "failing"
    )
    return [name[:LENGTH_MAX] for name in dict.fromkeys(names)]
