"""A node's access to code and files, for its own commands and for those of workers."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from msgspec import structs

from app.features.files.copier import ContentCopier
from app.features.files.profiles import with_profiles
from app.node.context import NodeContext
from app.sdk import SDK_FOLDER
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands.order import Order, UpstreamFile
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import Workspaces
from engine.dispatch.dispatcher import Request
from engine.files.names import name_problem, printable
from engine.files.store import Area, ContentId
from engine.model.runs.report import AttemptReport, StoredFile
from engine.model.runs.tables import table_format

COPY_WAIT_S: Final = 2.0
"""How long a result waits for its files to reach a majority. They are copied further after that."""
HISTORY_WAIT_S: Final = 8.0
NOT_UPGRADED: Final = "no files are stored until all nodes are upgraded"


class NodeFiles:
    """Implements `ClusterFiles` with the node's store. It works in any event loop."""

    sdk = SDK_FOLDER

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._copier = node.get(ContentCopier)

    def workspaces(self) -> Workspaces:
        workspaces = Workspaces(WorkArea(self._node.data_dir), self, self.sdk)
        workspaces.remove_abandoned()
        return workspaces

    async def code_archive(self, order: Order) -> Path:
        content = ContentId(Area.CODE, order.namespace, order.code)
        try:
            await self._copier.fetch(content)
        except ChronosError as error:
            raise ChronosError(f"its code is missing: {error}; apply the job again") from error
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

    def save(self, order: Order, chunks: Iterable[bytes]) -> str:
        return self._store.add(Area.FILES, order.namespace, chunks).digest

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

    async def publish(self, namespace: str, report: AttemptReport) -> AttemptReport:
        if not self._node.view.rules().stores_files:
            return report.with_files(()).with_warnings(NOT_UPGRADED)
        files = [await self._confirmed(namespace, file) for file in report.files]
        contents = {ContentId(Area.FILES, namespace, file.digest) for file in files if file.digest}
        if contents:
            await self._copier.spread(sorted(contents), COPY_WAIT_S)
        report = report.with_files(files)
        if any(table_format(file.name) for file in files):
            return await asyncio.to_thread(with_profiles, self._node, namespace, report)
        return report

    async def _confirmed(self, namespace: str, file: StoredFile) -> StoredFile:
        """Return a reported file as it is if this node has it or can fetch it, or else withheld."""
        # A profile becomes part of SQL, so only the node's own is accepted.
        file = structs.replace(file, table=None, table_problem="")
        if not file.digest:
            return file
        content = ContentId(Area.FILES, namespace, file.digest)
        if name_problem(file.name) or not content.is_valid:
            problem = "its worker reported an invalid name or hash"
            return StoredFile(name=printable(file.name), size_bytes=0, problem=problem)
        try:
            await self._copier.fetch(content, file.size_bytes)
        except NotReady:
            return file  # the node that received it may come back
        except ChronosError:
            return file.withheld("no node has received it")
        return file
