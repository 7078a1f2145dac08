"""Gives every node a copy of all code and files.

Content only ever moves in one way: a node that lacks it fetches it from one that has it. It does so
when another node asks it to, when the content is read, and in its maintenance.
"""

from __future__ import annotations

import asyncio
import os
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
from engine.model.jobs.code import Code
from engine.model.templates.template import SHARED

log = structlog.get_logger(__name__)

SILENCE_S: Final = 5.0
"""How long a node may be silent before the next one is tried."""
CODE_COPY_S: Final = 45.0
_REMEDIES: Final = {
    Area.CODE: "apply the job again",
    Area.FILES: "repeat the run that wrote it, with chronosctl job run JOB --date DAY",
}


class ContentGone(ChronosError):
    """No node has some content any more."""


class ContentCopier:
    """Fetches content from other nodes. It works in any event loop."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents

    async def fetch(self, content: ContentId, size: int | None = None, source: str = "") -> None:
        """Make sure that this node has some content.

        Raises:
            ContentGone: all nodes lack it.
            NotReady: the nodes that may have it do not respond, or this node has no space.
        """
        if self._store.has(content, size):
            return
        failures = []
        members = sorted(self._node.peers.members(), key=lambda each: each[0].node != source)
        for member, url in members:
            try:
                if await self._download(url, content):
                    return
            except (httpx.HTTPError, CorruptData, OSError) as error:
                failures.append(f"{member.node}: {str(error) or type(error).__name__}")
        if failures:
            raise NotReady(f"it could not be fetched from another node ({'; '.join(failures)})")
        raise ContentGone(f"no node has it any more; {_REMEDIES[content.area]}")

    async def _download(self, url: str, content: ContentId) -> bool:
        path, tokens = "/".join((PATH, *content)), self._node.peer_tokens
        async with stream_from_peer(url, tokens, path, timeout_s=SILENCE_S) as response:
            if response.status_code == httpx.codes.NOT_FOUND:
                return False
            response.raise_for_status()
            incoming = self._store.incoming(content.area, os.urandom(16).hex())
            try:
                with incoming.open("xb") as file:
                    async for chunk in response.aiter_bytes(CHUNK_BYTES):
                        self._store.check_space()
                        await asyncio.to_thread(file.write, chunk)
                await asyncio.to_thread(self._store.adopt, incoming, content)
            finally:
                incoming.unlink(missing_ok=True)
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
