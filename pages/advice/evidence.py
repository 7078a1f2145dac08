"""Pure functions that chart the evidence for a recommendation."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from analytics.reports.document import Chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def evidence_chart(row: types.RankedRecommendation) -> Chart | None:
    """Return the chart of a recommendation's runs, or else of its retries, if any."""
    if chart := row.get("chart"):
        return msgspec.convert(chart, Chart)
    return _attempts_chart(row["retry"]) if row["retry"] and row["retry"]["attempts"] else None


def _attempts_chart(change: types.RecommendedRetries) -> Chart:
    """Chart how many runs failed at their first attempt, and the results of each retry."""
    retries = change["attempts"]
    first = {"attempt": retries[0]["attempt"] - 1, "tried": retries[0]["tried"], "cured": 0}
    attempts = [first, *retries]
    return Chart(
        title="Retried runs",
        shape="bars",
        unit="count",
        labels=tuple(f"Attempt {row['attempt']}" for row in attempts),
        series={
            "succeeded": tuple(row["cured"] for row in attempts),
            "failed": tuple(row["tried"] - row["cured"] for row in attempts),
        },
        tones=("good", "bad"),
    )
