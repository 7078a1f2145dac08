"""Erases people's personal data from the days of history that are in cold storage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

import duckdb
from msgspec import structs

from engine.history.audit.erasure import erase_rows, erasures
from engine.history.readable import Readable
from engine.history.retention.cold_archive import rewrite_day
from engine.history.retention.cold_cache import Day
from engine.history.storage.schema import Table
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

    def erase(db: duckdb.DuckDBPyConnection, table: Table) -> bool:
        changed = [erase_rows(db, table, "temp.cold", eraser, index) for index, eraser in erasers]
        return any(changed)

    latest, _ = erasers[-1]
    return structs.replace(rewrite_day(history, day, folder, erase), erased=latest)
