"""Copies the files of runs into a backup, before the log entries that refer to them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

from app.features.backups.messages import StorageLocation
from app.features.backups.ownership import Claimant
from app.features.backups.redacted_results import apply_redactions, is_redacted
from app.features.backups.storage import Storage
from app.features.backups.stored_folders import FolderState, StoredFolders
from app.features.backups.stored_results import BACKUP_FOLDER, StoredResults
from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.references import HISTORY_WAIT_S, files_after, require_history
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from engine.core.clock import SECOND_US
from engine.core.english import counted
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId
from engine.files.store import ContentId
from engine.model.runs.working_folder import Commits

ROUND_US: Final = 45 * SECOND_US
"""A round starts no upload after this long, so that old results do not hold up new changes."""
UPLOADS_AT_ONCE: Final = 4


class ResultCopier:
    """Keeps the results of one backup complete while this node leads.

    Attributes:
        problem: says which results the latest round has left out, or is empty.
    """

    def __init__(self, node: NodeContext, location: StorageLocation, claimant: Claimant):
        self._node, self._location, self._claimant = node, location, claimant
        self._store = node.dispatch.contents
        self._copied_upto = 0
        self._copied_folders: dict[JobId, Commits] = {}
        self._last_error = ""
        self.problem = ""

    async def copy(self) -> None:
        """Upload what the backup lacks of the results so far, newest first."""
        node, applied = self._node, self._node.view.applied_index
        # A leader with a new disk has no content yet, although the other nodes may.
        if not (self._store.is_in_use or node.peers.members()):
            return
        folder_problem = await self._copy_folders() if node.view.has_working_folders else ""
        if self._store.is_in_use and not await asyncio.to_thread(
            node.history.wait_for, applied, HISTORY_WAIT_S
        ):
            self.problem = "the backup lacks the latest files of runs: the history is behind"
            return  # the log entries are still worth copying
        upto = node.history.watermark
        wanted = await asyncio.to_thread(files_after, node.history, self._copied_upto)
        if wanted or node.view.redactions():
            stored = await asyncio.to_thread(self._open)
            await asyncio.to_thread(apply_redactions, node, stored)
            sizes = await asyncio.to_thread(stored.sizes_among, wanted)
            # An interrupted upload can leave a shorter file in a bucket.
            lacking = {
                content: size
                for content, size in wanted.items()
                if content not in sizes or size != sizes[content]
            }
            if left_out := await self._upload_all(stored, lacking):
                cause = self._last_error or "they are still being copied"
                self.problem = f"the backup lacks {counted(left_out, 'file')} of runs: {cause}"
                return
        self._copied_upto, self.problem = upto, folder_problem

    async def _copy_folders(self) -> str:
        """Upload the working folders that have changed. Return which were left out, or ""."""
        node = self._node
        seen_us = node.clock.now_us()
        current = {job: node.view.folder_commits(job) for job in node.view.retained_layers()}
        if current == self._copied_folders:
            return ""
        stored = await asyncio.to_thread(self._open)
        folders = await asyncio.to_thread(StoredFolders, stored)
        listed, new, problem = folders.content(), {}, ""
        for job_id, commits in current.items():
            states = folders.states.get(job_id)
            if commits == (states[-1].commits if states else ()):
                continue
            try:
                layers = [layer for commit in commits for layer in commit]
                contents = await node.get(WorkingFolders).content(job_id, layers)
                added_bytes = 0
                for content in contents - listed:
                    await node.get(ContentCopier).fetch(content)
                    await asyncio.to_thread(stored.put, content, self._store.path(content))
                    added_bytes += self._store.path(content).stat().st_size
            except (ChronosError, OSError) as error:  # one folder must not stop the others
                problem = f"the backup lacks the latest working folder of {job_id}: {error}"
            else:
                digests = tuple(sorted(content.digest for content in contents))
                new[job_id] = FolderState(
                    commits=commits, seen_us=seen_us, content=digests, added_bytes=added_bytes
                )
        if new:
            await asyncio.to_thread(folders.add, new)
        self._copied_folders = {} if problem else current
        return problem

    async def expire(self, oldest_chain_us: Instant) -> int:
        """Delete the results that no chain needs, and return the size of the others in bytes."""
        node = self._node
        if not self._store.is_in_use:
            return 0
        await asyncio.to_thread(require_history, node)
        stored = await asyncio.to_thread(self._open)
        folders = await asyncio.to_thread(StoredFolders, stored)
        await asyncio.to_thread(folders.expire, oldest_chain_us, node.view.retained_layers())
        referenced = folders.content().union(await asyncio.to_thread(files_after, node.history, 0))
        sizes = await asyncio.to_thread(
            stored.expire, referenced, node.clock.now_us(), oldest_chain_us
        )
        return sum(sizes.values())

    def _open(self) -> StoredResults:
        folder = self._node.data_dir / "moving"
        folder.mkdir(exist_ok=True)
        return StoredResults(Storage(self._location, folder, self._claimant), BACKUP_FOLDER)

    async def _upload_all(self, stored: StoredResults, sizes: dict[ContentId, int]) -> int:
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

    async def _upload(self, stored: StoredResults, content: ContentId, size: int) -> None:
        try:
            await self._node.get(ContentCopier).fetch(content, size)
        except ContentGone:  # its work is out of date, which must not stop backups
            return
        path = self._store.path(content)
        if not await asyncio.to_thread(is_redacted, self._node, content, path):
            await asyncio.to_thread(stored.put, content, path)
