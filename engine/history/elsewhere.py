"""The days whose attempts lie in a depot and no longer in this node's tables.

A depot has whole days as Parquet files, each day with a list of its files, without which they do
not count. A node reads them from copies on its own disk, which it gets when somebody asks and keeps
while there is room.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

import msgspec

from engine.core.errors import ChronosError, CorruptData, NotReady
from engine.core.ids import Instant
from engine.core.value import Record
from engine.history.reach import leave_empty
from engine.history.schema import ATTEMPTS, Table
from engine.history.segments import days

FOLDER: Final = "depot"
DAYS: Final = "days"
NONE: Final = "none"
BYTES_MAX: Final = 4 << 30
AT_ONCE: Final = 4
PATIENCE_S: Final = 20.0
_NAME: Final = re.compile(r"(attempts|executions)/d=\d{4}-\d\d-\d\d/[\w-]+\.parquet\Z", re.ASCII)
Fetch = Callable[[str, str, Path], None]
"""Copies a file of a depot, both by name, to a path; raises a ChronosError."""


class Piece(Record, frozen=True):
    """A file of a depot: rows of one table and day, recorded from `first_us` to `last_us`."""

    name: str
    table: str
    rows: int
    size: int
    sha256: str
    first_us: Instant
    last_us: Instant


class Day(Record, frozen=True):
    """What a depot has of a day (UTC).

    `attempts` is how many there were, and `digest` stands for which; `upto` is the last entry of
    the log that is among them. Where some have outlived their time since, there is another
    `edition`, and `judged` stands for the rules by which they went. `erased` is the log entry of
    the latest erasure that was applied to the files.
    """

    day: str
    depot: str
    attempts: int
    digest: str
    upto: int
    pieces: tuple[Piece, ...]
    edition: int = 1
    judged: str = ""
    erased: int = 0

    def of(self, table: str) -> list[Piece]:
        """The files of a table."""
        return [piece for piece in self.pieces if piece.table == table]


class TooMuch(ChronosError):
    """More is wanted at once than a node may have of old attempts."""


class Elsewhere:
    """See the module.

    Args:
        export_dir: the node's `export/`; all of it is kept there, where people's SQL may read.

    Attributes:
        fetch: gets a file; set by who knows the depots.
        faults: why nothing moves, by depot.
        bytes_max: so large the copies may be together.
    """

    def __init__(self, export_dir: Path):
        self.folder = export_dir / FOLDER
        self.fetch: Fetch = _nowhere
        self.faults: dict[str, str] = {}
        self.bytes_max = BYTES_MAX
        self._used: Counter[Path] = Counter()
        self._lock = threading.Lock()
        self._fetching: dict[Path, threading.Lock] = {}
        self._days: dict[str, Day] | None = None

    def days(self) -> dict[str, Day]:
        """What is known of depots, oldest day first."""
        if self._days is None:
            found = [
                msgspec.json.decode(file.read_bytes(), type=Day)
                for file in sorted((self.folder / DAYS).glob("*.json"))
            ]
            self._days = {day.day: day for day in found}
        return self._days

    def learn(self, day: Day) -> None:
        """Remember what a depot has of a day, and delete copies of what it no longer has.

        Raises:
            CorruptData: a list names other files than those of a depot.
        """
        for name in (f"attempts/d={day.day}/0.parquet", *(piece.name for piece in day.pieces)):
            if not _NAME.match(name):
                raise CorruptData(f"the list of {day.day} in the depot {day.depot} names {name!r}")
        file = self.folder / DAYS / f"{day.day}.json"
        file.parent.mkdir(parents=True, exist_ok=True)
        spare = file.with_suffix(".tmp")
        spare.write_bytes(msgspec.json.encode(day))
        spare.replace(file)
        leave_empty(self.folder / NONE, day.day)
        self._days = dict(sorted({**self.days(), day.day: day}.items()))
        with self._lock:
            known = {self.path(piece) for piece in day.pieces}
            for path in {*self.folder.glob(f"*/d={day.day}/*.parquet")} - known:
                if not self._used[path]:
                    path.unlink()

    def alarms(self) -> list[str]:
        """What somebody should look at."""
        return [f"the depot {name} gets nothing new: {why}" for name, why in self.faults.items()]

    def path(self, piece: Piece) -> Path:
        """Where the copy of a file is, if it is here."""
        return self.folder / piece.name

    @contextlib.contextmanager
    def at_hand(
        self,
        days: Sequence[Day],
        since: Instant,
        until: Instant,
        table: Table = ATTEMPTS,
        patience_s: float | None = PATIENCE_S,
    ) -> Iterator[list[Path]]:
        """Copies of the files with the rows of these days within a time, while they are read.

        What came within `patience_s` stays for whoever asks again.

        Raises:
            TooMuch: they are larger than what may be here.
            NotReady: the depot cannot be read.
        """
        pieces = [
            (day.depot, piece)
            for day in days
            for piece in day.of(table.name)
            if piece.first_us <= until and piece.last_us >= since
        ]
        size = sum(piece.size for _, piece in pieces)
        if size > self.bytes_max:
            raise TooMuch(
                f"needs {size / 1e9:,.1f} GB of old attempts, and a node reads "
                f"{self.bytes_max / 1e9:,.1f} GB at once"
            )
        paths = [self.path(piece) for _, piece in pieces]
        with self._lock:
            self._used.update(paths)
        try:
            self._get_all(pieces, patience_s)
            self._make_room()
            yield paths
        finally:
            with self._lock:
                self._used.subtract(paths)

    def _get_all(self, pieces: Sequence[tuple[str, Piece]], patience_s: float | None) -> None:
        threads = ThreadPoolExecutor(AT_ONCE, "depot")
        try:
            list(threads.map(lambda one: self._get(*one), pieces, timeout=patience_s))
        except TimeoutError:
            reason = f"old attempts did not come from their depot within {patience_s:g} s"
            raise NotReady(f"{reason}; ask again in a moment") from None
        finally:
            threads.shutdown(wait=False)

    def _get(self, depot: str, piece: Piece) -> None:
        path = self.path(piece)
        with self._lock:
            alone = self._fetching.setdefault(path, threading.Lock())
        with alone:
            if not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                spare = path.with_suffix(".tmp")
                try:
                    self.fetch(depot, piece.name, spare)
                    if sha256_of(spare) != piece.sha256:
                        raise NotReady(f"{piece.name} in the depot {depot} is damaged")
                    spare.replace(path)
                finally:
                    spare.unlink(missing_ok=True)
            os.utime(path)

    def _make_room(self) -> None:
        """Delete the copies that nobody has read for longest, until the others fit."""
        with self._lock:
            found = sorted(
                (stat.st_mtime, stat.st_size, path)
                for path in self.folder.glob("*/d=*/*.parquet")
                if (stat := path.stat())
            )
            size = sum(one for _, one, _ in found)
            for _, own, path in found:
                if size <= self.bytes_max:
                    break
                if not self._used[path]:
                    path.unlink()
                    size -= own


def days_elsewhere(export_dir: Path) -> list[str]:
    """The days whose attempts are in no exported file, as a process beside the node sees it."""
    here = {folder.name for folder in days(export_dir, ATTEMPTS.name)}
    known = sorted((export_dir / FOLDER / DAYS).glob("*.json"))
    return [file.stem for file in known if f"d={file.stem}" not in here]


def sha256_of(path: Path) -> str:
    """The digest of a file."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _nowhere(depot: str, name: str, path: Path) -> None:
    raise NotReady(f"{name} is in the depot {depot}, which this node cannot read yet")
