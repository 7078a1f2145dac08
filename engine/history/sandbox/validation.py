"""Validates users' SQL against an allowlist, using DuckDB's own syntax tree.

Checking the statement type is not enough, because DuckDB treats `WITH d AS (DELETE ...) SELECT ...`
as a SELECT. The whole tree is walked, and anything not known to be a harmless read is rejected.
This is the second line of defence. The first is that the SQL worker has no privileges, little
memory and a time limit.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator
from functools import cache
from importlib.resources import files
from typing import Any, Final, NamedTuple

import duckdb
import orjson

from engine.core.errors import InvalidDocument, Problem

SQL_BYTES_MAX: Final = 100_000
NODES: Final = frozenset({"SELECT_NODE", "SET_OPERATION_NODE", "RECURSIVE_CTE_NODE", "CTE_NODE"})
REFERENCES: Final = frozenset(
    {"BASE_TABLE", "SUBQUERY", "JOIN", "TABLE_FUNCTION", "EXPRESSION_LIST", "EMPTY"}
)
TABLE_FUNCTIONS: Final = frozenset(
    {"range", "generate_series", "unnest", "json_each", "json_tree", "generate_subscripts"}
)
_IDENTIFIER: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*\Z")
_USE_ALLOWED: Final = "use a DuckDB function that computes its result from its arguments alone"
_SELECT_ONLY: Final = "one SELECT over the published tables"


class ValidatedQuery(NamedTuple):
    """The history tables and the parameters that a SQL statement uses, in lower case."""

    tables: frozenset[str]
    parameters: frozenset[str]


@cache
def allowed_functions() -> frozenset[str]:
    """Return the names of the functions, macros and operators that a user's query may use."""
    lines = files("engine.history").joinpath("allowed_functions.txt").read_text("utf-8").split("\n")
    return frozenset(name for line in lines if not line.startswith("# ") for name in line.split())


def sql_error(reason: str, hint: str = _SELECT_ONLY) -> InvalidDocument:
    """Return the error that explains to a user why their SQL was rejected."""
    return InvalidDocument([Problem("sql", reason, hint)])


def validate_sql(
    parser: duckdb.DuckDBPyConnection, sql: str, published: frozenset[str]
) -> ValidatedQuery:
    """Validate a user's SQL, and return the published tables and parameters that it uses.

    Args:
        parser: any DuckDB connection. It only parses the SQL and does not run it.
        sql: the user's SQL.
        published: the lower-case names of the tables and views that may be read.

    Raises:
        InvalidDocument: the SQL is not a single SELECT that only reads published tables.
    """
    if len(sql.encode("utf-8", "replace")) > SQL_BYTES_MAX:
        raise sql_error(f"the query is longer than {SQL_BYTES_MAX} bytes", "shorten the query")
    try:
        row = parser.execute("SELECT json_serialize_sql(?::VARCHAR)", [sql]).fetchone()
        tree = orjson.loads(row[0]) if row else {}
    except duckdb.Error as error:
        raise sql_error(_first_line(error)) from error
    except orjson.JSONDecodeError as error:
        raise sql_error("the query is nested too deeply") from error
    if tree.get("error", True):
        reason = _parser_message(str(tree.get("error_message", "the query cannot be parsed")))
        raise sql_error(reason + _error_marker(sql, tree.get("position")))
    statements = tree.get("statements", [])
    if len(statements) != 1:
        raise sql_error(f"the query contains {len(statements)} statements instead of one")
    return _SyntaxValidator(sql, published).validate(statements[0])


def _error_marker(sql: str, offset: object) -> str:
    """Return the SQL line at a byte offset with a caret under it, in DuckDB's error style."""
    position = str(offset)
    if not position.isdigit() or int(position) > len(sql.encode()):
        return ""
    before = sql.encode()[: int(position)].decode(errors="ignore")
    number, column = before.count("\n") + 1, len(before) - (before.rfind("\n") + 1)
    head = f"LINE {number}: "
    line = sql.split("\n")[number - 1]
    return f"\n\n{head}{line}\n{' ' * (len(head) + column)}^"


def _first_line(error: Exception) -> str:
    return str(error).split("\n", 1)[0][:500]


def _parser_message(message: str) -> str:
    if "Only SELECT statements" in message:
        return "the statement is not a SELECT"
    return message.split("\n", 1)[0][:500]


class _SyntaxValidator:
    """Walks the syntax tree of one SQL statement and rejects anything that is not allowed."""

    def __init__(self, sql: str, published: frozenset[str]) -> None:
        self._sql = sql
        self._published = published
        self._tables: set[str] = set()

    def validate(self, statement: Any) -> ValidatedQuery:
        parameters = set()
        for node, ctes in _nodes(statement):
            self._check_node(node, ctes)
            parameters.add(self._name(node))
        return ValidatedQuery(frozenset(self._tables), frozenset(parameters - {""}))

    def _name(self, node: dict[str, Any]) -> str:
        """Return the name of the parameter that a syntax node is, or "" for any other node."""
        if node.get("class") != "PARAMETER":
            return ""
        name = str(node.get("identifier", ""))
        if not _IDENTIFIER.match(name):
            raise sql_error("the query has a parameter without a name", "$name instead of ? or $1")
        return name.lower()

    def _check_node(self, node: dict[str, Any], ctes: frozenset[str]) -> None:
        kind = node.get("type")
        if isinstance(kind, str):
            if kind.endswith("_NODE") and kind not in NODES:
                construct = kind.removesuffix("_NODE").replace("_", " ").lower()
                raise sql_error(f"the query contains an unsupported construct: {construct}")
            if kind == "SHOW_REF":
                raise sql_error(
                    "the statement is not a SELECT; DESCRIBE, SHOW and SUMMARIZE are not supported"
                )
            if "sample" in node and "alias" in node and kind not in REFERENCES:
                source = kind.replace("_", " ").lower()
                raise sql_error(f"the query reads from an unsupported kind of source: {source}")
            if kind == "BASE_TABLE":
                self._check_table(node, ctes)
            if kind == "TABLE_FUNCTION":
                self._check_table_function(node.get("function") or {})
        if "function_name" in node:
            self._check_function(node)

    def _check_table(self, node: dict[str, Any], ctes: frozenset[str]) -> None:
        path = (node.get("qualified_name") or {}).get("path") or [node.get("table_name", "")]
        name = str(node.get("table_name", "")).lower()
        if len(path) > 1 or node.get("schema_name") or node.get("catalog_name"):
            raise sql_error(
                f"the query reads the qualified table name {'.'.join(map(str, path))}",
                "table names without a schema",
            )
        if node.get("at_clause"):
            raise sql_error(
                "the query requests another version of a table with AT", "tables as they are now"
            )
        if name in self._published:
            self._tables.add(name)
        elif name not in ctes:
            table_names = ", ".join(sorted(self._published))
            raise sql_error(
                f"the query reads {node.get('table_name')!r}, which is not published",
                "runs are in the table executions" if name == "runs" else table_names,
            )

    def _check_table_function(self, function: dict[str, Any]) -> None:
        name = str(function.get("function_name", "")).lower()
        if name not in TABLE_FUNCTIONS:
            hint = ", ".join(sorted(TABLE_FUNCTIONS)) + ", or a published table"
            raise sql_error(f"the query reads from {name}(), which is not allowed", hint)

    def _check_function(self, node: dict[str, Any]) -> None:
        name = str(node["function_name"]).lower()
        if node.get("schema") or node.get("catalog"):
            raise sql_error(
                f"the query calls {name}() with a schema", "function names without a schema"
            )
        if name not in allowed_functions() and name not in TABLE_FUNCTIONS:
            similar = difflib.get_close_matches(name[:60], allowed_functions(), 1, 0.8)
            hint = (
                "".join(f"did you mean {suggestion}()? " for suggestion in similar) + _USE_ALLOWED
            )
            reason = f"calls {name}(), which is not an allowed function"
            raise sql_error(reason + _error_marker(self._sql, node.get("query_location")), hint)


def _nodes(tree: Any) -> Iterator[tuple[dict[str, Any], frozenset[str]]]:
    """Yield every node of a syntax tree with the names of the CTEs that are in scope there.

    A CTE is in scope in the query that defines it and in the CTEs after it. A recursive one is also
    in scope to the right of its UNION. Elsewhere DuckDB would look the name up in its catalog. This
    does not recurse, because the user chooses the depth.
    """
    stack: list[tuple[Any, frozenset[str]]] = [(tree, frozenset())]
    while stack:
        value, ctes = stack.pop()
        if isinstance(value, list):
            stack.extend((item, ctes) for item in value)
        elif isinstance(value, dict):
            yield value, ctes
            for entry in (value.get("cte_map") or {}).get("map") or []:
                stack.append((entry["value"], ctes))
                ctes |= {_cte_name(entry["key"])}
            for key, child in value.items():
                if key == "right" and value.get("type") == "RECURSIVE_CTE_NODE":
                    stack.append((child, ctes | {_cte_name(value["cte_name"])}))
                elif key != "cte_map":
                    stack.append((child, ctes))


def _cte_name(name: str) -> str:
    if not _IDENTIFIER.match(name):  # otherwise 'file.csv' could pass as the name of a CTE
        raise sql_error(f"names a CTE {name!r}", "letters, digits and _ for names")
    return name.lower()
