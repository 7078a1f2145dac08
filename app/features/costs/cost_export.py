"""Exports costs as FOCUS 1.2 CSV, with separate rows for each job and day."""

from __future__ import annotations

from typing import Final

from analytics.cost.focus import COLUMNS, focus_rows
from analytics.cost.periods import day_spans, period_of
from app.features.costs.breakdown import CostSource, costs_between
from app.features.costs.price_books import cloud_services
from engine.core.ids import Instant
from engine.history.export.csv_export import rows_to_csv

CLUSTER: Final = "Chronos"


def focus_csv(source: CostSource, text: str, zone: str, now: Instant) -> tuple[bytes, str]:
    """Return the FOCUS CSV for the elapsed part of a period, and its file name.

    Raises:
        InvalidDocument: the period or the time zone is invalid.
    """
    period = period_of(text, zone, now)
    parts = [rows_to_csv([COLUMNS], "\n")]
    for _, begin, end in day_spans(zone, period.since, min(period.until, now)):
        day = costs_between(source, begin, end, zone)
        charges = focus_rows(day, period, CLUSTER, cloud_services())
        parts.append(rows_to_csv((map(charge.get, COLUMNS) for charge in charges), "\n"))
    return b"".join(parts), f"focus-{period.name.lower().replace(' ', '-')}.csv"
