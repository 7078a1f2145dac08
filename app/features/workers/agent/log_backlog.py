"""Uploads a worker's logs, and limits the space of those that no node has accepted yet."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

import structlog

from app.features.workers.agent.link import ClusterClient
from app.features.workers.exchange import LogUpload, LogUploadResponse
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.supervisor import spawn
from engine.logs.eviction import delete_oldest
from engine.logs.rewriting import finish_abandoned
from engine.logs.store import LogFile, LogId, LogStore, Piece
from engine.logs.uploader import LogUploader

log = structlog.get_logger(__name__)

LAST_UPLOAD_S: Final = 10.0
"""How long a stopping worker uploads logs. It sends the rest after its next start."""
POLL_S: Final = 2.0
UPLOAD_US: Final = 10 * SECOND_US
"""How long after its end a log is safe from deletion, so that it can be uploaded."""


class LogBacklog:
    """The logs on a worker.

    Args:
        path: the worker's path in the REST API.
        is_running: returns whether this process runs the command of a log.
    """

    def __init__(
        self, store: LogStore, link: ClusterClient, path: str, is_running: Callable[[LogId], bool]
    ):
        self._store = store
        self._link = link
        self._path = f"{path}/logs"
        self._is_running = is_running
        self._uploader = LogUploader(store, self._upload, store.delete)
        self._dropped = 0
        """The number of lost logs that have not been reported to the cluster."""

    async def run(self) -> None:
        """Upload logs as they grow, beginning with those that an earlier process left."""
        store, loop = self._store, asyncio.get_running_loop()

        def on_change(log_id: LogId) -> None:
            with suppress(RuntimeError):  # the worker has stopped
                loop.call_soon_threadsafe(self._uploader.offer, log_id)

        store.on_change = on_change
        limiting = spawn("worker-log-space", self._limit_forever)
        try:
            await asyncio.to_thread(store.remove_all_empty_folders)
            for file in await asyncio.to_thread(list, store.loose_files()):
                if not self._is_running(file.id):
                    notice = "the worker stopped here, and any later output is missing"
                    with suppress(OSError):  # it is then uploaded as it is
                        await loop.run_in_executor(
                            store.executor, finish_abandoned, store, file.id, notice
                        )
                self._uploader.offer(file.id)
            await self._uploader.run()
        finally:
            limiting.cancel()

    def note_incomplete(self) -> None:
        """Count a log that did not fit on the disk while it was written."""
        self._dropped += 1

    async def upload_rest(self) -> None:
        """Upload what a stopping worker still has, for a limited time."""
        if self._uploader.pending:
            with suppress(ChronosError, TimeoutError):
                await asyncio.wait_for(self._uploader.flush(), LAST_UPLOAD_S)

    async def _limit_forever(self) -> None:
        while True:
            await asyncio.sleep(POLL_S)
            if self._uploader.is_busy:
                self._dropped += await asyncio.to_thread(self._make_room)
            if self._dropped:
                with suppress(ChronosError):
                    await self._report_dropped()

    def _make_room(self) -> int:
        store = self._store
        count = delete_oldest(store, store.shortage(), self._find_recent).deleted
        if count:
            log.error("logs deleted for lack of space before a node accepted them", count=count)
        return count

    def _find_recent(self, files: Sequence[LogFile]) -> set[LogId]:
        since_us = self._store.clock.now_us() - UPLOAD_US
        return {file.id for file in files if file.modified_us > since_us}

    async def _report_dropped(self) -> None:
        report = LogUpload([], self._dropped)
        await self._link.call("POST", self._path, report, LogUploadResponse)
        self._dropped -= report.dropped

    async def _upload(self, pieces: list[Piece]) -> list[int]:
        response = await self._link.call("POST", self._path, LogUpload(pieces), LogUploadResponse)
        return response.sizes
