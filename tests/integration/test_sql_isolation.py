"""Tests that hidden rows do not affect a caller's SQL results, errors or plans."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from app.auth.scoped.sandbox import VisibleSandbox
from engine.core.errors import InvalidDocument
from engine.guard.namespace_set import NamespaceSet
from engine.guard.visibility import Visibility
from engine.history.export.segments import segment_path
from engine.history.sandbox.pool import SqlSandbox
from engine.history.sandbox.protocol import QueryRequest
from engine.history.sandbox.published import PublishedTables
from engine.history.sandbox.validation import ValidatedQuery
from engine.history.storage.schema import JOBS, STEPS, STORED
from engine.history.storage.views import COMPUTED, published_schema
from tests.engine.history.events import NOON, SECOND
from tests.kit.cluster import wait_for

TABLES = (*STORED, JOBS)
COUNT = "SELECT count(*) FROM executions"
FAILING = [
    "SELECT bitstring_agg(status_code) FROM executions",  # takes its range from statistics
    "SELECT * FROM visible_executions",
    "SELECT filename FROM executions",
    "SELECT 1 FROM executions WHERE response::INT > 0",
    "SELECT 1 FROM executions WHERE status_code > 50 OR error(response)",
    "SELECT strptime(response, '%Y') FROM attempts",
]
SUCCEEDING = [
    *(f"SELECT * FROM {table.name}" for table in (*TABLES, STEPS)),
    *(f"SUMMARIZE {view}" for view in ("runs", "step_runs", "anomalies")),
    COUNT,
    "SELECT stats(response), stats(job_name) FROM executions LIMIT 1",
    "SELECT view_name, column_count FROM duckdb_views WHERE NOT internal ORDER BY 1",
    "SELECT current_query_id(), current_connection_id(), txid_current()",
    "SELECT vector_type(response) FROM executions",
    "SUMMARIZE executions",
    "FROM histogram(executions, status_code)",
    "PIVOT executions ON job_name USING count(*) GROUP BY namespace",
    "SELECT * FROM query_table('executions')",
    "SELECT min(job_name), max(status_code), count(DISTINCT d) FROM executions",
    "SELECT attempts, sum(fires) FROM executions GROUP BY ALL",
    "SELECT id FROM executions WHERE status_code > 50",
    "SELECT id FROM executions WHERE response < 'b' ORDER BY status_code DESC LIMIT 2",
    "SELECT 1 FROM executions WHERE namespace = 'alpha' AND url::INT > 0",
    "SELECT 1 FROM jobs WHERE CASE WHEN namespace = 'alpha' THEN error(name) ELSE true END",
    "SELECT 1 FROM executions WHERE if(d > '2026-11-25', error(d::VARCHAR), true)",
    "SELECT j.name, e.id FROM jobs j JOIN executions e ON e.job_id = j.id",
    "SELECT a.id, b.url FROM executions a JOIN executions b ON a.attempts < b.attempts",
    "SELECT id FROM executions e WHERE EXISTS (FROM attempts WHERE execution_id = e.id)",
    "SELECT tags->>'$[0][0]', row_number() OVER (ORDER BY id) FROM executions",
]


def only(namespace):
    namespaces = NamespaceSet(frozenset({namespace}))
    return Visibility(
        namespaces, namespaces, namespaces, (("secret", namespaces), ("", namespaces))
    )


def make_row(table, namespace, number):
    values = {
        "VARCHAR": f"{namespace}-{number}",
        "JSON": f'[["{namespace}", {number}, null]]',
        "TIMESTAMP": NOON + number * SECOND,
        "BOOLEAN": True,
    }
    return {
        column.name: namespace if column.name == "namespace" else values.get(column.type, number)
        for column in table.columns
    } | ({"trigger": "manual", "work_key": None} if table.name == "executions" else {})


def export(folder, *, with_hidden):
    """Write three `beta` rows to each table except `incidents`, and optionally `alpha` rows."""
    for table in TABLES:
        visible = [make_row(table, "beta", n) for n in (3, 1, 2) if table.name != "incidents"]
        hidden = [make_row(table, "alpha", n) for n in range(300) if with_hidden]
        files = {
            segment_path(folder, table.name, "2026-11-25", 1, 9): hidden[:99]
            + visible
            + hidden[99:],
            segment_path(folder, table.name, "2026-11-26", 10, 19): hidden[:9],
        }
        if table is JOBS:
            files = {folder / "jobs" / "jobs.parquet": hidden[:9] + visible}
        for path, rows in files.items():
            if rows:
                path.parent.mkdir(parents=True, exist_ok=True)
                pq.write_table(pa.Table.from_pylist(rows, table.arrow), path)


def database(tables, conditions):
    query = ValidatedQuery("", frozenset(conditions), False, frozenset(), True)
    hidden = {table: rows for table, rows in conditions.items() if rows != "true"}
    return tables.database(query, QueryRequest(sql="", limit=1, hidden=hidden))


def without_times(node):
    return node | {"time_ms": None, "children": [*map(without_times, node["children"])]}


def observe(sandbox, sql):
    """Return everything that a caller learns from a query, except its duration."""
    try:
        result = sandbox.query(sql, 100, visibility=only("beta"))
    except InvalidDocument as error:
        return {"error": str(error)}
    plan = sandbox.query(sql, 100, explain="analyze", visibility=only("beta")).plan
    return {"columns": result.columns, "rows": result.rows, "plan": without_times(plan["tree"])}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("export")


@pytest.fixture(scope="module")
def sandbox(folder):
    sandbox = SqlSandbox(folder, seconds_max=120.0)
    yield sandbox
    sandbox.stop()


@pytest.fixture(scope="module")
def without_hidden(folder, sandbox):
    """The outcome of each query before the hidden rows were added."""
    export(folder, with_hidden=False)
    observed = {sql: observe(sandbox, sql) for sql in FAILING + SUCCEEDING}
    export(folder, with_hidden=True)
    return observed


@pytest.mark.parametrize("sql", FAILING + SUCCEEDING)
def test_hidden_rows_change_nothing(sandbox, without_hidden, sql):
    observed = observe(sandbox, sql)
    assert observed == without_hidden[sql]
    assert ("error" in observed) == (sql in FAILING)


def test_a_restricted_caller_gets_the_documented_columns_and_its_own_rows(sandbox, without_hidden):
    for table in (table for table in published_schema() if table["name"] not in COMPUTED):
        observed = observe(sandbox, f"SELECT * FROM {table['name']}")
        columns = [{"name": column["name"], "type": column["type"]} for column in table["columns"]]
        assert observed["columns"] == columns
        is_empty = table["name"] in {"incidents", "step_runs"}
        assert len(observed["rows"]) == (0 if is_empty else 3)


def test_the_previous_caller_changes_nothing(sandbox, without_hidden):
    sql = "SELECT * FROM replay_changes"  # its rows are selected through executions
    assert sandbox.query(COUNT, 1).rows == [[312]]
    assert sandbox.query(COUNT, 1, visibility=only("alpha")).rows == [[309]]
    assert observe(sandbox, sql) == without_hidden[sql]


def test_a_plan_does_not_depend_on_hidden_rows(tmp_path):
    plans = []
    with closing(PublishedTables(tmp_path, 120.0, 256)) as tables:
        conditions = {"executions": only("beta").rows("executions")}
        for with_hidden in (False, True):
            export(tmp_path, with_hidden=with_hidden)
            with database(tables, conditions) as (cursor, _):
                plans.append(cursor.execute("EXPLAIN FROM executions WHERE fires > 9").fetchall())
    assert plans[0] == plans[1]


@pytest.mark.parametrize("condition", ["true", only("beta").rows("jobs")])
def test_the_database_of_a_query_reaches_no_other_file(folder, without_hidden, condition):
    """This skips the validation, which would refuse most of these statements first."""
    path = f"{folder}/executions/d=2026-11-25/seg-000000000001-000000000009.parquet"
    with (
        closing(PublishedTables(folder, 120.0, 256)) as tables,
        database(tables, {"jobs": condition}) as (cursor, _),
    ):
        for sql in (
            "SELECT sql FROM duckdb_views()",
            "FROM duckdb_settings()",
            "FROM duckdb_databases()",
            "EXPLAIN ANALYZE FROM jobs",
            "FROM glob('history://**')",
        ):
            text = str(cursor.execute(sql).fetchall())
            assert not any(part in text for part in ("alpha", "seg-", str(folder), ".duckdb"))
        for sql in (
            f"FROM '{path}'",
            f"FROM read_parquet('history://{path}')",
            f"FROM read_parquet('history://..{path}')",
            f"FROM read_text('file://{path}')",
            "FROM 'history://jobs/1.parquet'",
            "FROM 'http://127.0.0.1:9/a.csv'",
            f"WITH c AS (COPY jobs TO '{folder}/a.csv') SELECT 1",
            "WITH c AS (COPY jobs TO 'history://jobs/0.parquet') SELECT 1",
            "WITH d AS (DELETE FROM jobs RETURNING *) FROM d",
            f"ATTACH '{folder}/a.duckdb'",
            f"IMPORT DATABASE '{folder}'",
            "SET enable_external_access = true",
        ):
            with pytest.raises(duckdb.Error):
                cursor.execute(sql).fetchall()


def test_a_query_leaves_nothing_for_the_next(folder, without_hidden):
    with closing(PublishedTables(folder, 120.0, 256)) as tables:
        for _ in range(2):
            with database(tables, {"jobs": "true"}) as (cursor, _):
                assert cursor.execute("CREATE TABLE copied AS FROM jobs").fetchall() == [(12,)]


def test_a_running_query_belongs_to_its_caller(sandbox):
    alpha, beta = VisibleSandbox(sandbox, only("alpha")), VisibleSandbox(sandbox, only("beta"))
    endless = "SELECT count(*) FROM range(10000000) a, range(10000000) b"
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(alpha.query, endless, 1, query_id="mine")
        wait_for(alpha.running, what="the query runs")
        assert (beta.running(), beta.cancel("mine")) == ([], False)
        assert alpha.cancel("mine")
        with pytest.raises(InvalidDocument, match="cancelled"):
            result.result()


@pytest.mark.slow
def test_a_stream_of_visible_rows_fails_if_its_file_breaks_midway(tmp_path):
    export(tmp_path, with_hidden=False)
    first = min((tmp_path / "attempts").glob("*/*.parquet"))
    rows = pq.read_table(first, partitioning=None)
    many = rows.take([0] * 500_000)
    pq.write_table(many, first, row_group_size=10_000, use_dictionary=False, compression="none")
    sandbox = SqlSandbox(tmp_path)
    stream = sandbox.stream("SELECT * FROM attempts", "arrow", visibility=only("beta"))
    try:
        assert stream.read()
        first.write_bytes(b"")
        with pytest.raises(InvalidDocument):
            list(iter(stream.read, None))
    finally:
        stream.close()
        sandbox.stop()
