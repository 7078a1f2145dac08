"""A node's access to code and files, for its own commands and for those of workers."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from msgspec import structs

from app.features.files.copier import ContentCopier
from app.features.files.majority import COPY_S, MajorityCopier
from app.features.files.profiles import with_profiles
from app.features.files.upstream_folders import UpstreamFolders
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from app.sdk import SDK_FOLDER
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands.order import Order, Ran, UpstreamFile
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import Workspaces, unavailable
from engine.dispatch.dispatcher import Request
from engine.files.names import name_problem, printable
from engine.files.store import Area, ContentId
from engine.model.jobs.code import DIGEST
from engine.model.runs.report import StoredFile
from engine.model.runs.tables import table_format
from engine.model.runs.working_folder import Commits, FolderChanges
from engine.model.workflows.workflow import workflow_id

HISTORY_WAIT_S: Final = 8.0


class TooFewCopies(ChronosError):
    """An attempt's files have not reached a majority of the nodes."""


class NodeFiles:
    """Implements `ClusterFiles` with the node's store. It works in any event loop."""

    sdk = SDK_FOLDER

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._copier = node.get(ContentCopier)
        self._folders = node.get(WorkingFolders)

    def workspaces(self) -> Workspaces:
        workspaces = Workspaces(WorkArea(self._node.data_dir), self, self.sdk)
        workspaces.remove_abandoned()
        return workspaces

    async def code_archive(self, order: Order) -> Path:
        content = ContentId(Area.CODE, order.namespace, order.code)
        try:
            await self._copier.fetch(content)
        except ChronosError as error:
            raise unavailable("its code", error) from error
        return self._store.path(content)

    async def copy_upstream(self, order: Order, file: UpstreamFile, target: Path) -> None:
        await asyncio.to_thread(shutil.copyfile, await self.upstream_path(file), target)

    async def upstream_path(self, file: UpstreamFile) -> Path:
        content = ContentId(Area.FILES, file.namespace, file.digest)
        await self._copier.fetch(content, file.size_bytes)
        return self._store.path(content)

    async def seal(self, text: str, work_name: str) -> str:
        keyring = self._node.replication.keyring
        await keyring.ready()
        return keyring.seal(text, f"the files of {work_name}")

    async def unseal(self, sealed: str, work_name: str) -> str:
        keyring = self._node.replication.keyring
        await keyring.ready()
        return keyring.decrypt(sealed, f"the files of {work_name}")

    def save(self, order: Order, area: Area, chunks: Iterable[bytes]) -> str:
        return self._store.add(area, order.owner_in(area), chunks).digest

    def keeps_folder(self, request: Request) -> bool:
        return request.job.spec.keeps_folder and self._node.view.rules().keeps_working_folders

    async def folder_of(self, request: Request) -> Commits | None:
        if not self.keeps_folder(request):
            return None
        view = self._node.view
        commits = view.commits_for(request.execution)
        job = view.job(workflow_id(request.job.id))
        if job and job.spec.depends_on:
            return await self._node.get(UpstreamFolders).add_to(job, commits)
        return commits

    async def folder_content_path(self, order: Order, digest: str) -> Path:
        return await self._folders.path(order.owner_in(Area.FOLDERS), digest)

    async def copy_folder_content(self, order: Order, digest: str, target: Path) -> None:
        path = await self.folder_content_path(order, digest)
        await asyncio.to_thread(shutil.copyfile, path, target)

    async def upstream_of(self, request: Request) -> tuple[UpstreamFile, ...]:
        if not (request.execution.part or request.job.spec.depends_on):
            return ()
        return await asyncio.to_thread(self._find_upstream, request)

    def _find_upstream(self, request: Request) -> tuple[UpstreamFile, ...]:
        from app.features.files.upstream import upstream_files  # imports the planning of repairs

        node = self._node
        if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
            raise NotReady("the node's history is behind, so the upstream files are unknown")
        return upstream_files(node.view, node.history, request.execution, node.clock.now_us())

    async def publish(self, order: Order, ran: Ran) -> Ran:
        namespace = order.namespace
        report = ran.report.with_files(_checked(namespace, file) for file in ran.report.files)
        ran = structs.replace(ran, report=report)
        stored = (file for file in report.files if file.digest)
        sizes: dict[ContentId, int | None] = {
            ContentId(Area.FILES, namespace, file.digest): file.size_bytes for file in stored
        }
        changes, ran = ran.folder, structs.replace(ran, folder=None)
        try:
            if changes:
                changes, contents = await self._with_merged(order, changes)
                sizes |= dict.fromkeys(contents)
            # If the attempt has failed already, its worker need not wait for the nodes again.
            await self.secure(sizes, 1.0 if ran.storage_error else COPY_S)
        except ChronosError as error:
            ran = ran if ran.storage_error else ran.unstored(str(error))
        else:
            ran = structs.replace(ran, folder=changes)
        if any(table_format(file.name) for file in report.files):
            report = await asyncio.to_thread(with_profiles, self._node, namespace, report)
        return structs.replace(ran, report=report)

    async def _with_merged(
        self, order: Order, changes: FolderChanges
    ) -> tuple[FolderChanges, set[ContentId]]:
        """Return changes with the job's earlier commits merged, and the content of both."""
        job_id = order.owner_in(Area.FOLDERS)
        if not DIGEST.fullmatch(changes.layer):
            raise ChronosError("its worker reported an invalid hash for its working folder")
        try:
            merged = await self._folders.merged_commits(job_id)
            layers = [changes.layer, *([merged.layer] if merged else [])]
            contents = await self._folders.content(job_id, layers)
        except ChronosError as error:
            raise unavailable("a part of its working folder", error) from error
        return structs.replace(changes, merged=merged), contents

    async def secure(self, sizes: Mapping[ContentId, int | None], wait_s: float = COPY_S) -> None:
        """Wait until this node and a majority have some content, or raise `ChronosError`."""
        try:
            for content, size in sizes.items():  # another node may have received the upload
                await self._copier.fetch(content, size)
        except ChronosError as error:
            raise unavailable("one of its files", error) from error
        try:
            if sizes:
                await self._node.get(MajorityCopier).spread(sorted(sizes), wait_s)
        except NotReady as error:
            raise TooFewCopies(f"its files {error}; the node {self._node.id} has them") from None


def _checked(namespace: str, file: StoredFile) -> StoredFile:
    """Return a reported file as it can be recorded."""
    if not file.digest:
        return file
    if name_problem(file.name) or not ContentId(Area.FILES, namespace, file.digest).is_valid:
        problem = "its worker reported an invalid name or hash"
        return StoredFile(name=printable(file.name), size_bytes=0, problem=problem)
    # A profile becomes part of SQL, so only the node's own is accepted.
    return structs.replace(file, table=None, table_problem="")
