"""Reads the results that no node has from cold storage or from a backup."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any

from app.features.backups.locations import LocationResolver
from app.features.backups.messages import StorageLocation
from app.features.backups.ownership import OWNER_FILE
from app.features.backups.redacted_results import is_redacted
from app.features.backups.storage import Storage
from app.features.backups.stored_results import BACKUP_FOLDER, COLD_FOLDER, StoredResults
from app.node.context import NodeContext
from engine.core.errors import ChronosError, NotReady
from engine.files.store import ContentId
from engine.model.kinds.storage_location import Placed
from engine.model.resource import BACKUP, Resource


class ResultArchive:
    """Implements `ContentArchive` for a `depot` or a `backup`. It works in any event loop."""

    def __init__(self, node: NodeContext, resource: Resource):
        self._node, self._resource = node, resource
        is_backup = resource.kind == BACKUP
        self._folder = BACKUP_FOLDER if is_backup else COLD_FOLDER
        self.title = f"the {'backup' if is_backup else 'cold storage'} {resource.name}"

    async def download(self, content: ContentId, target: Path) -> bool:
        try:
            return await asyncio.to_thread(self._download, await self._open(), content, target)
        except ChronosError as error:
            # Whoever reads a result gets this message, and the storage's own may name its server.
            raise NotReady("it cannot be read; its status has the cause") from error

    async def stored_among(self, contents: Collection[ContentId]) -> set[ContentId]:
        return await asyncio.to_thread(self._stored_among, await self._open(), contents)

    async def _open(self) -> StoredResults:
        return StoredResults(await open_storage(self._node, self._resource.body), self._folder)

    def _download(self, stored: StoredResults, content: ContentId, target: Path) -> bool:
        if not self._stored_among(stored, [content]):
            return False
        with target.open("xb") as file:
            for chunk in stored.chunks(content):
                self._node.dispatch.contents.require_room()
                file.write(chunk)
        # The leader may not have deleted it here yet.
        return not is_redacted(self._node, content, target)

    def _stored_among(
        self, stored: StoredResults, contents: Collection[ContentId]
    ) -> set[ContentId]:
        found = {*stored.sizes_among(contents)}
        # A directory that is not mounted looks empty, but its results are not lost.
        is_in_use = self._resource.body.get("enabled", True)
        if len(found) < len(contents) and is_in_use and not stored.storage.exists(OWNER_FILE):
            raise NotReady(f"{self.title} is empty or not mounted")
        return found


async def open_storage(node: NodeContext, body: Mapping[str, Any]) -> Storage:
    """Open the location of a `depot` or a `backup` for reading, or raise `ChronosError`."""
    locations = LocationResolver(node.id, node.egress, node.config.cluster.backup_folders)
    location = await locations.find(Placed.model_construct(None, **body))
    return await asyncio.to_thread(_storage, location, node.data_dir / "moving")


@lru_cache(maxsize=4)
def _storage(location: StorageLocation, spare: Path) -> Storage:
    """Return a location's storage, which keeps its connections open for the next file."""
    spare.mkdir(parents=True, exist_ok=True)
    return Storage(location, spare)
