from __future__ import annotations

from collections.abc import Iterator

import duckdb
import pytest

from app.features.sql.saved_queries import built_in_queries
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
        "IMPORT DATABASE '/tmp/x'",
        "ATTACH '/tmp/x.db'",
        "ATTACH ':memory:' AS m",
        "DETACH memory",
        "USE memory",
        "INSTALL httpfs",
        "LOAD httpfs",
        "SET memory_limit = '8GB'",
        "RESET lock_configuration",
        "SET VARIABLE a = 1",
        "PRAGMA database_list",
        "CALL pragma_version()",
        "CHECKPOINT",
        "VACUUM",
        "BEGIN",
        "COMMIT",
        "PREPARE p AS SELECT 1",
        "EXECUTE p",
        "EXPLAIN SELECT 1",
        "EXPLAIN ANALYZE DELETE FROM executions",
        "DESCRIBE executions",
        "SHOW TABLES",
        "SUMMARIZE executions",
        "PIVOT executions ON status",
        "WITH d AS (DELETE FROM executions RETURNING *) SELECT * FROM d",
        "WITH d AS (INSERT INTO executions VALUES (1) RETURNING *) SELECT * FROM d",
        "WITH d AS (UPDATE executions SET id = 1 RETURNING *) SELECT * FROM d",
        "WITH c AS (COPY executions TO '/tmp/x.csv') SELECT 1",
        "SELECT * FROM (WITH d AS (DELETE FROM jobs RETURNING *) SELECT * FROM d)",
        "SELECT * FROM read_csv('/etc/passwd')",
        "SELECT * FROM read_text('/etc/passwd')",
        "SELECT * FROM read_blob('/etc/passwd')",
        "SELECT * FROM read_parquet('x.parquet')",
        "SELECT * FROM read_json_auto('x.json')",
        "SELECT * FROM parquet_metadata('x.parquet')",
        "SELECT * FROM sniff_csv('/etc/passwd')",
        "SELECT * FROM glob('/etc/*')",
        "SELECT * FROM '/etc/passwd'",
        "SELECT * FROM 'x.csv'",
        "SELECT * FROM 'https://example.org/x.csv'",
        "SELECT (SELECT count(*) FROM 'x.csv')",
        "WITH \"x.csv\" AS (SELECT 1) SELECT * FROM 'x.csv'",
        "SELECT * FROM duckdb_settings()",
        "SELECT * FROM duckdb_databases()",
        "SELECT * FROM pragma_table_info('executions')",
        "SELECT * FROM information_schema.tables",
        "SELECT * FROM pg_catalog.pg_tables",
        "SELECT * FROM sqlite_master",
        "SELECT * FROM main.executions",
        "SELECT * FROM memory.main.executions",
        "SELECT * FROM query('DELETE FROM executions')",
        "SELECT * FROM query_table('executions')",
        "SELECT * FROM json_execute_serialized_sql('{}')",
        "SELECT * FROM checkpoint()",
        "SELECT * FROM enable_logging()",
        "SELECT sleep_ms(60000)",
        "SELECT main.sleep_ms(60000)",
        'SELECT "sleep_ms"(60000)',
        "SELECT SLEEP_MS(60000)",
        "SELECT id FROM executions WHERE sleep_ms(1) IS NULL",
        "SELECT id FROM executions ORDER BY sleep_ms(1)",
        "SELECT CASE WHEN true THEN list_transform([1], lambda x: sleep_ms(x)) END",
        "SELECT getenv('HOME')",
        "SELECT current_setting('memory_limit')",
        "SELECT nextval('s')",
        "SELECT write_log('x')",
        "SELECT getvariable('a')",
        "SELECT stats(response) FROM executions",
        "SELECT (response).stats() FROM executions",
        "SELECT * FROM executions AT (VERSION => 1)",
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


@pytest.mark.parametrize(
    "sql",
    [
        "FROM (WITH duckdb_views AS (SELECT 1) SELECT 1), duckdb_views",
        "FROM duckdb_views WHERE EXISTS (WITH duckdb_views AS (SELECT 1) SELECT 1)",
        "(WITH duckdb_views AS (SELECT 1) SELECT 1) UNION ALL SELECT 1 FROM duckdb_views",
        "WITH duckdb_views AS (FROM duckdb_views) FROM duckdb_views",
        "WITH a AS (FROM duckdb_views), duckdb_views AS (SELECT 1) FROM a",
        "WITH a AS (WITH duckdb_views AS (SELECT 1) SELECT 1) FROM duckdb_views",
        "WITH RECURSIVE duckdb_views AS (FROM duckdb_views) FROM duckdb_views",
        "WITH RECURSIVE duckdb_views AS (SELECT 1 FROM duckdb_views UNION SELECT 1) SELECT 1",
        "WITH duckdb_views AS (SELECT 1 UNION SELECT 1 FROM duckdb_views) FROM duckdb_views",
    ],
)
def test_a_cte_name_is_valid_only_in_its_scope(parser, sql):
    with pytest.raises(InvalidDocument, match="'duckdb_views', which is not published"):
        validate_sql(parser, sql, PUBLISHED)


def test_a_refused_function_is_named_and_located(parser):
    with pytest.raises(InvalidDocument) as refused:
        validate_sql(parser, "SELECT 1,\n  lenght(id) FROM jobs", PUBLISHED)
    (problem,) = refused.value.problems
    assert problem.reason.splitlines() == [
        "calls lenght(), which is not an allowed function",
        "",
        "LINE 2:   lenght(id) FROM jobs",
        "          ^",
    ]
    assert problem.hint.startswith("did you mean length()? ")


@pytest.mark.parametrize(
    "sql",
    [
        "WITH a AS (SELECT 1 x), b AS (FROM a) SELECT (FROM b), "
        "(FROM (FROM A)) FROM b ORDER BY (FROM a)",
        "WITH a AS (SELECT 1) FROM a UNION ALL FROM a EXCEPT (WITH b AS (FROM a) FROM b)",
        "WITH RECURSIVE a AS (SELECT 1 n), t AS (FROM a UNION SELECT n + 1 FROM t WHERE n "
        "< 3) FROM t",
        "SELECT 1 IS DISTINCT FROM 2, 1 IS NOT DISTINCT FROM 2, 1 <> 2, 1 == 1, 1 BETWEEN 0 AND 2",
        "WITH a AS MATERIALIZED (SELECT 1) FROM a, LATERAL (FROM a)",
        "SELECT 1 + 2 - 3 * 4 / 5 // 6 % 7, 2 ** 3, 2 ^ 3, -(1 + 1), ~1, "
        "1 & 2 | 3 << 1 >> 1, @(-1), 3!",
        "SELECT 'a' || 'b', 'a' LIKE 'a', 'a' NOT ILIKE 'a' ESCAPE '!', "
        "'a' SIMILAR TO 'a', 'a' GLOB 'a'",
        "SELECT 'a' ~ 'a', 'a' !~ 'a', 'a' ^@ 'a', [1] @> [1], [1] && [1], "
        "'a' COLLATE nocase, 1 IN [1]",
        "SELECT extract(year FROM now()), now() AT TIME ZONE 'UTC', INTERVAL (1) DAY, date(now())",
        "SELECT current_date, current_timestamp, localtimestamp, INTERVAL 2 WEEK, "
        "DATE '2026-01-01'",
        "SELECT trim(BOTH 'a' FROM 'ab'), trim(LEADING FROM 'a'), substring('ab' FROM 1 FOR 1)",
        "SELECT position('a' IN 'a'), overlay('abc' PLACING 'x' FROM 1), ('a').upper(), 'ab'[1:2]",
        "SELECT coalesce(1), ifnull(1, 2), nullif(1, 2), if(true, 1, 2), try(1), "
        "try_cast(1 AS TEXT)",
        "SELECT [x FOR x IN [1] IF x > 0], ARRAY[1], ARRAY(SELECT 1), {a: 1}.a, "
        "MAP {1: 2}[1], (1, 2)",
        "SELECT unnest([1]), unlist([1]), generate_subscripts([1], 1), '{}'::JSON->'a'->>'b'",
        "SELECT count(*), count(), grouping(a), grouping_id(a) FROM (SELECT 1 a) GROUP BY "
        "ROLLUP (a)",
        "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY 1), "
        "percentile_disc(0.5) WITHIN GROUP (ORDER BY 1)",
        "SELECT mode() WITHIN GROUP (ORDER BY a), list(a ORDER BY a) FILTER (a > 0) FROM "
        "(SELECT 1 a)",
        "SELECT lag(1) OVER (), rank() OVER (), ntile(2) OVER (), first(1) OVER (), "
        "count(*) OVER ()",
        "SELECT max(COLUMNS(*)), coalesce(*COLUMNS('a')) FROM (SELECT 1 a) GROUP BY a",
    ],
)
def test_ordinary_syntax_is_accepted_and_valid_in_duckdb(parser, sql):
    validate_sql(parser, sql, PUBLISHED)
    parser.execute(f"EXPLAIN {sql}").fetchall()


def test_the_built_in_queries_pass(parser):
    for query in built_in_queries().values():
        validate_sql(parser, query.sql, PUBLISHED)
