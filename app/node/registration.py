"""Registers a node's addresses, log format level and start with the cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import structlog

from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.core.waiting import wait_for_next_poll
from engine.raft.store import Store
from engine.state.messages.cluster import Barrier, RegisterNode, ReportNodeStart

log = structlog.get_logger(__name__)

RETRY_S = 1.0
POLL_INTERVAL_S = 2.0


async def keep_registered(
    store: Store,
    node: Callable[[], RegisterNode],
    on_registered: Callable[[], None] = lambda: None,
    is_name_taken: Callable[[], bool] = lambda: False,
) -> None:
    """Register this node at startup and whenever its details change, until cancelled.

    Args:
        store: the replicated store.
        node: returns this node's current registration; called in a thread.
        on_registered: called after each registration, when this node's state is up to date.
        is_name_taken: returns whether registering would overwrite the details of another node.
    """
    registered: RegisterNode | None = None
    while True:
        now = await asyncio.to_thread(node)
        if now == registered:
            await wait_for_next_poll(POLL_INTERVAL_S)
            continue
        command = Barrier() if is_name_taken() else now
        try:
            await store.propose(command, actor=now.node, request_id=new_request_id())
            if store.view.awaits_migration:  # this node was upgraded last
                await store.propose(Barrier(), actor=now.node, request_id=new_request_id())
        except ChronosError as error:
            log.info("node not registered with the cluster yet", reason=str(error))
            await asyncio.sleep(RETRY_S)
        else:
            on_registered()
            if command is now:
                registered = now
            else:
                await wait_for_next_poll(POLL_INTERVAL_S)


async def report_start(
    store: Store, node: str, *, uptime_us: Callable[[], int], joined: asyncio.Event
) -> None:
    """Report this node's start once it has joined the cluster, if there are `@reboot` jobs."""
    await joined.wait()
    jobs = await asyncio.to_thread(store.view.reboot_jobs)
    if not jobs:
        return
    # From the uptime, because the wall clock is often corrected soon after a machine boots.
    started_us = store.now_us() - uptime_us()
    quorum = store.view.voter_count() // 2 + 1
    command = ReportNodeStart(node=node, started_us=started_us, quorum=quorum, jobs=jobs)
    while True:
        try:
            await store.propose(command, actor=node, request_id=new_request_id())
        except ChronosError as error:
            log.info("node start not reported yet", reason=str(error))
            await asyncio.sleep(RETRY_S)
        else:
            return
