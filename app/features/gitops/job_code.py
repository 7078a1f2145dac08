"""Replaces the folders that the changed jobs of a commit name with their packed code."""

from __future__ import annotations

import asyncio
import shlex
import shutil
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import Final

from app.features.gitops.errors import with_source_file
from app.features.gitops.messages import Checkout, CodeFolder, PackedJobs, PackRequest
from app.features.gitops.plan import CommitDocument, Plan
from app.node.worker_process import WorkerProcess
from engine.core.errors import Problem
from engine.files.store import Area, ContentId, ContentStore, chunks_of
from engine.guard.caller import Caller
from engine.model.jobs.code import Code, code_document
from engine.model.repository_sync import SyncedResource
from engine.state.view import View

PACK: Final = "app.features.gitops.packing:pack_folder"
ABANDONED_S: Final = 86_400
_SCRATCH: Final = "packing-"
_PATH_HINT: Final = "name a folder of the repository, relative to the document, and not a link"


class CodePacker:
    """Packs the code of one sync plan.

    Args:
        view: the current state.
        folder: where this node has fetched the commit.
        actor: the repository's identity, which must be allowed to upload the code.
        contents: where the code is stored. A preview has none.
    """

    def __init__(
        self,
        view: View,
        folder: Path,
        checkout: Checkout,
        actor: Caller,
        contents: ContentStore | None = None,
    ):
        self._view = view
        self._folder = folder
        self._checkout = checkout
        self._actor = actor
        self._contents = contents
        self._problems: list[Problem] = []

    async def pack(self, plan: Plan) -> list[Problem]:
        """Write the hashes into a plan's `wanted`. Remove those that fail, and return why."""
        self._problems = []
        folders: dict[CodeFolder, list[CommitDocument]] = {}
        for source in [*plan.wanted.values()]:
            if source.code and source.code.problem:
                self._drop(plan, source, Problem("code", source.code.problem, _PATH_HINT))
            elif source.code:
                folders.setdefault(source.code, []).append(source)
        if folders:
            await asyncio.to_thread(_delete_abandoned, self._folder)
            async with WorkerProcess(PACK, PackedJobs, self._folder) as worker:
                for folder, sources in folders.items():
                    await self._pack_folder(worker, plan, folder, sources)
        return self._problems

    async def _pack_folder(
        self,
        worker: WorkerProcess[PackedJobs],
        plan: Plan,
        folder: CodeFolder,
        sources: Iterable[CommitDocument],
    ) -> None:
        documents = {source.key: source.document for source in sources}
        scratch = mkdtemp(prefix=_SCRATCH, dir=self._folder)
        try:
            request = PackRequest(
                self._checkout, plan.commit, folder, documents, scratch, plan.document_files
            )
            async for batch in worker.request(request):
                for packed in batch:
                    await self._accept(plan, folder, packed)
        finally:
            await asyncio.to_thread(shutil.rmtree, scratch, ignore_errors=True)

    async def _accept(self, plan: Plan, folder: CodeFolder, packed: PackedJobs) -> None:
        sources = [plan.wanted[key] for key in packed.keys]
        code = Code(digest=packed.digest, commit=plan.commit)
        for source in sources:
            if packed.digest and source.synced_version and self._has(source, code):
                del plan.wanted[source.key]  # only files that are not packed have changed
                plan.moved[source.key] = SyncedResource(source.synced_version, source.digest)
            elif packed.digest:
                document = source.document | {"code": code_document(code)}
                plan.wanted[source.key] = source._replace(document=document)
            elif packed.problem:
                hint = _lock_hint(source, folder) if packed.needs_lock else packed.problem.hint
                self._drop(plan, source, replace(packed.problem, hint=hint))
        for name, reason in packed.left_out.items():
            plan.warn(f"{Path(folder.path, name)} is left out of the code, because {reason}")
        if packed.digest:
            changed = (source for source in sources if source.key in plan.wanted)
            for namespace in {source.name.partition("/")[0] for source in changed}:
                content = ContentId(Area.CODE, namespace, packed.digest)
                await asyncio.to_thread(self._store, content, Path(packed.archive))

    def _has(self, source: CommitDocument, code: Code) -> bool:
        job = self._view.job(source.name)
        return bool(job and job.spec.code and job.spec.code.digest == code.digest)

    def _store(self, content: ContentId, archive: Path) -> None:
        """Store an archive on this node. Where that is not allowed, the job is refused later."""
        allowed = self._actor.access.namespaces_with("command:run")
        if self._contents and content.is_valid and content.namespace in allowed:
            with archive.open("rb") as file:
                self._contents.add(Area.CODE, content.namespace, chunks_of(file))

    def _drop(self, plan: Plan, source: CommitDocument, problem: Problem) -> None:
        del plan.wanted[source.key]
        self._problems.append(with_source_file(problem, [source]))


def _delete_abandoned(folder: Path) -> None:
    """Delete the copies that remained when the node was killed while it packed."""
    for scratch in folder.glob(f"{_SCRATCH}*"):
        with suppress(OSError):  # a preview may be deleting its own
            if time.time() - scratch.stat().st_mtime > ABANDONED_S:
                shutil.rmtree(scratch)


def _lock_hint(source: CommitDocument, folder: CodeFolder) -> str:
    locks = Path(folder.path, ".chronos")
    return f"run chronosctl job lock -f {shlex.quote(source.path)}, and commit the folder {locks}"
