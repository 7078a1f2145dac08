"""Durable flushes, files that stay in memory, and the creation times of files."""

from __future__ import annotations

import errno
import fcntl
import os
import struct
import tempfile
from contextlib import suppress
from typing import Final, Self

from engine.core.system.libc import libc_function

_MFD_CLOEXEC: Final = 1
_OWN_DESCRIPTORS: Final = "/proc/self/fd"
_AT_FDCWD: Final = -100
_STATX_BTIME: Final = 0x800
_STATX: Final = struct.Struct("=I76xqI164x")
"""`stx_mask` and `stx_btime` in the `struct statx` of Linux."""


def flush_file(descriptor: int) -> None:
    """Block until a file or directory is on the disk."""
    if hasattr(fcntl, "F_FULLFSYNC"):  # on macOS, `fsync` leaves the data in the drive's cache
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):
                raise
        else:
            return
    os.fsync(descriptor)


def flush_data(descriptor: int) -> None:
    """Like `flush_file`, but leave out the file's timestamps where that is possible."""
    if hasattr(os, "fdatasync") and not hasattr(fcntl, "F_FULLFSYNC"):
        os.fdatasync(descriptor)
    else:
        flush_file(descriptor)


def anonymous_file(data: bytes) -> int:
    """Return the descriptor of a file that has no name and contains `data`."""
    descriptor = _memory_descriptor()
    if descriptor is None:
        descriptor, path = tempfile.mkstemp()
        os.unlink(path)
    try:
        with open(descriptor, "wb", closefd=False) as file:
            file.write(data)
            file.seek(0)
    except OSError:
        os.close(descriptor)
        raise
    return descriptor


class PrivateFile:
    """A text file that only this user can read, for libraries that need a path.

    It is in memory on Linux, and in the temporary directory elsewhere. Closing it deletes it.
    """

    def __init__(self, text: str):
        descriptor = _memory_descriptor() if os.path.isdir(_OWN_DESCRIPTORS) else None
        self._is_on_disk = descriptor is None
        if descriptor is None:
            descriptor, self.path = tempfile.mkstemp(prefix="chronos-")
        else:
            self.path = f"{_OWN_DESCRIPTORS}/{descriptor}"
        self._file = os.fdopen(descriptor, "w", encoding="utf-8")
        try:
            os.fchmod(descriptor, 0o600)  # libpq rejects keys that others can read
            self._file.write(text)
            self._file.flush()
        except OSError:
            self.close()
            raise

    @property
    def was_deleted(self) -> bool:
        """Whether a cleanup of the temporary directory has removed the file."""
        return self._is_on_disk and not os.fstat(self._file.fileno()).st_nlink

    def close(self) -> None:
        if self._is_on_disk:
            self._is_on_disk = False
            with suppress(FileNotFoundError):
                os.unlink(self.path)
        self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _memory_descriptor() -> int | None:
    """Create a file in memory, or return None if the system cannot."""
    if hasattr(os, "memfd_create"):
        try:
            return os.memfd_create("chronos")
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE):  # a temporary file would hide the cause
                raise
    elif create := libc_function("memfd_create"):
        descriptor = create(b"chronos", _MFD_CLOEXEC)
        return descriptor if descriptor >= 0 else None
    return None


def birth_ns(path: str) -> int:
    """Return a file's creation time in nanoseconds, or 0 if it is unknown."""
    import ctypes

    statx = libc_function("statx")
    if statx is None:
        try:
            return int(getattr(os.stat(path), "st_birthtime", 0) * 1e9)
        except OSError:
            return 0
    result = ctypes.create_string_buffer(_STATX.size)
    if statx(_AT_FDCWD, os.fsencode(path), 0, _STATX_BTIME, result) != 0:
        return 0
    mask, seconds, nanoseconds = _STATX.unpack(result.raw)
    return int(seconds * 1_000_000_000 + nanoseconds) if mask & _STATX_BTIME else 0
