"""Tests of the SQL workbench on a real node: parameters, plans and saved queries."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from app.client.api import ApiClient
from app.client.errors import ApiError
from app.features.sql.saved_queries import built_in_names
from tests.kit.cluster import Cluster, Node, wait_for

pytestmark = pytest.mark.slow

ENDLESS = (
    "SELECT count(*) FROM range(10000000) a, range(10000000) b WHERE a.range % 7 = b.range % 5"
)
READER = """import sys, duckdb, pyarrow.dataset as ds
root = f"{sys.argv[1]}/executions"

def read(count):
    for _ in range(10):
        try:
            return count()
        except (duckdb.IOException, FileNotFoundError):  # merged: list again, as the manual says
            pass
    return count()

query = f"SELECT count(*) FROM read_parquet('{root}/**/*.parquet', hive_partitioning = true)"
for _ in range(20):
    assert read(lambda: duckdb.sql(query).fetchall()[0][0]) > 1000
print(read(lambda: ds.dataset(root, format="parquet", partitioning="hive").count_rows()))
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    cluster = Cluster(tmp_path_factory.mktemp("workbench"), 1).start()
    started = cluster.nodes[0]
    desk = {"name": "desk", "address": f"{started.url}/echo"}  # needed to record incidents
    started.request("POST", "/api/v1/channels", json=desk)
    started.request("POST", "/api/v1/rates", json={"name": "all", "service": "aws/lambda"})
    past = started.request("POST", "/api/v1/demo?history=90d")["history"]["executions"]

    def exported() -> bool:
        count = {"sql": "SELECT count(*) FROM executions"}
        return bool(started.request("POST", "/api/v1/sql", json=count)["rows"][0][0] >= past)

    wait_for(exported, what="the demo's history is exported")
    yield started
    started.stop()


@pytest.fixture
def client(node: Node) -> Iterator[ApiClient]:
    with closing(ApiClient(node.url, timeout_s=120)) as client:
        yield client


# This history has no metrics. The tests of anomalies run `changed-metrics` on one that does.
@pytest.mark.parametrize("name", sorted({*built_in_names()} - {"changed-metrics"}))
def test_a_built_in_query_returns_rows_for_the_demo_history(client: ApiClient, name: str) -> None:
    days = {"hours": 2160} if name == "failures-last-night" else {}

    def ran() -> dict[str, Any] | None:
        result = client.queries.run(name, {"parameters": days})
        return result if result["row_count"] else None

    result = wait_for(
        ran, what=f"{name} has rows; skips come of the demo's own jobs, after a while"
    )
    columns = [column["name"] for column in result["columns"]]
    chart = client.queries.read(name)["chart"] or {}
    charted = ",".join(chart[key] for key in ("x", "y", "color") if chart.get(key))
    assert set(charted.split(",")) <= {"", *columns}


def test_the_demo_history_is_spread_over_its_days(client: ApiClient) -> None:
    assert client.sql.run({"sql": "SELECT count(DISTINCT d) FROM executions"})["rows"][0][0] >= 90


def test_parameters_are_bound_not_interpolated(client: ApiClient) -> None:
    evil = "x' OR '1'='1"
    sql = "SELECT $Job, typeof($day), typeof($n), typeof($at)"
    parameters = {
        "job": evil,
        "day": "2026-01-31",
        "n": {"type": "integer", "value": "7"},
        "at": "2026-01-31T10:00:00+01:00",
    }
    result = client.sql.run({"sql": sql, "parameters": parameters})
    assert result["rows"] == [[evil, "DATE", "INTEGER", "TIMESTAMP"]]


@pytest.mark.parametrize(
    ("given", "field", "reason"),
    [
        ({}, "parameters.n", "has no value"),
        ({"n": 1, "m": 2}, "parameters.m", "does not appear"),
        ({"n": {"type": "integer", "value": "one"}}, "parameters.n", "not an integer"),
        ({"n": {"type": "int", "value": 1}}, "parameters.n", "typed value"),
        ({"n": [1]}, "parameters.n", "plain value"),
    ],
)
def test_an_invalid_parameter_is_named(
    client: ApiClient, given: dict[str, Any], field: str, reason: str
) -> None:
    with pytest.raises(ApiError) as caught:
        client.sql.run({"sql": "SELECT $n", "parameters": given})
    (detail,) = caught.value.details
    assert detail["field"] == field
    assert reason in detail["reason"]


@pytest.mark.parametrize(("sql", "line"), [("SELECT 1,\n nope FROM jobs", 2), ("SELECT a b c", 1)])
def test_an_error_marks_its_line(client: ApiClient, sql: str, line: int) -> None:
    with pytest.raises(ApiError) as caught:
        client.sql.run({"sql": sql})
    assert f"LINE {line}: " in caught.value.details[0]["reason"]
    assert "^" in caught.value.details[0]["reason"]


def test_a_plan_is_a_tree_and_a_text(client: ApiClient) -> None:
    sql = "SELECT status, count(*) FROM executions WHERE job_name <> $job GROUP BY ALL"
    plan = client.sql.run({"sql": sql, "parameters": {"job": "x"}, "explain": True})["plan"]
    assert plan["time_ms"] is None
    assert "read_parquet" in plan["text"]
    ran = client.sql.run({"sql": sql, "parameters": {"job": "x"}, "analyze": True})["plan"]
    assert ran["time_ms"] > 0
    assert ran["tree"]["rows"] is not None
    assert "/executions/" not in str(ran)


def test_a_running_query_is_cancelled_by_its_id(node: Node, client: ApiClient) -> None:
    with (
        ThreadPoolExecutor(1) as pool,
        closing(ApiClient(node.url, timeout_s=120)) as second_client,
    ):
        future = pool.submit(second_client.sql.run, {"sql": ENDLESS, "id": "long-one"})

        def running() -> bool:
            return "long-one" in [query["id"] for query in client.sql.list_running()["queries"]]

        wait_for(running, what="the query is running")
        assert client.sql.cancel("long-one") == {"id": "long-one", "cancelled": True}
        with pytest.raises(ApiError, match="was cancelled"):
            future.result(60)
    with pytest.raises(ApiError) as caught:
        client.sql.cancel("long-one")
    assert caught.value.status == 404


def test_the_schema_includes_table_statistics_on_request(client: ApiClient) -> None:
    tables = {table["name"]: table for table in client.sql.describe_tables(facts=True)["tables"]}
    assert tables["executions"]["rows"] > 1000
    assert tables["executions"]["first_at"] < tables["executions"]["last_at"]
    statuses = next(c for c in tables["executions"]["columns"] if c["name"] == "status")
    assert "success" in statuses["samples"]


def test_other_processes_read_the_export_while_the_engine_writes(
    node: Node, client: ApiClient
) -> None:
    job = client.jobs.create(
        {
            "name": "beat",
            "schedule": "@every 1s",
            "enabled": True,
            "webhook": {"url": f"{node.url}/health"},
        }
    )
    export = Path(node.data_dir) / "export"
    read = subprocess.run(
        [sys.executable, "-c", READER, str(export)], capture_output=True, text=True, check=False
    )
    assert read.returncode == 0, read.stderr
    assert int(read.stdout) > 1000
    client.jobs.delete(job["id"])


def test_a_saved_query_rejects_stale_edits_and_survives_a_restart(
    node: Node, client: ApiClient
) -> None:
    document = {
        "name": "mine",
        "sql": "SELECT $n + 1 AS more",
        "parameters": [{"name": "n", "type": "integer", "default": 4}],
        "chart": {"kind": "bar", "x": "more", "y": "more"},
    }
    first = client.queries.create(document)
    assert (first["version"], first["built_in"]) == (1, False)
    assert client.queries.update("mine", {**first, "title": "Mine"})["version"] == 2
    update = partial(client.queries.update, "mine")
    for write, reason in ((client.queries.create, "already"), (update, "version 2")):
        with pytest.raises(ApiError, match=reason) as caught:
            write(first)
        assert caught.value.status == 409
    node.stop()
    node.start()
    wait_for(node.healthy, what="the node is back")
    saved = client.queries.read("mine")
    assert (saved["version"], saved["title"]) == (2, "Mine")
    assert client.queries.run("mine", {})["rows"] == [[5]]
    assert client.queries.run("mine", {"parameters": {"N": "41"}})["rows"] == [[42]]
    client.queries.delete("mine")
    with pytest.raises(ApiError, match="no saved query"):
        client.queries.read("mine")
    with pytest.raises(ApiError, match="built in"):
        client.queries.delete("slowest-jobs")
