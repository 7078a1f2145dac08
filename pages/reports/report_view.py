"""Shows a generated report: its summary and figures, and its sections as a grid of tiles."""

from __future__ import annotations

from dataclasses import replace
from itertools import groupby
from typing import Any, Final

import msgspec
import streamlit as st

from analytics.reports.document import Figure, Report, Section
from analytics.reports.wording import scope_text
from app.console.panel import Content, Element, element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.explore import explore_days
from app.console.widgets.format import plain
from app.console.widgets.result_table import format_value, result_table
from app.console.widgets.run_filter import NOT_SKIPPED, RunFilter
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import PeriodView, show_chart
from engine.core.ids import qualified_ref
from engine.model.run_view import RunView
from pages.reports.arranger import arranger, grip
from pages.reports.tile_editor import TileEditor

FIGURES_PER_ROW: Final = 6
HEIGHT_PER_ROW: Final = 26
"""How many pixels of a tile's height give its table one more row."""


class ReportView:
    """A report on the screen. `runs` are the runs that its period and its filters select."""

    def __init__(self, console: Console, document: dict[str, Any], editor: TileEditor | None):
        self._console, self._editor, self._queries = console, editor, document.get("queries", [])
        self._actions = editor.actions if editor else {}
        self._report = report = msgspec.convert(document, Report)
        namespace = report.filters.get("namespace", "")
        self.runs = RunFilter(
            TimeRange.parse(report.since, report.until, report.zone),
            job=qualified_ref(job, namespace) if (job := report.filters.get("job")) else "",
            tags=report.filters.get("tag", ""),
            namespace="" if namespace == console.namespace else namespace,
        )

    def show(self, related: Content = None) -> None:
        """Show the summary and the grid. `related` is a link beside the summary."""
        self._summary(related)
        order = [index for row in self._report.grid() for index in row]
        sections, indexes = self._report.sections, self._parts_by_section()
        mode = "editable" if self._editor else "fixed"
        with st.container(key="report_grid"):
            for position, index in enumerate(order):
                section = sections[index]
                key = f"report_tile_{position}_w{section.layout.width}_{mode}"
                with st.container(key=key, gap="xsmall"):
                    self._tile(section, indexes.get(index, []), position)
        if self._editor:
            arranger(self._editor, [(indexes[index], sections[index].layout) for index in order])

    def _parts_by_section(self) -> dict[int, list[int]]:
        """Return the indexes of each section's parts. Only parts that are not tiles share one."""
        tiles = {section.layout.part for section in self._report.sections}
        keys = {
            part: part if part in tiles else query["section"]
            for part, query in enumerate(self._queries)
            if query["section"] is not None
        }
        return dict(enumerate([*indexes] for _, indexes in groupby(keys, keys.get)))

    def _summary(self, related: Content) -> None:
        report = self._report
        first, _, rest = report.summary.partition(". ")
        indexes = [index for index, query in enumerate(self._queries) if not query["section"]]
        texts = element(
            "div.grow",
            parts.answer(f"{first}." if rest else first, rest) if first else None,
            element("p", parts.toned(scope_text(report)), " ", related),
        )
        menu = parts.menu("More about the summary", self._runs_link(), *self._entries(indexes))
        figures = [*map(_figure, report.figures)]
        panel(
            parts.row(texts, element("div.controls", menu)),
            parts.tiles(FIGURES_PER_ROW, *figures) if figures else None,
            key="report_summary",
            actions=self._actions,
        )

    def _tile(self, section: Section, indexes: list[int], position: int) -> None:
        console, tile, key = self._console, section.layout, f"report_chart_{position}"
        spec = None if tile.view is None else self._period_view(section)
        first = self._explore_link(section, spec) if spec else self._runs_link()
        entries = [*([] if section.file else [first]), *self._entries(indexes)]
        controls = element(
            "div.controls",
            grip(section.title, position) if self._editor else None,
            parts.menu(f"More about {section.title}", *entries),
        )
        if not (spec and section.charts and section.charts[0].labels):
            panel(_heading(section, controls), key=f"report_head_{position}", actions=self._actions)
            self._content(section, position)
            return
        # The chart has its own title, beside which the stylesheet places the controls.
        panel(controls, key=f"report_controls_{position}", actions=self._actions)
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

    def _period_view(self, section: Section) -> PeriodView:
        """Return a tile's view within the report's filters. A view can have only one tag."""
        view, job = RunView.model_validate(section.layout.view), self.runs.job
        narrowed = {
            "jobs": [job] if job and (section.layout.runs or not view.jobs) else view.jobs,
            "namespace": view.namespace or self._report.filters.get("namespace", ""),
            "tag": view.tag or self.runs.tags.partition(", ")[0],
        }
        return PeriodView(view.model_copy(update=narrowed), self.runs.period)

    def _content(self, section: Section, position: int) -> None:
        console, height = self._console, section.layout.height
        charts = [chart for chart in section.charts if chart.labels]
        for index, chart in enumerate(charts):
            if len(charts) > 1 or chart.note:
                st.caption(plain(". ".join(filter(None, (chart.title, chart.note)))))
            key = f"report_chart_{position}_{index}"
            explore_days(console, chart, self.runs, key=key, height=height)
        for table in (table for table in section.tables if table.rows):
            if len(section.tables) > 1:
                st.caption(plain(table.title))
            key = f"report_table_{table.name}"
            result_table(console, table, key=key, page_size=height // HEIGHT_PER_ROW)
        _image_or_text(section)

    def _runs_link(self) -> Element:
        runs = replace(self.runs, status=NOT_SKIPPED)
        return parts.link_button("Show runs", Link("executions", runs.params))

    def _explore_link(self, section: Section, spec: PeriodView) -> Element:
        is_exact = not section.layout.runs or self.runs.tags in ("", spec.view.tag)
        label = "Explore" if is_exact else f"Explore all of {spec.view.tag}"
        return parts.link_button(label, Link("explore", spec.params(self._console)))

    def _entries(self, indexes: list[int]) -> list[Element]:
        """Return the entries of a menu for some parts, which are named if there are several."""
        entries = []
        for index in indexes:
            query = self._queries[index]
            name = query["title"] if len(indexes) > 1 else ""
            if query["sql"]:
                values = {f"p_{key}": str(value) for key, value in query["parameters"].items()}
                label = f"Open {name} in SQL" if name else "Open in SQL"
                entries.append(
                    parts.link_button(label, Link("sql", values | {"sql": query["sql"]}))
                )
            if self._editor:
                entries += self._editor.buttons(index, name or "tile")
        return entries


def _number(figure: Figure) -> str:
    return format_value(figure.value, figure.unit)


def _figure(figure: Figure) -> Element:
    earlier = figure.note.removesuffix(" in the previous period")
    note = figure.note if earlier == figure.note else f"was {earlier}"
    return parts.tile(
        figure.title, "", _number(figure), None, parts.toned(note, tooltip=figure.note)
    )


def _heading(section: Section, controls: Element) -> Element:
    """Return a tile's title and texts, and its number if it shows one."""
    prose, figure = [*section.prose], section.figure
    if section.tables and not any(table.rows for table in section.tables):
        prose = ["None in this period."]
    if section.layout.has_failed:
        return parts.section(section.title, "", element("p.bad", *prose), more=controls)
    if figure:
        note = element("p.muted", " · ".join(filter(None, (figure.title, figure.note, *prose[1:]))))
        number = element("p.figure.large", _number(figure))
        return parts.section(section.title, "", number, note, more=controls)
    return parts.section(section.title, "", element("p.muted", " ".join(prose)), more=controls)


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
