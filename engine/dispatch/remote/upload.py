"""The tar archive that brings an attempt's workspace into a container."""

from __future__ import annotations

import asyncio
import tarfile
from collections.abc import AsyncIterator, Iterable, Iterator
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from engine.dispatch.replies import Refusal
from engine.files.store import CHUNK_BYTES

_END: Final = bytes(2 * tarfile.BLOCKSIZE)


class FilePart(NamedTuple):
    """Content in a file of this node."""

    path: Path
    size: int
    offset: int = 0


class Upload:
    """An archive that is read from the node's store while it is sent, and can be sent again.

    Every user may change every entry, because the container's user is not known.
    """

    def __init__(self, prefix: str, now_s: int):
        self._prefix, self._now_s = PurePosixPath(prefix), now_s
        self._folders: set[PurePosixPath] = set()
        self._parts: list[bytes | FilePart] = []

    @property
    def size(self) -> int:
        return _size_of(self._parts) + len(_END)

    def add_folder(self, name: str | PurePosixPath) -> None:
        """Add a folder, and those above it."""
        path = PurePosixPath(name)
        for folder in (*reversed(path.parents), path):
            if folder not in self._folders:
                self._folders.add(folder)
                self._parts.append(_encoded(self._header(folder, tarfile.DIRTYPE, 0o777)))

    def add_file(
        self,
        name: str,
        *content: bytes | FilePart,
        is_executable: bool = False,
        modified_s: int | None = None,
    ) -> None:
        path = PurePosixPath(name)
        size = _size_of(content)
        self.add_folder(path.parent)
        header = self._header(path, tarfile.REGTYPE, 0o777 if is_executable else 0o666)
        header.size, header.mtime = size, self._now_s if modified_s is None else modified_s
        self._parts += [_encoded(header), *content, bytes(-size % tarfile.BLOCKSIZE)]

    def add_link(self, name: str, target: str) -> None:
        path = PurePosixPath(name)
        self.add_folder(path.parent)
        header = self._header(path, tarfile.SYMTYPE, 0o777)
        header.linkname = target
        self._parts.append(_encoded(header))

    def _header(self, path: PurePosixPath, kind: bytes, mode: int) -> tarfile.TarInfo:
        header = tarfile.TarInfo(str(self._prefix / path))
        header.type, header.mode, header.mtime = kind, mode, self._now_s
        return header

    async def chunks(self) -> AsyncIterator[bytes]:
        """Yield the archive, or raise `Refusal` if the node has lost a file since it was added."""
        chunks = self._chunks()
        while chunk := await asyncio.to_thread(next, chunks, b""):
            yield chunk

    def _chunks(self) -> Iterator[bytes]:
        pending = bytearray()
        for part in self._parts:
            for piece in (part,) if isinstance(part, bytes) else _pieces(part):
                pending += piece
                if len(pending) >= CHUNK_BYTES:
                    yield bytes(pending)
                    pending.clear()
        yield bytes(pending) + _END


def _encoded(header: tarfile.TarInfo) -> bytes:
    return header.tobuf(tarfile.PAX_FORMAT, "utf-8")


def _size_of(parts: Iterable[bytes | FilePart]) -> int:
    return sum(len(part) if isinstance(part, bytes) else part.size for part in parts)


def _pieces(part: FilePart) -> Iterator[bytes]:
    for start in range(0, part.size, CHUNK_BYTES):
        size = min(CHUNK_BYTES, part.size - start)
        try:
            with part.path.open("rb") as file:
                file.seek(part.offset + start)
                piece = file.read(size)
        except OSError as error:
            raise Refusal(
                f"its code or an upstream file cannot be read: {error.strerror}"
            ) from None
        if len(piece) < size:
            raise Refusal("its code or an upstream file is incomplete on this node")
        yield piece
