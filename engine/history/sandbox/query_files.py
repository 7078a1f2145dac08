"""The only file system that a user's query can read."""

from __future__ import annotations

import errno
import os
from collections.abc import Callable
from datetime import UTC, datetime
from io import FileIO
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from fsspec import AbstractFileSystem

from engine.history.sandbox.protocol import TableFile
from engine.model.runs.tables import table_format

ROOT: Final = "history://"


class _SelfClosingFile(FileIO):
    """DuckDB drops its files without closing them."""

    def __del__(self) -> None:
        self.close()


class QueryFiles(AbstractFileSystem):  # type: ignore[misc]  # fsspec has no type annotations
    """A read-only file system with the files that were added, under names that hide their paths."""

    protocol = "history"
    cachable = False

    def __init__(self) -> None:
        super().__init__()
        self._paths: dict[str, Path] = {}
        self._inodes: dict[str, int] = {}
        self._tables: set[str] = set()
        """A run's file is stored under its hash, so only an equal file can replace it."""
        self._problems: dict[str, str] = {}
        self.problem = ""
        """Why a file that the query needed could not be opened."""
        self.fetch: Callable[[str], str] = lambda _: ""
        """Has the node put a run's file at its path, and returns why it could not, if so."""

    def add(self, path: Path) -> str:
        """Make a file readable, and return its name, which includes that of its day's folder."""
        name = f"{ROOT}{path.parent.name}/{len(self._paths)}{path.suffix}"
        self._paths[name] = path
        return name

    def add_table(self, file: TableFile) -> str:
        """Make a run's file readable, and return its name, which has a folder for each label."""
        folders = "".join(
            f"{label}={quote(value, safe='')}/" for label, value in file.labels.items()
        )
        name = f"{ROOT}{folders}{len(self._paths)}.{table_format(file.name)}"
        self._paths[name] = Path(file.path)
        self._tables.add(name)
        if file.problem:
            self._problems[name] = file.problem
        return name

    def problem_of(self, name: str) -> str:
        """Return why a file that was added cannot be opened, or "" if it can."""
        return self._problems.get(name, "")

    def open(self, path: str, mode: str = "rb", **_: Any) -> FileIO:
        if mode != "rb":
            raise PermissionError("a query cannot write files")
        is_elsewhere = path in self._tables and not self._paths[path].exists()
        problem = self.problem_of(path)
        if is_elsewhere and not problem:
            problem = self.fetch(str(self._paths[path]))
        if problem:
            self.problem = problem
            raise PermissionError(problem)
        try:
            file = _SelfClosingFile(self._paths[path])
        except OSError as error:  # its message has the real path
            raise type(error)(error.errno, error.strerror, path) from None
        inode = os.fstat(file.fileno()).st_ino
        if path not in self._tables and self._inodes.setdefault(path, inode) != inode:
            # It was rewritten since DuckDB read its layout. This has the query repeated.
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)
        return file

    def info(self, path: str, **_: Any) -> dict[str, Any]:
        with self.open(path) as file:
            return {"name": path, "type": "file", "size": file.seek(0, 2)}

    def modified(self, path: str) -> datetime:
        return datetime.fromtimestamp(0, UTC)

    def glob(self, path: str, **_: Any) -> list[str]:
        return [path] if path in self._paths else []
