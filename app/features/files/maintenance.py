"""Deletes the code and files that nothing refers to, and fetches those that this node lacks."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

import structlog

from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.references import (
    code_of_runs,
    code_of_versions,
    current_code,
    require_history,
    runs_with,
)
from app.node.context import NodeContext
from engine.core.clock import HOUR_US, MINUTE_US
from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.files.store import Area, ContentId
from engine.history.readable import fetch_all

log = structlog.get_logger(__name__)

POLL_S: Final = 2.0
UNCLAIMED_US: Final = HOUR_US
"""How long content waits for the job or the result that refers to it."""
PAGE_ROWS: Final = 10_000
_COMPARED: Final = "files compared up to entry"
_FILES_AFTER: Final = """
SELECT raft_index, raft_pos, namespace, digest, size_bytes FROM run_files
WHERE digest IS NOT NULL AND raft_index > $after AND (raft_index, raft_pos) < ($index, $position)
ORDER BY raft_index DESC, raft_pos DESC LIMIT $rows
"""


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
        if node.peers.members():
            await self._fetch_code(await asyncio.to_thread(current_code, node.view))
            await self._fetch_code(await asyncio.to_thread(code_of_runs, node.history))
            await self._fetch_files(applied_index)

    def _delete_unreferenced(self) -> None:
        node = self._node
        self._store.delete_incomplete(time.time_ns() // 1000 - UNCLAIMED_US)
        before_us = node.dispatch.logs.clock.now_us() - UNCLAIMED_US
        code = code_of_versions(node.history) | current_code(node.view)
        for page in self._store.pages():
            old = [entry for entry in page if entry.used_us < before_us and entry.id not in code]
            runs = runs_with(node.history, [entry.id for entry in old]) if old else {}
            self._store.delete(entry for entry in old if entry.id not in runs)

    async def _fetch_code(self, contents: Iterable[ContentId]) -> None:
        for content in contents:
            try:
                await self._copier.fetch(content)
            except ContentGone:
                log.warning(
                    "no node has some code", namespace=content.namespace, code=content.digest
                )

    async def _fetch_files(self, upto: int) -> None:
        """Fetch the files that were recorded since the last round, newest first, while they fit."""
        node, logs = self._node, self._node.dispatch.logs
        after = await asyncio.to_thread(logs.archive.note, _COMPARED)
        used = await asyncio.to_thread(logs.used)
        spare_bytes = logs.disk().spare_bytes(used, logs.disk_bytes_max)
        values = {"after": after, "index": upto + 1, "position": 0, "rows": PAGE_ROWS}
        is_complete = spare_bytes > 0
        while spare_bytes > 0 and (
            rows := await asyncio.to_thread(fetch_all, node.history, _FILES_AFTER, values)
        ):
            for _, _, namespace, digest, size in rows:
                content = ContentId(Area.FILES, namespace, digest)
                if self._store.has(content, size):
                    continue
                if size >= spare_bytes:
                    is_complete = False
                    continue
                with suppress(ContentGone):
                    await self._copier.fetch(content, size)
                    spare_bytes -= size
            values |= {"index": rows[-1][0], "position": rows[-1][1]}
        await asyncio.to_thread(logs.archive.set_note, _COMPARED, upto)
        # The node is new, and its operator waits for one of these lines.
        if not after and is_complete:
            log.info("files fetched from another node")
        elif not after:
            log.warning("some files not fetched from another node, for lack of space")
