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
    """Chart the results of each retry. First attempts say nothing about what retries recover."""
    retries = change["attempts"]
    return Chart(
        title="Results of retries",
        shape="bars",
        unit="count",
        labels=tuple(f"Attempt {row['attempt']}" for row in retries),
        series={
            "succeeded": tuple(row["cured"] for row in retries),
            "failed": tuple(row["tried"] - row["cured"] for row in retries),
        },
        tones=("good", "bad"),
        x_title="Retries of runs whose first attempt failed",
    )
