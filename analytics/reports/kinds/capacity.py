"""The capacity report: when load occurs, peak concurrency and growth."""

from __future__ import annotations

from analytics.reports.document import Chart, Column, Figure, Report, Section, table
from analytics.reports.parameters import ReportParameters
from analytics.reports.registry import ReportKind, kinds
from analytics.reports.totals import totals
from analytics.reports.wording import comparison_note, format_cell
from engine.core.english import counted
from engine.history.export.reader import NamedQueryRunner, Rows

LATE = Column("lateness_p95_ms", "Lateness P95", "ms")


@kinds.register("capacity")
class Capacity(ReportKind):
    """Report on load by hour, the busiest minutes, peak concurrency and growth."""

    title = "Capacity"
    explanation = "Load by hour, the busiest minutes, peak concurrency and growth."

    @staticmethod
    def write(ask: NamedQueryRunner, asked: ReportParameters) -> Report:
        """Build the capacity report. Growth is the least-squares slope of runs per full day."""
        now, before = totals(ask)
        days, hours, minutes = ask("report_days"), ask("report_hours"), ask("report_minutes")
        levels = ask("report_concurrency")
        most = max((row[1] for row in levels), default=0)
        by_hour = {row[0]: row[1] for row in hours}
        growth = slope([float(row[1]) for row in days[1:-1]])
        return Report(
            kind="capacity",
            title=Capacity.title,
            summary=_summary(hours, most),
            figures=(
                Figure(
                    title="Runs",
                    value=now.runs,
                    unit="count",
                    note=comparison_note(now.runs, before.runs, "count"),
                ),
                Figure(
                    title="Peak concurrent runs", value=most, unit="count", note="concurrent runs"
                ),
                Figure(
                    title="Busiest minute",
                    value=minutes[0][1] if minutes else None,
                    unit="count",
                    note=minutes[0][0] if minutes else "nothing ran",
                ),
                Figure(
                    title="Growth",
                    value=growth,
                    unit="number",
                    note="daily increase in runs per day, over full days",
                ),
            ),
            sections=(
                Section(
                    title="Load by hour",
                    prose=(f"Hours are in the time zone {asked.zone}.",),
                    charts=(
                        Chart(
                            title="Runs by hour of the day",
                            shape="bars",
                            unit="count",
                            labels=tuple(f"{hour:02}" for hour in range(24)),
                            series={"runs": tuple(by_hour.get(hour, 0) for hour in range(24))},
                            tones=("calm",),
                        ),
                    ),
                    tables=(
                        table(
                            "hours",
                            "Hours of the day",
                            (
                                Column("hour", "Hour"),
                                Column("runs", "Runs"),
                                Column("busy_hours", "Busy hours", "number"),
                                LATE,
                            ),
                            hours,
                        ),
                    ),
                ),
                Section(
                    title="Busiest minutes",
                    prose=(
                        "When many runs are due in the same minute, the lateness shows "
                        "whether that causes delays.",
                    ),
                    tables=(
                        table(
                            "minutes",
                            "Minutes with the most run starts",
                            (
                                Column("minute", "Minute", "text"),
                                Column("runs", "Runs"),
                                Column("jobs", "Jobs"),
                                LATE,
                            ),
                            minutes,
                        ),
                    ),
                ),
                Section(
                    title="At once",
                    charts=(
                        Chart(
                            title="Peak concurrent runs by day",
                            shape="line",
                            unit="count",
                            labels=tuple(row[0] for row in levels),
                            series={"at once": tuple(row[1] for row in levels)},
                            tones=("calm",),
                        ),
                    ),
                    tables=(
                        table(
                            "concurrency",
                            "Peak concurrency",
                            (
                                Column("day", "Day", "text"),
                                Column("most", "Peak concurrent runs"),
                                Column("reached_at", "Reached at", "text"),
                            ),
                            levels,
                        ),
                    ),
                ),
                Section(
                    title="Growth",
                    prose=(_describe_growth(growth),),
                    tables=(
                        table(
                            "days",
                            "Runs by day",
                            (Column("day", "Day", "text"), Column("runs", "Runs")),
                            [row[:2] for row in days],
                        ),
                    ),
                ),
            ),
            **asked.heading(),
        )


def slope(values: list[float]) -> float | None:
    """Return the least-squares slope of evenly spaced values, or None for fewer than three.

    >>> slope([1.0, 3.0, 5.0]), slope([1.0, 2.0])
    (2.0, None)
    """
    if len(values) < 3:
        return None
    middle, mean = (len(values) - 1) / 2, sum(values) / len(values)
    spread = sum((index - middle) ** 2 for index in range(len(values)))
    return sum((index - middle) * (value - mean) for index, value in enumerate(values)) / spread


def _summary(hours: Rows, most: int) -> str:
    if not hours:
        return "Nothing ran in this period."
    peak = max(hours, key=lambda row: row[1])
    return (
        f"Most runs start between {peak[0]:02}:00 and {(peak[0] + 1) % 24:02}:00 "
        f"({peak[1]:,} of them); concurrency peaked at {counted(most, 'run')}."
    )


def _describe_growth(growth: float | None) -> str:
    if growth is None:
        return "At least three full days are needed to show a trend."
    return (
        f"On average, each day had {format_cell(growth, 'number')} more runs than the day before."
    )
