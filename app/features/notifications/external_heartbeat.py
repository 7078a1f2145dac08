"""Pings an external monitor while the cluster can schedule jobs (a dead man's switch).

A cluster cannot report its own outage, so the monitor alerts when the pings stop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

import structlog

from app.node.context import NodeContext
from app.node.health import COMMIT_STALL_S, time_alarm
from engine.core.clock import MINUTE_US
from engine.core.lazy_imports import httpx
from engine.dispatch.egress import Route
from engine.model.connection import Connection

PING_INTERVAL_S: Final = 60.0
RECHECK_S: Final = 2.0
SCHEDULING_TASKS: Final = ("scheduler", "dispatch", "outbox")
TIMEOUT_S: Final = 10.0
log = structlog.get_logger(__name__)


def can_schedule(node: NodeContext) -> bool:
    """Return whether this leader can start runs. A slow disk, for example, does not prevent it."""
    raft, now_us = node.replication.raft, node.clock.now_us()
    states = {task.state for task in node.tasks.failing_tasks() if task.name in SCHEDULING_TASKS}
    return (
        raft.lease_valid()
        and raft.status().stalled_s <= COMMIT_STALL_S
        and not any(time_alarm(now_us, node.view.now_us))
        and "restarting" not in states
        # A task that keeps failing is briefly "recovering" after each restart.
        and not ("recovering" in states and node.view.count_due(now_us - MINUTE_US))
    )


class ExternalHeartbeat:
    """Requests a URL every minute while this node is the leader and can schedule jobs.

    Args:
        url: the URL to ping, such as a Healthchecks check or a heartbeat of another cluster.
        is_scheduling: returns whether it can.
        route: the node's proxies and certificate authorities.
    """

    def __init__(self, url: str, is_scheduling: Callable[[], bool], route: Route):
        self._url = url
        self._route = route
        self._is_scheduling = is_scheduling

    async def run(self) -> None:
        """Ping the external monitor every minute, until cancelled."""
        from engine.dispatch.http.http_client import http_client  # imports httpx

        async with http_client(self._route, Connection(self._url), timeout=TIMEOUT_S) as client:
            while True:
                if not self._is_scheduling():
                    await asyncio.sleep(RECHECK_S)
                    continue
                try:
                    (await client.get(self._url)).raise_for_status()
                except (httpx.HTTPError, httpx.InvalidURL) as error:
                    log.warning("external monitor unreachable", error=str(error))
                await asyncio.sleep(PING_INTERVAL_S)
