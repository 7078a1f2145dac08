"""Shows a generated report: its summary and figures, and its sections in a grid."""

from __future__ import annotations

from dataclasses import replace
from itertools import groupby
from typing import Any, Final

import msgspec
import pandas as pd
import streamlit as st

from analytics.charts.units import format_cell
from analytics.reports.document import GRID_COLUMNS, Report, Section, Table
from analytics.reports.wording import scope_text
from app.console.session import Console
from app.console.widgets.explore import explore_days
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.run_filter import NOT_SKIPPED, RunFilter, links_row, open_in_sql
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import ChartSpec, show_chart
from engine.core.english import counted
from engine.core.ids import qualified_ref
from engine.model.run_view import RunView
from pages.reports.tile_editor import TileEditor

NUMBER_FORMATS: Final = {"number": "%.1f", "ms": "%.2f", "money": "dollar", "share": "percent"}


class ReportView:
    """A report on the screen. `runs` are the runs that its period and its filters select."""

    def __init__(self, console: Console, document: dict[str, Any], editor: TileEditor | None):
        self._console, self._editor, self._queries = console, editor, document.get("queries", [])
        self._report = report = msgspec.convert(document, Report)
        namespace = report.filters.get("namespace", "")
        self.runs = RunFilter(
            TimeRange.parse(report.since, report.until, report.zone),
            job=qualified_ref(job, namespace) if (job := report.filters.get("job")) else "",
            tags=report.filters.get("tag", ""),
            namespace="" if namespace == console.namespace else namespace,
        )

    def show(self) -> None:
        """Show the summary and the grid."""
        self._summary()
        sections, parts = self._report.sections, self._parts_by_section()
        for row in self._report.grid():
            widths = [sections[index].layout.width for index in row]
            columns = st.columns([*filter(None, (*widths, GRID_COLUMNS - sum(widths)))])
            for column, index in zip(columns, row, strict=False):  # the last one may stay empty
                key = f"section_report_{index}"
                with column.container(border=True, height="stretch", gap="xsmall", key=key):
                    self._section(sections[index], parts.get(index, []), f"report_chart_{index}")

    def _parts_by_section(self) -> dict[int, list[int]]:
        """Return the indexes of each section's parts. Only parts that are not tiles share one."""
        tiles = {section.layout.part for section in self._report.sections}
        keys = {
            part: part if part in tiles else query["section"]
            for part, query in enumerate(self._queries)
            if query["section"] is not None
        }
        return dict(enumerate([*parts] for _, parts in groupby(keys, keys.get)))

    def _summary(self) -> None:
        report = self._report
        with section(plain(report.title), plain(scope_text(report)), key="report"):
            if report.summary:
                st.markdown(plain(report.summary))
            columns = st.columns(len(report.figures)) if report.figures else []
            for column, figure in zip(columns, report.figures, strict=True):
                column.metric(plain(figure.title), plain(format_cell(figure.value, figure.unit)))
                column.caption(plain(figure.note))
            with links_row():
                counted_runs = replace(self.runs, status=NOT_SKIPPED)
                self._console.link("Show runs", "executions", **counted_runs.params)
                self._actions([i for i, query in enumerate(self._queries) if not query["section"]])

    def _section(self, section: Section, parts: list[int], key: str) -> None:
        console, tile = self._console, section.layout
        spec = None if tile.view is None else self._chart_spec(section)
        if spec and section.charts and section.charts[0].labels:
            (chart,) = section.charts
            drawn: Any = {
                "chart": msgspec.to_builtins(chart) | {"title": section.title},
                "notice": " ".join((*section.prose, f"{chart.title}.")),
                "runs": tile.runs,
                "since": self._report.since,
                "until": self._report.until,
            }
            if gesture := show_chart(console, spec, drawn, key=key, height=tile.height):
                console.go("explore", **gesture.spec.params(console, gesture.selection))
        else:
            self._content(section, key)
        with links_row():
            if spec:
                is_exact = not tile.runs or self.runs.tags in ("", spec.view.tag)
                label = "Explore" if is_exact else f"Explore all of {plain(spec.view.tag)}"
                console.link(label, "explore", **spec.params(console))
            self._actions(parts)

    def _chart_spec(self, section: Section) -> ChartSpec:
        """Return a tile's view within the report's filters. A view can have only one tag."""
        view, job = RunView.model_validate(section.layout.view), self.runs.job
        narrowed = {
            "jobs": [job] if job and (section.layout.runs or not view.jobs) else view.jobs,
            "namespace": view.namespace or self._report.filters.get("namespace", ""),
            "tag": view.tag or self.runs.tags.partition(", ")[0],
        }
        return ChartSpec(view.model_copy(update=narrowed), self.runs.period)

    def _content(self, section: Section, key: str) -> None:
        st.markdown(f"**{plain(section.title)}**")
        for text in section.prose:
            (st.error if section.layout.has_failed else st.markdown)(plain(text))
        for index, chart in enumerate(chart for chart in section.charts if chart.labels):
            st.caption(plain(". ".join(filter(None, (chart.title, chart.note)))))
            explore_days(
                self._console,
                msgspec.to_builtins(chart),
                self.runs,
                key=f"{key}_{index}",
                height=section.layout.height,
            )
        for table in section.tables:
            _table(table, section)
        _image_or_text(section)

    def _actions(self, parts: list[int]) -> None:
        for part in parts:
            query = self._queries[part]
            name = f" {plain(query['title'])}" if len(parts) > 1 else ""
            if query["sql"]:
                open_in_sql(self._console, query["sql"], query["parameters"], f"Open{name} in SQL")
            if self._editor:
                self._editor.menu(part, f"Edit{name or ' tile'}")


def _image_or_text(section: Section) -> None:
    """Show a job's file. Only the browser decodes an image, and Markdown loads none."""
    file = section.file
    if file and file.image:
        st.image(file.image_url, alt=file.name)
    elif file and section.code:
        with st.container(height=section.layout.height, border=False):
            if file.kind == "markdown":
                st.markdown(
                    section.code.replace("![", "!\u200b[").replace("$", r"\$"), anchors=False
                )
            else:
                st.code(section.code, language=None)


def _table(table: Table, section: Section) -> None:
    if table.title != section.title:
        st.caption(plain(table.title))
    if not table.rows:
        st.caption("None in this period.")
        return
    formats = {
        column.name: st.column_config.NumberColumn(
            f"{column.title} (s)" if column.unit == "ms" else column.title,
            format=NUMBER_FORMATS[column.unit],
        )
        if column.unit in NUMBER_FORMATS
        else st.column_config.Column(column.title)
        for column in table.columns
    }
    frame = pd.DataFrame([*table.rows], columns=[column.name for column in table.columns])
    for name in (column.name for column in table.columns if column.unit == "ms"):
        frame[name] = frame[name].astype(float) / 1000
    st.dataframe(
        frame,
        height=section.layout.height if section.tile else "auto",
        placeholder="-",
        key=f"report_table_{table.name}",
        hide_index=True,
        column_config=formats,
        alt=f"{table.title}, {counted(len(frame), 'row')}",
    )
