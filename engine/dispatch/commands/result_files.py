"""Stores the files that a command has left in `CHRONOS_FILES`."""

from __future__ import annotations

import html
import json
import os
import stat
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Final, TypeAlias
from urllib.parse import quote

from engine.core import limits
from engine.dispatch.secrets.redactor import redact
from engine.dispatch.secrets.secret_matcher import SECRET_MIN, WRAPPED_MIN, passwords_in
from engine.files.names import name_problem, printable
from engine.files.store import chunks_of
from engine.model.runs.report import StoredFile

SaveContent: TypeAlias = Callable[[Iterable[bytes]], str]
"""Stores content and returns its hash, or raises `OSError`."""
HAS_SECRET: Final = "it contains one of the run's secrets"  # a message
_READ_FLAGS: Final = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK


class _Withheld(Exception):
    """A file must not be stored. The message gives the reason."""


def store_files(folder: Path, secrets: Sequence[str], save: SaveContent) -> list[StoredFile]:
    """Store the files below a folder, and return them with those that were withheld. It blocks."""
    return _Collector(folder, secrets, save).collect()


class _Collector:
    """Reads a folder that its owner may still be changing, possibly with more rights than them."""

    def __init__(self, folder: Path, secrets: Sequence[str], save: SaveContent):
        self._folder = folder
        self._secrets = tuple(secrets)
        self._forms = _encoded_forms(secrets)
        self._save = save
        self._owner = folder.lstat().st_uid
        self._bytes_left = limits.RUN_FILES_SIZE.maximum

    def collect(self) -> list[StoredFile]:
        found = [*islice(self._files(), limits.RUN_FILES.maximum + 1)]
        if len(found) > limits.RUN_FILES.maximum:
            found[-1] = found[-1].withheld(f"it {limits.RUN_FILES.reason}, as do any later ones")
        return found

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
                digest = self._save(self._checked(chunks_of(file)))
                size = file.tell()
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
        overlap, tail, size = max(map(len, self._forms), default=0), b"", 0
        for chunk in chunks:
            if (size := size + len(chunk)) > self._bytes_left:
                raise _Withheld(f"it {limits.RUN_FILES_SIZE.reason}")
            if self._forms:
                searched = tail + chunk
                if any(form in searched for form in self._forms):
                    raise _Withheld(HAS_SECRET)
                tail = searched[-overlap:]
            yield chunk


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


def _encoded_forms(secrets: Iterable[str]) -> set[bytes]:
    """Return the bytes as which secrets appear in text, JSON, HTML, URLs and Base64.

    Logs are searched more thoroughly, but at a speed that is too low for large files.
    """
    texts = {text.strip() for secret in secrets for text in (secret, *passwords_in(secret))}
    forms = set[bytes]()
    for text in (text for text in texts if len(text) >= SECRET_MIN):
        data = text.encode(errors="replace")
        escaped = json.dumps(text)[1:-1], html.escape(text), quote(data, safe="")
        forms |= {data, text.encode("utf-16-le", "replace")}
        forms |= {form.encode(errors="replace") for form in escaped}
        if len(data) >= WRAPPED_MIN:
            for start in range(3):  # the secret can begin at any byte of a group of three
                rest = data[start:]
                forms.add(b64encode(rest[: len(rest) - len(rest) % 3]))
    return forms
