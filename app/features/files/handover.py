"""Keeps a running node in the cluster until the remaining nodes have its files."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Final

import msgspec

from app.features.files.copier import ContentCopier
from app.features.files.lost_results import LostResults
from app.features.files.majority import MajorityCopier
from app.features.files.references import content_in_use, files_after, require_history
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import ChronosError, Problem
from engine.core.lazy_imports import httpx
from engine.files.store import Area, ContentId
from engine.model.resource import DEPOT

COPY_WAIT_S: Final = 5.0
"""How long one request to remove a node waits for copies, which continue afterwards."""


class FileHandover:
    """Has the remaining voters fetch the results, code and working folders of a leaving node."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._copies: dict[str, asyncio.Task[str]] = {}
        """By node, the latest request to fetch content. Its result is the error, if any."""

    async def check_removal(self, address: str) -> None:
        """Check that the member at a Raft address can leave. One that does not respond can.

        Raises:
            Refused: fewer than a majority of the remaining voters have some of its content.
        """
        membership = self._node.replication.raft.membership
        leaving = membership.find(address)
        remaining = [each.name for each in membership.members if each.is_voter and each != leaving]
        if leaving is None or await self._stored_on(leaving.name, ()) is None:
            return
        contents = await self._stored_on(leaving.name, await self._needed_content()) or set()
        if not (lacking := await self._lacking(contents, remaining)):
            return
        errors = await self._copy(lacking)
        if lacking := await self._lacking(contents, remaining):
            count = counted(len(set().union(*lacking.values())), "file")
            reason = f"{leaving.name} has {count} that too few of the other nodes have"
            hint = "; ".join(errors) or "they are being copied, so repeat the request"
            raise Refused("CONFLICT", reason, (Problem("files", reason, hint),))

    async def _needed_content(self) -> set[ContentId]:
        node = self._node
        await node.gate.proposer.barrier()
        await asyncio.to_thread(require_history, node)
        results = await asyncio.to_thread(files_after, node.history, 0)
        code = await asyncio.to_thread(content_in_use, node.view, node.history)
        folders = await node.get(WorkingFolders).retained()
        return code.union(results, *filter(None, folders.values()))

    async def _lacking(
        self, contents: set[ContentId], remaining: Collection[str]
    ) -> dict[str, set[ContentId]]:
        """Return, by responding node, what it lacks of the content that has too few copies."""
        found = {name: await self._stored_on(name, contents) for name in remaining if contents}
        stored = {name: held for name, held in found.items() if held is not None}
        copies = Counter(content for held in stored.values() for content in held)
        required = min(len(remaining) // 2 + 1, len(stored))
        scarce = {content for content in contents if copies[content] < required}
        scarce -= await self._archived(scarce)
        return {name: scarce - held for name, held in stored.items() if scarce - held}

    async def _archived(self, contents: set[ContentId]) -> set[ContentId]:
        """Return the results that the nodes need not keep, because there is cold storage."""
        results = {content for content in contents if content.area is Area.FILES}
        archived = set[ContentId]()
        if results and self._node.view.resources(DEPOT):
            for archive in self._node.get(ContentCopier).archives(Area.FILES):
                with suppress(ChronosError):
                    archived |= await archive.stored_among(results)
        return archived

    async def _stored_on(self, name: str, contents: Collection[ContentId]) -> set[ContentId] | None:
        """Return those of some contents that a node has, or None if it does not respond."""
        node = self._node
        if name == node.id:
            return await asyncio.to_thread(set, filter(node.dispatch.contents.has, contents))
        with suppress(httpx.HTTPError, msgspec.DecodeError):
            if url := self._url_of(name):
                return await node.get(LostResults).stored_on(url, [*contents])
        return None

    async def _copy(self, lacking: Mapping[str, set[ContentId]]) -> list[str]:
        """Have nodes fetch content, wait briefly, and return the errors so far."""
        for name, contents in lacking.items():
            if name not in self._copies or self._copies[name].done():
                self._copies[name] = asyncio.create_task(self._copy_to(name, sorted(contents)))
        done, _ = await asyncio.wait([self._copies[name] for name in lacking], timeout=COPY_WAIT_S)
        return sorted(filter(None, (copy.result() for copy in done)))

    async def _copy_to(self, name: str, contents: list[ContentId]) -> str:
        if url := self._url_of(name):
            failure = await self._node.get(MajorityCopier).request_copy(name, url, contents)
            return failure.reason if failure else ""
        try:
            for content in contents:
                await self._node.get(ContentCopier).fetch(content)
        except (ChronosError, OSError) as error:
            return f"{name}: {error}"
        return ""

    def _url_of(self, name: str) -> str:
        """Return the base URL of another node, or "" for this one or one that is unknown."""
        return next((url for member, url in self._node.peers.members() if member.node == name), "")
