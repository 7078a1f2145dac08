"""One depot, as one node sees it: the leader writes days there, and each node lets them go.

What counts is in the depot itself: a day is there when its list of files is, which is written last.
So a leader that dies leaves files that do not count, and the next one writes the day again.
"""

from __future__ import annotations

import re
import shutil
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import msgspec
from msgspec import structs

from app.backups.storage import PlaceFault, Storage
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import Instant
from engine.history.elsewhere import DAYS, Day, Piece, sha256_of
from engine.history.moving import due, let_go, moved, write_day
from engine.history.retention import Settled
from engine.history.store import History
from engine.history.thinning import judged, thin

TRIAL: Final = "trial"
TIDY_US: Final = 3600 * SECOND_US
_OURS: Final = re.compile(r"(days|executions|attempts)/.*\.(json|parquet)\Z")


class Depot:
    """See the module; all of it blocks, so it is called in threads.

    Args:
        name: of the depot.
        history: of this node.
        leads: whether this node is the leader.
        clock: the cluster's time.
        settled: whether that can be trusted for what is deleted.
        ended: the node stops.
    """

    storage: Storage

    def __init__(
        self,
        name: str,
        history: History,
        *,
        leads: Callable[[], bool],
        clock: Clock,
        settled: Settled,
        ended: threading.Event,
    ):
        self._name = name
        self._history = history
        self._leads = leads
        self._clock = clock
        self._settled = settled
        self._ended = ended
        self._stray: set[str] = set()
        self._tidied_us: int | None = None

    def learn(self, known_depots: set[str]) -> None:
        """Read the lists of files that are new; those of a depot that is gone are this one's."""
        elsewhere = self._history.elsewhere
        for name, _ in sorted(self.storage.files(DAYS), key=lambda one: _edition(one[0])):
            day, edition = _edition(name)
            known = elsewhere.days().get(day)
            if known is None or known.depot not in known_depots or known.edition < edition:
                with self.storage.local(name) as path:
                    found = msgspec.json.decode(path.read_bytes(), type=Day)
                elsewhere.learn(structs.replace(found, depot=self._name))

    def move(self, until: Instant) -> None:
        """Have the days before an instant there, and no longer here.

        Raises:
            ChronosError: the storage refuses, or has other attempts than this node.
        """
        history = self._history
        self._let_go()
        with history.cursor() as db:
            wanted = due(db, until) if self._leads() else []
        if self._leads() and all(
            one.depot != self._name for one in history.elsewhere.days().values()
        ):
            self._try_out()
        for day in wanted:
            if self._ended.is_set() or not self._leads():
                return
            if day not in history.elsewhere.days():
                begun = self._clock.monotonic_us()
                with self._going() as folder, history.cursor() as db:
                    self._put(folder, write_day(db, folder, day, self._name))
                self._let_go()
                took_us = self._clock.monotonic_us() - begun
                self._ended.wait(took_us / SECOND_US)  # half of the time is for runs

    def thin(self) -> None:
        """Apply retention to the days in the depot.

        Raises:
            NotReady: legal holds cannot be evaluated, or the depot cannot be read.
        """
        history, now = self._history, self._clock.now_us()
        if not (self._leads() and history.retention.is_on and self._settled.look(now)):
            return
        held = history.held()
        for day in [*history.elsewhere.days().values()]:
            wanted = judged(history.retention, held, now, day)
            if day.depot == self._name and day.pieces and wanted and wanted != day.judged:
                with self._going() as folder:
                    thinned = thin(history, day, held, now, folder)
                    if history.held().entries != held.entries:
                        return  # a hold changed meanwhile; the next look starts again
                    self._put(folder, thinned)

    def erase(self, names: Mapping[str, str]) -> None:
        """Rewrite the days that mention erased people, whose names are given by pseudonym."""
        if not names or not self._leads():
            return
        from engine.history.cold_erasure import erase_day, erasers_of  # rare

        erasers = erasers_of(self._history, names)
        for day in [*self._history.elsewhere.days().values()]:
            pending = [(index, eraser) for index, eraser in erasers if index > day.erased]
            if day.depot == self._name and pending and self._leads() and not self._ended.is_set():
                with self._going() as folder:
                    self._put(folder, erase_day(self._history, day, pending, folder))

    def tidy(self) -> None:
        """Delete what no list names, an hour after it was first seen: somebody may read it yet."""
        now = self._clock.monotonic_us()
        is_early = self._tidied_us is not None and now - self._tidied_us < TIDY_US
        if is_early or not self._leads():
            return
        days = [one for one in self._history.elsewhere.days().values() if one.depot == self._name]
        known = {piece.name for day in days for piece in day.pieces} | {*map(_list_of, days)}
        stray = {name for name, _ in self.storage.files() if _OURS.match(name)} - known
        for name in stray & self._stray:
            self.storage.discard(name)
        self._stray, self._tidied_us = stray, now

    def fetch(self, name: str, path: Path) -> None:
        """Copy a file from there.

        Raises:
            NotReady: the storage does not give it.
        """
        try:
            self.storage.get(name, path)
        except PlaceFault as error:
            raise NotReady(f"the depot {self._name} does not give {name}: {error}") from error

    def _try_out(self) -> None:
        """Write and delete a file, so that a wrong place is known before the first day is due."""
        with self._going() as folder:
            (folder / TRIAL).write_bytes(b"chronos")
            self.storage.put(folder / TRIAL, TRIAL)
        self.storage.discard(TRIAL)

    def _let_go(self) -> None:
        history = self._history
        with history.cursor() as db:
            gone = moved(db)
        lacking = [
            day.day
            for day in history.elsewhere.days().values()
            if day.day not in gone
            and day.depot == self._name
            and day.upto <= history.watermark
            and not let_go(history, day)
        ]
        if lacking:
            raise ChronosError(
                f"it has other attempts of {', '.join(lacking[:3])} than this node: "
                "has another cluster the same place?"
            )

    @contextmanager
    def _going(self) -> Iterator[Path]:
        """A folder for what goes there, where DuckDB may write."""
        folder = self._history.elsewhere.folder / "going"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)

    def _put(self, folder: Path, day: Day) -> None:
        """Have a day there; its list comes last, when its files were read back."""
        for piece in day.pieces:
            if (folder / piece.name).exists():  # the others are there
                self.storage.put(folder / piece.name, piece.name)
                self._check(piece)
        listed = folder / "list.json"
        listed.write_bytes(msgspec.json.encode(day))
        self.storage.put(listed, _list_of(day))
        self._history.elsewhere.learn(day)

    def _check(self, piece: Piece) -> None:
        with self.storage.local(piece.name) as path:
            if sha256_of(path) != piece.sha256:
                raise NotReady(f"{piece.name} is not as it was written")


def _list_of(day: Day) -> str:
    return f"{DAYS}/{day.day}.{day.edition}.json"


def _edition(name: str) -> tuple[str, int]:
    """The day and the edition that a list of files is of, by its name."""
    day, number, _ = Path(name).name.split(".")
    return day, int(number)
