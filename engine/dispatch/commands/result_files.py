"""Stores the files that a command has left in `CHRONOS_FILES`."""

from __future__ import annotations

import io
import os
import stat
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import IO, Final, NamedTuple

import msgspec

from engine.core import limits
from engine.dispatch.secrets.file_search import FileSearch, SecretFound
from engine.dispatch.secrets.redactor import redact
from engine.files.names import name_problem, printable
from engine.files.store import SaveContent
from engine.model.runs.report import StoredFile
from engine.model.runs.stack import STACK_BYTES_MAX, STACK_FILE, Stack
from engine.model.validation.texts import map_texts

HAS_SECRET: Final = "it contains one of the run's secrets"  # a message
_OWN_FILES: Final = (STACK_FILE, ".chronos/value.json")
_READ_FLAGS: Final = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK


class Withheld(Exception):
    """A file must not be stored. The message gives the reason."""


class ResultFiles(NamedTuple):
    """A command's files, including those that were withheld, and its stack without secrets."""

    files: list[StoredFile]
    stack: Stack | None


def store_files(folder: Path, secrets: Sequence[str], save: SaveContent) -> ResultFiles:
    """Store the files below a folder. It blocks."""
    return _Collector(folder, secrets, save).collect()


class FileSaver:
    """Applies the rules for one attempt's files, wherever they come from.

    Its checks raise `Withheld`. `stack` is the exception that one of the files has recorded.
    `is_full` is set once a file was one too many, which stands for all later ones.
    """

    def __init__(self, secrets: Sequence[str], save: SaveContent):
        self._secrets = tuple(secrets)
        self._search = FileSearch(secrets)
        self._save = save
        self._bytes_left = limits.RUN_FILES_SIZE.maximum
        self._files_left = limits.RUN_FILES.maximum
        self.stack: Stack | None = None

    @property
    def is_full(self) -> bool:
        return self._files_left < 0

    def count(self, path: str) -> None:
        """Count a file toward the limit, unless Chronos has written it."""
        if path not in _OWN_FILES:
            self._files_left -= 1
        if self.is_full:
            raise Withheld(f"it {limits.RUN_FILES.reason}, as do any later ones; pack them")

    def check_name(self, path: str, *, is_link: bool) -> None:
        if problem := name_problem(path):
            raise Withheld(problem)
        if redact(path, self._secrets) != path:
            raise Withheld(HAS_SECRET)
        if is_link:
            raise Withheld("it is a link; copy the file instead")

    def check_size(self, size: int) -> None:
        if size > self._bytes_left:
            raise Withheld(f"it {limits.RUN_FILES_SIZE.reason}")

    def store(self, path: str, file: IO[bytes]) -> StoredFile:
        """Store a file whose name has been checked, or raise `Withheld` or `OSError`."""
        if path == STACK_FILE:
            content = _redacted_stack(file.read(STACK_BYTES_MAX), self._secrets)
            digest, size = self._save(self._checked(io.BytesIO(content))), len(content)
            self.stack = msgspec.json.decode(content, type=Stack)
        else:
            digest, size = self._save(self._checked(file)), file.tell()
        self._bytes_left -= size
        return StoredFile(name=path, size_bytes=size, digest=digest)

    def withheld(self, path: str, size: int, problem: str) -> StoredFile:
        shown = redact(printable(path), self._secrets)
        return StoredFile(name=shown, size_bytes=size, problem=problem)

    def _checked(self, file: IO[bytes]) -> Iterator[bytes]:
        size = 0
        try:
            for chunk in self._search.checked_chunks(file):
                self.check_size(size := size + len(chunk))
                yield chunk
        except SecretFound:
            raise Withheld(HAS_SECRET) from None


class _Collector:
    """Reads a folder that its owner may still be changing, possibly with more rights than them."""

    def __init__(self, folder: Path, secrets: Sequence[str], save: SaveContent):
        self._folder = folder
        self._saver = FileSaver(secrets, save)
        self._owner = folder.lstat().st_uid

    def collect(self) -> ResultFiles:
        found = []
        for file in self._files():
            found.append(file)
            if self._saver.is_full:
                break
        return ResultFiles(found, self._saver.stack)

    def _files(self) -> Iterator[StoredFile]:
        for path, folders, names, descriptor in os.fwalk(self._folder):
            prefix = f"{path}/".removeprefix(f"{self._folder}/")
            folders.sort()
            # The walk passes over these silently.
            unvisited = [name for name in folders if not _can_enter(name, descriptor)]
            for name in sorted(names + unvisited):
                yield self._file(prefix + name, name, descriptor)

    def _file(self, path: str, name: str, folder: int) -> StoredFile:
        size = 0
        try:
            status = os.stat(name, dir_fd=folder, follow_symlinks=False)
            size = status.st_size
            self._saver.count(path)
            self._saver.check_name(path, is_link=stat.S_ISLNK(status.st_mode))
            with open(os.open(name, _READ_FLAGS, dir_fd=folder), "rb") as file:
                self._check(os.fstat(file.fileno()))
                return self._saver.store(path, file)
        except Withheld as reason:
            return self._saver.withheld(path, size, str(reason))
        except OSError as error:
            return self._saver.withheld(path, size, f"it could not be copied: {error.strerror}")

    def _check(self, status: os.stat_result) -> None:
        if not stat.S_ISREG(status.st_mode):
            raise Withheld("it is not a regular file")
        if status.st_uid != self._owner and not status.st_mode & stat.S_IROTH:
            raise Withheld("it belongs to another user")
        self._saver.check_size(status.st_size)


def _redacted_stack(content: bytes, secrets: Sequence[str]) -> bytes:
    """Return a recorded stack without secrets. Unlike a user's file, it may be changed."""
    try:
        stack = msgspec.json.decode(content, type=Stack)
    except msgspec.DecodeError:
        raise Withheld("it is not a complete stack") from None
    document = msgspec.json.decode(msgspec.json.encode(stack))
    return msgspec.json.encode(map_texts(document, lambda _, text: redact(text, secrets), ""))


def _can_enter(name: str, parent: int) -> bool:
    try:
        os.close(os.open(name, _READ_FLAGS | os.O_DIRECTORY, dir_fd=parent))
    except OSError:
        return False
    return True
