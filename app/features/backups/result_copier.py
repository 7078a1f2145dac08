"""Copies the files of runs into a backup, before the log entries that refer to them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

from app.features.backups.messages import StorageLocation
from app.features.backups.ownership import Claimant
from app.features.backups.redacted_results import apply_redactions, is_redacted
from app.features.backups.storage import Storage
from app.features.backups.stored_results import BACKUP_FOLDER, StoredResults
from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.references import (
    HISTORY_WAIT_S,
    content_in_use,
    files_after,
    require_history,
)
from app.node.context import NodeContext
from engine.core.clock import SECOND_US
from engine.core.english import counted
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.files.store import Area, ContentId
from engine.history.store import History
from engine.state.view import View

ROUND_US: Final = 45 * SECOND_US
"""A round starts no upload after this long, so that old results do not hold up new changes."""
UPLOADS_AT_ONCE: Final = 4


def backed_up_content(view: View, history: History, after: int = 0) -> dict[ContentId, int | None]:
    """Return what a backup needs beside its chains, most important first, with the known sizes.

    Results that were recorded up to the log entry `after` are left out.
    """
    in_use = (each for each in content_in_use(view, history) if each.area is not Area.CODE)
    return {**dict.fromkeys(in_use), **files_after(history, after)}


class ResultCopier:
    """Keeps the results of one backup complete while this node leads.

    Attributes:
        problem: says which results the latest round has left out, or is empty.
    """

    def __init__(self, node: NodeContext, location: StorageLocation, claimant: Claimant):
        self._node, self._location, self._claimant = node, location, claimant
        self._store = node.dispatch.contents
        self._copied_upto = 0
        self._last_error = ""
        self.problem = ""

    async def copy(self) -> None:
        """Upload what the backup lacks of the results so far, newest first."""
        node, applied = self._node, self._node.view.applied_index
        # A leader with a new disk has no content yet, although the other nodes may.
        if not (self._store.is_in_use or node.peers.members()):
            return
        if self._store.is_in_use and not await asyncio.to_thread(
            node.history.wait_for, applied, HISTORY_WAIT_S
        ):
            self.problem = "the backup lacks the latest files of runs: the history is behind"
            return  # the log entries are still worth copying
        upto = node.history.watermark
        wanted = await asyncio.to_thread(
            backed_up_content, node.view, node.history, self._copied_upto
        )
        if wanted or node.view.redactions():
            stored = await asyncio.to_thread(self._open)
            await asyncio.to_thread(apply_redactions, node, stored)
            sizes = await asyncio.to_thread(stored.sizes_among, wanted)
            # An interrupted upload can leave a shorter file in a bucket.
            lacking = {
                content: size
                for content, size in wanted.items()
                if content not in sizes or size not in (None, sizes[content])
            }
            if left_out := await self._upload_all(stored, lacking):
                cause = self._last_error or "they are still being copied"
                self.problem = f"the backup lacks {counted(left_out, 'file')} of runs: {cause}"
                return
        self._copied_upto, self.problem = upto, ""

    async def expire(self, oldest_chain_us: Instant) -> int:
        """Delete the results that no chain needs, and return the size of the others in bytes."""
        node = self._node
        if not self._store.is_in_use:
            return 0
        await asyncio.to_thread(require_history, node)
        referenced = await asyncio.to_thread(backed_up_content, node.view, node.history)
        stored = await asyncio.to_thread(self._open)
        sizes = await asyncio.to_thread(
            stored.expire, referenced, node.clock.now_us(), oldest_chain_us
        )
        return sum(sizes.values())

    def _open(self) -> StoredResults:
        folder = self._node.data_dir / "moving"
        folder.mkdir(exist_ok=True)
        return StoredResults(Storage(self._location, folder, self._claimant), BACKUP_FOLDER)

    async def _upload_all(self, stored: StoredResults, sizes: dict[ContentId, int | None]) -> int:
        """Upload content until the round is over, and return how much is left."""
        clock, left = self._node.clock, {*sizes}
        end_us, self._last_error = clock.monotonic_us() + ROUND_US, ""

        async def upload_from(queue: Iterator[ContentId]) -> None:
            for content in queue:
                if clock.monotonic_us() >= end_us:
                    return
                try:
                    await self._upload(stored, content, sizes[content])
                    left.remove(content)
                except (ChronosError, OSError) as error:  # one file must not stop the others
                    self._last_error = str(error)

        shared = iter(sizes)
        await asyncio.gather(*(upload_from(shared) for _ in range(UPLOADS_AT_ONCE)))
        return len(left)

    async def _upload(self, stored: StoredResults, content: ContentId, size: int | None) -> None:
        try:
            await self._node.get(ContentCopier).fetch(content, size)
        except ContentGone:  # its work is out of date, which must not stop backups
            return
        path = self._store.path(content)
        if not await asyncio.to_thread(is_redacted, self._node, content, path):
            await asyncio.to_thread(stored.put, content, path)
