"""Erases people's personal data from the days of history that are in cold storage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from msgspec import structs

from engine.history.audit.erasure import erase_rows, erasures
from engine.history.readable import Readable
from engine.history.retention.cold_archive import TABLES, load_cold_rows, write_rows
from engine.history.retention.cold_cache import Day, Piece
from engine.model.erasure import Eraser


def erasers_of(history: Readable, names: Mapping[str, str]) -> list[tuple[int, Eraser]]:
    """Return a name eraser and log index for each recorded erasure of these people's data.

    `names` maps pseudonyms to real names.
    """
    with history.cursor() as db:
        return [
            (index, Eraser(names[erasure.value], erasure.value))
            for index, erasure in erasures(db)
            if erasure.value in names
        ]


def erase_day(
    history: Readable, day: Day, erasers: Sequence[tuple[int, Eraser]], folder: Path
) -> Day:
    """Erase people's names from a day of history in cold storage; return its new manifest.

    The files that change are written to `folder`.

    Raises:
        NotReady: the cold storage cannot be read.
    """
    pieces: list[Piece] = []
    for table in TABLES:
        at_hand = history.cold_storage.local_copies([day], 0, 1 << 60, table, patience_s=None)
        with at_hand as paths, history.cursor() as db:
            if not paths:
                continue
            load_cold_rows(db, table, paths)
            changed = [
                erase_rows(db, table, "temp.cold", eraser, index) for index, eraser in erasers
            ]
            if any(changed):
                pieces += write_rows(db, folder, table, day.day, "temp.cold")
            else:
                pieces += day.pieces_for(table.name)
    latest, _ = erasers[-1]
    return structs.replace(day, pieces=tuple(pieces), edition=day.edition + 1, erased=latest)
