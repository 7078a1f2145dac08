"""Tests for the URLs of tables and saved queries, and for the export of a DuckDB file."""

from __future__ import annotations

import io
import json
from contextlib import closing

import duckdb
import httpx
import pandas as pd
import pytest

from app.client.api import ApiClient
from tests.kit.fixtures.cli import server

READERS = {"csv": pd.read_csv, "json": pd.read_json, "parquet": pd.read_parquet}
NAMES = ["nightly", "ночью"]


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with server(tmp_path_factory.mktemp("files")) as served, closing(ApiClient(served.url)) as api:
        run = {"job_name": "old", "completed_at": "2026-01-05T03:00:00Z", "status": "failed"}
        runs = [
            run | {"error": name, "completed_at": f"2026-01-0{day}T03:00:00Z"}
            for day, name in enumerate(NAMES, 1)
        ]
        api.request("POST", "/api/v1/history/import", document={"label": "a", "executions": runs})
        sql = "SELECT range AS n, -range AS n FROM range($count)"
        api.queries.create(
            {"name": "n", "sql": sql, "parameters": [{"name": "count", "default": 2}]}
        )
        yield served


def get(served, path):
    return httpx.get(f"{served.url}/api/v1/sql/{path}", timeout=120)


@pytest.mark.parametrize("extension", READERS)
def test_a_table_is_read_from_its_url(served, extension):
    table = READERS[extension](io.BytesIO(get(served, f"tables/executions.{extension}").content))
    assert sorted(table["error"]) == NAMES


def test_a_saved_query_takes_its_parameters_from_the_url(served):
    assert get(served, "queries/n.json").json() == [{"n": 0, "n_1": 0}, {"n": 1, "n_1": -1}]
    assert get(served, "queries/n.json?param=count=0").json() == []


@pytest.mark.slow
def test_json_has_all_rows_of_a_large_result(served):
    assert len(get(served, "queries/n.json?param=count=600000").json()) == 600_000


@pytest.mark.parametrize(
    ("path", "status", "text"),
    [
        ("tables/nope.csv", 404, "one of anomalies"),
        ("tables/executions.xml", 400, "parquet"),
        ("queries/n.csv?param=limit=5", 400, "limit does not appear"),
        ("queries/nope.csv", 404, "saved query"),
        ("queries/n.csv?param=count=many", 400, "is not an integer"),
        ("queries/n.csv?param=count=1&param=count=2", 400, "one value"),
    ],
)
def test_a_wrong_url_is_explained(served, path, status, text):
    response = get(served, path)
    assert (response.status_code, text in response.text) == (status, True)


@pytest.mark.slow
def test_a_database_file_has_the_same_tables_and_views(served, run, tmp_path):
    file = tmp_path / "history.duckdb"
    file.write_text("an earlier export")
    result = run("query", "export-database", str(file))
    assert "executions: 2 rows" in result.stderr
    assert [*tmp_path.glob("*history*")] == [file]
    with closing(duckdb.connect(file, read_only=True)) as db:
        for sql in (
            "SELECT name, column_names, column_types FROM (SHOW ALL TABLES)",
            "SELECT id, error, d::TEXT, tags FROM executions ORDER BY 1",
            "SELECT count(*) FROM steps",
        ):
            remote = json.loads(run("sql", sql, "-o", "json").stdout)
            assert db.execute(sql).fetchall() == [tuple(row.values()) for row in remote]


def test_a_database_file_needs_an_existing_directory(run, tmp_path):
    result = run("query", "export-database", str(tmp_path / "missing" / "history.duckdb"))
    assert (result.exit_code, "existing directory" in result.stderr) == (2, True)
