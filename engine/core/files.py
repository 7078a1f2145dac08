"""Atomic file writes: the content goes to a temporary file, which then replaces the target.

Readers see the old content or the new, never a part of it. If a write fails, the target is
unchanged and the temporary file is deleted. The folder is not flushed, so a power failure can still
undo a replacement.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, Final

from engine.core.system.files import flush_file

_PRIVATE_MODE: Final = 0o600


@contextmanager
def atomic_path(
    path: Path, *, temporary: Path | None = None, fsync: bool = False
) -> Iterator[Path]:
    """Yield the path of a file to create, which replaces `path` if the block succeeds.

    Args:
        path: the file to create or replace. Its folder must exist.
        temporary: another path on the same file system, by default `path` with the suffix `.tmp`.
            Writers that can run at the same time need different ones.
        fsync: whether to flush the content to disk first, so that a power failure cannot leave
            `path` incomplete.
    """
    temporary = temporary or path.with_suffix(".tmp")
    try:
        yield temporary
        if fsync:
            fsync_file(temporary)
        temporary.replace(path)
    except BaseException:
        with suppress(OSError):  # the original error is the one to report
            temporary.unlink()
        raise


@contextmanager
def open_atomically(
    path: Path, *, temporary: Path | None = None, fsync: bool = False, private: bool = False
) -> Iterator[BinaryIO]:
    """Like `atomic_path`, but yield an open file. Only its owner can access a `private` one."""
    opener = _open_private if private else None
    with (
        atomic_path(path, temporary=temporary) as temporary,
        open(temporary, "wb", opener=opener) as file,
    ):
        if private:
            temporary.chmod(_PRIVATE_MODE)  # a file left by a crash keeps its mode when opened
        yield file
        if fsync:
            file.flush()
            flush_file(file.fileno())


def write_atomically(
    path: Path,
    data: bytes,
    *,
    temporary: Path | None = None,
    fsync: bool = False,
    private: bool = False,
) -> None:
    """Create or replace a file with `data`. The options are those of `open_atomically`."""
    with open_atomically(path, temporary=temporary, fsync=fsync, private=private) as file:
        file.write(data)


def fsync_file(path: Path) -> None:
    """Block until the content of a closed file is on the disk."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        flush_file(descriptor)
    finally:
        os.close(descriptor)


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags, _PRIVATE_MODE)


def sha256_of(path: Path) -> str:
    """Return the SHA-256 digest of a file, in hexadecimal."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
