"""Generates a report's document by running its queries and views with a caller's permissions."""

from __future__ import annotations

import re
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import PurePosixPath
from typing import Any, Final
from zoneinfo import ZoneInfo

from msgspec import structs

from analytics.charts.period import Period
from analytics.charts.query_chart import query_charts
from analytics.charts.units import format_cell
from analytics.charts.view_chart import DrawnView, view_chart, view_figure
from analytics.charts.view_sql import title_of
from analytics.reports.chart_values import chart_table
from analytics.reports.document import (
    FULL_WIDTH,
    Chart,
    Column,
    Figure,
    Report,
    Section,
    Table,
    Tile,
)
from analytics.reports.parameters import ReportParameters
from analytics.reports.query import QueryResult, in_zone, result_figures, result_table, take_summary
from analytics.reports.registry import kinds
from app.api.job_lookup import unknown_job
from app.api.problems import Refusal, not_found
from app.features.reports.definitions import Definition, list_definitions
from app.features.reports.filters import filtered_sql, row_filters, sql_in_period
from app.features.reports.pinned_files import PinnedFiles, with_description
from app.features.reports.reporter import SECONDS_MAX, timeout_error
from app.features.sql.computed import query_context
from app.features.sql.saved_queries import Query, built_in_names, built_in_query
from app.node.services import Services
from app.writes.job_refs import lookup_job
from engine.core import limits
from engine.core.clock import rfc3339, to_datetime
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import qualified_ref
from engine.history.export.exporter import export_progress
from engine.history.readable import fetch_one
from engine.history.retention.window import window_notice
from engine.history.sandbox.file_calls import file_calls
from engine.model.kinds.report import PinnedFile, ReportPart
from engine.model.parameter import names_in
from engine.model.run_view import RunView
from engine.model.saved_query import distinct_columns, distinct_names
from engine.model.validation.hints import one_of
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
        queries: the query of each part, as in `ReportDocument`.
        files: shows the files of jobs.
        warning: says how many tiles show an error, if any do.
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
        self.has_rows, self.warning = False, ""
        self.files = PinnedFiles(services, form, parameters.zone)
        self._figures: list[Figure] = []
        self._notes: list[str] = []  # of the view that is being drawn
        self._sentences: list[tuple[ReportPart, str]] = []
        self._missing_dates: set[str] = set()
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
        if self._parameters.job:
            self._job_filter, job_id = self._find_job(
                self._parameters.job, self._parameters.namespace
            )
            self._has_steps = is_step(job_id)
        if definition is not None:
            return self._assemble(name, definition)
        self.has_rows = True
        return kinds.get(name).write(self._built_in_rows, self._parameters)

    def _built_in_rows(self, name: str) -> list[tuple[Any, ...]]:
        """Return the rows of a built-in query, for an extension's report."""
        if name not in built_in_names():
            raise not_found("query", name, one_of(name, built_in_names()))
        query = built_in_query(name)
        result, _ = take_summary(self.run(query, {}), query.spec.columns)
        return [*result_table(name, "", result, query.spec.columns).rows]

    def run(self, query: Query, arguments: Mapping[str, Any], sql: str = "") -> QueryResult:
        """Run a saved query, or `sql` that contains it, over the report's rows. Times are local."""
        self._check_deadline()
        parameters, spec = self._filters, query.spec
        period = (parameters.previous_us, parameters.until_us) if query.is_built_in else None
        context = replace(
            query_context(self._services, {"zone": parameters.zone}, period),
            filters=row_filters(parameters),
            has_steps=self._has_steps,
            is_report=True,
            is_trusted=query.is_built_in and not sql,
        )
        values = spec.values(
            self._period_values(query) | {k.lower(): v for k, v in arguments.items()}
        )
        result = self._services.sandbox.query(
            sql or spec.sql, limits.SQL_ROWS.maximum, parameters=values, context=context
        )
        for table in set(result.tables).intersection(self._unreadable):
            reason = f"reads {table}, which a scheduled report may not read"
            raise InvalidDocument([Problem("sql", reason, "generate the report on demand")])
        self._missing_dates.update(f"{notice}." for notice in result.notices)
        columns = distinct_columns(result.columns)
        return in_zone(
            QueryResult(columns, result.rows or [], result.truncated, ""), parameters.zone, spec.sql
        )

    def _check_deadline(self) -> None:
        if time.monotonic() > self._deadline:
            raise timeout_error(self._seconds_max)

    def _draw(self, view: RunView, *, is_number: bool) -> DrawnView:
        """Draw a view of the report's rows. Its SQL has the report's filters written into it."""
        self._check_deadline()
        jobs = [self._job_of_view(ref, view.namespace or None) for ref in view.jobs]
        parameters = self._filters
        period = Period(parameters.since_us, parameters.until_us, parameters.zone)
        context = replace(
            query_context(self._services, {}, period.cost_days),
            filters=row_filters(parameters),
            has_steps=self._has_steps and not any(map(is_step, jobs)),  # or the view adds them
            is_report=True,
            is_trusted=True,
            is_parallel=True,
        )
        query = partial(self._services.sandbox.query, context=context)
        drawn = (view_figure if is_number else view_chart)(
            lambda sql: query(sql, limits.SQL_ROWS.maximum).rows or [],
            view.model_copy(update={"jobs": jobs}),
            period,
        )
        return drawn._replace(sql=filtered_sql(drawn.sql, parameters, has_steps=context.has_steps))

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
        sections: list[Section] = []
        names = distinct_names(
            [part.table or part.query or _table_name(part) for part, _ in definition.parts]
        )
        for index, (part, source) in enumerate(definition.parts):
            if section := self._run_part(index, part, source, names[index]):
                section = structs.replace(section, leading=part.leading)
                # Consecutive parts with the same title form one section, but each tile stands
                # alone.
                is_continued = sections and not (section.tile or sections[-1].tile)
                if is_continued and sections[-1].title == section.title:
                    section = sections.pop().joined(section)
                sections.append(section)
        if failed := sum(section.layout.has_failed for section in sections):
            self.warning = f"{counted(failed, 'tile')} could not be drawn."
        tables = [table for section in sections if not section.tile for table in section.tables]
        sentences = sorted(self._sentences, key=lambda pair: not pair[0].leading)
        summary = " ".join(text for _, text in sentences if text) or _count_rows(tables)
        notice = window_notice(self._services.history, self._parameters.previous_us)
        missing = len(self.files.missing)
        left_out = f"The files of {counted(missing, 'section')} are missing." if missing else ""
        parts = self.warning, left_out, notice, *sorted(self._missing_dates), summary
        return Report(
            kind=name,
            title=definition.title,
            summary=" ".join(filter(None, parts)).strip(),
            figures=tuple(self._figures),
            sections=tuple(sections),
            **self._parameters.heading(),
        )

    def _run_part(
        self, index: int, part: ReportPart, source: Query | RunView | PinnedFile, table_name: str
    ) -> Section | None:
        """Return a part's section, or None for figures. A tile's error becomes its content."""
        tile = Tile(
            part=index,
            width=part.width or FULL_WIDTH.width,
            height=part.height or FULL_WIDTH.height,
        )
        try:
            if isinstance(source, PinnedFile):
                return self._file_section(part, source, tile, table_name)
            if isinstance(source, RunView):
                return self._with_values(self._view_section(part, source, tile), table_name)
            section = self._query_section(part, source, table_name)
        except (InvalidDocument, Refusal) as error:
            if not part.is_tile:
                raise
            title, text = self.queries[index]["section"], f"This tile could not be drawn: {error}"
            if isinstance(source, Query) and file_calls(source.spec.sql, {}):
                self.files.missing.append(f"The tile {title} could not be drawn: {error}")
            columns = (Column("error", "Error", "text"),)
            table = Table(name=table_name, title=title, columns=columns, rows=((text,),))
            return Section(
                title=title,
                prose=(text,),
                tables=(table,) if self._has_all_rows else (),
                tile=structs.replace(tile, has_failed=True),
            )
        if section and part.is_tile:
            return self._with_values(structs.replace(section, tile=tile), table_name)
        return section

    def _with_values(self, section: Section, name: str) -> Section:
        """Complete a tile without a table: add its charts' values, or say that there are none."""
        if section.tables:
            return section
        if figure := section.figure:
            column = Column("value", figure.title, figure.unit)
            row = Table(name=name, title=section.title, columns=(column,), rows=((figure.value,),))
            return structs.replace(section, tables=(row,) if self._has_all_rows else ())
        tables = tuple(
            chart_table(f"{name}.{index}" if index else name, section.title, chart)
            for index, chart in enumerate(section.charts if self._has_all_rows else ())
        )
        has_points = any(chart.labels for chart in section.charts)
        notes = () if has_points else ("Nothing matches this period and these filters.",)
        return structs.replace(section, tables=tables, prose=section.prose + notes)

    def _query_section(self, part: ReportPart, query: Query, table_name: str) -> Section | None:
        query, notes = self._in_period(part, query) if part.is_tile else (query, ())
        self.queries.append(self._describe_query(part, query))
        with _naming(query):
            rows = self.run(query, part.parameters)
            result, sentence = take_summary(rows, query.spec.columns)
            self._sentences.append((part, sentence))
            if part.show == "figures":
                self._figures += result_figures(result, query.spec.columns)
                return None
            if part.show == "number":
                prose = tuple(filter(None, (part.text, *notes)))
                section = Section(title=part.title or query.title, prose=prose)
                figures = result_figures(result, query.spec.columns)
                return _with_figure(section, figures[0]) if figures else section
            is_backdrop = query.is_built_in and part.show == "chart"  # it has a row per day
            self.has_rows |= bool(result.rows) and not is_backdrop
            section = _section(part, query, table_name, result, has_all_rows=self._has_all_rows)
            return structs.replace(
                section, prose=section.prose + notes, charts=self._charts(part, query, rows)
            )

    def _in_period(self, part: ReportPart, query: Query) -> tuple[Query, tuple[str, ...]]:
        """Limit a tile's query to the report's period, or else return a note that it ignores it."""
        sql = sql_in_period(query.spec, self._parameters)
        names_period = sql == query.spec.sql
        if part.ignores_period and not names_period:
            return query, ("This query is not limited to the period.",)
        if sql is None:
            return query, ("This query is not limited to the period. Use $since and $until.",)
        return Query(structs.replace(query.resource, body=query.resource.body | {"sql": sql})), ()

    def _charts(self, part: ReportPart, query: Query, rows: QueryResult) -> tuple[Chart, ...]:
        """Draw a part's whole result, or its first rows if it has a limit or only they fit."""
        spec, run = query.spec, partial(self.run, query, part.parameters)
        options = spec.chart if spec.chart and spec.chart.kind not in ("", "none") else None
        if part.show != "chart" and (part.show == "table" or options is None):
            return ()
        draw = partial(query_charts, run, spec.sql, options, spec.columns, result=rows)
        if not _draws_all_rows(part, query):
            return draw(limit=part.limit)
        try:
            return draw()
        except InvalidDocument as error:
            if len(rows.rows) <= part.limit:
                raise
            note = f"Only the first {part.limit:,} rows are drawn: {error.problems[0].reason}."
            return tuple(structs.replace(chart, note=note) for chart in draw(limit=part.limit))

    def _view_section(self, part: ReportPart, view: RunView, tile: Tile) -> Section:
        title = part.title or title_of(view)
        self.queries.append({"section": title, "title": title, "sql": "", "parameters": {}})
        self._notes = [part.text] if part.text else []
        drawn = self._draw(view, is_number=part.show == "number")
        self.queries[-1]["sql"] = drawn.sql
        self.has_rows |= bool(drawn.runs)
        tile = structs.replace(tile, view=view.model_dump(exclude_defaults=True), runs=drawn.runs)
        section = Section(title=title, prose=tuple(self._notes), tile=tile)
        if isinstance(drawn.content, Figure):
            return _with_figure(section, drawn.content)
        return structs.replace(section, charts=(drawn.content,))

    def _file_section(self, part: ReportPart, pin: PinnedFile, tile: Tile, name: str) -> Section:
        title = part.title or pin.name
        self.queries.append({"section": title, "title": title, "sql": "", "parameters": {}})
        self._check_deadline()
        section = self.files.section(pin, title, name)
        self.has_rows |= any(table.rows for table in section.tables)
        prose = (part.text, *section.prose) if part.text else section.prose
        section = structs.replace(section, prose=prose, tile=tile)
        return with_description(section, name) if self._has_all_rows else section

    def _job_of_view(self, ref: str, namespace: str | None) -> str:
        """Return a job's ID. A scheduled report cannot see the jobs that its filters exclude."""
        try:
            return self._find_job(ref, namespace)[1]
        except Refusal:
            scope = self._parameters.namespace or (self._parameters.job or "").rpartition("/")[0]
            if not scope or qualified_ref(ref, namespace).startswith(f"{scope}/"):
                raise
            self._notes.append(f"The report is limited to {scope}, which has no job {ref}.")
            return ref  # matches no run

    def _find_job(self, ref: str, namespace: str | None) -> tuple[str, str]:
        """Return the filter for a job, which includes its former names, and the job's ID."""
        services, name = self._services, qualified_ref(ref, namespace)
        if job := lookup_job(services.view, ref, namespace):
            return job.id, job.id
        former_id = services.queries.former_job_id(name)
        if former_id and services.view.job(former_id):
            return former_id, former_id
        row = fetch_one(services.history, _JOB_IN_HISTORY, [name])
        if row is None:
            raise unknown_job(services, ref, namespace)
        return name, former_id or row[0]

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


def _table_name(part: ReportPart) -> str:
    title = part.title or (PurePosixPath(part.file.name).stem if part.file else "")
    return "-".join(re.findall(r"[a-z0-9]+", title.lower())) or ("file" if part.file else "view")


def _with_figure(section: Section, figure: Figure) -> Section:
    """Add a single number to a section, and the sentence with which exports show it."""
    note = f" ({figure.note})" if figure.note else ""
    sentence = f"{figure.title}: {format_cell(figure.value, figure.unit)}{note}"
    return structs.replace(section, figure=figure, prose=(sentence, *section.prose))


def _draws_all_rows(part: ReportPart, query: Query) -> bool:
    """Return whether a part's chart has no limit. A simple chart draws only its table's rows."""
    chart = query.spec.chart.model_dump() if query.spec.chart else {}
    is_simple = chart.get("kind") not in ("grouped_bar", "histogram", "none") and not (
        "panels" in chart or "aggregate" in chart
    )
    has_limit = part.limit != ReportPart.model_fields["limit"].default
    return (part.is_tile or not is_simple) and not has_limit


def _section(
    part: ReportPart, query: Query, table_name: str, result: QueryResult, *, has_all_rows: bool
) -> Section:
    # A chart that draws every row is not limited by the rows that a table can hold.
    has_limit = part.show != "chart" or not _draws_all_rows(part, query)
    if result.truncated and has_limit:
        reason = f"returns more than the {len(result.rows):,} rows that fit in a report"
        raise InvalidDocument([Problem("sql", reason, "add a LIMIT, or download the query's rows")])
    spec, first = query.spec, result._replace(rows=result.rows[: part.limit])
    shown = result if has_all_rows else first
    prose = [part.text or ("" if query.is_built_in else spec.description)]
    if (omitted := len(result.rows) - len(shown.rows)) and has_limit:
        prose.append(f"The first {len(shown.rows):,} of {len(result.rows):,} rows are shown.")
    table = result_table(table_name, query.title, shown, spec.columns)
    return Section(
        title=part.title or query.title,
        prose=tuple(filter(None, prose)),
        tables=() if part.show == "chart" else (structs.replace(table, omitted=omitted),),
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
