"""Applies the retention rules to the days of history that are in cold storage."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING

import duckdb
from msgspec import structs

from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.history.retention.cold_archive import rewrite_day
from engine.history.retention.cold_cache import Day
from engine.history.retention.policy import LegalHoldScope, Retention, expiry_conditions
from engine.history.storage.schema import Table

if TYPE_CHECKING:
    from engine.history.store import History


def retention_digest(retention: Retention, held: LegalHoldScope, now_us: Instant, day: Day) -> str:
    """Return a hash of the legal holds, the retention rules, and which of them expire a day.

    Return "" if no rule expires it. While the hash stays the same, nothing more of that day can be
    deleted.
    """
    _, values = retention.expiry_condition(now_us)
    rules = [
        values.get(f"of{name.removeprefix('bound')}")
        for name, bound in values.items()
        if name.startswith("bound") and bound is not None and day.end_us <= bound
    ]
    rules += [
        deletion.log_index
        for deletion in retention.deletions
        if deletion.since_us < day.end_us <= deletion.until_us + DAY_US
    ]
    exceptions = [rule.job or rule.namespace for rule in retention.rules]
    state = (rules, exceptions, sorted(held.entries))
    return sha256(repr(state).encode()).hexdigest()[:16] if rules else ""


def apply_retention_to_day(
    history: History,
    retention: Retention,
    day: Day,
    held: LegalHoldScope,
    now_us: Instant,
    folder: Path,
) -> Day:
    """Write a cold storage day's unexpired rows to a folder, and return its new manifest.

    Raises:
        NotReady: the cold storage cannot be read.
    """
    # A day is not checked again when a run ends, so only open runs on hold keep their rows here.
    conditions = expiry_conditions(retention, now_us, replace(held, open_runs=frozenset()))

    def delete_expired(db: duckdb.DuckDBPyConnection, table: Table) -> bool:
        expired, values = conditions[table]
        ((count,),) = db.execute(f"DELETE FROM temp.cold WHERE {expired}", values).fetchall()  # noqa: S608  # trusted SQL
        return bool(count)

    digest = retention_digest(retention, held, now_us, day)
    return structs.replace(rewrite_day(history, day, folder, delete_expired), judged=digest)
