"""Pure functions that chart the evidence for a recommendation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from analytics.charts.colors import ACCENT, GREY
from analytics.reports.document import Chart, Unit
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 200
STRAY_FAILURE_RATE: Final = 0.05


def evidence_charts(row: types.RankedRecommendation) -> list[Chart]:
    """Chart the affected runs beside the others, or else the results of retries, if any."""
    if found := row["evidence"]:
        groups = found["affected"], found["others"]
        affected, others = (one["failed"] / one["runs"] for one in groups)
        charts = [
            _groups_chart(found, "Median duration", "ms", *(one["median_ms"] for one in groups)),
            _groups_chart(found, "Failure rate", "share", affected, others),
        ]
        # A stray failure among the other runs would fill the axis.
        return charts[:1] if affected <= others < STRAY_FAILURE_RATE else charts
    return [_attempts_chart(row["retry"])] if row["retry"] and row["retry"]["attempts"] else []


def _groups_chart(
    evidence: types.RecommendationEvidence, title: str, unit: Unit, *values: float | None
) -> Chart:
    return Chart(
        title=title,
        shape="bars",
        unit=unit,
        labels=(
            f"{evidence['affected']['runs']:,} affected",
            counted(evidence["others"]["runs"], "other"),
        ),
        series={title: values},
        tones=("bad" if unit == "share" else "calm",),
    )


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
