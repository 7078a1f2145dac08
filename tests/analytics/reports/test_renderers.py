"""Tests that every report format has the same content and escapes user text."""

from __future__ import annotations

import csv
import io
import re
import sys
import zipfile
from html import unescape

import msgspec
import openpyxl
import pyarrow.parquet as pq
import pypdf
import pytest

from analytics.reports.document import Chart, Column, Figure, Report, Section, table
from analytics.reports.formats import DOCUMENT_FORMATS, TABLE_FORMATS, render
from analytics.reports.parameters import FORMS
from engine.core.errors import InvalidDocument
from engine.core.extras import install_advice

HOSTILE = '=cmd|"/c calc"!A1<script>alert(1)</script>'
COLUMNS = (Column("job", "Job", "text"), Column("runs", "Runs"), Column("share", "Share", "share"))


@pytest.fixture
def report() -> Report:
    rows = [(HOSTILE, 12_345, 0.9912), ("data/nächtlich", 7, None)]
    chart = Chart(
        title="Runs by day",
        shape="bars",
        unit="count",
        labels=("2026-11-01", "2026-11-02"),
        series={"succeeded": (10.0, 0.0), "failed": (1.0, None)},
        tones=("calm", "bad"),
    )
    return Report(
        kind="weekly",
        title="Weekly operations",
        summary=f"12,345 runs; {HOSTILE}",
        since="2026-11-01T00:00:00Z",
        until="2026-11-08T00:00:00Z",
        zone="Europe/Berlin",
        upto=42,
        filters={"namespace": HOSTILE},
        figures=(Figure(title="Runs", value=12_345, unit="count", note="more than before"),),
        sections=(
            Section(
                title="Jobs",
                prose=("All listed.",),
                charts=(chart,),
                tables=(table("jobs", "Jobs", COLUMNS, rows), table("none", "None", COLUMNS, [])),
            ),
        ),
    )


def test_every_format_can_be_rendered(report: Report) -> None:
    assert set(FORMS) == {*DOCUMENT_FORMATS, *TABLE_FORMATS}
    assert all(render(report, form).data for form in FORMS)


def test_html_loads_no_external_resources_and_allows_only_its_own_scripts(report: Report) -> None:
    text = render(report, "html").data.decode()
    assert "default-src 'none'" in text
    (sources,) = re.findall(r"script-src ([^;\"]*)", text)
    assert all(source.startswith("'sha256-") for source in sources.split())
    assert "<script>" not in text
    assert "&lt;script&gt;" in text
    assert not re.search(r'(?:src|href)="', text)
    assert "12,345" in text
    assert "99.12 %" in text


def test_html_without_a_chart_has_no_script(report: Report) -> None:
    bare = msgspec.structs.replace(report, sections=())
    assert "<script" not in render(bare, "html").data.decode()


def test_html_names_the_missing_extra_for_charts(
    report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "plotly.offline", None)
    text = render(report, "html").data.decode()
    assert install_advice("reports") in unescape(text)
    assert len(text) < 20_000


def test_pdf_contains_the_text_and_numbers(report: Report) -> None:
    pages = pypdf.PdfReader(io.BytesIO(render(report, "pdf").data)).pages
    text = "\n".join(page.extract_text() for page in pages)
    assert "Weekly operations" in text
    assert "12,345" in text
    assert "nächtlich" in text


def test_workbook_preserves_cell_types(report: Report) -> None:
    book = openpyxl.load_workbook(io.BytesIO(render(report, "xlsx").data))
    assert book.sheetnames == ["summary", "jobs", "none", "chart data"]
    cells = [[cell.value for cell in row] for row in book["jobs"].iter_rows()]
    assert cells == [
        ["Job", "Runs", "Share"],
        [HOSTILE, 12_345, 0.9912],
        ["data/nächtlich", 7, None],
    ]
    assert book["jobs"]["A2"].data_type == "s"


def test_csv_has_one_file_per_table_and_escapes_formulas(report: Report) -> None:
    archive = zipfile.ZipFile(io.BytesIO(render(report, "csv").data))
    assert archive.namelist() == ["jobs.csv", "none.csv"]
    rows = list(csv.reader(io.StringIO(archive.read("jobs.csv").decode())))
    assert rows[0] == ["job", "runs", "share"]
    assert rows[1] == ["'" + HOSTILE, "12345", "0.9912"]
    assert render(report, "csv", "none").data.decode().strip() == "job,runs,share"


def test_parquet_keeps_types(report: Report) -> None:
    loaded = pq.read_table(io.BytesIO(render(report, "parquet", "jobs").data))
    assert loaded.to_pylist()[1] == {"job": "data/nächtlich", "runs": 7, "share": None}


def test_unknown_table_is_rejected(report: Report) -> None:
    with pytest.raises(InvalidDocument, match=r"table.*one of jobs, none"):
        render(report, "csv", "job")


@pytest.mark.parametrize("form", [form for form in FORMS if form != "xlsx"])
def test_equal_reports_give_equal_bytes(report: Report, form: str) -> None:
    assert render(report, form).data == render(report, form).data
