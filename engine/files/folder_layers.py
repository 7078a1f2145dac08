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
from engine.files.folder_contents import is_log
from engine.files.names import name_problem
from engine.files.store import CHUNK_BYTES, SaveContent
from engine.model.jobs.code import DIGEST
from engine.model.runs.working_folder import LogChange

SMALL_BYTES: Final = 1 << 20
PACK_BYTES: Final = 32 << 20


class Kind(StrEnum):
    """What is at a path. A folder has an entry only while it is empty."""

    FILE = "file"
    LINK = "link"
    FOLDER = "folder"
    DELETED = "deleted"


class Part(Value, frozen=True):
    """Consecutive bytes of a file, which have the hash `digest` and lie in some stored content."""

    content: str
    offset: int
    size: int
    digest: str

    def chunks(self, content_path: Path) -> Iterator[bytes]:
        """Yield the bytes, given the file with the content. It blocks."""
        with content_path.open("rb") as file:
            file.seek(self.offset)
            for start in range(0, self.size, CHUNK_BYTES):
                yield file.read(min(CHUNK_BYTES, self.size - start))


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
        log_change: what the attempt has done to a log. A merged one counts as edited.
        added: the part of a log that the attempt has appended.
        has_grown: whether the last change of a log has added lines to earlier ones.
        includes: the versions of the changes in a merged log. An edit has those of the log that
            its attempt found.
        joined: the parts of a log to which attempts have added side by side. `digest` is then
            derived from their hashes.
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
    log_change: LogChange = LogChange.EDITED
    added: tuple[Part, ...] = ()
    has_grown: bool = False
    includes: tuple[str, ...] = ()
    joined: tuple[Part, ...] = ()

    @property
    def parts(self) -> tuple[Part, ...]:
        """The stored parts of the file. An empty one has none."""
        if self.joined or not self.size:
            return self.joined
        return (Part(self.pack or self.digest, self.offset, self.size, self.digest),)

    @property
    def is_only_touched(self) -> bool:
        return self.version == self.replaces

    def chunks(self, paths: Mapping[str, Path]) -> Iterator[bytes]:
        """Yield the file's bytes, given the path of each part's content. It blocks."""
        for part in self.parts:
            yield from part.chunks(paths[part.content])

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
        if name_problem(path) or not _has_valid_parts(entry):
            raise CorruptData(f"the working folder has an invalid entry for {path[:100]!r}")
    return layer


def _has_valid_parts(entry: Entry) -> bool:
    return all(
        DIGEST.fullmatch(part.content) and min(part.offset, part.size) >= 0
        for part in (*entry.parts, *entry.added)
    )


def content_of(layer: Layer) -> set[str]:
    """Return the hashes of the files and packs to which a layer refers."""
    return {part.content for entry in layer.values() for part in entry.parts}


def log_changes(layer: Layer) -> Layer:
    """Return the entries of the logs that have more than a new time."""
    return {path: layer[path] for path in filter(is_log, layer) if not layer[path].is_only_touched}


def as_first_layer(entries: Mapping[str, Entry]) -> Layer:
    """Return merged entries as a layer that needs no earlier one. They keep their versions."""
    return {
        path: structs.replace(entry, replaces="", includes=()) for path, entry in entries.items()
    }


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
