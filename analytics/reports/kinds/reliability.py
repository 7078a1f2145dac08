"""The reliability report: success rates against an SLO, and the remaining error budget.

A period's error budget is the number of failures that the SLO allows: the counted runs times (1 -
SLO). The budget spent is failures divided by budget. See "The Site Reliability Workbook" (2018),
chapter 2.
"""

from __future__ import annotations

from itertools import accumulate

from analytics.reports.document import Cell, Chart, Column, Figure, Report, Section, table
from analytics.reports.parameters import ReportParameters
from analytics.reports.registry import ReportKind, kinds
from analytics.reports.totals import totals
from analytics.reports.wording import comparison_note, format_cell, share
from engine.core.english import counted
from engine.history.export.reader import NamedQueryRunner

COLUMNS = (
    Column("runs", "Evaluated runs"),
    Column("failed", "Failed"),
    Column("success_share", "Success", "share"),
    Column("budget", "Budget", "number"),
    Column("spent", "Budget spent", "share"),
)


@kinds.register("reliability")
class Reliability(ReportKind):
    """Report on success rates against an SLO, by day and by job, with the error budget."""

    title = "Reliability"
    explanation = (
        "Success rates against an objective (SLO), by day and by job, and the error budget."
    )

    @staticmethod
    def write(ask: NamedQueryRunner, asked: ReportParameters) -> Report:
        """Build the reliability report. Missed runs count as failures; deliberate skips do not."""
        now, before = totals(ask)
        rows = ask("report_outcomes")
        days = [(day, *error_budget(good, lost, asked.slo)) for day, _, good, lost in rows if day]
        jobs = [(job, *error_budget(good, lost, asked.slo)) for _, job, good, lost in rows if job]
        judged = [row for row in jobs if row[1]]
        worst = sorted(judged, key=lambda row: (-(row[5] or 0.0), row[0]))
        missed = [row for row in worst if (row[5] or 0.0) > 1.0]
        runs, bad, reached, budget, spent = error_budget(now.success, now.lost, asked.slo)
        burnt = list(accumulate(int(row[2]) for row in days))
        chart = Chart(
            title="Error budget spent since the start of the period",
            shape="line",
            unit="share",
            labels=tuple(str(row[0]) for row in days),
            series={"spent": tuple(failures / budget if budget else None for failures in burnt)},
            tones=("bad",),
        )
        of_which = f", including {counted(now.missed, 'missed run')}" if now.missed else ""
        goal = format_cell(asked.slo, "share")
        return Report(
            kind="reliability",
            title=Reliability.title,
            summary=_summary(reached, asked.slo, runs),
            figures=(
                Figure(
                    title="Success",
                    value=reached,
                    unit="share",
                    note=comparison_note(reached, before.success_share, "share"),
                ),
                Figure(title="Objective", value=asked.slo, unit="share", note="the requested SLO"),
                Figure(
                    title="Failures",
                    value=bad,
                    unit="count",
                    note=f"{budget:,.1f} allowed by the objective",
                ),
                Figure(
                    title="Budget spent",
                    value=spent,
                    unit="share",
                    note="of the failures that the objective allows",
                ),
            ),
            sections=(
                Section(
                    title="Error budget",
                    prose=(
                        f"With an objective of {goal}, {counted(runs, 'judged run')} "
                        f"allow {budget:,.1f} failures; {bad:,} occurred{of_which}.",
                    ),
                    charts=(chart,),
                    tables=(table("days", "Days", (Column("day", "Day", "text"), *COLUMNS), days),),
                ),
                Section(
                    title="Jobs",
                    prose=(
                        f"{counted(len(missed), 'job')} of {len(judged):,} missed the objective.",
                    ),
                    tables=(
                        table(
                            "jobs",
                            "Jobs, most budget spent first",
                            (Column("job", "Job", "text"), *COLUMNS),
                            worst,
                        ),
                    ),
                ),
            ),
            **asked.heading(),
        )


def error_budget(
    success: int, bad: int, slo: float
) -> tuple[int, int, float | None, float, float | None]:
    """Return the runs, failures, success rate, allowed failures and fraction of budget spent.

    >>> error_budget(98, 2, 0.99)[:3], round(error_budget(98, 2, 0.99)[4], 6)
    ((100, 2, 0.98), 2.0)
    """
    judged = success + bad
    budget = judged * (1 - slo)
    return judged, bad, share(success, judged), budget, bad / budget if judged else None


def _summary(reached: Cell, slo: float, runs: int) -> str:
    if not isinstance(reached, float):
        return "No run finished in this period, so there is nothing to evaluate."
    met = "met" if reached >= slo else "missed"
    return (
        f"The objective of {format_cell(slo, 'share')} was {met}: "
        f"{format_cell(reached, 'share')} of "
        f"{counted(runs, 'judged run')} succeeded."
    )
