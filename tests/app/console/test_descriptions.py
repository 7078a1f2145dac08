"""Tests for the text alternatives of charts, which state their main numbers."""

from __future__ import annotations

from msgspec.structs import replace

from analytics.reports.document import Chart
from app.console.widgets import descriptions


def test_board_description_has_lanes_and_failures() -> None:
    lanes = [{"runs": 1200, "failed": 3}, {"runs": 4, "failed": 0}]
    description = descriptions.board({"lanes": lanes}, "Wed 25 Nov 2026, 14:00 – 15:00")
    assert description.startswith(
        "1,204 runs, 3 failed, in 2 lanes, Wed 25 Nov 2026, 14:00 – 15:00"
    )


def test_report_chart_description_covers_each_series() -> None:
    chart = Chart(
        title="Runs by day",
        shape="bars",
        unit="count",
        labels=("24 Nov", "25 Nov"),
        series={"succeeded": (1300, 4), "late": (None, None), "failed": (0, 1.5)},
        tones=(),
    )
    assert descriptions.report_chart(chart) == (
        "Runs by day, 24 Nov to 25 Nov: succeeded at most 1,300 (24 Nov), latest 4; "
        "failed at most 1.50 (25 Nov), latest 1.50"
    )
    empty = replace(chart, unit="share", series={"late": (None, None)})
    assert descriptions.report_chart(empty).endswith("nothing")
