"""Generates a report's document by running its saved queries with a caller's permissions."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any, Final
from zoneinfo import ZoneInfo

from msgspec import structs

from analytics.charts.query_chart import query_charts
from analytics.charts.query_options import NO_CHART, ChartOptions
from analytics.reports.document import Figure, Report, Section, Table
from analytics.reports.parameters import ReportParameters
from analytics.reports.query import QueryResult, in_zone, result_figures, result_table, take_summary
from analytics.reports.registry import kinds
from app.api.job_lookup import unknown_job
from app.api.problems import not_found
from app.features.reports.definitions import Definition, list_definitions
from app.features.reports.filters import filtered_sql, row_filters
from app.features.reports.reporter import SECONDS_MAX, timeout_error
from app.features.sql.computed import query_context
from app.features.sql.saved_queries import Query
from app.node.services import Services
from app.writes.job_refs import lookup_job, qualified_ref
from engine.core import limits
from engine.core.clock import rfc3339, to_datetime
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.history.export.exporter import export_progress
from engine.history.retention.window import window_notice
from engine.model.kinds.report import ReportPart
from engine.model.parameter import names_in
from engine.model.saved_query import distinct_columns, distinct_names
from engine.model.workflows.workflow import is_step

CATCH_UP_TIMEOUT_S: Final = 30.0
"""Seconds to wait for the export, which lags the node, as a follower lags its leader."""
POLL_INTERVAL_S: Final = 0.2
DATA_FORMATS: Final = ("csv", "parquet", "xlsx")
_JOB_IN_HISTORY: Final = (
    "SELECT job_id FROM executions WHERE ? IN (job_id, namespace || '/' || job_name) LIMIT 1"
)


class ReportGenerator:
    """Generates one report. Its methods block.

    Args:
        services: limited to what the report may show.
        parameters: its period and filters.
        form: its format. One of `DATA_FORMATS` has all rows of each table.
        seconds_max: no further query starts after this time.
        unreadable: tables that are an error to read, because they would appear empty.

    Attributes:
        has_rows: whether any query returned a row, apart from figures and built-in charts.
        queries: the queries that ran, as in `ReportDocument`.
    """

    def __init__(
        self,
        services: Services,
        parameters: ReportParameters,
        form: str,
        seconds_max: float = SECONDS_MAX,
        unreadable: Collection[str] = (),
    ):
        self._services = services
        self._parameters = parameters
        self._has_all_rows = form in DATA_FORMATS
        self._seconds_max = seconds_max
        self._deadline = time.monotonic() + seconds_max
        self._unreadable = unreadable
        self._job_filter, self._has_steps = "", False
        self.has_rows = False
        self.queries: list[dict[str, Any]] = []

    def generate(self, name: str, definition: Definition | None) -> Report:
        """Return a report, once the export has the log entry `upto` of its parameters.

        Without a definition, the name is that of an extension's report.

        Raises:
            Refusal: the report, or the job that it is limited to, does not exist.
            InvalidDocument: a query failed, or the report took too long.
        """
        if definition is None and name not in kinds.names():
            names = ", ".join(report["kind"] for report in list_definitions(self._services.view))
            raise not_found("report", name, f"one of {names}, or a saved query as namespace/name")
        self._parameters = structs.replace(self._parameters, upto=self._wait_for_export())
        self._check_job()
        if definition is not None:
            return self._assemble(name, definition)
        from app.features.reports.named_queries import run_named_query  # only extensions need it

        self.has_rows = True
        return kinds.get(name).write(partial(run_named_query, self), self._parameters)

    def run(self, query: Query, arguments: Mapping[str, Any]) -> QueryResult:
        """Run a saved query over the report's rows. Its times are local ones in the result."""
        if time.monotonic() > self._deadline:
            raise timeout_error(self._seconds_max)
        parameters, spec = self._filters, query.spec
        period = (parameters.previous_us, parameters.until_us) if query.is_built_in else None
        context = replace(
            query_context(self._services, {"zone": parameters.zone}, period),
            filters=row_filters(parameters),
            has_steps=self._has_steps,
            is_report=True,
            is_trusted=query.is_built_in,
        )
        values = spec.values(
            self._period_values(query) | {k.lower(): v for k, v in arguments.items()}
        )
        result = self._services.sandbox.query(
            spec.sql, limits.SQL_ROWS.maximum, parameters=values, context=context
        )
        for table in set(result.tables).intersection(self._unreadable):
            reason = f"reads {table}, which a scheduled report may not read"
            raise InvalidDocument([Problem("sql", reason, "generate the report on demand")])
        columns = distinct_columns(result.columns)
        return in_zone(
            QueryResult(columns, result.rows or [], result.truncated, ""), parameters.zone, spec.sql
        )

    @property
    def _filters(self) -> ReportParameters:
        return structs.replace(self._parameters, job=self._job_filter or self._parameters.job)

    def _describe_query(self, part: ReportPart, query: Query) -> dict[str, Any]:
        """Return a part's query in the form in which the SQL editor gives the same rows."""
        given = self._period_values(query) | {k.lower(): v for k, v in part.parameters.items()}
        defaults = {
            parameter.name: parameter.default
            for parameter in query.spec.parameters
            if parameter.default is not None
        }
        return {
            "section": None if part.show == "figures" else part.title or query.title,
            "title": query.title,
            "sql": filtered_sql(query.spec.sql, self._filters, has_steps=self._has_steps),
            "parameters": defaults | given,
        }

    def _period_values(self, query: Query) -> dict[str, Any]:
        """Return the values that the report gives to those of a query's parameters that it has."""
        parameters, spec = self._parameters, query.spec
        dates = {parameter.name for parameter in spec.parameters if parameter.type == "date"}
        instants = {
            "since": parameters.since_us,
            "until": parameters.until_us,
            "previous": parameters.previous_us,
        }
        values: dict[str, Any] = {"zone": parameters.zone, "slo": parameters.slo}
        for name, instant in instants.items():
            is_end = name == "until"  # as dates, the period includes the days that it touches
            day = to_datetime(instant - is_end).astimezone(ZoneInfo(parameters.zone)).date()
            day += timedelta(days=is_end)
            values[name] = day.isoformat() if name in dates else rfc3339(instant)
        return {name: values[name] for name in names_in(spec.sql) if name in values}

    def _assemble(self, name: str, definition: Definition) -> Report:
        lead, sentences = list[str](), list[str]()
        figures, sections = list[Figure](), list[Section]()
        table_names = distinct_names([part.table or part.query for part, _ in definition.parts])
        for (part, query), table_name in zip(definition.parts, table_names, strict=True):
            self.queries.append(self._describe_query(part, query))
            with _naming(query):
                result, sentence = take_summary(
                    self.run(query, part.parameters), query.spec.columns
                )
                (lead if part.leading else sentences).append(sentence)
                if part.show == "figures":
                    figures += result_figures(result, query.spec.columns)
                    continue
                is_backdrop = query.is_built_in and part.show == "chart"  # it has a row per day
                self.has_rows |= bool(result.rows) and not is_backdrop
                section = _section(part, query, table_name, result, has_all_rows=self._has_all_rows)
            if sections and sections[-1].title == section.title:
                section = sections.pop().joined(section)
            sections.append(section)
        tables = [table for section in sections for table in section.tables]
        summary = " ".join(filter(None, lead + sentences)) or _count_rows(tables)
        notice = window_notice(self._services.history, self._parameters.previous_us)
        return Report(
            kind=name,
            title=definition.title,
            summary=f"{notice} {summary}".strip(),
            figures=tuple(figures),
            sections=tuple(sections),
            **self._parameters.heading(),
        )

    def _check_job(self) -> None:
        """Look up the job to filter by, so that its former names count too, or refuse it."""
        if not (ref := self._parameters.job):
            return
        services, namespace = self._services, self._parameters.namespace
        self._job_filter = qualified_ref(ref, namespace)
        job = lookup_job(services.view, ref, namespace)
        if job := job or services.view.job(services.queries.former_job_id(self._job_filter) or ""):
            self._job_filter, self._has_steps = job.id, is_step(job.id)
            return
        with services.history.cursor() as db:
            row = db.execute(_JOB_IN_HISTORY, [self._job_filter]).fetchone()
        if row is None:
            raise unknown_job(services, ref, namespace)
        self._has_steps = is_step(row[0])

    def _wait_for_export(self) -> int:
        """Wait until the export covers the report, and return the last log entry to include."""
        end, upto = time.monotonic() + CATCH_UP_TIMEOUT_S, self._parameters.upto
        while True:
            self._services.context.history.refresh_export()
            index, _ = export_progress(self._services.context.export_dir)
            if index >= (upto or 0):
                return upto or index
            if time.monotonic() > min(end, self._deadline):
                reason = f"the history of this node has only reached entry {index}"
                raise InvalidDocument(
                    [Problem("upto", reason, "try again later, or use another node")]
                )
            time.sleep(POLL_INTERVAL_S)


def _section(
    part: ReportPart, query: Query, table_name: str, result: QueryResult, *, has_all_rows: bool
) -> Section:
    if result.truncated:
        reason = f"returns more than the {len(result.rows):,} rows that fit in a report"
        raise InvalidDocument([Problem("sql", reason, "add a LIMIT, or download the query's rows")])
    spec, first = query.spec, result._replace(rows=result.rows[: part.limit])
    shown = result if has_all_rows else first
    prose = [part.text or ("" if query.is_built_in else spec.description)]
    if omitted := len(result.rows) - len(shown.rows):
        prose.append(f"The first {len(shown.rows):,} of {len(result.rows):,} rows are shown.")
    chart = spec.chart if part.show != "table" else None
    fallback = ChartOptions() if part.show == "chart" else ChartOptions(kind=NO_CHART)
    options = ChartOptions(**chart.model_dump()) if chart and chart.kind else fallback
    table = result_table(table_name, query.title, shown, spec.columns)
    return Section(
        title=part.title or query.title,
        prose=tuple(filter(None, prose)),
        charts=query_charts(first.columns, first.rows, options, table.columns),
        tables=() if part.show == "chart" else (structs.replace(table, omitted=omitted),),
        leading=part.leading,
    )


def _count_rows(tables: list[Table]) -> str:
    counts = ((table.title, len(table.rows) + table.omitted) for table in tables)
    return " ".join(f"{title}: {counted(count, 'row')}." for title, count in counts)


@contextmanager
def _naming(query: Query) -> Iterator[None]:
    """Add the name of a report's query to its errors."""
    try:
        yield
    except InvalidDocument as error:
        problems = [
            replace(p, reason=f"{p.reason} (in the query {query.ref})") for p in error.problems
        ]
        raise InvalidDocument(problems) from error
