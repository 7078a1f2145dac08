from __future__ import annotations

from collections.abc import Iterator

import duckdb
import pytest

from app.features.sql.saved_queries import built_in_names, built_in_query
from engine.core.errors import InvalidDocument
from engine.history.sandbox.published import PUBLISHED
from engine.history.sandbox.validation import validate_sql


@pytest.fixture(scope="module")
def parser() -> Iterator[duckdb.DuckDBPyConnection]:
    connection = duckdb.connect(":memory:")
    connection.execute("LOAD json")
    yield connection
    connection.close()


@pytest.mark.parametrize(
    ("sql", "tables"),
    [
        ("SELECT 1", set()),
        ("FROM executions", {"executions"}),
        (
            "SELECT * FROM Executions e JOIN attempts a ON a.execution_id = e.id;",
            {"executions", "attempts"},
        ),
        ("WITH r AS (SELECT * FROM jobs) SELECT * FROM r", {"jobs"}),
        ("SELECT (SELECT count(*) FROM audit) FROM steps", {"audit", "steps"}),
        (
            "SELECT * FROM executions WHERE id IN (SELECT execution_id FROM attempts)",
            {"executions", "attempts"},
        ),
        ("SELECT id FROM executions UNION ALL SELECT id FROM jobs", {"executions", "jobs"}),
        (
            "SELECT quantile_cont(duration_ms, 0.95) OVER (PARTITION BY job_id) FROM executions",
            {"executions"},
        ),
        ("SELECT list_transform([1, 2], lambda x: x + 1)", set()),
        ("SELECT * FROM generate_series(1, 3) AS g(n), unnest([1, 2])", set()),
        (
            "WITH RECURSIVE t AS (SELECT 1 AS a UNION ALL SELECT a + 1 FROM t WHERE a < 5) FROM t",
            set(),
        ),
        (
            "SELECT tags->>'team', date_trunc('hour', started_at) FROM executions GROUP BY ALL",
            {"executions"},
        ),
        (
            "SELECT status FROM executions QUALIFY row_number() OVER (ORDER BY id) = 1",
            {"executions"},
        ),
        (
            "SELECT * FROM executions e ASOF JOIN attempts a ON e.started_at >= a.started_at",
            {"executions", "attempts"},
        ),
        ("VALUES (1), (2)", set()),
        ("PIVOT (FROM executions WHERE job_name = 'query-1') ON status", {"executions"}),
    ],
)
def test_queries_on_published_tables_are_accepted(
    parser: duckdb.DuckDBPyConnection, sql: str, tables: set[str]
) -> None:
    assert validate_sql(parser, sql, PUBLISHED).tables == tables


@pytest.mark.parametrize(
    "sql",
    [
        "",
        "SELEC 1",
        "SELECT 1; SELECT 2",
        "SELECT 1; DROP TABLE executions",
        "INSERT INTO executions VALUES (1)",
        "UPDATE executions SET id = 'x'",
        "DELETE FROM executions",
        "DROP VIEW executions",
        "CREATE TABLE t (a INTEGER)",
        "CREATE OR REPLACE TEMP VIEW executions AS SELECT 1",
        "CREATE MACRO f(x) AS x",
        "COPY executions TO '/tmp/x.csv'",
        "COPY (SELECT 1) TO '/dev/stdout'",
        "EXPORT DATABASE '/tmp/x'",
        "ATTACH '/tmp/x.db'",
        "ATTACH ':memory:' AS m",
        "DETACH memory",
        "USE memory",
        "INSTALL httpfs",
        "LOAD httpfs",
        "SET memory_limit = '8GB'",
        "RESET lock_configuration",
        "SET VARIABLE a = 1",
        "CHECKPOINT",
        "IMPORT DATABASE '/tmp/x'",
        "CREATE TABLE t AS PIVOT jobs ON name",
        "-- a copy\n/* of all */ CREATE TABLE t AS PIVOT jobs ON name",
        "EXPLAIN ANALYZE CREATE TABLE t AS FROM jobs",
        "VACUUM",
        "BEGIN",
        "COMMIT",
        "PREPARE p AS SELECT 1",
        "EXECUTE p",
        "SELECT * FROM read_csv('/etc/passwd')",
        "SELECT * FROM read_text('/etc/passwd')",
        "SELECT * FROM read_blob('/etc/passwd')",
        "SELECT * FROM read_parquet('x.parquet')",
        "SELECT * FROM read_json_auto('x.json')",
        "SELECT * FROM parquet_metadata('x.parquet')",
        "SELECT * FROM sniff_csv('/etc/passwd')",
        "SELECT * FROM query('DELETE FROM executions')",
        "SELECT * FROM json_execute_serialized_sql('{}')",
        "SELECT * FROM checkpoint()",
        "CALL enable_logging()",
        "SELECT ?",
        "SELECT " + "abs(" * 5000 + "1" + ")" * 5000,
        "SELECT '" + "x" * 200_000 + "'",
    ],
)
def test_everything_else_is_refused_with_a_reason(
    parser: duckdb.DuckDBPyConnection, sql: str
) -> None:
    with pytest.raises(InvalidDocument) as refused:
        validate_sql(parser, sql, PUBLISHED)
    (problem,) = refused.value.problems
    assert problem.field == "sql"
    assert problem.reason
    assert problem.hint


@pytest.mark.parametrize("statement", ["FROM {}", "EXPLAIN FROM {}", "PIVOT {} ON a", "CALL {}"])
@pytest.mark.parametrize(
    "call",
    ["QUERY", '"query"', "system.main.query", "query /* ( */", "query --\n", "\ufeffquery\u200b"],
)
def test_a_refused_function_is_found_in_any_spelling(parser, statement, call):
    with pytest.raises(InvalidDocument, match=r"query\(\), which is not allowed"):
        validate_sql(parser, statement.format(f"{call}('SELECT 1')"), PUBLISHED)


@pytest.mark.parametrize("sql", ["SHOW TABLES", "FROM information_schema.columns"])
def test_the_catalog_is_listed_without_reading_any_table(parser, sql):
    query = validate_sql(parser, sql, PUBLISHED)
    assert (query.lists_tables, query.tables) == (True, set())


def test_the_built_in_queries_pass(parser):
    for query in map(built_in_query, built_in_names()):
        assert validate_sql(parser, query.spec.sql, PUBLISHED).tables
