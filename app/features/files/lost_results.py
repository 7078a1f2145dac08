"""Finds the files of runs that no longer exist anywhere, without fetching those that do.

Nothing about this is stored, so a file counts again as soon as its node or its storage is back.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from typing import Final

import msgspec

from app.features.files.copier import SILENCE_S, ContentCopier
from app.features.files.majority import PATH, CopyRequest
from app.node.context import NodeContext
from app.node.peers import request_peer
from engine.core.errors import ChronosError
from engine.core.lazy_imports import httpx
from engine.files.store import Area, ContentId
from engine.files.whereabouts import LostFiles

PAGE_FILES: Final = 5_000


class LostResults(LostFiles):
    """Asks the other nodes, cold storage and the backups for the files that this node lacks."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._copier = node.get(ContentCopier)

    def known(self) -> set[ContentId]:
        # A repair that gives the same bytes brings a file back.
        gone = self._copier.gone.copy()
        return {file for file in gone if file.area is Area.FILES and not self._store.has(file)}

    def among(self, files: Collection[ContentId]) -> set[ContentId]:
        lacking = {file for file in files if not self._store.has(file)}
        try:
            lost = asyncio.run(self._found_nowhere(lacking)) if lacking else set()
        except httpx.HTTPError, msgspec.DecodeError, ChronosError, OSError:
            # Whoever does not respond may have them, so only the earlier findings are certain.
            return lacking & self._copier.gone
        self._copier.gone.difference_update(files)
        self._copier.gone.update(lost)
        return lost

    async def _found_nowhere(self, files: set[ContentId]) -> set[ContentId]:
        for _, url in self._node.peers.members():
            if files:
                files = files - await self.stored_on(url, [*files])
        for archive in self._copier.archives(Area.FILES):
            if files:
                files = files - await archive.stored_among(files)
        return files

    async def stored_on(self, url: str, files: list[ContentId]) -> set[ContentId]:
        """Return those of some files that another node has."""
        tokens, stored = self._node.peer_tokens, set[ContentId]()
        for start in range(0, len(files), PAGE_FILES):
            body = msgspec.json.encode(
                CopyRequest(self._node.id, files[start : start + PAGE_FILES])
            )
            response = await request_peer(
                url, tokens, "POST", f"{PATH}/stored", timeout_s=SILENCE_S, content=body
            )
            stored |= msgspec.json.decode(response.raise_for_status().content, type=set[ContentId])
        return stored
