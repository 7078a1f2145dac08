"""The stored form of a working folder: layers of changes, which lie on top of the job's code.

A layer lists what one attempt has changed, by path. A large file is content of its own. Small
files are concatenated into packs, because a tool such as Git writes thousands of them.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from enum import StrEnum
from pathlib import Path
from typing import Final

import msgspec
from msgspec import structs

from engine.core.errors import CorruptData
from engine.core.value import Value
from engine.files.names import name_problem
from engine.files.store import CHUNK_BYTES, SaveContent
from engine.model.jobs.code import DIGEST

SMALL_BYTES: Final = 1 << 20
PACK_BYTES: Final = 32 << 20


class Kind(StrEnum):
    """What is at a path. A folder has an entry only while it is empty."""

    FILE = "file"
    LINK = "link"
    FOLDER = "folder"
    DELETED = "deleted"


class Entry(Value, frozen=True, kw_only=True):
    """The state of one path.

    Attributes:
        version: identifies this state together with all earlier ones of the path.
        replaces: the version that the attempt found, or "" if no layer had the path. It equals
            `version` if only the file's time has changed.
        digest: the hash of a file's content, which is at `offset` in `pack` if there is one.
        target: what a link leads to.
        code_digest: the hash of the file that the job's code had at this path, if it had one.
        upstream: the name of the job that lends the file, if it is not the job's own.
    """

    kind: Kind
    version: str = ""
    replaces: str = ""
    mode: int = 0
    modified_ns: int = 0
    size: int = 0
    digest: str = ""
    pack: str = ""
    offset: int = 0
    target: str = ""
    code_digest: str = ""
    upstream: str = ""

    @property
    def content(self) -> str:
        """The hash of the stored content that has the file's bytes, or "" if it has none."""
        return (self.pack or self.digest) if self.size else ""

    @property
    def is_only_touched(self) -> bool:
        return self.version == self.replaces

    def chunks(self, paths: Mapping[str, Path]) -> Iterator[bytes]:
        """Yield the file's bytes, given the paths of stored content by hash. It blocks."""
        if not self.size:
            return
        with paths[self.content].open("rb") as file:
            file.seek(self.offset)
            for start in range(0, self.size, CHUNK_BYTES):
                yield file.read(min(CHUNK_BYTES, self.size - start))

    def succeeding(self, earlier: Entry | None) -> Entry:
        """Return this entry as the next version of its path."""
        replaces = earlier.version if earlier else ""
        identity = repr((replaces, self.kind.value, self.mode, self.digest, self.target))
        version = hashlib.sha256(identity.encode(errors="replace")).hexdigest()[:16]
        return structs.replace(self, version=version, replaces=replaces)


type Layer = dict[str, Entry]


def encode_layer(layer: Layer) -> bytes:
    return msgspec.json.encode(layer, order="sorted")


def decode_layer(data: bytes) -> Layer:
    """Return a layer whose paths and hashes are safe to use, or raise `CorruptData`."""
    try:
        layer = msgspec.json.decode(data, type=Layer)
    except msgspec.DecodeError as error:
        raise CorruptData(f"the list of the working folder's files is damaged: {error}") from None
    for path, entry in layer.items():
        if name_problem(path) or not _has_valid_content(entry):
            raise CorruptData(f"the working folder has an invalid entry for {path[:100]!r}")
    return layer


def _has_valid_content(entry: Entry) -> bool:
    has_valid_hash = not entry.size or DIGEST.fullmatch(entry.content) is not None
    return has_valid_hash and min(entry.offset, entry.size) >= 0


def content_of(layer: Layer) -> set[str]:
    """Return the hashes of the files and packs to which a layer refers."""
    return {entry.content for entry in layer.values() if entry.size}


def as_first_layer(entries: Mapping[str, Entry]) -> Layer:
    """Return merged entries as a layer that needs no earlier one. They keep their versions."""
    return {path: structs.replace(entry, replaces="") for path, entry in entries.items()}


class Packer:
    """Stores small files in packs, and completes their entries in `layer`. It blocks."""

    def __init__(self, layer: Layer, save: SaveContent):
        self._layer, self._save = layer, save
        self._pack = bytearray()
        self._offsets: dict[str, int] = {}

    def add(self, path: str, content: bytes) -> None:
        """Add the content of a file whose entry is in the layer."""
        self._offsets[path] = len(self._pack)
        self._pack += content
        if len(self._pack) >= PACK_BYTES:
            self.flush()

    def flush(self) -> None:
        if self._pack:
            pack = self._save([bytes(self._pack)])
            for path, offset in self._offsets.items():
                self._layer[path] = structs.replace(self._layer[path], pack=pack, offset=offset)
        self._pack, self._offsets = bytearray(), {}
