"""The file of a draft: its edits, one behind the other, and merged now and then.

Each record has its length and a checksum. What a cut left half written at the end is dropped: the
editors that are open, and the other nodes, have it still.
"""

from __future__ import annotations

import os
import struct
import zlib
from pathlib import Path
from typing import BinaryIO, Final

_HEAD: Final = struct.Struct("<II")
LOOSE_MAX: Final = 256 * 1024
"""So many bytes of single edits are merged into one."""


class KeptEdits:
    """See the module.

    Args:
        path: of the file; made with the first edit.
        name: of what is edited, which the file says first.
    """

    def __init__(self, path: Path, name: str):
        self._path = path
        self._name = name.encode()
        self._file: BinaryIO | None = None
        self._loose = 0

    def read(self) -> list[bytes]:
        """All edits, in their order."""
        try:
            data = self._path.read_bytes()
        except FileNotFoundError:
            return []
        found, whole = read_records(data)
        if whole < len(data):
            os.truncate(self._path, whole)
        edits = found[1:]
        self._loose = sum(map(len, edits[1:]))
        return edits

    def append(self, edit: bytes) -> None:
        """Keep an edit."""
        if self._file is None:
            is_new = not self._path.exists() or not self._path.stat().st_size
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            self._file = self._path.open("ab", buffering=0)
            self._path.chmod(0o600)
            if is_new:
                self._file.write(_record(self._name))
        self._file.write(_record(edit))
        self._loose += len(edit)

    @property
    def is_loose(self) -> bool:
        """Whether it should be merged."""
        return self._loose > LOOSE_MAX

    def merge(self, whole: bytes) -> None:
        """Keep one edit that has all of them; the old file stays until that is on the disk."""
        self.close()
        if not self._loose:
            return
        new = self._path.with_suffix(".new")
        with new.open("wb") as file:
            os.fchmod(file.fileno(), 0o600)
            file.write(_record(self._name) + _record(whole))
            file.flush()
            os.fsync(file.fileno())
        new.replace(self._path)
        self._loose = 0

    def close(self) -> None:
        """Let go of the file."""
        if self._file is not None:
            self._file.close()
            self._file = None


def _record(data: bytes) -> bytes:
    return _HEAD.pack(len(data), zlib.crc32(data)) + data


def read_records(data: bytes) -> tuple[list[bytes], int]:
    """The records, and where the last whole one ends."""
    found, at = [], 0
    while at + _HEAD.size <= len(data):
        size, checksum = _HEAD.unpack_from(data, at)
        one = data[at + _HEAD.size : at + _HEAD.size + size]
        if len(one) < size or zlib.crc32(one) != checksum:
            break
        found.append(one)
        at += _HEAD.size + size
    return found, at
