"""The files of runs in a backup or in cold storage, each stored once under its hash.

FOLDER/AREA/NAMESPACE/SHA256
      /unreferenced.json      since when nothing has referred to some of them
      /redacted-INDEX-TIME    one for each redaction that has been applied here
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Final

from app.features.backups.storage import Storage
from engine.core.errors import CorruptData
from engine.core.files import sha256_of
from engine.core.ids import Instant
from engine.files.store import Area, ContentId

BACKUP_FOLDER: Final = "content"
"""It is beside the chains, so that a new chain does not copy the results again."""
COLD_FOLDER: Final = "results"
LISTED_MIN: Final = 100
"""With this many files of a namespace to look up, listing them takes fewer requests."""


def stored_name(folder: str, content: ContentId) -> str:
    return "/".join((folder, *content))


class StoredResults:
    """One location's files of runs. Its methods block, and raise `ChronosError`."""

    def __init__(self, storage: Storage, folder: str):
        self.storage, self.folder = storage, folder

    def name_of(self, content: ContentId) -> str:
        return stored_name(self.folder, content)

    def sizes(self, *within: str) -> dict[ContentId, int]:
        """Return the size of all content, or of that within an area and a namespace."""
        sizes = {}
        for name, size in self.storage.files("/".join((self.folder, *within))):
            match name.split("/"):
                case [_, area, namespace, digest] if area in [*Area]:
                    if (content := ContentId(Area(area), namespace, digest)).is_valid:
                        sizes[content] = size
        return sizes

    def sizes_among(self, contents: Collection[ContentId]) -> dict[ContentId, int]:
        """Return the sizes of those of some contents that are here."""
        counts = Counter((content.area, content.namespace) for content in contents)
        listed = {key: self.sizes(*key) for key, count in counts.items() if count >= LISTED_MIN}
        sizes = {}
        for content in contents:
            folder = listed.get((content.area, content.namespace))
            size = self.size(content) if folder is None else folder.get(content)
            if size is not None:
                sizes[content] = size
        return sizes

    def size(self, content: ContentId) -> int | None:
        return self.storage.size(self.name_of(content))

    def chunks(self, content: ContentId) -> Iterator[bytes]:
        return self.storage.chunks(self.name_of(content))

    def put(self, content: ContentId, source: Path) -> None:
        """Upload content, and read it back, because this may become its only copy."""
        name = self.name_of(content)
        # Other nodes delete their copies as soon as they see a file of the right size here.
        if sha256_of(source) != content.digest:
            raise CorruptData(f"{source} is damaged: delete it, so that another copy is fetched")
        self.storage.put(source, name)
        digest = hashlib.sha256()
        for chunk in self.chunks(content):
            digest.update(chunk)
        if digest.hexdigest() != content.digest:
            self.storage.discard(name)
            raise CorruptData(f"{name} does not match its checksum after the upload")

    def discard(self, content: ContentId) -> None:
        self.storage.discard(self.name_of(content))

    def expire(
        self, referenced: Collection[ContentId], now_us: Instant, before_us: Instant
    ) -> dict[ContentId, int]:
        """Delete what nothing has referred to since before a time. Return the remaining sizes."""
        record, sizes = f"{self.folder}/unreferenced.json", self.sizes()
        noted = self.storage.read_json(record, dict[str, Instant])
        waiting = {}
        for content in [content for content in sizes if content not in referenced]:
            since_us = noted.get(self.name_of(content), now_us)
            if since_us < before_us:
                self.discard(content)
                del sizes[content]
            else:
                waiting[self.name_of(content)] = since_us
        if waiting != noted:
            self.storage.write_json(record, waiting)
        return sizes
