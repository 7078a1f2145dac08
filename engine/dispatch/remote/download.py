"""Stores the results that a container has left, while their tar archive arrives.

The archive is never unpacked, so its names and links cannot reach anything on the node.
"""

from __future__ import annotations

import asyncio
import io
import socket
import tarfile
from collections.abc import AsyncGenerator, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing, suppress
from typing import IO, Final, NamedTuple

from msgspec import structs

from engine.core import limits
from engine.dispatch.commands.output_file import READ_BYTES
from engine.dispatch.commands.result_files import FileSaver, ResultFiles, Withheld
from engine.dispatch.remote.start_script import FILES, OUTPUT, PROBLEM, RESULTS, STDOUT
from engine.dispatch.remote.working_folder import ArchivedFolder
from engine.dispatch.replies import Refusal
from engine.files.store import CHUNK_BYTES, SaveContent
from engine.model.runs.report import StoredFile

_READ_LIMITS: Final = {
    OUTPUT: READ_BYTES,
    PROBLEM: READ_BYTES,
    STDOUT: limits.STEP_OUTPUT.maximum + 1,
}
_FILES_PREFIX: Final = f"{RESULTS}/{FILES}/"
_END_BYTES: Final = 2 * tarfile.BLOCKSIZE
_READ_BYTES_MAX: Final = 16 * CHUNK_BYTES
"""Limits an extended header, which `tarfile` reads into memory whatever size it claims."""


class Download(NamedTuple):
    """The stored files, and the beginning of each other entry of the results, by its name."""

    stored: ResultFiles
    texts: dict[str, bytes]


async def store_results(
    archive: AsyncGenerator[bytes],
    secrets: Sequence[str],
    save: SaveContent,
    folder: ArchivedFolder | None = None,
) -> Download:
    """Store the files in an archive of the folder `RESULTS`, and pass its entries to `folder`.

    Raises:
        ConnectionError: the archive is incomplete, so it should be requested again.
        Refusal: the node cannot store a file.
    """
    loop, (sender, receiver) = asyncio.get_running_loop(), socket.socketpair()
    sender.setblocking(False)
    # The reader waits for the network, so it must not take one of the loop's few threads.
    executor = ThreadPoolExecutor(1, "remote-files")
    reading = loop.run_in_executor(executor, _ArchiveReader(secrets, save, folder).read, receiver)
    executor.shutdown(wait=False)
    try:
        with sender:
            async with aclosing(archive):
                async for chunk in archive:
                    try:
                        await loop.sock_sendall(sender, chunk)
                    except ConnectionError:  # the reader has failed, and raises the reason below
                        break
    except BaseException:
        with suppress(ConnectionError, Refusal):  # it only notices that the archive has ended
            await reading
        raise
    return await reading


class _Source(io.RawIOBase):
    """The receiving end of the archive.

    Attributes:
        limit: the position beyond which nothing may be read.
    """

    def __init__(self, receiver: socket.socket):
        self._receiver = receiver
        self.position, self.limit = 0, _READ_BYTES_MAX

    def read(self, size: int = -1, /) -> bytes:
        data = self._receiver.recv(size)
        self.position += len(data)
        if self.position > self.limit:
            raise Refusal("their archive has a header or a trailer that is too large")
        return data


class _ArchiveReader:
    """Reads one archive in a thread of its own."""

    def __init__(self, secrets: Sequence[str], save: SaveContent, folder: ArchivedFolder | None):
        self._folder = folder
        self._saver = FileSaver(secrets, save)
        self._files: dict[str, StoredFile] = {}
        self._texts: dict[str, bytes] = {}

    def read(self, receiver: socket.socket) -> Download:
        with receiver:
            try:
                for member, content in _members(_Source(receiver)):
                    self._add(member, content)
            except (tarfile.TarError, ValueError, RecursionError) as error:
                raise ConnectionError(f"their archive is incomplete: {error}") from None
            except OSError as error:
                raise Refusal(f"the node cannot store them: {error.strerror}") from None
        files = sorted(self._files.values(), key=lambda file: file.name)
        return Download(ResultFiles(files, self._saver.stack), self._texts)

    def _add(self, member: tarfile.TarInfo, content: IO[bytes] | None) -> None:
        name = member.name.removeprefix(f"{RESULTS}/")
        is_file = member.name.startswith(_FILES_PREFIX) and not member.isdir()
        if content and name in _READ_LIMITS:
            self._texts[name] = content.read(_READ_LIMITS[name])
        elif is_file and not self._saver.is_full:
            path = member.name.removeprefix(_FILES_PREFIX)
            self._files[path] = self._file(path, member, content)
        elif self._folder:
            self._folder.add(member, content)

    def _file(self, path: str, member: tarfile.TarInfo, content: IO[bytes] | None) -> StoredFile:
        saver = self._saver
        # An archive has the content of hard links only under the first of their names.
        first = self._files.get(member.linkname.removeprefix(_FILES_PREFIX))
        try:
            saver.count(path)
            saver.check_name(path, is_link=member.issym() or (member.islnk() and not first))
            if member.islnk() and first:
                return structs.replace(first, name=path)
            if content is None:
                return saver.withheld(path, 0, "it is not a regular file")
            saver.check_size(member.size)
            return saver.store(path, content)
        except Withheld as reason:
            return saver.withheld(path, member.size, str(reason))


def _members(source: _Source) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    """Yield each entry, with its content if it is a regular file."""
    with tarfile.open(fileobj=source, mode="r|", bufsize=1 << 16, encoding="utf-8") as archive:
        while member := archive.next():
            source.limit = archive.offset + _READ_BYTES_MAX
            yield member, archive.extractfile(member) if member.isreg() else None
            archive.members.clear()  # type: ignore[attr-defined]  # there may be millions
        while source.read(CHUNK_BYTES):
            pass
        # `tarfile` takes an archive that breaks off between two entries for a whole one.
        if source.position < archive.offset + _END_BYTES:
            raise tarfile.ReadError("its end is missing")
