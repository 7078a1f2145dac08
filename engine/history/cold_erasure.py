"""Erases people from the days in cold storage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from msgspec import structs

from engine.history.elsewhere import Day, Piece
from engine.history.erasure import erase_rows, erasures
from engine.history.moving import TABLES, write_rows
from engine.history.readable import Readable
from engine.model.erasure import Eraser


def erasers_of(history: Readable, names: Mapping[str, str]) -> list[tuple[int, Eraser]]:
    """The erasures of these names, given by pseudonym, each with the index of its log entry."""
    with history.cursor() as db:
        return [
            (index, Eraser(names[erasure.value], erasure.value))
            for index, erasure in erasures(db)
            if erasure.value in names
        ]


def erase_day(
    history: Readable, day: Day, erasers: Sequence[tuple[int, Eraser]], folder: Path
) -> Day:
    """Return the next edition of a day, and write the files that change into a folder.

    Raises:
        NotReady: the depot cannot be read.
    """
    pieces: list[Piece] = []
    for table in TABLES:
        at_hand = history.elsewhere.at_hand([day], 0, 1 << 60, table, patience_s=None)
        with at_hand as paths, history.cursor() as db:
            if not paths:
                continue
            files = [str(path) for path in paths]
            db.execute("CREATE TEMP TABLE cold AS FROM read_parquet(?)", [files])
            changed = [erase_rows(db, table, "temp.cold", one, index) for index, one in erasers]
            if any(changed):
                pieces += write_rows(db, folder, table, day.day, "temp.cold")
            else:
                pieces += day.of(table.name)
    latest, _ = erasers[-1]
    return structs.replace(day, pieces=tuple(pieces), edition=day.edition + 1, erased=latest)
