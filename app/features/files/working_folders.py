"""A node's access to the stored working folders of jobs."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

import structlog

from app.features.files.copier import ContentCopier
from app.node.context import NodeContext
from engine.core.errors import ChronosError, InvalidDocument, Problem
from engine.core.ids import JobId
from engine.dispatch.commands.folder_start import FolderStart
from engine.dispatch.commands.launch import Refused
from engine.files.code_archive import open_archive
from engine.files.folder_layers import (
    PACK_BYTES,
    Kind,
    Layer,
    Packer,
    as_first_layer,
    content_of,
    decode_layer,
    encode_layer,
)
from engine.files.folder_merge import read_state
from engine.files.store import Area, ContentId
from engine.model.jobs.job import Job
from engine.model.runs.working_folder import Commits, MergedCommits

log = structlog.get_logger(__name__)

SPARE_PACKS: Final = 8
"""How many more packs than necessary a folder may have, each of which costs every run a request."""


class WorkingFolders:
    """Reads layers, and merges them. Its coroutines raise `ChronosError` if content is missing."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._copier = node.get(ContentCopier)

    async def path(self, job_id: JobId, digest: str) -> Path:
        """Return the path of a layer, a pack or a file, once this node has it."""
        content = ContentId(Area.FOLDERS, job_id, digest)
        await self._copier.fetch(content)
        return self._store.path(content)

    async def paths(self, job_id: JobId, digests: Iterable[str]) -> dict[str, Path]:
        return {digest: await self.path(job_id, digest) for digest in digests}

    async def layer(self, job_id: JobId, digest: str) -> Layer:
        path = await self.path(job_id, digest)
        return await asyncio.to_thread(lambda: decode_layer(path.read_bytes()))

    async def state(self, job_id: JobId, commits: Commits) -> Layer:
        async def read(digest: str) -> bytes:
            return await asyncio.to_thread((await self.path(job_id, digest)).read_bytes)

        return await read_state(commits, read)

    async def content(self, job_id: JobId, layers: Collection[str]) -> set[ContentId]:
        """Return some layers with all content that they refer to."""
        digests = set(layers)
        for layer in layers:
            digests |= await asyncio.to_thread(_content_in, await self.path(job_id, layer))
        return {ContentId(Area.FOLDERS, job_id, digest) for digest in digests}

    async def retained(self) -> dict[JobId, set[ContentId] | None]:
        """Return the content that each job's folder needs, or None if a layer cannot be read."""
        retained = dict[JobId, set[ContentId] | None]()
        for job_id, layers in self._node.view.retained_layers().items():
            retained[job_id] = None
            try:
                retained[job_id] = await self.content(job_id, layers)
            except (ChronosError, OSError) as error:
                log.warning("a working folder cannot be read", job=job_id, reason=str(error))
        return retained

    async def merged_commits(self, job_id: JobId) -> MergedCommits | None:
        """Store a job's commits as one layer, so that their number does not grow with its runs."""
        commits = self._node.view.folder_commits(job_id)
        if sum(map(len, commits)) <= 1:
            return None
        with suppress(OSError):  # on a full disk, the layers stay as they are
            return await self.merged_without(job_id, commits, (), always_repacks=False)
        return None

    async def merged_without(
        self, job_id: JobId, commits: Commits, left_out: Iterable[str], *, always_repacks: bool
    ) -> MergedCommits:
        """Store some commits as one layer that lacks some paths. It also raises `OSError`.

        Without a repack, the bytes of a small file stay in the pack that it shares with others.
        """
        layer = as_first_layer(await self.state(job_id, commits))
        for path in left_out:
            layer.pop(path, None)
        packed = {path: entry for path, entry in layer.items() if entry.pack}
        paths = await self.paths(job_id, content_of(packed))
        digest = await asyncio.to_thread(self._store_merged, job_id, layer, paths, always_repacks)
        return MergedCommits(commits=commits, layer=digest)

    async def deleted_code(self, job: Job, entries: Layer) -> list[str]:
        """Return the files of a job's present code that a state of its folder has deleted."""
        deletions = {
            path: entry
            for path, entry in entries.items()
            if entry.kind is Kind.DELETED and entry.code_digest
        }
        if not (deletions and job.spec.code):
            return []
        code = ContentId(Area.CODE, job.namespace, job.spec.code.digest)
        await self._copier.fetch(code)

        def read() -> list[str]:
            with open_archive(self._store.path(code)) as archive:
                return FolderStart(archive, deletions, job.name).deleted

        return await asyncio.to_thread(read)

    async def check_new_code(self, job_id: JobId, code: ContentId) -> None:
        """Raise `InvalidDocument` if stored code would replace data that the job has written."""
        if not (commits := self._node.view.folder_commits(job_id)):
            return
        merged = await self.state(job_id, commits)
        job = self._node.view.job(job_id)
        job_name = f"{job.namespace}/{job.name}" if job else job_id

        def check() -> None:
            with open_archive(self._store.path(code)) as archive:
                FolderStart(archive, merged, job_name)

        try:
            await asyncio.to_thread(check)
        except Refused as refusal:
            raise InvalidDocument([Problem("code", str(refusal))]) from None

    def _store_merged(
        self, job_id: JobId, layer: Layer, paths: dict[str, Path], always_repacks: bool
    ) -> str:
        def save(chunks: Iterable[bytes]) -> str:
            return self._store.add(Area.FOLDERS, job_id, chunks).digest

        packed = {path: entry for path, entry in layer.items() if entry.pack and entry.size}
        packs = content_of(packed)
        used_bytes = sum(entry.size for entry in packed.values())
        unused_bytes = sum(paths[pack].stat().st_size for pack in packs) - used_bytes
        is_scattered = len(packs) > SPARE_PACKS + used_bytes // PACK_BYTES
        if always_repacks or is_scattered or unused_bytes > max(used_bytes, PACK_BYTES):
            packer = Packer(layer, save)
            for path, entry in sorted(packed.items()):
                packer.add(path, b"".join(entry.chunks(paths)))
            packer.flush()
        return save([encode_layer(layer)])


@lru_cache(4_096)
def _content_in(layer: Path) -> frozenset[str]:
    """Return the content to which a stored layer refers. A layer never changes."""
    return frozenset(content_of(decode_layer(layer.read_bytes())))
