"""Renders a report as an A4 PDF with its text, headline numbers, charts and tables."""

from __future__ import annotations

import io
from html import escape
from typing import Any, Final

from reportlab.lib.pagesizes import A4
from reportlab.lib.styles import ParagraphStyle, getSampleStyleSheet
from reportlab.lib.units import mm
from reportlab.pdfgen.canvas import Canvas
from reportlab.platypus import (
    Flowable,
    Paragraph,
    Preformatted,
    SimpleDocTemplate,
    Spacer,
    TableStyle,
)
from reportlab.platypus import Table as Grid

from analytics.reports.document import Report, Section, Table
from analytics.reports.renderers.pdf_chart import GREY, RULE, chart_drawing, printable
from analytics.reports.wording import empty_table_text, format_cell, scope_text

CONTENT_WIDTH: Final = A4[0] - 36 * mm
COLUMNS_MAX: Final = 10
"""The columns that fit on a page. A wider table is printed in several parts."""
CODE_LINE_MAX: Final = 100
_BASE_STYLES: Final = getSampleStyleSheet()
TITLE: Final = ParagraphStyle("title", _BASE_STYLES["Heading1"], fontSize=18, spaceAfter=2)
HEAD: Final = ParagraphStyle("head", _BASE_STYLES["Heading2"], fontSize=13, spaceBefore=12)
NAME: Final = ParagraphStyle("name", _BASE_STYLES["Heading4"], fontSize=9, textColor=GREY)
CHART: Final = ParagraphStyle("chart", NAME, keepWithNext=1)
TEXT: Final = ParagraphStyle("text", _BASE_STYLES["BodyText"], fontSize=10, leading=14)
META: Final = ParagraphStyle("meta", TEXT, fontSize=8, textColor=GREY)
CELL: Final = ParagraphStyle("cell", TEXT, fontSize=7.5, leading=9.5, wordWrap="CJK")
NUMBER: Final = ParagraphStyle("number", CELL, alignment=2)
CODE: Final = ParagraphStyle("code", CELL, fontName="Courier")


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
    story: list[Flowable] = [
        _paragraph(report.title, TITLE),
        _paragraph(scope_text(report), META),
        _paragraph(report.summary, TEXT),
    ]
    if report.figures:
        story += [Spacer(1, 6), _figures(report)]
    for section in report.sections:
        story += _section(section, empty_table_text(report))
    frame.build(story, onFirstPage=_page, onLaterPages=_page)
    return sink.getvalue()


def _paragraph(text: str, style: ParagraphStyle) -> Paragraph:
    return Paragraph(escape(printable(text)), style)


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


def _section(section: Section, empty_text: str) -> list[Flowable]:
    story: list[Flowable] = [_paragraph(section.title, HEAD)]
    story += [_paragraph(text, TEXT) for text in section.prose]
    for chart in section.charts:
        if chart.labels:
            story += [_paragraph(chart.title, CHART), chart_drawing(chart, CONTENT_WIDTH)]
    for table in section.tables:
        if not table.rows:
            story += [_paragraph(table.title, NAME), _paragraph(empty_text, META)]
            continue
        for part in _page_wide_parts(table):
            story += [_paragraph(part.title, NAME), _grid(part)]
    if section.code:
        code = printable(section.code.expandtabs(4))
        story.append(Preformatted(code, CODE, maxLineLength=CODE_LINE_MAX))
    return story


def _page_wide_parts(table: Table) -> list[Table]:
    count = len(table.columns)
    if count <= COLUMNS_MAX:
        return [table]
    return [
        Table(
            name=table.name,
            title=f"{table.title}, columns {first + 1} to {min(first + COLUMNS_MAX, count)}",
            columns=table.columns[first : first + COLUMNS_MAX],
            rows=tuple(row[first : first + COLUMNS_MAX] for row in table.rows),
        )
        for first in range(0, count, COLUMNS_MAX)
    ]


def _grid(table: Table) -> Flowable:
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
