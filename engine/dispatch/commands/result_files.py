"""Stores the files that a command has left in `CHRONOS_FILES`."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

import msgspec

from engine.core import limits
from engine.dispatch.secrets.file_search import FileSearch
from engine.dispatch.secrets.redactor import redact
from engine.files.names import name_problem, printable
from engine.files.store import chunks_of
from engine.model.runs.report import StoredFile
from engine.model.runs.stack import STACK_BYTES_MAX, STACK_FILE, Stack
from engine.model.validation.texts import map_texts

SaveContent: TypeAlias = Callable[[Iterable[bytes]], str]
"""Stores content and returns its hash, or raises `OSError`."""
HAS_SECRET: Final = "it contains one of the run's secrets"  # a message
_READ_FLAGS: Final = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK


class _Withheld(Exception):
    """A file must not be stored. The message gives the reason."""


class ResultFiles(NamedTuple):
    """A command's files, including those that were withheld, and its stack without secrets."""

    files: list[StoredFile]
    stack: Stack | None


def store_files(folder: Path, secrets: Sequence[str], save: SaveContent) -> ResultFiles:
    """Store the files below a folder. It blocks."""
    return _Collector(folder, secrets, save).collect()


class _Collector:
    """Reads a folder that its owner may still be changing, possibly with more rights than them."""

    def __init__(self, folder: Path, secrets: Sequence[str], save: SaveContent):
        self._folder = folder
        self._secrets = tuple(secrets)
        self._search = FileSearch(secrets)
        self._save = save
        self._owner = folder.lstat().st_uid
        self._bytes_left = limits.RUN_FILES_SIZE.maximum
        self._stack: Stack | None = None

    def collect(self) -> ResultFiles:
        found = [*islice(self._files(), limits.RUN_FILES.maximum + 1)]
        if len(found) > limits.RUN_FILES.maximum:
            found[-1] = found[-1].withheld(f"it {limits.RUN_FILES.reason}, as do any later ones")
        return ResultFiles(found, self._stack)

    def _files(self) -> Iterator[StoredFile]:
        for path, folders, names, descriptor in os.fwalk(self._folder):
            prefix = f"{path}/".removeprefix(f"{self._folder}/")
            folders.sort()
            # The walk passes over these silently.
            unvisited = [name for name in folders if not _can_enter(name, descriptor)]
            for name in sorted(names + unvisited):
                yield self._file(prefix + name, name, descriptor)

    def _file(self, path: str, name: str, folder: int) -> StoredFile:
        shown, size = redact(printable(path), self._secrets), 0
        try:
            status = os.stat(name, dir_fd=folder, follow_symlinks=False)
            size = status.st_size
            _check_entry(path, shown, status)
            with open(os.open(name, _READ_FLAGS, dir_fd=folder), "rb") as file:
                self._check(os.fstat(file.fileno()))
                if path == STACK_FILE:
                    content = _redacted_stack(file.read(STACK_BYTES_MAX), self._secrets)
                    digest, size = self._save(self._checked([content])), len(content)
                    self._stack = msgspec.json.decode(content, type=Stack)
                else:
                    digest, size = self._save(self._checked(chunks_of(file))), file.tell()
        except _Withheld as reason:
            return StoredFile(name=shown, size_bytes=size, problem=str(reason))
        except OSError as error:
            problem = f"it could not be copied: {error.strerror}"
            return StoredFile(name=shown, size_bytes=size, problem=problem)
        self._bytes_left -= size
        return StoredFile(name=shown, size_bytes=size, digest=digest)

    def _check(self, status: os.stat_result) -> None:
        if not stat.S_ISREG(status.st_mode):
            raise _Withheld("it is not a regular file")
        if status.st_uid != self._owner and not status.st_mode & stat.S_IROTH:
            raise _Withheld("it belongs to another user")
        if status.st_size > self._bytes_left:
            raise _Withheld(f"it {limits.RUN_FILES_SIZE.reason}")

    def _checked(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        overlap, tail, size = self._search.overlap, b"", 0
        for chunk in chunks:
            if (size := size + len(chunk)) > self._bytes_left:
                raise _Withheld(f"it {limits.RUN_FILES_SIZE.reason}")
            if overlap:  # the run has secrets
                searched = tail + chunk
                if self._search.is_in(searched):
                    raise _Withheld(HAS_SECRET)
                tail = searched[-overlap:]
            yield chunk


def _redacted_stack(content: bytes, secrets: Sequence[str]) -> bytes:
    """Return a recorded stack without secrets. Unlike a user's file, it may be changed."""
    try:
        stack = msgspec.json.decode(content, type=Stack)
    except msgspec.DecodeError:
        raise _Withheld("it is not a complete stack") from None
    document = msgspec.json.decode(msgspec.json.encode(stack))
    return msgspec.json.encode(map_texts(document, lambda _, text: redact(text, secrets), ""))


def _check_entry(path: str, shown: str, status: os.stat_result) -> None:
    """Refuse a file before it is opened. `shown` is its path with the secrets redacted."""
    if problem := name_problem(path):
        raise _Withheld(problem)
    if shown != path:
        raise _Withheld(HAS_SECRET)
    if stat.S_ISLNK(status.st_mode):
        raise _Withheld("it is a link; copy the file instead")


def _can_enter(name: str, parent: int) -> bool:
    try:
        os.close(os.open(name, _READ_FLAGS | os.O_DIRECTORY, dir_fd=parent))
    except OSError:
        return False
    return True
