"""The typed document that every report produces, for renderers and API clients."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, Final, Literal

import msgspec
from msgspec.structs import replace

Cell = str | int | float | None
Unit = Literal["text", "count", "share", "ms", "number", "money", "exact", "bytes"]
"""Unit of a report value: `share` is a fraction, `ms` milliseconds, `number` anything else.

`money` is in US dollars. An `exact` value is a number that is shown as the query returned it.
"""
Shape = Literal["bars", "line", "area", "points", "grouped_bars", "heatmap"]
Axis = Literal["category", "number", "time"]
GRID_COLUMNS: Final = 12
SHADED_MAX: Final = 12
"""With more annotations of one kind than this, their periods are not shaded."""


class Column(msgspec.Struct, frozen=True):
    """A column of a report table, with a machine-readable name and a display title.

    With `is_time`, its texts are dates or local times in ISO 8601.
    """

    name: str
    title: str
    unit: Unit = "count"
    is_time: bool = False


class Table(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A table in a report, with one cell per column in each row. It lacks `omitted` more rows."""

    name: str
    title: str
    columns: tuple[Column, ...]
    rows: tuple[tuple[Cell, ...], ...]
    omitted: int = 0


class Band(msgspec.Struct, frozen=True):
    """A shaded range of a chart, with a lower and an upper value for each label."""

    name: str
    color: str
    low: tuple[float | None, ...]
    high: tuple[float | None, ...]


class Dots(msgspec.Struct, frozen=True):
    """Single runs in a chart. `x` is written like a label. Each dot covers `counts` runs."""

    name: str
    color: str
    x: tuple[str, ...]
    y: tuple[float, ...]
    counts: tuple[int, ...]


class Annotation(msgspec.Struct, frozen=True):
    """An event on a time axis. `low` and `high` are the range that an anomaly has left.

    `rank` orders the anomalies: the open and the harmful ones have the lowest.
    A run or two that were only slow have none.
    """

    kind: Literal[
        "anomaly", "incident", "edit", "fault", "current time", "proposed time", "competing job"
    ]
    id: str
    text: str
    start: str
    end: str
    low: float | None = None
    high: float | None = None
    rank: int | None = None


class Chart(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The points of a chart, which every renderer draws: series of values over labels.

    `bars` and areas are stacked. In a heatmap, each series is a row, and each label a column.
    Each series has either a tone or a color. On a `number` or `time` axis, the labels are numbers
    or ISO 8601 times in ascending order, and are drawn to scale.

    Attributes:
        faint: the series that are drawn dashed or pale, such as those of the previous period.
        step_s: if set, each time is the start of an interval of this length.
        joins_runs: whether each value of a line is that of one run, which also has a dot.
        edges: if the labels name the bins of a histogram, the limits of those bins.
        x_range: the ends of the x axis, written like labels.
        x_format: the `strftime` format of times whose date means nothing.
        is_logarithmic: whether an interactive chart of durations has a logarithmic value axis.
        marks_only: whether the periods of the annotations are left unshaded, because each concerns
            only some of the chart's jobs.
        note: a sentence that is shown with the chart.
    """

    title: str
    shape: Shape
    unit: Unit
    labels: tuple[str, ...]
    series: dict[str, tuple[float | None, ...]]
    tones: tuple[Literal["calm", "bad", "good"], ...]
    colors: tuple[str, ...] = ()
    axis: Axis = "category"
    faint: tuple[str, ...] = ()
    bands: tuple[Band, ...] = ()
    dots: tuple[Dots, ...] = ()
    annotations: tuple[Annotation, ...] = ()
    step_s: int = 0
    joins_runs: bool = False
    edges: tuple[float, ...] = ()
    x_range: tuple[str, ...] = ()
    x_title: str = ""
    x_format: str = ""
    x_unit: Unit = "exact"
    note: str = ""
    is_logarithmic: bool = False
    marks_only: bool = False

    def shades(self, event: Annotation) -> bool:
        """Return whether the period of an annotation is shaded."""
        alike = sum(other.kind == event.kind for other in self.annotations)
        return not self.marks_only and alike <= SHADED_MAX

    def is_in_legend(self, series: str) -> bool:
        """Return whether a series needs a name. The only line through the runs does not."""
        is_group = any(dots.name == series for dots in self.dots)
        return not self.joins_runs or is_group or series in self.faint

    def series_colors(self) -> tuple[str, ...]:
        """Return the color of each series, as `#RRGGBB`."""
        from analytics.charts.colors import TONES  # every node loads this module at start-up

        return self.colors or tuple(TONES[tone] for tone in self.tones)

    def positions(self, labels: Sequence[str] | None = None) -> list[float]:
        """Return the positions of labels, by default the chart's own. Times are in seconds."""
        labels = self.labels if labels is None else labels
        if self.axis == "time":
            moments = map(datetime.fromisoformat, labels)
            return [moment.replace(tzinfo=UTC).timestamp() for moment in moments]
        if self.axis == "number":
            return [*map(float, labels)]
        indexes = {label: index for index, label in enumerate(dict.fromkeys(self.labels))}
        return [indexes[label] for label in labels]

    def short_labels(self) -> list[str]:
        """Return the labels, without the parts of times that are zero in all of them."""
        if self.axis != "time":
            return [*self.labels]
        texts = [label[:19].replace("T", " ") for label in self.labels]
        for zeros in (":00", " 00:00"):
            if all(text.endswith(zeros) for text in texts):
                texts = [text.removesuffix(zeros) for text in texts]
        return texts


class Figure(msgspec.Struct, frozen=True, kw_only=True):
    """A headline number of a report. `note` explains it or compares it with an earlier one."""

    title: str
    value: Cell
    unit: Unit
    note: str = ""


class Tile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The size and the origin of a report's section.

    Attributes:
        part: the index of its part in the report's definition.
        width: how many of the `GRID_COLUMNS` it spans.
        height: the height of each of its charts, in pixels.
        view: the view that it draws, if any, which has `runs` runs.
        has_failed: whether the section's text is an error.
    """

    part: int
    width: int
    height: int
    view: dict[str, Any] | None = None
    runs: int = 0
    has_failed: bool = False


FULL_WIDTH: Final = Tile(part=-1, width=GRID_COLUMNS, height=260)


class ShownFile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The file of a run that a section shows. Its text or its rows are in the section itself.

    Attributes:
        kind: how it is shown. With `none`, the section's text says why it is not.
        date: the date of the run's work.
        image: the content of an image, which has `media_type`. It has not been decoded.
    """

    job: str
    name: str
    kind: Literal["image", "table", "markdown", "text", "none"]
    date: str = ""
    execution_id: str = ""
    media_type: str = ""
    image: bytes = b""

    @property
    def image_url(self) -> str:
        """The image as a data URL."""
        return f"data:{self.media_type};base64,{b64encode(self.image).decode()}"


class Section(msgspec.Struct, frozen=True, kw_only=True):
    """A titled section of a report, with text, charts, tables and preformatted code.

    Readers see a `leading` section before the others, whatever its position in JSON. If it
    has a `figure`, its first paragraph says the same in words.
    """

    title: str
    prose: tuple[str, ...] = ()
    charts: tuple[Chart, ...] = ()
    tables: tuple[Table, ...] = ()
    code: str = ""
    leading: bool = False
    tile: Tile | msgspec.UnsetType = msgspec.UNSET
    file: ShownFile | msgspec.UnsetType = msgspec.UNSET
    figure: Figure | msgspec.UnsetType = msgspec.UNSET

    @property
    def layout(self) -> Tile:
        """The section's tile, or else the default size."""
        return self.tile or FULL_WIDTH

    def joined(self, other: Section) -> Section:
        """Return this section, continued by the content of another."""
        return replace(
            self,
            prose=self.prose + other.prose,
            charts=self.charts + other.charts,
            tables=self.tables + other.tables,
        )


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """A complete report.

    `since` and `until` are RFC 3339 timestamps in UTC, and other times are local to `zone`. `upto`
    is the index of the newest log entry included. Requesting that index again reproduces the
    report. The report of a query has no `since`, and `until` is the time of the queried history.
    """

    kind: str
    title: str
    summary: str
    since: str
    until: str
    zone: str
    upto: int | None
    filters: dict[str, str]
    figures: tuple[Figure, ...]
    sections: tuple[Section, ...]

    def tables(self) -> tuple[Table, ...]:
        """Return all of the report's tables, in order."""
        return tuple(table for section in self.sections for table in section.tables)

    def images(self) -> dict[str, ShownFile]:
        """Return the images in a data export, by the name of the table that describes each."""
        return {
            section.tables[-1].name: section.file
            for section in self.sections
            if section.file and section.file.image and section.tables
        }

    def in_reading_order(self) -> Report:
        """Return the report with its leading sections first."""
        return replace(self, sections=tuple(sorted(self.sections, key=lambda s: not s.leading)))

    def grid(self) -> list[list[int]]:
        """Return the indexes of the sections in each row of the grid, in reading order."""
        rows, free = list[list[int]](), 0
        for index, section in sorted(enumerate(self.sections), key=lambda s: not s[1].leading):
            if section.layout.width > free:
                rows.append([])
                free = GRID_COLUMNS
            rows[-1].append(index)
            free -= section.layout.width
        return rows

    def excerpt(self, rows_max: int) -> Report:
        """Return the summary, the figures, and the start of the first table that has rows."""
        first = next((table for table in self.in_reading_order().tables() if table.rows), None)
        if first is None:
            return replace(self, sections=())
        omitted = first.omitted + max(len(first.rows) - rows_max, 0)
        section = Section(
            title=first.title,
            prose=(f"There are {omitted:,} more rows.",) if omitted else (),
            tables=(replace(first, rows=first.rows[:rows_max], omitted=omitted),),
        )
        return replace(self, sections=(section,))


def table(
    name: str,
    title: str,
    columns: tuple[Column, ...],
    rows: Sequence[tuple[Cell, ...]],
) -> Table:
    """Build a report table from rows, such as the tuples that a database query returns."""
    return Table(name=name, title=title, columns=columns, rows=tuple(tuple(row) for row in rows))
