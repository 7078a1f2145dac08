"""Leader task that polls the clusters of the fleet.

Each cluster has its own task, so that a slow or dead cluster does not delay the others.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Iterable
from typing import Final

import structlog

from app.features.fleet.enforcer import BaselineEnforcer
from app.features.fleet.health import fetch_cluster_health
from app.features.fleet.pushes import fingerprint
from app.features.fleet.states import AILING, UNREACHABLE, ClusterState, FleetStates
from app.node.remote_clusters import ClusterConnector
from app.node.resource_tasks import ResourceTasks
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.model.resource import CLUSTER, CONNECTION, Resource
from engine.raft.store import Store
from engine.state.messages.callers import NoteUses

log = structlog.get_logger(__name__)

CONFIG_POLL_S: Final = 1.0
"""Interval between checks for changed clusters or connections."""
POLL_INTERVAL_S: Final = 15.0
"""Interval between health checks of a cluster."""
POLL_TIMEOUT_S: Final = 15.0
"""Timeout for one health check of a cluster."""
ENFORCE_TIMEOUT_S: Final = 120.0
"""Timeout for enforcing the baselines on one cluster."""
RETRY_DELAY_S: Final = 4.0
"""Delay after the first failed health check. It doubles each time, up to `RETRY_DELAY_MAX_S`."""
RETRY_DELAY_MAX_S: Final = 60.0
CONCURRENT_POLLS_MAX: Final = 100
RECORD_SEEN_INTERVAL_US: Final = 300 * SECOND_US
"""How often the time of each cluster's last response is recorded in the Raft log."""
RECORD_UNHEALTHY_INTERVAL_US: Final = 60 * SECOND_US
"""How often the Raft log records that a cluster is still unhealthy."""


class FleetMonitor:
    """Polls the health of every fleet cluster, and enforces baselines on it.

    Args:
        node: this node's ID, which is the actor of its log entries.
        store: the Raft log and state, which lists the clusters and records since when each has been
            healthy.
        states: receives the results of the health checks.
        dialer: opens the clusters' APIs.
        enforcer: enforces the baselines.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        states: FleetStates,
        dialer: ClusterConnector,
        enforcer: BaselineEnforcer,
    ):
        self._node = node
        self._store = store
        self._states = states
        self._dialer = dialer
        self._enforcer = enforcer
        self._at_once = asyncio.Semaphore(CONCURRENT_POLLS_MAX)
        self._watched = ResourceTasks("fleet-poller", store.view, self._watch)

    async def run(self) -> None:
        """Poll the fleet's clusters until the task is cancelled."""
        try:
            while True:
                clusters = self._store.view.resources(CLUSTER)
                if await self._watched.follow(
                    (cluster, cluster.body["connection"]) for cluster in clusters
                ):
                    self._states.retain_only({cluster.name for cluster in clusters})
                await self._note(clusters)
                await asyncio.sleep(CONFIG_POLL_S)
        finally:
            await self._watched.end()
            self._states.clear()

    async def _note(self, clusters: Iterable[Resource]) -> None:
        """Record for the next leader when each cluster last responded and became healthy.

        While a cluster is unhealthy, the earliest possible start of its healthy period keeps moving
        forward.
        """
        view, used, now = self._store.view, dict[str, Instant](), self._states.clock.now_us()
        for cluster in clusters:
            state = self._states.by_name.get(cluster.name)
            if state is None:
                continue
            server = f"{CONNECTION}/{cluster.body['connection']}"
            seen_us = state.seen_us - (view.last_use(server) or 0)
            if seen_us > (0 if state.state == UNREACHABLE else RECORD_SEEN_INTERVAL_US):
                used[server] = state.seen_us
            noted_us = view.last_use(cluster.key) or 0
            if state.well_us > noted_us:
                used[cluster.key] = state.well_us
            elif (
                state.state in (AILING, UNREACHABLE)
                and now - noted_us > RECORD_UNHEALTHY_INTERVAL_US
            ):
                used[cluster.key] = now
        if used:
            try:
                await self._store.propose(NoteUses(used=used), actor=self._node)
            except ChronosError as error:
                log.info("recording the fleet's state failed; will retry", reason=str(error))

    async def _watch(self, cluster: Resource) -> None:
        """Poll one cluster repeatedly, backing off after failures."""
        view, failures = self._store.view, 0
        seen_us = view.last_use(f"{CONNECTION}/{cluster.body['connection']}") or 0
        initial_state = ClusterState(seen_us, view.last_use(cluster.key) or 0)
        self._states.by_name.setdefault(cluster.name, initial_state)
        while True:
            timeout_s = POLL_TIMEOUT_S
            try:
                dialed = fingerprint(view, cluster)
                async with await self._dialer.calls(cluster) as calls:
                    while True:
                        async with self._at_once, asyncio.timeout(timeout_s := POLL_TIMEOUT_S):
                            health = await fetch_cluster_health(calls)
                        self._states.record_response(cluster.name, health)
                        failures = 0
                        async with asyncio.timeout(timeout_s := ENFORCE_TIMEOUT_S):
                            await self._enforcer.enforce(cluster.key, dialed, calls)
                        await asyncio.sleep(_jittered(POLL_INTERVAL_S))
            except TimeoutError:
                reason = f"no response within {timeout_s:g} s"
            except Exception as error:  # a bad response from one cluster must not stop the others
                reason = str(error) or type(error).__name__
            self._states.record_failure(cluster.name, reason)
            await asyncio.sleep(_jittered(min(RETRY_DELAY_S * 2.0**failures, RETRY_DELAY_MAX_S)))
            failures += 1


def _jittered(seconds: float) -> float:
    """Shorten a delay by a random 0 to 20%, so that clusters are not all polled at once."""
    return seconds * random.uniform(0.8, 1.0)  # noqa: S311  # not used for security
