"""Applies erasures and redactions to the days of history that are in cold storage."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

import duckdb
from msgspec import structs

from engine.core.ids import Instant
from engine.history.audit.erasure import erase_rows, erasures
from engine.history.readable import Readable
from engine.history.retention.cold_archive import rewrite_day
from engine.history.retention.cold_cache import Day
from engine.history.run_output import redact_rows
from engine.history.storage.schema import Table
from engine.model.erasure import Eraser
from engine.model.runs.redaction import Redaction, Replacer


class Rewrite(NamedTuple):
    """An erasure or a redaction, with its log entry and the time of the oldest row it can change.

    `apply` changes a copy of a table's rows, and returns the days that changed.
    """

    entry: int
    since_us: Instant
    apply: Callable[[duckdb.DuckDBPyConnection, Table, str], set[str]]

    def is_pending(self, day: Day) -> bool:
        return self.entry > day.erased and self.since_us < day.end_us


def rewrites_of(
    history: Readable, names: Mapping[str, str], redactions: Sequence[tuple[Redaction, Replacer]]
) -> list[Rewrite]:
    """Return the erasures of some names, given by pseudonym, and some redactions, in log order."""
    rewrites = [
        Rewrite(item.index, item.since_us, partial(redact_rows, redaction=item, replacer=replacer))
        for item, replacer in redactions
    ]
    with history.cursor() as db:
        for index, erasure in erasures(db):
            if name := names.get(erasure.value):
                eraser = Eraser(name, erasure.value, spares_output=erasure.spares_output)
                rewrites.append(Rewrite(index, 0, partial(erase_rows, eraser=eraser, index=index)))
    return sorted(rewrites, key=lambda rewrite: rewrite.entry)


def erase_day(history: Readable, day: Day, rewrites: Sequence[Rewrite], folder: Path) -> Day:
    """Apply erasures and redactions to a day of history in cold storage; return its new manifest.

    The files that change are written to `folder`.

    Raises:
        NotReady: the cold storage cannot be read.
    """

    def erase(db: duckdb.DuckDBPyConnection, table: Table) -> bool:
        changed = [rewrite.apply(db, table, "temp.cold") for rewrite in rewrites]
        return any(changed)

    return structs.replace(rewrite_day(history, day, folder, erase), erased=rewrites[-1].entry)
