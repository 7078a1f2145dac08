"""Renders a report as an A4 PDF with its text, headline numbers, charts and tables."""

from __future__ import annotations

import io
import textwrap
from collections.abc import Iterable
from typing import Any, Final

from msgspec.structs import replace
from reportlab.lib.pagesizes import A4
from reportlab.lib.styles import ParagraphStyle
from reportlab.lib.units import mm
from reportlab.lib.utils import ImageReader
from reportlab.pdfbase.pdfmetrics import stringWidth
from reportlab.pdfgen.canvas import Canvas
from reportlab.platypus import (
    CondPageBreak,
    Flowable,
    Image,
    KeepInFrame,
    Paragraph,
    SimpleDocTemplate,
    Spacer,
    TableStyle,
    XPreformatted,
)
from reportlab.platypus import Table as Grid

from analytics.charts.units import format_cell
from analytics.reports.document import GRID_COLUMNS, Report, Section, ShownFile, Table
from analytics.reports.renderers.pdf_chart import GREY, RULE, chart_drawing
from analytics.reports.renderers.pdf_text import (
    BOLD,
    MISSING,
    MONOSPACE,
    REGULAR,
    font_runs,
    markup,
    register_fonts,
)
from analytics.reports.wording import empty_table_text, scope_text

CONTENT_WIDTH: Final = A4[0] - 36 * mm
COLUMNS_MAX: Final = 10
"""The columns that fit on a page. A wider table is printed in several parts."""
CELL_PADDING: Final = 10
UNWRAPPED_CHARS_MAX: Final = 19  # a date with its time
CODE_LINE_MAX: Final = 100
TABLE_START_HEIGHT: Final = 70.0
"""The room that a table's title, header and first rows need, in points."""
POINTS_PER_PIXEL: Final = 0.42
ROW_HEIGHT_PX: Final = 26
IMAGE_PIXELS_MAX: Final = 25_000_000
"""A larger image is not decoded, because a small file can expand to gigabytes."""
TILE_PADDING: Final = 6
TILE_HEIGHT_MAX: Final = A4[1] - 50 * mm
TEXT: Final = ParagraphStyle("text", fontName=REGULAR, fontSize=10, leading=14, spaceBefore=6)
TITLE: Final = ParagraphStyle("title", fontName=BOLD, fontSize=18, leading=22, spaceAfter=2)
HEAD: Final = ParagraphStyle("head", fontName=BOLD, fontSize=13, leading=17, spaceBefore=14)
TILE_HEAD: Final = ParagraphStyle("tile", HEAD, fontSize=10, leading=12)
NAME: Final = ParagraphStyle("name", TEXT, fontSize=8.5, textColor=GREY, spaceAfter=3)
META: Final = ParagraphStyle("meta", TEXT, fontSize=8, leading=10, textColor=GREY)
CELL: Final = ParagraphStyle("cell", TEXT, fontSize=7.5, leading=9.5)
NUMBER: Final = ParagraphStyle("number", CELL, alignment=2)
CODE: Final = ParagraphStyle("code", CELL, fontName=MONOSPACE)


def pdf(report: Report) -> bytes:
    """Render a report as a reproducible PDF."""
    register_fonts()
    sink = io.BytesIO()
    frame = SimpleDocTemplate(
        sink,
        pagesize=A4,
        leftMargin=18 * mm,
        rightMargin=18 * mm,
        topMargin=16 * mm,
        bottomMargin=16 * mm,
        title=report.title,
        author="Chronos",
        invariant=1,
    )
    story: list[Flowable] = [
        _paragraph(report.title, TITLE),
        _paragraph(scope_text(report), META),
        _paragraph(report.summary, TEXT),
    ]
    if report.figures:
        story += [Spacer(1, 6), _figures(report)]
    for row in report.grid():
        story += _row([report.sections[index] for index in row], empty_table_text(report))
    texts = (part for part, _ in font_runs("".join(set(repr(report))), REGULAR))
    if any(MISSING in part for part in texts):
        note = f"{MISSING} stands for a character that a PDF cannot show here. Export HTML or XLSX."
        story.append(_paragraph(note, META))
    frame.build(story, onFirstPage=_page, onLaterPages=_page)
    return sink.getvalue()


def _paragraph(text: str, style: ParagraphStyle) -> Paragraph:
    return Paragraph(markup(text, style.fontName), style)


def _page(canvas: Canvas, frame: SimpleDocTemplate) -> None:
    canvas.setFont(REGULAR, 7)
    canvas.setFillColor(GREY)
    canvas.drawRightString(A4[0] - 18 * mm, 9 * mm, f"Page {frame.page}")


def _figures(report: Report) -> Grid:
    cells = [
        [_paragraph(figure.title, META) for figure in report.figures],
        [_paragraph(format_cell(figure.value, figure.unit), HEAD) for figure in report.figures],
        [_paragraph(figure.note, META) for figure in report.figures],
    ]
    return Grid(cells, colWidths=[CONTENT_WIDTH / len(report.figures)] * len(report.figures))


def _row(sections: list[Section], empty_text: str) -> list[Flowable]:
    """Lay out a row of the grid. Only a section of full width can continue on the next page."""
    first = sections[0]
    if not first.tile or (first.layout.width == GRID_COLUMNS and (first.tables or first.code)):
        return _section(first, empty_text, CONTENT_WIDTH)
    inner = CONTENT_WIDTH - 12  # the page's frame has a padding
    widths = [inner * section.layout.width / GRID_COLUMNS for section in sections]
    tiles = [
        _tile(section, empty_text, width - 2 * TILE_PADDING)
        for section, width in zip(sections, widths, strict=True)
    ]
    style: list[tuple[Any, ...]] = [
        ("GRID", (0, 0), (-1, -1), 0.5, RULE),
        ("VALIGN", (0, 0), (-1, -1), "TOP"),
        ("TOPPADDING", (0, 0), (-1, -1), TILE_PADDING),
    ]
    return [Grid([tiles], widths, style=style, hAlign="LEFT", spaceBefore=TILE_PADDING)]


def _tile(section: Section, empty_text: str, width: float) -> Flowable:
    """Lay out a tile. As on the screen, its table shows the rows that fit its height."""
    count = section.layout.height // ROW_HEIGHT_PX
    tables = tuple(
        replace(
            table,
            title=f"The first {count} of {len(table.rows) + table.omitted:,} rows",
            rows=table.rows[:count],
        )
        if len(table.rows) > count
        else table
        for table in section.tables
    )
    story = _section(replace(section, tables=tables), empty_text, width)
    content = [item for item in story if not isinstance(item, CondPageBreak)]
    return KeepInFrame(width, TILE_HEIGHT_MAX, content, mode="shrink")


def _section(section: Section, empty_text: str, width: float) -> list[Flowable]:
    """Lay out a section. A heading starts a new page rather than leave its content behind."""
    drawings = [
        (chart, chart_drawing(chart, width, section.layout.height * POINTS_PER_PIXEL))
        for chart in section.charts
        if chart.labels
    ]
    # The heading needs room for the prose and for the start of the first chart or table.
    first_height = drawings[0][1].height + 25 if drawings else TABLE_START_HEIGHT
    story: list[Flowable] = [CondPageBreak(35 + 30 * len(section.prose) + first_height)]
    story += [
        _paragraph(section.title, TILE_HEAD if section.tile else HEAD),
        *(_paragraph(text, TEXT) for text in section.prose),
    ]
    for chart, drawing in drawings:
        story += [
            CondPageBreak(drawing.height + 25),
            _paragraph(chart.title, NAME),
            drawing,
            _paragraph(chart.note, META),
        ]
    for part in (part for table in section.tables for part in _column_groups(table, width)):
        story.append(CondPageBreak(TABLE_START_HEIGHT))
        if part.title != section.title:
            story.append(_paragraph(part.title, NAME))
        story.append(_grid(part, width) if part.rows else _paragraph(empty_text, META))
    if section.file and section.file.image:
        story.append(_image(section.file, width))
    if section.code:
        lines = (
            part
            for line in section.code.expandtabs(4).splitlines()
            for part in textwrap.wrap(line, CODE_LINE_MAX) or [""]
        )
        story.append(XPreformatted(markup("\n".join(lines), MONOSPACE), CODE))
    return story


def _image(file: ShownFile, width: float) -> Flowable:
    """Fit an image into a width and into half a page. One that cannot be drawn gets a note."""
    try:
        reader: Any = ImageReader(io.BytesIO(file.image))
        across, down = reader.getSize()
        is_drawable = across * down <= IMAGE_PIXELS_MAX and bool(reader.getRGBData())
    except Exception:  # each decoder has its own errors, and there is none for SVG
        is_drawable = False
    if not is_drawable:
        return _paragraph("This image cannot be shown in a PDF. Export HTML to see it.", META)
    scale = min(width / across, TILE_HEIGHT_MAX / 2 / down, 1)
    return Image(io.BytesIO(file.image), across * scale, down * scale, hAlign="LEFT")


def _column_groups(table: Table, width: float) -> list[Table]:
    """Split a table that is too wide. Each part repeats the first column, which names the rows."""
    count, step = len(table.columns), round(COLUMNS_MAX * width / CONTENT_WIDTH) - 1
    if count <= step + 1 or not table.rows:
        return [table]
    return [
        Table(
            name=table.name,
            title=f"{table.title} (columns {first + 1} to {min(first + step, count)})",
            columns=(table.columns[0], *table.columns[first : first + step]),
            rows=tuple((row[0], *row[first : first + step]) for row in table.rows),
        )
        for first in range(1, count, step)
    ]


def _column_widths(table: Table, total: float) -> list[float]:
    """Give each column room for its longest word, and divide the rest by its longest text."""

    def width(texts: Iterable[str], limit: float) -> float:
        longest = max(stringWidth(text, REGULAR, CELL.fontSize) for text in ("", *texts))
        return float(min(longest + CELL_PADDING, limit))

    needed, wanted = [], []
    for index, column in enumerate(table.columns):
        texts = {format_cell(row[index], column.unit) for row in table.rows}
        words = [word for text in (column.title, *texts) for word in text.split()]
        short = (text for text in texts if len(text) <= UNWRAPPED_CHARS_MAX)
        needed.append(width((*words, *short), CONTENT_WIDTH / 3))
        wanted.append(width((column.title, *texts), CONTENT_WIDTH / 2))
    spare, lacking = total - sum(needed), sum(wanted) - sum(needed)
    share = min(max(spare, 0) / lacking, 1) if lacking else 0
    widths = [least + share * (most - least) for least, most in zip(needed, wanted, strict=True)]
    return [total * part / sum(widths) for part in widths]


def _grid(table: Table, width: float) -> Flowable:
    looks = [CELL if column.unit == "text" else NUMBER for column in table.columns]
    lines = [
        [
            _paragraph(column.title, cell_style)
            for column, cell_style in zip(table.columns, looks, strict=True)
        ],
        *(
            [
                _paragraph(format_cell(cell, column.unit), cell_style)
                for cell, column, cell_style in zip(row, table.columns, looks, strict=True)
            ]
            for row in table.rows
        ),
    ]
    style: list[tuple[Any, ...]] = [
        ("LINEBELOW", (0, 0), (-1, -1), 0.4, RULE),
        ("VALIGN", (0, 0), (-1, -1), "TOP"),
        ("LEFTPADDING", (0, 0), (-1, -1), 2),
        ("TOPPADDING", (0, 0), (-1, -1), 1),
        ("BOTTOMPADDING", (0, 0), (-1, -1), 3),
    ]
    widths = _column_widths(table, width)
    return Grid(lines, colWidths=widths, repeatRows=1, splitInRow=1, style=TableStyle(style))
