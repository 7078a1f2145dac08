"""Archives a running node's logs, and deletes the oldest when space is short, without a leader."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Sequence
from typing import Final

import structlog

from app.features.logs.alarms import LogAlarms
from app.features.logs.recorded_runs import held_runs_among
from app.node.context import NodeContext
from app.node.disk_space import archive_logs, open_logs
from engine.core.clock import SECOND_US
from engine.core.errors import NotReady
from engine.logs.eviction import delete_oldest
from engine.logs.space import NOTHING
from engine.logs.store import LogFile, LogId
from engine.state.rules.audit import HOLD

log = structlog.get_logger(__name__)

POLL_S: Final = 2.0
BUSY_POLL_S: Final = 0.25
BUSY_BYTES: Final = 1 << 20
"""The disk is checked more often while logs grow by this much between two checks."""
BLOCKED_POLL_S: Final = 30.0
ARCHIVE_US: Final = 30 * SECOND_US
"""Archiving flushes the disk, which Raft needs too, so it waits this long unless space is short."""


class LogSpace:
    """Keeps the logs within the free space of this node's disk.

    Attributes:
        has_started: set once the logs that this node found at its start are archived.
    """

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.logs
        self._alarms = node.get(LogAlarms)
        self._has_met_holds = False
        self._lock = threading.Lock()
        self.has_started = asyncio.Event()
        node.hooks.make_room.insert(0, self.make_room)

    async def run(self) -> None:
        store, clock, archive_us = self._store, self._node.clock, 0
        while True:
            added_bytes = store.added_bytes
            if clock.monotonic_us() >= archive_us:
                await asyncio.to_thread(archive_logs, store, self._node.view)
                archive_us = clock.monotonic_us() + ARCHIVE_US
                self.has_started.set()
            await asyncio.to_thread(self.make_room)
            await asyncio.sleep(BLOCKED_POLL_S if self._alarms.is_blocked_by_holds else BUSY_POLL_S)
            if store.added_bytes - added_bytes < BUSY_BYTES:
                await asyncio.sleep(POLL_S - BUSY_POLL_S)

    def make_room(self) -> None:
        """Delete the oldest logs if space is short, except those of open runs and legal holds."""
        with self._lock:
            self._make_room()

    def _make_room(self) -> None:
        store, is_blocked = self._store, False
        if store.shortage() != NOTHING:
            archive_logs(store, self._node.view)
            self._has_met_holds = False
            try:
                eviction = delete_oldest(store, store.shortage(), self._find_protected)
            except NotReady as error:
                log.warning("no logs deleted for lack of space", reason=str(error))
                is_blocked = True
            else:
                if eviction.deleted:
                    log.warning("oldest logs deleted for lack of space", count=eviction.deleted)
                is_blocked = self._has_met_holds and eviction.shortage != NOTHING
        self._alarms.is_blocked_by_holds = is_blocked

    def _find_protected(self, files: Sequence[LogFile]) -> set[LogId]:
        node = self._node
        protected = open_logs(node.view, files)
        if node.view.resources(HOLD):
            held = held_runs_among(node, [file.id for file in files])
            protected |= {file.id for file in files if file.id.execution_id in held}
            self._has_met_holds |= bool(held)
        return protected
