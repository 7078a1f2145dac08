"""Decides whether this node has caught up with its cluster, so that its responses are complete."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog

from app.node.replication import Replication
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.supervisor import Supervisor
from engine.core.waiting import wait_for_next_poll

log = structlog.get_logger(__name__)

LOG_POLL_S: Final = 0.01
HISTORY_POLL_S: Final = 1.0
STALL_US: Final = 60 * SECOND_US
"""How long the history may make no progress before the node serves requests without it."""


class CatchUp:
    """Follows a node until it has the log, the encryption keys, the history and its export.

    Losing the leader afterwards changes nothing. A snapshot that leaves a gap in the history does.
    """

    def __init__(self, replication: Replication, supervisor: Supervisor):
        self._node = replication
        self._supervisor = supervisor
        self._target: int | None = None
        """The log entry that the history must reach; None until the node has the log."""
        self._reached = -1
        self._is_stalled = False
        last_index = replication.raft.status().last_log_index  # 1 in an empty journal
        self._journal_end = last_index if last_index > 1 else 0
        """The last entry from before this start. After a crash, the history may still lack it."""

    @property
    def is_complete(self) -> bool:
        return self._reached >= self._node.feed.gap_end

    @property
    def is_serving(self) -> bool:
        """Whether the API may respond. A history that cannot be completed does not prevent it."""
        return (self.is_complete or self._is_stalled) and not self._node.raft.status().obstacle

    def progress(self) -> str | None:
        """Describe what the node still lacks, or return None if it has caught up."""
        if self.is_complete:
            return None
        raft, stored = self._node.raft.status(), self._node.history.progress.watermark
        if not self._has_log():
            step = "copying the log" if raft.leader else "waiting for a leader"
            return f"{step}, at entry {raft.applied_index:,}"
        if self._target is None:
            return "fetching the encryption keys"
        if stored < (target := max(self._target, self._node.feed.gap_end)):
            return f"copying the history, at entry {stored:,} of {target:,}"
        return "exporting the history for SQL"

    def alarms(self) -> Iterator[Alarm]:
        if self._is_stalled:
            yield (
                Alarm(
                    AlarmCode.HISTORY_INCOMPLETE,
                    f"{self._node.id} serves an incomplete history: check its disk and its log, "
                    "and that it can reach the HTTP addresses of the other nodes",
                    self._node.id,
                )
            )

    async def run(self) -> None:
        """Follow the node's progress, until cancelled."""
        node = self._node
        while not self._has_log():  # noqa: ASYNC110  # set in Raft's thread
            await asyncio.sleep(LOG_POLL_S)
        try:
            await node.keyring.fetch()
        except (ChronosError, OSError) as error:  # the keyring retries, and has its own alarm
            log.warning("encryption keys not fetched", error=str(error))
        # A single node has missed nothing, so it need not wait for the entries of its own start.
        await self._wait_for_history(
            node.view.applied_index if node.raft.status().peers else self._journal_end
        )
        while True:
            await wait_for_next_poll(HISTORY_POLL_S)
            if not self.is_complete:
                await self._wait_for_history(node.view.applied_index)

    def _has_log(self) -> bool:
        return self._node.raft.status().has_caught_up and self._node.view.is_migrated

    async def _wait_for_history(self, index: int) -> None:
        history, clock = self._node.history, self._node.clock
        self._target = index
        stored, advanced_us = history.progress.watermark, clock.monotonic_us()
        while not await asyncio.to_thread(history.wait_for_export, index, HISTORY_POLL_S):
            # An export reports no progress, so it may take any time unless it fails.
            if history.progress.watermark > stored or stored >= index:
                stored, advanced_us = history.progress.watermark, clock.monotonic_us()
            failing = {task.name for task in self._supervisor.statuses() if task.is_failing}
            self._is_stalled = (
                clock.monotonic_us() - advanced_us > STALL_US
                or history.writer.keeps_failing
                or "history-export" in failing
            )
        self._reached, self._is_stalled = index, False
