"""The weekly operations report: what ran, how it compares, and which jobs need attention."""

from __future__ import annotations

from analytics.reports.document import Chart, Column, Figure, Report, Section, table
from analytics.reports.parameters import ReportParameters
from analytics.reports.registry import ReportKind, kinds
from analytics.reports.totals import Totals, totals
from analytics.reports.wording import comparison_note, format_cell, share
from engine.core.english import counted
from engine.history.export.reader import NamedQueryRunner

JOBS_SHOWN = 25
JOB_COLUMNS = (
    Column("job", "Job", "text"),
    Column("runs", "Runs"),
    Column("success", "Succeeded"),
    Column("failed", "Failed"),
    Column("skipped", "Skipped"),
    Column("retried", "Retried"),
    Column("duration_p95_ms", "Duration P95", "ms"),
    Column("busy_hours", "Busy hours", "number"),
)
DAY_COLUMNS = (
    Column("day", "Day", "text"),
    Column("runs", "Runs"),
    Column("success", "Succeeded"),
    Column("failed", "Failed"),
    Column("skipped", "Skipped"),
    Column("duration_p95_ms", "Duration P95", "ms"),
)


@kinds.register("weekly")
class Weekly(ReportKind):
    """Report on a period's runs compared with the previous period, by day and by job."""

    title = "Weekly operations"
    explanation = (
        "What ran, how it compares with the previous period, and which jobs need attention."
    )

    @staticmethod
    def write(ask: NamedQueryRunner, asked: ReportParameters) -> Report:
        """Build the weekly operations report. Runs with an unknown outcome count as failed."""
        now, before = totals(ask)
        days, jobs = ask("report_days"), ask("report_jobs")
        chart = Chart(
            title="Runs by day",
            shape="bars",
            unit="count",
            labels=tuple(row[0] for row in days),
            series={
                "succeeded": tuple(row[2] for row in days),
                "failed": tuple(row[3] for row in days),
            },
            tones=("calm", "bad"),
        )
        failing = [row[0] for row in jobs if row[3]]
        failures_text = (
            f"{counted(len(failing), 'job')} had failures, mainly {', '.join(failing[:3])}."
            if failing
            else "No job had a failure."
        )
        return Report(
            kind="weekly",
            title=Weekly.title,
            summary=_summary(now, before),
            figures=_figures(now, before),
            sections=(
                Section(
                    title="Day by day",
                    prose=(_describe_skips(now),),
                    charts=(chart,),
                    tables=(table("days", "Days", DAY_COLUMNS, days),),
                ),
                Section(
                    title="Jobs",
                    prose=(failures_text, _truncation_note(len(jobs))),
                    tables=(
                        table("jobs", "Jobs, most failures first", JOB_COLUMNS, jobs[:JOBS_SHOWN]),
                    ),
                ),
            ),
            **asked.heading(),
        )


def _summary(now: Totals, before: Totals) -> str:
    if not now.runs:
        return "Nothing ran in this period."
    change = share(now.runs - before.runs, before.runs)
    trend = "" if change is None else f" ({change:+.1%} compared with the previous period)"
    ended = "finished or missed" if now.missed else "finished"
    return (
        f"{counted(now.runs, 'run')} of {counted(now.jobs, 'job')}{trend}; "
        f"{format_cell(now.success_share, 'share')} of the {ended} runs succeeded."
    )


def _figures(now: Totals, before: Totals) -> tuple[Figure, ...]:
    return (
        Figure(
            title="Runs",
            value=now.runs,
            unit="count",
            note=comparison_note(now.runs, before.runs, "count"),
        ),
        Figure(
            title="Success",
            value=now.success_share,
            unit="share",
            note=comparison_note(now.success_share, before.success_share, "share"),
        ),
        Figure(
            title="Failed",
            value=now.unsuccessful,
            unit="count",
            note=comparison_note(now.unsuccessful, before.unsuccessful, "count"),
        ),
        Figure(
            title="Lateness P95",
            value=now.lateness_p95_ms,
            unit="ms",
            note=comparison_note(now.lateness_p95_ms, before.lateness_p95_ms, "ms"),
        ),
    )


def _describe_skips(now: Totals) -> str:
    return (
        f"{counted(now.skipped, 'run')} skipped, "
        f"{counted(now.retried, 'run')} needed "
        f"more than one attempt, {counted(now.cancelled, 'run')} cancelled."
    )


def _truncation_note(jobs: int) -> str:
    return (
        f"The first {JOBS_SHOWN} of {jobs:,} jobs are listed."
        if jobs > JOBS_SHOWN
        else "All jobs are listed."
    )
