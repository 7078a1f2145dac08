"""The format of packed code: an uncompressed tar archive of nothing but regular files.

Equal files give equal bytes, because the archive has no times and no owners. Without links and
compression, it can neither reach out of its folder nor expand beyond its own size.
"""

from __future__ import annotations

import math
import os
import re
import tarfile
import time
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from typing import BinaryIO, Final, NamedTuple

from engine.core import limits
from engine.core.errors import CorruptData
from engine.core.ids import Instant
from engine.files.names import name_problem
from engine.files.store import CHUNK_BYTES

LOCK: Final = ".chronos/pylock.toml"
"""The member with the job's locked packages, in the format of PEP 751. It comes first."""
IMPORT_PATH: Final = re.compile(r"[\w./-]+")
"""The folders that a lock may add to `PYTHONPATH`. A shell needs no quotes for them."""
ARCHIVE_BYTES_MAX: Final = 2 * limits.CODE_SIZE.maximum
"""Leaves room for the headers of the most files with the longest names."""


class Member(NamedTuple):
    """A file in an archive. Its content starts at `offset`."""

    name: str
    size: int
    is_executable: bool
    offset: int


class NewMember(NamedTuple):
    """A file to pack."""

    name: str
    content: bytes
    is_executable: bool = False


def write_archive(target: BinaryIO, members: Iterable[NewMember]) -> None:
    """Pack files in the given order."""
    for name, content, is_executable in members:
        header = tarfile.TarInfo(name)
        header.size, header.mode = len(content), 0o755 if is_executable else 0o644
        target.write(header.tobuf(tarfile.PAX_FORMAT, "utf-8"))
        target.write(content)
        target.write(bytes(-len(content) % tarfile.BLOCKSIZE))
    target.write(bytes(2 * tarfile.BLOCKSIZE))


class CodeArchive:
    """An open archive whose members have been checked. Its methods block.

    Raises:
        CorruptData: it is not such an archive, or exceeds the limits for code.
    """

    def __init__(self, file: BinaryIO):
        self._file = file
        try:
            self.members = _checked_members(file)
        except (tarfile.TarError, ValueError, RecursionError) as error:
            raise CorruptData(f"the code is not a valid archive: {error}") from None

    def read(self, name: str) -> bytes:
        """Return the content of a member, or raise `KeyError`."""
        return b"".join(self.chunks(self.members[name]))

    def chunks(self, member: Member) -> Iterator[bytes]:
        for start in range(0, member.size, CHUNK_BYTES):
            self._file.seek(member.offset + start)
            yield self._file.read(min(CHUNK_BYTES, member.size - start))

    def unpack(
        self,
        folder: Path,
        owner: tuple[int, int] | None = None,
        members: Mapping[str, Member] | None = None,
        modified_us: Instant = 0,
    ) -> None:
        """Write all or some files into an empty folder that no other user can change meanwhile."""
        members = self.members if members is None else members
        # Clocks tick only every few milliseconds, so the present time could hide a quick change.
        earlier_s = min(modified_us // 1_000_000 or math.inf, time.time() - 2)
        for parent in sorted(_folders_of(members)):
            (folder / parent).mkdir()
            (folder / parent).chmod(0o755)  # whatever the umask
            if owner:
                os.chown(folder / parent, *owner)
        for member in members.values():
            flags, mode = (
                os.O_WRONLY | os.O_CREAT | os.O_EXCL,
                0o755 if member.is_executable else 0o644,
            )
            with open(os.open(f"{folder}/{member.name}", flags, mode), "wb") as file:
                file.writelines(self.chunks(member))
                file.flush()
                os.fchmod(file.fileno(), mode)
                os.utime(file.fileno(), (earlier_s, earlier_s))
                if owner:
                    os.fchown(file.fileno(), *owner)


@contextmanager
def open_archive(path: Path) -> Iterator[CodeArchive]:
    """Provide the archive in a file, or raise `CorruptData` or `OSError`."""
    with path.open("rb") as file:
        yield CodeArchive(file)


def lock_of(path: Path) -> bytes:
    """Return the lock in the archive at a path, or nothing if its code needs no environment."""
    with open_archive(path) as archive:
        return archive.read(LOCK) if LOCK in archive.members else b""


def _checked_members(file: BinaryIO) -> dict[str, Member]:
    members, total = dict[str, Member](), 0
    end = file.seek(0, os.SEEK_END)
    file.seek(0)
    with tarfile.open(fileobj=file, mode="r:", encoding="utf-8") as archive:
        for header in archive:
            name, total = header.name, total + header.size
            # A link could lead out of the folder, and a sparse file could exceed the size limit.
            if header.type != tarfile.REGTYPE or header.issparse():
                raise ValueError(f"{name[:100]!r} is not a regular file")
            if problem := name_problem(name) or (name in members and "it appears twice"):
                raise ValueError(f"{name[:100]!r} cannot be unpacked, because {problem}")
            if not 0 <= header.size <= end - header.offset_data:
                raise ValueError(f"{name[:100]!r} is incomplete")
            is_executable = bool(header.mode & 0o100)
            members[name] = Member(name, header.size, is_executable, header.offset_data)
            for limit, amount in ((limits.CODE_FILES, len(members)), (limits.CODE_SIZE, total)):
                if amount > limit.maximum:
                    raise ValueError(f"it {limit.reason}")
        # `tarfile` takes a truncated or damaged header for the end, so the end marker is checked.
        file.seek(archive.offset)
        if file.read(tarfile.BLOCKSIZE) != bytes(tarfile.BLOCKSIZE):
            raise ValueError("its end is missing or damaged")
    if clashes := members.keys() & _folders_of(members):
        raise ValueError(f"{min(clashes)[:100]!r} is both a file and a folder")
    return members


def _folders_of(names: Iterable[str]) -> set[str]:
    innermost = {name.rpartition("/")[0] for name in names}
    paths = (PurePosixPath(folder) for folder in innermost if folder)
    return {str(folder) for path in paths for folder in (path, *path.parents[:-1])}


def import_folders(code: str, lock: bytes) -> list[str]:
    r"""Return the folders from which a job's Python imports, given where its code is unpacked.

    >>> import_folders("/code", b'[tool.chronos]\npaths = ["lib", "$(id)"]')
    ['/code', '/code/src', '/code/lib']
    """
    paths = tomllib.loads(lock.decode()).get("tool", {}).get("chronos", {}).get("paths", ())
    plain = [path for path in map(str, paths) if IMPORT_PATH.fullmatch(path)]
    return [code, *(f"{code}/{path}" for path in ("src", *plain))]
