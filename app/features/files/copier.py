"""Gives every node a copy of all code and files.

Content only ever moves in one way: a node that lacks it fetches it from one that has it. It does so
when another node asks it to, when the content is read, and in its maintenance.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import msgspec
import structlog

from app.features.files.references import code_of_templates
from app.node.context import NodeContext
from app.node.peers import request_peer, stream_from_peer
from engine.core.errors import ChronosError, CorruptData, InvalidDocument, NotReady, Problem
from engine.core.lazy_imports import httpx
from engine.files.code_archive import open_archive
from engine.files.store import CHUNK_BYTES, Area, ContentId, chunks_of
from engine.model.jobs.code import Code
from engine.model.templates.template import SHARED

log = structlog.get_logger(__name__)

PATH: Final = "/internal/content"
SILENCE_S: Final = 5.0
"""How long a node may be silent before the next one is tried."""
COPY_S: Final = 900.0
CODE_COPY_S: Final = 45.0
_REMEDIES: Final = {
    Area.CODE: "apply the job again",
    Area.FILES: "repeat the run that wrote it, with chronosctl job run JOB --date DAY",
}


class ContentGone(ChronosError):
    """No node has some content any more."""


class CopyRequest(msgspec.Struct, frozen=True):
    """Asks a node to fetch content, preferably from the node `source`."""

    source: str
    contents: list[ContentId]


class ContentCopier:
    """Fetches content from other nodes, and has them fetch it. It works in any event loop."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._requests: set[asyncio.Task[bool]] = set()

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

    async def spread(self, contents: Sequence[ContentId], wait_s: float) -> bool:
        """Have all other nodes fetch content of this one. Return whether a majority has it in time.

        The remaining nodes continue in the background.
        """
        node = self._node
        address = node.config.cluster.raft.address
        voters = node.replication.raft.membership.voters or {address}
        missing = len(voters) // 2 + 1 - (address in voters)
        votes = []
        for member, url in node.peers.members():
            task = asyncio.create_task(self._request_copy(url, contents))
            self._requests.add(task)
            task.add_done_callback(self._requests.discard)
            if member.raft_address in voters:
                votes.append(task)
        with suppress(TimeoutError):
            for vote in asyncio.as_completed(votes, timeout=wait_s) if missing > 0 else ():
                if (missing := missing - await vote) == 0:
                    break
        return missing <= 0

    async def _request_copy(self, url: str, contents: Sequence[ContentId]) -> bool:
        body = msgspec.json.encode(CopyRequest(self._node.id, [*contents]))
        try:
            response = await request_peer(
                url, self._node.peer_tokens, "POST", PATH, timeout_s=COPY_S, content=body
            )
            response.raise_for_status()
        except httpx.HTTPError as error:
            log.warning("content could not be copied", url=str(url), reason=str(error))
            return False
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
        if not await self.spread([content], CODE_COPY_S):
            raise NotReady(
                "the job's code could not be copied to a majority of the nodes; finish any "
                "upgrade, and check that they are up and have free space"
            )

    def _check_and_renew(self, source: ContentId, content: ContentId) -> None:
        """Check an archive, and store it anew so that it is not deleted as unused meanwhile."""
        path = self._store.path(source)
        with open_archive(path), path.open("rb") as file:
            if self._store.add(Area.CODE, content.namespace, chunks_of(file)) != content:
                raise CorruptData("this node's copy of the code is damaged")
