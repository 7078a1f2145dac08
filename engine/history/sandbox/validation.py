"""Checks that a user's SQL is one query, and finds the tables and parameters that it uses.

This does not protect any data. The query's database holds only what its caller may read, and is
discarded afterwards (see `published.py`).
"""

from __future__ import annotations

import re
from collections.abc import Collection
from functools import cache
from typing import Final, NamedTuple

import duckdb

from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

QUERY_TYPES: Final = ("SELECT", "MULTI", "EXPLAIN", "CALL", "PRAGMA")
"""The statements that can return rows. DuckDB parses a `PIVOT` without `IN` as `MULTI`."""
TABLE_FUNCTIONS: Final = frozenset(
    {
        *("generate_series", "generate_subscripts", "range", "repeat", "repeat_row", "unnest"),
        *("histogram", "histogram_values", "json_each", "json_tree", "query_table", "summary"),
        *("duckdb_columns", "duckdb_constraints", "duckdb_databases", "duckdb_dependencies"),
        *("duckdb_functions", "duckdb_indexes", "duckdb_keywords", "duckdb_optimizers"),
        *("duckdb_schemas", "duckdb_sequences", "duckdb_settings", "duckdb_tables"),
        *("duckdb_types", "duckdb_variables", "duckdb_views", "icu_calendar_names"),
        *("pg_timezone_names", "pragma_collations", "pragma_show", "pragma_table_info"),
        *("pragma_version", "test_all_types"),
        "glob",  # also an operator
    }
)
"""The others read files, change the database, take pointers, or run text as SQL."""
_TABLE_MACROS: Final = frozenset({"histogram", "histogram_values", "query_table"})
"""Functions that read a table, which the syntax tree does not show as one."""
_QUERY_HINT: Final = "one SELECT, PIVOT, UNPIVOT, DESCRIBE, SHOW, SUMMARIZE or EXPLAIN"
_CATALOG: Final = re.compile(r"show|describe|pragma|information_schema|(duckdb|pg|sqlite)_\w+")
_DISGUISED_WRITE: Final = re.compile(
    r"(\s|--.*|/\*[\s\S]*?\*/|explain\b(\s*\([\w\s,]*\))?|analy[sz]e\b)*+"
    r"(alter|checkpoint|create|force|import)\b",
    re.IGNORECASE,
)
"""Statements that DuckDB can parse as one of the `QUERY_TYPES`, and that would have no effect."""
_TABLE_IN_TREE: Final = re.compile(r'"table_name":"(\w+)"')
_CALL_IN_TREE: Final = re.compile(r'"function_name":"(\w+)"')
_CALL_IN_TEXT: Final = re.compile(r'\b(\w+)(?:"|[^!-~])*(?:\(|--|/\*)', re.ASCII)
"""A word before a parenthesis, or before what may be a comment. DuckDB skips Unicode spaces."""


class ValidatedQuery(NamedTuple):
    """A user's SQL statement.

    Attributes:
        tables: the published tables that it may read.
        lists_tables: whether it may read the catalog, which must then have all tables.
        parameters: the names of its parameters, in lower case.
        has_plan: whether DuckDB can plan it without running any part of it.
        reads_run_files: whether it may call `run_file`.
    """

    sql: str
    tables: frozenset[str]
    lists_tables: bool
    parameters: frozenset[str]
    has_plan: bool
    reads_run_files: bool = False


def sql_error(reason: str, hint: str = _QUERY_HINT) -> InvalidDocument:
    """Return the error that explains to a user why their SQL was rejected."""
    return InvalidDocument([Problem("sql", reason, hint)])


def validate_sql(
    parser: duckdb.DuckDBPyConnection, sql: str, published: Collection[str]
) -> ValidatedQuery:
    """Validate a user's SQL, and return the published tables and parameters that it uses.

    Args:
        parser: any DuckDB connection. It only parses the SQL and does not run it.
        sql: the user's SQL.
        published: the lower-case names of the tables and views that may be read.

    Raises:
        InvalidDocument: the SQL is not a single query, or calls an unavailable table function.
    """
    if len(sql.encode("utf-8", "replace")) > limits.SQL_LENGTH.maximum:
        raise sql_error(
            f"the query is longer than {limits.SQL_LENGTH.maximum} bytes", "shorten the query"
        )
    try:
        statements = parser.extract_statements(sql)
    except duckdb.Error as error:
        raise sql_error(str(error).removeprefix("Parser Error: ")[:1000]) from error
    if len(statements) != 1:
        raise sql_error(f"the query contains {len(statements)} statements instead of one")
    kind, parameters = statements[0].type.name, statements[0].named_parameters
    if kind not in QUERY_TYPES or _DISGUISED_WRITE.match(sql):
        raise sql_error("the statement is not a SELECT or another read-only query")
    if any(name.isdigit() for name in parameters):
        raise sql_error("the query has a parameter without a name", "$name instead of ? or $1")
    ((tree,),) = parser.execute("SELECT lower(json_serialize_sql(?::VARCHAR))", [sql]).fetchall()
    has_tree, text = tree.startswith('{"error":false'), sql.lower()
    calls = set(_CALL_IN_TREE.findall(tree) if has_tree else _CALL_IN_TEXT.findall(text))
    if refused := calls & _refused_functions(parser):
        hint = "read the history's tables; SHOW TABLES lists them"
        raise sql_error(f"the query reads from {min(refused)}(), which is not allowed", hint)
    words = set(re.findall(r"\w+", text))
    is_exact = has_tree and not calls & _TABLE_MACROS
    return ValidatedQuery(
        sql,
        frozenset(_TABLE_IN_TREE.findall(tree) if is_exact else words).intersection(published),
        any(map(_CATALOG.fullmatch, words)),
        frozenset(name.lower() for name in parameters),
        has_plan=kind == "SELECT",
        reads_run_files="run_file" in calls,
    )


@cache
def _refused_functions(parser: duckdb.DuckDBPyConnection) -> frozenset[str]:
    query = "SELECT function_name FROM duckdb_functions() WHERE function_type LIKE 'table%'"
    return frozenset(name for (name,) in parser.execute(query).fetchall()) - TABLE_FUNCTIONS
