"""Fetches the code and the upstream files of a worker's commands, and uploads their own files.

A result waits in the journal until its files are uploaded, so both survive a restart.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from msgspec import structs

from app.features.workers.agent.link import ClusterClient, Denied
from app.features.workers.exchange import FinishedCommand
from engine.core.clock import DAY_US, Clock
from engine.core.errors import ChronosError
from engine.dispatch.commands.order import Order, UpstreamFile
from engine.files.store import Area, ContentId, ContentStore
from engine.logs.store import LogId
from engine.model.runs.report import StoredFile

PIECE_BYTES: Final = 4 << 20
COMPLETION_S: Final = 120.0
"""How long a node may take to check the hash of a large file, after its last piece."""
BATCH_WAIT_S: Final = 0.2
UNUSED_CODE_US: Final = 7 * DAY_US


class WorkerTransfers:
    """Implements `ContentSource` for a worker. Its store has a "namespace" for each attempt."""

    def __init__(self, name: str, link: ClusterClient, data_dir: Path, clock: Clock):
        self._name = name
        self._link = link
        self._clock = clock
        self._store = ContentStore(data_dir, clock)
        self._downloading = asyncio.Lock()
        self._uploads: dict[LogId, asyncio.Task[FinishedCommand]] = {}

    def _path(self, attempt: LogId, digest: str) -> str:
        run, number = attempt
        return f"/api/v1/workers/{self._name}/attempts/{run}/{number}/content/{digest}"

    async def code_archive(self, order: Order) -> Path:
        content = ContentId(Area.CODE, order.namespace, order.code)
        if not self._store.has(content):
            async with self._downloading:
                if not self._store.has(content):
                    await self._download_code(order, content)
        os.utime(path := self._store.path(content))
        return path

    async def _download_code(self, order: Order, content: ContentId) -> None:
        store, before_us = self._store, self._clock.now_us() - UNUSED_CODE_US
        unused = (entry for entry in store.entries(Area.CODE) if entry.used_us < before_us)
        await asyncio.to_thread(store.delete, unused)
        incoming = store.incoming(Area.CODE, "download")
        try:
            await self._link.download(self._path(order.log_id, order.code), incoming)
        except ChronosError as error:
            raise ChronosError(f"its code is missing: {error}") from error
        await asyncio.to_thread(store.adopt, incoming, content)

    async def copy_upstream(self, order: Order, file: UpstreamFile, target: Path) -> None:
        await self._link.download(self._path(order.log_id, file.digest), target)

    def save(self, order: Order, chunks: Iterable[bytes]) -> str:
        return self._store.add(Area.FILES, str(order.log_id), chunks).digest

    async def uploaded(self, results: list[FinishedCommand]) -> list[FinishedCommand]:
        """Start uploading the files of some results, and return the results that can be reported.

        Raises:
            NoNodeAvailable: an upload has failed. The next call starts it again.
        """
        ready, tasks = list[FinishedCommand](), dict[LogId, asyncio.Task[FinishedCommand]]()
        for result in results:
            attempt = LogId(result.execution_id, result.attempt)
            if not result.ran.report.files:
                ready.append(result)
            elif attempt in self._uploads:
                tasks[attempt] = self._uploads[attempt]
            else:
                tasks[attempt] = asyncio.create_task(self._upload(attempt, result))
        self._uploads |= tasks
        if tasks and not ready:
            await asyncio.wait(tasks.values(), timeout=BATCH_WAIT_S)
        for attempt, task in tasks.items():
            if task.done():
                if task.exception():
                    del self._uploads[attempt]
                ready.append(task.result())
        return ready

    def forget(self, results: list[FinishedCommand]) -> None:
        """Delete the files of results that the cluster has received."""
        for result in results:
            attempt = LogId(result.execution_id, result.attempt)
            if self._uploads.pop(attempt, None):
                self._store.delete(self._store.entries(Area.FILES, namespace=str(attempt)))

    def delete_abandoned(self, undelivered: Iterable[tuple[str, int]]) -> None:
        """Delete the files of all but some attempts. Call this before any command runs."""
        waiting = {str(LogId(*attempt)) for attempt in undelivered}
        entries = self._store.entries(Area.FILES)
        self._store.delete([entry for entry in entries if entry.id.namespace not in waiting])
        self._store.delete_incomplete(self._clock.now_us())

    def close(self) -> None:
        for task in self._uploads.values():
            task.cancel()

    async def _upload(self, attempt: LogId, result: FinishedCommand) -> FinishedCommand:
        report = result.ran.report
        files = [await self._upload_file(attempt, file) for file in report.files]
        return structs.replace(
            result, ran=structs.replace(result.ran, report=report.with_files(files))
        )

    async def _upload_file(self, attempt: LogId, file: StoredFile) -> StoredFile:
        """Upload a file, and return it. One that the cluster refuses is returned as withheld."""
        if not file.digest:
            return file
        path = self._store.path(ContentId(Area.FILES, str(attempt), file.digest))
        url, offset = f"{self._path(attempt, file.digest)}?size={file.size_bytes}", 0
        try:
            with path.open("rb") as source:
                if os.fstat(source.fileno()).st_size != file.size_bytes:
                    return file.withheld("its worker lost a part of it in a power failure")
                while True:
                    piece = await asyncio.to_thread(os.pread, source.fileno(), PIECE_BYTES, offset)
                    response = await self._link.call(
                        "PUT", f"{url}&offset={offset}", piece, dict, patience_s=COMPLETION_S
                    )
                    if (offset := response["received_bytes"]) >= file.size_bytes:
                        return file
        except Denied as error:
            return file.withheld(f"the cluster refused it: {error}")
        except OSError as error:
            return file.withheld(f"its worker could not read it: {error.strerror}")
