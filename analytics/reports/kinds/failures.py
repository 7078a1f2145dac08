"""The failures report: failed runs grouped by cause, host, status code and job."""

from __future__ import annotations

from analytics.reports.document import Chart, Column, Figure, Report, Section, Table, table
from analytics.reports.parameters import ReportParameters
from analytics.reports.registry import ReportKind, kinds
from analytics.reports.totals import totals
from analytics.reports.wording import comparison_note, format_cell, share
from engine.core.english import counted
from engine.history.export.reader import NamedQueryRunner, Rows

SEEN_COLUMNS = (
    Column("first_seen", "First seen", "text"),
    Column("last_seen", "Last seen", "text"),
)
GROUPS = {"cause": "Cause", "host": "Host", "status_code": "Status"}


@kinds.register("failures")
class Failures(ReportKind):
    """Report on failed runs by cause, host, status code and job, with first and last seen."""

    title = "Failures"
    explanation = (
        "Failed runs by cause, host, status code and job, with their first and last occurrence."
    )

    @staticmethod
    def write(ask: NamedQueryRunner, asked: ReportParameters) -> Report:
        """Build the failures report. Runs with an unknown outcome count as failures."""
        now, before = totals(ask)
        days = ask("report_days")
        failure_rows = ask("report_failures")
        grouped = {name: [row[1:] for row in failure_rows if row[0] == name] for name in GROUPS}
        job_rows = ask("report_failures_by_job")
        worst = [row[:-1] for row in job_rows]
        part = share(now.unsuccessful, now.judged)
        chart = Chart(
            title="Failures by day",
            shape="bars",
            unit="count",
            labels=tuple(row[0] for row in days),
            series={"failed": tuple(row[3] for row in days)},
            tones=("bad",),
        )
        return Report(
            kind="failures",
            title=Failures.title,
            summary=_summary(now.unsuccessful, now.judged, grouped["cause"]),
            figures=(
                Figure(
                    title="Failures",
                    value=now.unsuccessful,
                    unit="count",
                    note=comparison_note(now.unsuccessful, before.unsuccessful, "count"),
                ),
                Figure(
                    title="Share of runs",
                    value=part,
                    unit="share",
                    note=comparison_note(part, share(before.unsuccessful, before.judged), "share"),
                ),
                Figure(
                    title="Jobs with failures",
                    value=job_rows[0][-1] if job_rows else 0,
                    unit="count",
                    note="at most 50 are listed",
                ),
                Figure(
                    title="Unknown outcomes",
                    value=now.unknown,
                    unit="count",
                    note="no node could determine the outcome of these runs",
                ),
            ),
            sections=(
                Section(
                    title="Worst jobs",
                    charts=(chart,),
                    tables=(_jobs_table(worst),),
                    prose=_describe_worst_job(worst),
                ),
                *(
                    Section(title=f"By {title.lower()}", tables=(_group_table(name, title, rows),))
                    for (name, title), rows in zip(GROUPS.items(), grouped.values(), strict=True)
                ),
            ),
            **asked.heading(),
        )


def _summary(bad: int, judged: int, causes: Rows) -> str:
    if not bad:
        return f"None of {counted(judged, 'run')} failed."
    commonest = causes[0]
    return (
        f"{bad:,} of {counted(judged, 'run')} failed; the most common cause, "
        f"“{commonest[0]}”, accounts for {format_cell(commonest[1] / bad, 'share')}."
    )


def _describe_worst_job(worst: Rows) -> tuple[str, ...]:
    if not worst:
        return ("No job had a failure.",)
    job, failures, ended = worst[0][:3]
    return (f"{job} failed most often: {failures:,} of its {counted(ended, 'run')}.",)


def _jobs_table(rows: Rows) -> Table:
    columns = (
        Column("job", "Job", "text"),
        Column("failures", "Failures"),
        Column("judged", "Runs"),
        Column("share", "Share", "share"),
        *SEEN_COLUMNS,
        Column("commonest_cause", "Most common cause", "text"),
    )
    return table("jobs", "Jobs, most failures first", columns, rows)


def _group_table(name: str, title: str, rows: Rows) -> Table:
    columns = (
        Column(name, title, "text"),
        Column("failures", "Failures"),
        Column("jobs", "Jobs"),
        *SEEN_COLUMNS,
        Column("latest_job", "Latest job", "text"),
    )
    return table(f"by_{name}", f"Failures by {title.lower()}", columns, rows)
