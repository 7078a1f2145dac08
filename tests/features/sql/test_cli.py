"""Tests for exporting a query as a report with `chronosctl`."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

import pypdf
import pytest

from tests.kit.fixtures.cli import Run

SQL = "SELECT 'job-' || range AS job, range AS runs FROM range(3)"


@pytest.mark.slow
def test_a_truncated_report_says_so(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "runs.pdf"
    result = run("sql", SQL, "--limit", "2", "--title", "Mine", "--file", str(file))
    assert "more than 2 rows" in result.stderr
    text = pypdf.PdfReader(file).pages[0].extract_text()
    assert all(part in text for part in ("Mine (truncated)", "first 2 rows", "runs by job"))


@pytest.mark.main_path
def test_a_saved_query_is_exported_with_its_chart_and_defaults(run: Run, tmp_path: Path) -> None:
    saved, file = tmp_path / "query.yaml", tmp_path / "runs.xlsx"
    sql = SQL.replace("range(3)", "range($n)")
    saved.write_text(
        f"name: mine\nsql: {sql}\nparameters: [{{name: n, default: 3}}]\nchart: {{kind: area}}\n"
    )
    assert run("query", "save", "-f", str(saved)).exit_code == 0
    result = run("query", "run", "mine", "--file", str(file))
    assert result.exit_code == 0, result.output
    with zipfile.ZipFile(file) as book:
        assert b"<c:areaChart>" in book.read("xl/charts/chart1.xml")


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        ("a.pdf", ("--limit", "1001"), "at most 1,000 rows"),
        ("a.pdf", ("--chart", "y=job"), "has no numbers"),
        ("a.pdf", ("--chart", "kind=pie"), "chart.kind"),
        ("a.pdf", ("--chart", "line"), "name=value"),
        ("a.csv", ("--title", "Mine"), "only applies to reports"),
    ],
)
def test_invalid_report_options_are_refused(
    run: Run, tmp_path: Path, name: str, options: tuple[str, ...], message: str
) -> None:
    result = run("sql", SQL, "--file", str(tmp_path / name), *options)
    assert result.exit_code != 0
    assert message in " ".join(result.stderr.split())
    assert not (tmp_path / name).exists()


def test_json_output_keeps_columns_with_the_same_name(run: Run) -> None:
    result = run("sql", "SELECT 1 AS id, 2 AS id", "-o", "json")
    assert json.loads(result.stdout) == [{"id": 1, "id_1": 2}]


@pytest.mark.slow
def test_the_extension_selects_the_format_of_a_built_in_report(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "slo.PDF"
    assert run("report", "generate", "reliability", "-o", str(file)).exit_code == 0
    assert file.read_bytes().startswith(b"%PDF")


def test_a_query_is_saved_beside_another_teams_and_used_as_a_report(run, tmp_path):
    saved, file = tmp_path / "query.yaml", tmp_path / "rows.csv"
    for fields in ("namespace: pay\nsql: SELECT 1 AS n", "sql: SELECT 2 AS n"):
        saved.write_text(f"kind: query\nname: nightly\n{fields}\n")
        assert run("query", "save", "-f", str(saved)).exit_code == 0
    result = run("report", "generate", "pay/nightly", "--table", "nightly", "-o", str(file))
    assert (result.exit_code, file.read_text("utf-8-sig").split()) == (0, ["n", "1"])
