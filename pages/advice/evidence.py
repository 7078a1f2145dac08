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
    """Chart the share of the runs that each retry recovers."""
    retries = [row for row in change["attempts"] if row["tried"]]
    return Chart(
        title="Success rate of each retry",
        shape="bars",
        unit="share",
        labels=tuple(
            f"Attempt {row['attempt']}: {row['cured']:,} of {row['tried']:,}" for row in retries
        ),
        series={"succeeded": tuple(row["cured"] / row["tried"] for row in retries)},
        tones=("good",),
        note="Only runs whose earlier attempts failed are counted.",
    )
