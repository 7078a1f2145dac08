"""Renders a report as an A4 PDF with its text, headline numbers, charts and tables."""

from __future__ import annotations

import io
from html import escape
from typing import Any, Final, Literal

from reportlab.graphics.shapes import Drawing, Line, PolyLine, Rect, String
from reportlab.lib import colors
from reportlab.lib.pagesizes import A4
from reportlab.lib.styles import ParagraphStyle, getSampleStyleSheet
from reportlab.lib.units import mm
from reportlab.pdfgen.canvas import Canvas
from reportlab.platypus import Flowable, Paragraph, SimpleDocTemplate, Spacer, TableStyle
from reportlab.platypus import Table as Grid

from analytics.charts.colors import TONES
from analytics.reports.document import Chart, Report, Section, Table
from analytics.reports.wording import format_cell

CONTENT_WIDTH: Final = A4[0] - 36 * mm
CHART_HEIGHT: Final = 110.0
LEFT: Final = 36.0
LABELS_MAX: Final = 12
TONE_COLORS: Final = {tone: colors.HexColor(color) for tone, color in TONES.items()}
GREY: Final = colors.HexColor("#5b6678")
RULE: Final = colors.HexColor("#e2e6ee")
_BASE_STYLES: Final = getSampleStyleSheet()
TITLE: Final = ParagraphStyle("title", _BASE_STYLES["Heading1"], fontSize=18, spaceAfter=2)
HEAD: Final = ParagraphStyle("head", _BASE_STYLES["Heading2"], fontSize=13, spaceBefore=12)
NAME: Final = ParagraphStyle("name", _BASE_STYLES["Heading4"], fontSize=9, textColor=GREY)
CHART: Final = ParagraphStyle("chart", NAME, keepWithNext=1)
TEXT: Final = ParagraphStyle("text", _BASE_STYLES["BodyText"], fontSize=10, leading=14)
META: Final = ParagraphStyle("meta", TEXT, fontSize=8, textColor=GREY)
CELL: Final = ParagraphStyle("cell", TEXT, fontSize=7.5, leading=9.5, wordWrap="CJK")
NUMBER: Final = ParagraphStyle("number", CELL, alignment=2)


def pdf(report: Report) -> bytes:
    """Render a report as a reproducible PDF. Characters outside Latin-1 become "?"."""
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
    filters = "".join(f" · {name} {value}" for name, value in report.filters.items())
    story: list[Flowable] = [
        _paragraph(report.title, TITLE),
        _paragraph(
            f"{report.since} to {report.until} (UTC), days and hours in {report.zone}{filters}",
            META,
        ),
        _paragraph(report.summary, TEXT),
        Spacer(1, 6),
        _figures(report),
    ]
    for section in report.sections:
        story += _section(section)
    frame.build(story, onFirstPage=_page, onLaterPages=_page)
    return sink.getvalue()


def _paragraph(text: str, style: ParagraphStyle) -> Paragraph:
    return Paragraph(escape(_printable(text)), style)


def _printable(text: str) -> str:
    """Replace the characters that the standard PDF fonts cannot draw."""
    return text.replace("“", '"').replace("”", '"').encode("latin-1", "replace").decode("latin-1")


def _page(canvas: Canvas, frame: SimpleDocTemplate) -> None:
    canvas.setFont("Helvetica", 7)
    canvas.setFillColor(GREY)
    canvas.drawRightString(A4[0] - 18 * mm, 9 * mm, f"Page {frame.page}")


def _figures(report: Report) -> Grid:
    cells = [
        [_paragraph(figure.title, META) for figure in report.figures],
        [_paragraph(format_cell(figure.value, figure.unit), HEAD) for figure in report.figures],
        [_paragraph(figure.note, META) for figure in report.figures],
    ]
    return Grid(cells, colWidths=[CONTENT_WIDTH / len(report.figures)] * len(report.figures))


def _section(section: Section) -> list[Flowable]:
    story: list[Flowable] = [_paragraph(section.title, HEAD)]
    story += [_paragraph(text, TEXT) for text in section.prose]
    for chart in section.charts:
        if chart.labels:
            story += [_paragraph(chart.title, CHART), _drawing(chart)]
    for table in section.tables:
        story += [_paragraph(table.title, NAME), _grid(table)]
    return story


def _grid(table: Table) -> Flowable:
    if not table.rows:
        return _paragraph("None in this period.", META)
    looks = [CELL if column.unit == "text" else NUMBER for column in table.columns]
    shares = [3.0 if column.unit == "text" else 1.5 for column in table.columns]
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
    widths = [CONTENT_WIDTH * share / sum(shares) for share in shares]
    return Grid(lines, colWidths=widths, repeatRows=1, splitInRow=1, style=TableStyle(style))


def _drawing(chart: Chart) -> Drawing:
    drawing, top = Drawing(CONTENT_WIDTH, CHART_HEIGHT + 14), _axis_maximum(chart)
    wide = (CONTENT_WIDTH - LEFT) / len(chart.labels)
    for mark in (0.0, top / 2, top):
        y = 14 + mark / top * (CHART_HEIGHT - 10)
        drawing.add(Line(LEFT, y, CONTENT_WIDTH, y, strokeColor=RULE, strokeWidth=0.5))
        drawing.add(_label(LEFT - 4, y - 2, format_cell(mark, chart.unit), "end"))
    for index in range(0, len(chart.labels), _label_interval(len(chart.labels))):
        drawing.add(_label(LEFT + wide * (index + 0.5), 3, chart.labels[index], "middle"))
    floor = [14.0] * len(chart.labels)
    for tone, values in zip(chart.tones, chart.series.values(), strict=True):
        color, points = TONE_COLORS[tone], []
        for index, value in enumerate(values):
            high, x = (value or 0) / top * (CHART_HEIGHT - 10), LEFT + wide * (index + 0.5)
            if chart.shape == "bars" and not high:
                continue  # a bar of zero height would be drawn as a line
            if chart.shape == "bars":
                bar = min(wide * 0.7, 24)
                box = Rect(x - bar / 2, floor[index], bar, high)
                box.fillColor, box.strokeColor = color, None
                drawing.add(box)
                floor[index] += high
            elif value is not None:
                points += [x, 14 + high]
        if len(points) > 2:
            drawing.add(PolyLine(points, strokeColor=color, strokeWidth=1.4))
    return drawing


def _axis_maximum(chart: Chart) -> float:
    """Return the top of a chart's y-axis: just above the largest bar or point, and never 0."""
    values = list(chart.series.values())
    if chart.shape == "bars":
        heights = [sum(value or 0 for value in column) for column in zip(*values, strict=True)]
    else:
        heights = [value for series in values for value in series if value is not None]
    return max(heights, default=0) * 1.08 or 1.0


def _label_interval(labels: int) -> int:
    """Return the interval at which axis labels are drawn so that they do not overlap."""
    return max(1, -(-labels // LABELS_MAX))


def _label(x: float, y: float, text: str, anchor: Literal["middle", "end"]) -> String:
    return String(x, y, text, fontSize=6.5, fillColor=GREY, textAnchor=anchor)
