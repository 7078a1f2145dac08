"""Gives every node a copy of all code and files.

Content only ever moves in one way: a node that lacks it fetches it from one that has it. It does so
when another node asks it to, when the content is read, and in its maintenance. What no node has is
fetched from cold storage, or else from a backup.
"""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from app.features.files.majority import PATH, MajorityCopier
from app.features.files.references import code_of_templates
from app.node.context import NodeContext
from app.node.peers import stream_from_peer
from engine.core.errors import ChronosError, CorruptData, InvalidDocument, NotReady, Problem
from engine.core.lazy_imports import httpx
from engine.files.code_archive import open_archive
from engine.files.store import CHUNK_BYTES, Area, ContentId, chunks_of
from engine.files.whereabouts import ContentArchive
from engine.model.jobs.code import Code
from engine.model.templates.template import SHARED

log = structlog.get_logger(__name__)

SILENCE_S: Final = 5.0
"""How long a node may be silent before the next one is tried."""
CODE_COPY_S: Final = 45.0
_REMEDIES: Final = {
    Area.CODE: "apply the job again",
    Area.FILES: "chronosctl repair JOB makes it again",
    Area.FOLDERS: "restore a backup, or start anew with chronosctl job folder JOB --clear",
}
type _Download = Callable[[ContentId, Path], Awaitable[bool]]
"""Writes content to a file, or returns False if its source lacks that content."""


class ContentGone(ChronosError):
    """No node, cold storage or backup has some content any more."""


class ContentCopier:
    """Fetches content from other nodes, cold storage or a backup. It works in any event loop.

    Attributes:
        gone: the content that could not be found anywhere when it was last looked for.
    """

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self.gone: set[ContentId] = set()

    async def fetch(self, content: ContentId, size: int | None = None, source: str = "") -> None:
        """Make sure that this node has some content.

        Raises:
            ContentGone: all nodes, cold storage and the backups lack it.
            NotReady: one of those does not respond, or this node has no space.
        """
        if self._store.has(content, size):
            return
        # The nodes come first: one that deletes its copy meanwhile has put it into cold storage.
        sources = self._peers(source) | {
            archive.title: archive.download for archive in self.archives(content.area)
        }
        if not await self._fetch_from(sources, content):
            self.gone.add(content)
            remedy = f"; {_REMEDIES[content.area]}" if content.area in _REMEDIES else ""
            raise ContentGone(f"no node, cold storage or backup has it any more{remedy}")

    async def fetch_from_peers(self, content: ContentId) -> bool:
        """Fetch content if another node has it, and return whether one had. See `fetch`."""
        return await self._fetch_from(self._peers(), content)

    def archives(self, area: Area) -> list[ContentArchive]:
        """Return the cold storage and the backups from which an area's content can be fetched."""
        if area is Area.CODE:  # it is part of a backup's chains, which only a restore reads
            return []
        return [archive for find in self._node.hooks.content_archives for archive in find()]

    def _peers(self, preferred: str = "") -> dict[str, _Download]:
        members = sorted(self._node.peers.members(), key=lambda each: each[0].node != preferred)
        return {f"the node {member.node}": partial(self._download, url) for member, url in members}

    async def _fetch_from(self, sources: Mapping[str, _Download], content: ContentId) -> bool:
        """Store content from the first source that has it. Return False if all of them lack it."""
        failures = []
        for title, download in sources.items():
            try:
                if await self._receive(download, content):
                    self.gone.discard(content)
                    return True
            except (httpx.HTTPError, ChronosError, OSError) as error:
                if isinstance(error, OSError) and error.errno == errno.ENOSPC:
                    raise NotReady(f"the disk of {self._node.id} has no room for it") from error
                failures.append(f"{title} ({str(error) or type(error).__name__})")
        if failures:
            raise NotReady(f"it could not be fetched from {' or '.join(failures)}")
        return False

    async def _receive(self, download: _Download, content: ContentId) -> bool:
        incoming = self._store.incoming(content.area, os.urandom(16).hex())
        try:
            if is_found := await download(content, incoming):
                await asyncio.to_thread(self._store.adopt, incoming, content)
        finally:
            incoming.unlink(missing_ok=True)
        return is_found

    async def _download(self, url: str, content: ContentId, target: Path) -> bool:
        path, tokens = "/".join((PATH, *content)), self._node.peer_tokens
        async with stream_from_peer(url, tokens, path, timeout_s=SILENCE_S) as response:
            if response.status_code == httpx.codes.NOT_FOUND:
                return False
            response.raise_for_status()
            with target.open("xb") as file:
                async for chunk in response.aiter_bytes(CHUNK_BYTES):
                    await asyncio.to_thread(self._store.require_room)
                    await asyncio.to_thread(file.write, chunk)
        return True

    async def store_code(self, code: Code, namespace: str, source_namespace: str) -> None:
        """Put code on a majority of the nodes. A job that moves takes its code along.

        Raises:
            InvalidDocument: no node has the code, or it is not a valid archive.
            NotReady: too few nodes could store it.
        """
        content = ContentId(Area.CODE, namespace, code.digest)
        source = content._replace(namespace=source_namespace)
        shared = content._replace(namespace=SHARED)
        if shared in code_of_templates(self._node.view):  # every namespace may install it
            source = shared
        try:
            await self.fetch(source)
            await asyncio.to_thread(self._check_and_renew, source, content)
        except ContentGone:
            reason = f"{content.digest[:12]} is not stored in the namespace {source.namespace}"
            hint = "apply the job's folder with chronosctl apply"
            raise InvalidDocument([Problem("code", reason, hint)]) from None
        except CorruptData as error:
            raise InvalidDocument([Problem("code", str(error), "pack it again")]) from None
        except OSError as error:
            raise NotReady(f"this node cannot store the job's code: {error}") from error
        try:
            await self._node.get(MajorityCopier).spread([content], CODE_COPY_S)
        except NotReady as error:
            hint = "check that they are up and have free space"
            raise NotReady(f"the job's code {error}; {hint}") from None

    def _check_and_renew(self, source: ContentId, content: ContentId) -> None:
        """Check an archive, and store it anew so that it is not deleted as unused meanwhile."""
        path = self._store.path(source)
        with open_archive(path), path.open("rb") as file:
            if self._store.add(Area.CODE, content.namespace, chunks_of(file)) != content:
                raise CorruptData("this node's copy of the code is damaged")
