import csv
import io
import re
from pathlib import Path

import duckdb
import pytest

from engine.history.export.csv_export import rows_to_csv
from engine.history.sandbox.result_formats import encode

ROOT = Path(__file__).parents[3]
FORMULAS = ["=1+1", "+A1", "-1+1", "@SUM(A1)", "\t=1", "\r=1", "\n=1", "\uff1d1+1"]


def cells(data):
    return [*csv.reader(io.StringIO(data.decode(), newline=""))]


def query_as_csv(sql, *values):
    with duckdb.connect() as db:
        return encode(db.sql(sql, params=values or None).to_arrow_table(), "csv")


@pytest.mark.parametrize("line_end", ["\r\n", "\n"])
def test_formulas_in_rows_are_escaped(line_end):
    data = rows_to_csv([FORMULAS, [-1, -0.5, "-0.25", None, "a=b", "a\r=1"]], line_end)
    assert cells(data) == [
        ["'" + text for text in FORMULAS],
        ["-1", "-0.5", "-0.25", "", "a=b", "a\r=1"],
    ]


def test_formulas_in_query_results_are_escaped():
    data = query_as_csv("""SELECT unnest(?) AS "=name", '=1'::ENUM('=1') AS kind""", FORMULAS)
    assert cells(data) == [["'=name", "kind"], *(["'" + text, "'=1"] for text in FORMULAS)]


def test_numbers_in_query_results_stay_numbers():
    data = query_as_csv("SELECT -1 a, -0.5::DOUBLE b, -INTERVAL 9 SECOND c, NULL::TEXT d, '' e")
    assert data == b'"a","b","c","d","e"\n-1,-0.5,"-9.0",,""\n'


def test_no_other_module_writes_csv():
    writers = {
        path.relative_to(ROOT).as_posix()
        for package in ("analytics", "app", "engine", "pages")
        for path in (ROOT / package).rglob("*.py")
        if re.search(
            r"csv\w*\.writer\b|DictWriter|write_csv|CSVWriter|\.to_csv\(", path.read_text()
        )
    }
    assert writers == {"engine/history/export/csv_export.py"}
