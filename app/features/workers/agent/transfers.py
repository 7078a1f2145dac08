"""Fetches the code and the upstream files of a worker's commands, and uploads their own files.

A result waits in the journal until its files are uploaded, so both survive a restart.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec import structs

from app.features.workers.agent.link import ClusterClient, Denied, NoNodeAvailable
from app.features.workers.exchange import FinishedCommand
from engine.core.clock import DAY_US, Clock
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands.launch import own_account
from engine.dispatch.commands.order import Order, Ran, UpstreamFile
from engine.dispatch.commands.work_area import WorkArea, place_of, remove_tree
from engine.dispatch.commands.workspace import unavailable
from engine.files.store import Area, ContentId, ContentStore
from engine.logs.store import LogId
from engine.model.runs.report import StoredFile

PIECE_BYTES: Final = 4 << 20
COMPLETION_S: Final = 120.0
"""How long a node may take to check the hash of a large file, after its last piece."""
COPIES_S: Final = 4000.0
"""Longer than a node waits for the copies of the others."""
BATCH_WAIT_S: Final = 0.2
UNUSED_CODE_US: Final = 7 * DAY_US
_UPLOADED: Final = (Area.FILES, Area.FOLDERS)
_REFUSED: Final = "refused"
"""Takes the place of the job's ID for unstored files, because a result does not name its job."""


class WorkerTransfers:
    """Implements `ContentSource` for a worker. Its store has a "namespace" for each attempt."""

    def __init__(self, name: str, link: ClusterClient, data_dir: Path, clock: Clock):
        self._name = name
        self._link = link
        self._clock = clock
        self._store = ContentStore(data_dir, clock, is_durable=False)
        self._area = WorkArea(data_dir)
        self._downloading = asyncio.Lock()
        self._uploads: dict[LogId, asyncio.Task[FinishedCommand]] = {}

    def _path(self, attempt: LogId) -> str:
        run, number = attempt
        return f"/api/v1/workers/{self._name}/attempts/{run}/{number}"

    async def _download(self, order: Order, digest: str, target: Path) -> None:
        """Write content to a file. Raise `NotReady` unless the cluster says that it has none."""
        try:
            await self._link.download(f"{self._path(order.log_id)}/content/{digest}", target)
        except NoNodeAvailable as error:
            raise NotReady(f"no node responds: {error}") from error
        except Denied as error:
            if error.is_temporary:
                raise NotReady(str(error)) from error
            raise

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
            await self._download(order, order.code, incoming)
        except ChronosError as error:
            raise unavailable("its code", error) from error
        await asyncio.to_thread(store.adopt, incoming, content)

    async def copy_upstream(self, order: Order, file: UpstreamFile, target: Path) -> None:
        await self._download(order, file.digest, target)

    async def copy_folder_content(self, order: Order, digest: str, target: Path) -> None:
        await self._download(order, f"{digest}?folder=true", target)

    def save(self, order: Order, area: Area, chunks: Iterable[bytes]) -> str:
        return self._store.add(area, str(order.log_id), chunks).digest

    async def uploaded(self, results: list[FinishedCommand]) -> list[FinishedCommand]:
        """Start uploading the files of some results, and return the results that can be reported.

        Raises:
            NoNodeAvailable: an upload has failed. The next call starts it again.
        """
        ready, tasks = list[FinishedCommand](), dict[LogId, asyncio.Task[FinishedCommand]]()
        for result in results:
            attempt = LogId(result.execution_id, result.attempt)
            if not result.ran.has_content:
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
            # An attempt whose working folder was refused may have stored a part of it.
            if self._uploads.pop(attempt, None) or result.ran.storage_error:
                self._store.delete(self._store.entries(*_UPLOADED, namespace=str(attempt)))

    def delete_abandoned(self, undelivered: Iterable[tuple[str, int]]) -> None:
        """Delete the files of all but some attempts. Call this before any command runs."""
        waiting = {str(LogId(*attempt)) for attempt in undelivered}
        entries = self._store.entries(*_UPLOADED)
        self._store.delete([entry for entry in entries if entry.id.namespace not in waiting])
        self._store.delete_incomplete(self._clock.now_us())

    def close(self) -> None:
        for task in self._uploads.values():
            task.cancel()

    async def _upload(self, attempt: LogId, result: FinishedCommand) -> FinishedCommand:
        """Return a result once a majority has its files, or with the reason why it has not."""
        ran = result.ran
        files = [await self._upload_file(attempt, file) for file in ran.report.files]
        refused = [old for old, new in zip(ran.report.files, files, strict=True) if old != new]
        ran = structs.replace(ran, report=ran.report.with_files(files))
        if refused:
            where = await asyncio.to_thread(self._keep_unstored, attempt, refused)
            ran = ran.unstored(ran.report.withheld_text + where)
        parts = [entry.id for entry in self._store.entries(Area.FOLDERS, namespace=str(attempt))]
        try:
            for part in parts if ran.folder else ():
                await self._upload_content(attempt, part)
        except (Denied, OSError) as error:
            ran = structs.replace(ran, folder=None)
            ran = ran.unstored(f"its working folder could not be uploaded: {error}")
        if not ran.storage_error:
            ran = await self._copy_to_majority(attempt, ran, parts if ran.folder else [])
        return structs.replace(result, ran=ran)

    async def _upload_file(self, attempt: LogId, file: StoredFile) -> StoredFile:
        """Upload a file, and return it. One that the cluster refuses is returned as withheld."""
        if not file.digest:
            return file
        try:
            await self._upload_content(attempt, ContentId(Area.FILES, str(attempt), file.digest))
        except Denied as error:
            return file.withheld(f"the cluster refused it: {error}")
        except OSError as error:
            return file.withheld(f"its worker could not read it: {error.strerror}")
        return file

    async def _upload_content(self, attempt: LogId, content: ContentId) -> None:
        """Upload content in pieces. A node checks its hash, which a power failure may change."""
        with self._store.path(content).open("rb") as source:
            size, offset = os.fstat(source.fileno()).st_size, 0
            url = f"{self._path(attempt)}/content/{content.digest}?size={size}"
            url += "&folder=true" if content.area is Area.FOLDERS else ""
            while True:
                piece = await asyncio.to_thread(os.pread, source.fileno(), PIECE_BYTES, offset)
                response = await self._link.call(
                    "PUT", f"{url}&offset={offset}", piece, dict, patience_s=COMPLETION_S
                )
                if (offset := response["received_bytes"]) >= size:
                    return

    async def _copy_to_majority(self, attempt: LogId, ran: Ran, folder: list[ContentId]) -> Ran:
        """Wait for the nodes here, because a report that waits would hold up other results."""
        wanted = {
            "files": [file.digest for file in ran.report.files if file.digest],
            "folder": [part.digest for part in folder],
        }
        try:
            path = f"{self._path(attempt)}/copies"
            response = await self._link.call("POST", path, wanted, dict, patience_s=COPIES_S)
        except Denied:  # the node checks the copies again if it still wants the result
            return ran
        return ran.unstored(response["problem"]) if response["problem"] else ran

    def _keep_unstored(self, attempt: LogId, files: list[StoredFile]) -> str:
        """Keep the files that the cluster has refused, and return the words that say where."""
        folder = self._store.incoming(Area.FILES, f"{attempt}.files")
        try:
            for file in files:
                (folder / file.name).parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                stored = self._store.path(ContentId(Area.FILES, str(attempt), file.digest))
                with suppress(FileExistsError):  # an earlier upload was interrupted
                    os.link(stored, folder / file.name)
            return place_of(self._area.keep_unstored(folder, _REFUSED, own_account()))
        except OSError:
            remove_tree(folder)
            return ""
