"""Costs as a file for other programs: FOCUS 1.2 as CSV, a day of each job in its own rows."""

from __future__ import annotations

from typing import Final

from analytics.cost.focus import COLUMNS, focus_rows
from analytics.cost.periods import period_of, spans
from app.workbench.costs import Seen, spent
from app.workbench.price_books import services
from engine.core.ids import Instant
from engine.history.csv_export import rows_to_csv

CLUSTER: Final = "Chronos"


def focus_csv(seen: Seen, text: str, zone: str, now: Instant) -> tuple[bytes, str]:
    """The file of a period so far, and its name.

    Raises:
        InvalidDocument: it is no period, or there is no such zone.
    """
    period = period_of(text, zone, now)
    parts = [rows_to_csv([COLUMNS], "\n")]
    for _, begin, end in spans(zone, period.since, min(period.until, now)):
        day = spent(seen, begin, end, zone)
        charges = focus_rows(day, period, CLUSTER, services())
        parts.append(rows_to_csv((map(charge.get, COLUMNS) for charge in charges), "\n"))
    return b"".join(parts), f"focus-{period.name.lower().replace(' ', '-')}.csv"
