"""The stored form of a working folder: layers of changes, which lie on top of the job's code.

A layer lists what one attempt has changed, by path. A large file is content of its own. Small
files are concatenated into packs, because a tool such as Git writes thousands of them.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

import msgspec
from msgspec import structs

from engine.core.errors import CorruptData
from engine.core.value import Value
from engine.files.folder_contents import is_log
from engine.files.names import name_problem
from engine.files.store import SaveContent
from engine.model.jobs.code import DIGEST
from engine.model.runs.working_folder import Commits

SMALL_BYTES: Final = 1 << 20
PACK_BYTES: Final = 32 << 20
_VERSION_SEPARATOR: Final = "+"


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
        """The hash of the stored content that has the file's bytes, or "" if there are none."""
        return (self.pack or self.digest) if self.size else ""

    def succeeding(self, earlier: Entry | None) -> Entry:
        """Return this entry as the next version of its path."""
        replaces = earlier.version if earlier else ""
        identity = repr((replaces, self.kind.value, self.mode, self.digest, self.target))
        version = hashlib.sha256(identity.encode(errors="replace")).hexdigest()[:16]
        return structs.replace(self, version=version, replaces=replaces)


type Layer = dict[str, Entry]


class Merged(NamedTuple):
    """The result of some commits.

    Attributes:
        contested: the versions of each new file that parallel steps of the last commit have
            created under one name. `entries` lacks those paths.
    """

    entries: Layer
    contested: Mapping[str, Sequence[Entry]] = {}

    def with_barriers(self) -> Layer:
        """Return what later work gets, which cannot open a contested file."""
        return self.entries | {path: barrier(path, found) for path, found in self.contested.items()}

    def with_versions(self) -> Layer:
        """Return what a user sees, in which a contested file is a folder of numbered versions."""
        return self.entries | {
            f"{path}/{number}": entry
            for path, versions in self.contested.items()
            for number, entry in enumerate(versions, 1)
        }


def barrier(path: str, versions: Sequence[Entry]) -> Entry:
    """Return a link to itself, which takes the place of the versions of a contested file.

    Without it, a glob would skip the file, and an append would start a new one.
    """
    return Entry(
        kind=Kind.LINK,
        target=path.rpartition("/")[2],
        version=_VERSION_SEPARATOR.join(entry.version for entry in versions),
        modified_ns=max(entry.modified_ns for entry in versions),
    )


def is_barrier(path: str, entry: Entry) -> bool:
    return entry.kind is Kind.LINK and entry.target == path.rpartition("/")[2]


def encode_layer(layer: Layer) -> bytes:
    return msgspec.json.encode(layer, order="sorted")


def decode_layer(data: bytes) -> Layer:
    """Return a layer whose paths and hashes are safe to use, or raise `CorruptData`."""
    try:
        layer = msgspec.json.decode(data, type=Layer)
    except msgspec.DecodeError as error:
        raise CorruptData(f"the list of the working folder's files is damaged: {error}") from None
    for path, entry in layer.items():
        has_valid_content = not entry.size or DIGEST.fullmatch(entry.content)
        if name_problem(path) or not has_valid_content or min(entry.size, entry.offset) < 0:
            raise CorruptData(f"the working folder has an invalid entry for {path[:100]!r}")
    return layer


def content_of(layer: Layer) -> set[str]:
    """Return the hashes of the files and packs to which a layer refers."""
    return {entry.content for entry in layer.values() if entry.content}


def merge(commits: Iterable[Iterable[Layer]]) -> Merged:
    """Apply the layers of each commit in turn.

    The state machine records no two changes of the same file's version. What remains are steps
    that have each created a file of one name, such as `tmp.csv`. The next commit starts without it.
    """
    versions: dict[str, dict[str, Entry]] = {}
    for layers in commits:
        for path in [path for path, found in versions.items() if len(found) > 1]:
            del versions[path]
        for layer in layers:
            for path, entry in layer.items():
                _apply(versions.setdefault(path, {}), path, entry)
    latest = {path: [*found.values()] for path, found in versions.items()}
    return Merged(
        entries={path: found[0] for path, found in latest.items() if len(found) == 1},
        contested={path: found for path, found in latest.items() if len(found) > 1},
    )


async def read_state(commits: Commits, read: Callable[[str], Awaitable[bytes]]) -> Merged:
    """Return the result of some commits, given a function that fetches a layer by its hash."""
    if not commits:
        return Merged({})
    data = {digest: await read(digest) for layers in commits for digest in layers}
    decoded = ((decode_layer(data[digest]) for digest in layers) for layers in commits)
    return await asyncio.to_thread(merge, decoded)


def _apply(versions: dict[str, Entry], path: str, entry: Entry) -> None:
    """Apply one change to the versions of its path that no other change has replaced."""
    if entry.upstream:  # the node has already compared it with the job's own
        versions.clear()
    elif entry.replaces == entry.version:  # a new time gives way to another step's real change
        if entry.version not in versions:
            return
    elif is_log(path):
        versions.clear()
    else:
        for replaced in entry.replaces.split(_VERSION_SEPARATOR):
            versions.pop(replaced, None)
    if entry.kind is not Kind.DELETED or entry.code_digest:  # it may have to hide the code's file
        versions[entry.version] = entry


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
