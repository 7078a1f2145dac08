"""Tests for reports of a user's SQL query, and their charts in each format."""

from __future__ import annotations

import io
import re
import zipfile
from typing import Any

import openpyxl
import pypdf
import pytest

from analytics.charts.query_chart import query_charts
from analytics.reports.document import Report
from analytics.reports.formats import render
from analytics.reports.query import QueryResult, query_report
from engine.core.errors import InvalidDocument
from engine.model.kinds.query import QueryChart

FORMULA = "=Sheet1!$A$1"
TYPES = {"day": "DATE", "job": "VARCHAR", "change": "DOUBLE", "runs": "BIGINT"}
ROWS = [
    ["2026-11-09", FORMULA, 0.0004, 1],
    ["2026-11-01", FORMULA, -2.5, 2],
    ["2026-11-01", "backup", 3.0, 3],
    ["2026-11-01", "backup", 4.0, 4],
    ["2026-11-02", "backup", None, 5],
]


def report_of(rows: list[Any] = ROWS, types: dict[str, str] = TYPES, **chart: str) -> Report:
    columns = [{"name": name, "type": kind} for name, kind in types.items()]
    result = QueryResult(columns, rows, truncated=False, as_of="2026-11-10T00:00:00Z")
    charts = query_charts(lambda _: result, "", QueryChart(**chart))
    return query_report(FORMULA, "SELECT <b>", {"n": 1}, result, charts)


def pdf_text(report: Report) -> str:
    pages = pypdf.PdfReader(io.BytesIO(render(report, "pdf").data)).pages
    return "".join(page.extract_text() for page in pages)


def test_bars_add_up_repeated_points_and_lines_keep_them() -> None:
    (bars,) = report_of(kind="bar").sections[0].charts
    assert bars.labels == ("2026-11-01", "2026-11-09")
    assert bars.series == {FORMULA: (-2.5, 0.0004), "backup": (7.0, None)}
    (line,) = report_of().sections[0].charts
    assert (line.shape, line.series["backup"]) == ("line", (3.0, 4.0, None))
    assert len(report_of(x="day", panels="job").sections[0].charts) == 2


@pytest.mark.parametrize(
    ("kind", "x", "element"),
    [
        ("bar", "job", "barChart"),
        ("area", "day", "areaChart"),
        ("line", "day", "scatterChart"),
        ("line", "job", "lineChart"),
        ("point", "runs", "scatterChart"),
    ],
)
def test_each_chart_is_drawn_in_each_format_without_formulas(
    kind: str, x: str, element: str
) -> None:
    report = report_of(kind=kind, x=x, y="change", color="job")
    with zipfile.ZipFile(io.BytesIO(render(report, "xlsx").data)) as book:
        chart = book.read("xl/charts/chart1.xml").decode()
        assert not any(b"<f>" in book.read(name) for name in book.namelist())
    assert f"<c:{element}>" in chart
    assert all(ref.startswith("'chart data'!") for ref in re.findall("<c:f>(.*?)</c:f>", chart))
    text = pdf_text(report)
    assert all(part in text for part in (f"change by {x} and job", "0.0004", "SELECT <b>"))
    assert b"SELECT &lt;b&gt;" in render(report, "html").data


def test_values_that_a_spreadsheet_cannot_hold_are_text_or_marked() -> None:
    types = {"big": "BIGINT", "list": "INTEGER[]", "flag": "BOOLEAN", "long": "VARCHAR"}
    report = report_of([[2**60, [1, 2], True, "x" * 40_000]], types, kind="none")
    sheet = openpyxl.load_workbook(io.BytesIO(render(report, "xlsx").data))["result"]
    *values, long = (cell.value for cell in sheet[2])
    assert values == [str(2**60), "[1,2]", "true"]
    assert str(long).endswith("x [truncated]")


def test_wide_and_empty_results_are_printed() -> None:
    types = {f"c{number}": "VARCHAR" for number in range(45)}
    text = pdf_text(report_of([["backup", *["text"] * 44]], types))
    assert ("columns 38 to 45" in text, text.count("backup")) == (True, 5)
    assert "No rows match." in pdf_text(report_of([]))


@pytest.mark.parametrize(("field", "column"), [("x", "nothing"), ("y", "job")])
def test_a_column_that_cannot_be_drawn_is_refused(field: str, column: str) -> None:
    with pytest.raises(InvalidDocument, match=f"chart.{field}"):
        report_of(ROWS, TYPES, **{field: column})
