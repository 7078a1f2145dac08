"""Pure functions that chart the evidence for a recommendation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec

from analytics.charts.colors import ACCENT, GREY
from analytics.reports.document import Chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 200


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


def busiest_hour(plan: types.BalancePlan) -> Chart:
    """Chart the starts in the hour from just before the busiest minute, now and after the moves."""
    before, after = plan["before"]["per_minute"], plan["after"]["per_minute"]
    first = max(0, before.index(max(before)) - 5)
    hour = slice(first, first + 60)
    return Chart(
        title="Starts per minute",
        shape="grouped_bars",
        unit="count",
        axis="time",
        x_title="Starts per minute, UTC",
        labels=tuple(
            f"{plan['day'][:10]}T{minute // 60:02}:{minute % 60:02}"
            for minute in range(len(before))[hour]
        ),
        series={"current": (*before[hour],), "suggested": (*after[hour],)},
        tones=(),
        colors=(GREY, ACCENT),
    )
