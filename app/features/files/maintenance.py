"""Deletes the content that nothing refers to, fetches what this node lacks, and finds losses."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable
from typing import Final

import structlog

from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.lost_results import LostResults
from app.features.files.references import (
    code_of_versions,
    content_in_use,
    files_after,
    require_history,
    runs_with,
)
from app.features.files.space_alarm import SpaceAlarm, room_for_results
from app.node.context import NodeContext
from engine.core.clock import HOUR_US, MINUTE_US
from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.files.store import ContentId
from engine.logs.space import RESERVE_MAX, RESERVE_SHARE, Disk
from engine.model.resource import DEPOT

log = structlog.get_logger(__name__)

POLL_S: Final = 2.0
UNCLAIMED_US: Final = HOUR_US
"""How long content waits for the job or the result that refers to it."""
_COMPARED: Final = "files compared up to entry"


class Maintenance:
    """Does a round at the start, every hour, and whenever runs have left the history."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._copier = node.get(ContentCopier)

    async def run(self) -> None:
        clock, history = self._node.clock, self._node.history
        while True:
            removed, pause_us = history.removed, HOUR_US
            try:
                await self.maintain()
            except (ChronosError, OSError) as error:
                log.info("maintenance of files postponed", reason=str(error))
                pause_us = MINUTE_US
            due_us = clock.monotonic_us() + pause_us
            while (
                clock.monotonic_us() < due_us and history.removed == removed
            ):  # the history has no event for it
                await wait_for_next_poll(POLL_S)

    async def maintain(self) -> None:
        """Do one round, or raise `ChronosError` if it needs a node that does not respond."""
        node = self._node
        await node.gate.proposer.barrier()
        applied_index = node.view.applied_index
        await asyncio.to_thread(require_history, node)
        if self._store.is_in_use:
            await asyncio.to_thread(self._delete_unreferenced)
            await asyncio.to_thread(node.get(SpaceAlarm).measure_growth)
        if node.peers.members():
            await self._fetch_all(await asyncio.to_thread(content_in_use, node.view, node.history))
            await self._fetch_files(applied_index)
        files = await asyncio.to_thread(files_after, node.history, 0)
        if lost := await asyncio.to_thread(node.get(LostResults).among, files):
            log.warning("some files of runs no longer exist anywhere", count=len(lost))

    def _delete_unreferenced(self) -> None:
        node = self._node
        self._store.delete_incomplete(time.time_ns() // 1000 - UNCLAIMED_US)
        before_us = node.dispatch.logs.clock.now_us() - UNCLAIMED_US
        in_use = code_of_versions(node.history) | content_in_use(node.view, node.history)
        for page in self._store.pages():
            old = [entry for entry in page if entry.used_us < before_us and entry.id not in in_use]
            runs = runs_with(node.history, [entry.id for entry in old]) if old else {}
            self._store.delete(entry for entry in old if entry.id not in runs)

    async def _fetch_all(self, contents: Iterable[ContentId]) -> None:
        for content in contents:
            try:
                await self._copier.fetch(content)
            except ContentGone:
                log.warning("no node has some content", **content._asdict())

    async def _fetch_files(self, upto: int) -> None:
        """Fetch the files that were recorded since the last round, newest first, while they fit."""
        node, notes = self._node, self._node.dispatch.logs.archive
        after = await asyncio.to_thread(notes.note, _COMPARED)
        has_cold_storage = bool(node.view.resources(DEPOT))
        spare_bytes = await asyncio.to_thread(self._spare_bytes, has_cold_storage=has_cold_storage)
        is_complete = True
        for content, size in (await asyncio.to_thread(self._lacking_files, after)).items():
            if size >= spare_bytes:
                is_complete = False
            elif await self._copier.fetch_from_peers(content):
                spare_bytes -= size
        # Without cold storage, every node needs every result, so the next round tries again.
        if is_complete or has_cold_storage:
            await asyncio.to_thread(notes.set_note, _COMPARED, upto)
        if not (after or is_complete):
            log.warning("some files not fetched from another node, for lack of space")

    def _lacking_files(self, after: int) -> dict[ContentId, int]:
        sizes = files_after(self._node.history, after)
        return {file: size for file, size in sizes.items() if not self._store.has(file, size)}

    def _spare_bytes(self, *, has_cold_storage: bool) -> int:
        """Return how much can be fetched without filling the disk or being moved away again."""
        disk = Disk.of(self._node.data_dir)
        if has_cold_storage:
            return disk.spare_bytes(self._store.used())
        return room_for_results(self._node, disk) - disk.share(RESERVE_SHARE, RESERVE_MAX).size
