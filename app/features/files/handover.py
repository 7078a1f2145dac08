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
        """Check that the member at a Raft address can leave. A stopped one can.

        Raises:
            Refused: too few of the remaining voters have some of its content, or a running node
                does not say what it has.
        """
        membership = self._node.replication.raft.membership
        leaving = membership.find(address)
        if leaving is None or not self._is_running(leaving.name):
            return
        remaining = [
            member.name
            for member in membership.members
            if member.is_voter and member != leaving and self._is_running(member.name)
        ]
        if not (contents := await self._stored_on(leaving.name, await self._needed_content())):
            return
        if not remaining:
            raise Refused("CONFLICT", f"no other node is running to take {leaving.name}'s files")
        voter_count = len(membership.voters - {address})
        required = min(voter_count // 2 + 1, len(remaining))
        if not (lacking := await self._lacking(contents, remaining, required)):
            return
        errors = await self._copy(lacking)
        if lacking := await self._lacking(contents, remaining, required):
            count = counted(len(set().union(*lacking.values())), "file")
            reason = f"{leaving.name} has {count} that too few of the other nodes have"
            hint = "; ".join(errors) or "they are being copied, so repeat the request"
            raise Refused("CONFLICT", reason, (Problem("files", reason, hint),))

    def _is_running(self, name: str) -> bool:
        peers = self._node.replication.raft.status().peers
        return name == self._node.id or any(peer.connected for peer in peers if peer.name == name)

    async def _needed_content(self) -> set[ContentId]:
        node = self._node
        await node.gate.proposer.barrier()
        await asyncio.to_thread(require_history, node)
        results = await asyncio.to_thread(files_after, node.history, 0)
        code = await asyncio.to_thread(content_in_use, node.view, node.history)
        folders = await node.get(WorkingFolders).retained()
        return code.union(results, *filter(None, folders.values()))

    async def _lacking(
        self, contents: set[ContentId], nodes: Collection[str], required: int
    ) -> dict[str, set[ContentId]]:
        """Return, by node, what it lacks of the content with fewer than the required copies."""
        stored = {name: await self._stored_on(name, contents) for name in nodes}
        copies = Counter(content for held in stored.values() for content in held)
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

    async def _stored_on(self, name: str, contents: Collection[ContentId]) -> set[ContentId]:
        """Return those of some contents that a running node has, or raise `Refused`."""
        node = self._node
        if not contents:
            return set()
        if name == node.id:
            return await asyncio.to_thread(set, filter(node.dispatch.contents.has, contents))
        try:
            return await node.get(LostResults).stored_on(self._url_of(name), [*contents])
        except (httpx.HTTPError, msgspec.DecodeError) as error:
            reason = f"{name} is running, but did not list its files: {error!r}"
            hint = f"repeat the request, or check that {name} is upgraded and its API is reachable"
            raise Refused("CONFLICT", reason, (Problem("node", reason, hint),)) from error

    async def _copy(self, lacking: Mapping[str, set[ContentId]]) -> list[str]:
        """Have nodes fetch content, wait briefly, and return the errors of the copies that ended.

        A copy that ends after this request reports its error to the next one.
        """
        for name, contents in lacking.items():
            if name not in self._copies:
                self._copies[name] = asyncio.create_task(self._copy_to(name, sorted(contents)))
        await asyncio.wait([self._copies[name] for name in lacking], timeout=COPY_WAIT_S)
        ended = [name for name, copy in self._copies.items() if copy.done()]
        return sorted(filter(None, [self._copies.pop(name).result() for name in ended]))

    async def _copy_to(self, name: str, contents: list[ContentId]) -> str:
        if name != self._node.id:
            copier = self._node.get(MajorityCopier)
            failure = await copier.request_copy(name, self._url_of(name), contents)
            return failure.reason if failure else ""
        try:
            for content in contents:
                await self._node.get(ContentCopier).fetch(content)
        except (ChronosError, OSError) as error:
            return f"{name}: {error}"
        return ""

    def _url_of(self, name: str) -> str:
        """Return the base URL of another node, or "" if it has not registered."""
        return next((url for member, url in self._node.peers.members() if member.node == name), "")
