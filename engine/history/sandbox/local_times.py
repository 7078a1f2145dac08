"""Finds the columns of a result whose times are local, and so must not be marked as UTC."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Container
from typing import Any, Final

import duckdb

from engine.history.sandbox.validation import ValidatedQuery
from engine.history.storage.schema import STEPS
from engine.history.storage.views import EXPORTED

_MARKER: Final = "chronos_local_time"


def local_columns(
    cursor: duckdb.DuckDBPyConnection, query: ValidatedQuery, values: dict[str, Any]
) -> Container[int]:
    """Return the positions of the columns in which a time without a zone is a local time.

    That is all of them if a query reads only views and files. The stored tables have UTC times of
    the same type. To distinguish those, DuckDB binds a copy of the query in which each conversion
    to a zone other than UTC returns another type, which shows in the columns that derive from it.
    """
    if (query.tables or query.reads_run_files) and query.tables.isdisjoint((*EXPORTED, STEPS.name)):
        return range(sys.maxsize)
    if not (query.has_plan and re.search(r"time\s*zone", query.sql, re.IGNORECASE)):
        return ()

    def mark(node: dict[str, Any]) -> dict[str, Any]:
        if node.get("function_name") == "timezone" and len(node["arguments"]) == 2:
            zone = node["arguments"][0]["expression"]
            name = values.get(
                zone.get("identifier", "").lower(), zone.get("literal", {}).get("text")
            )
            if str(name).upper().removeprefix("ETC/") not in ("UTC", "GMT"):
                return node | {"function_name": _MARKER, "qualified_name": {"path": [_MARKER]}}
        return node

    cursor.execute(f"CREATE MACRO {_MARKER}(z, t) AS timezone(z, t)::TIMESTAMPTZ")
    try:
        ((tree,),) = cursor.execute("SELECT json_serialize_sql(?::TEXT)", [query.sql]).fetchall()
        marked = json.dumps(json.loads(tree, object_hook=mark))
        ((copy,),) = cursor.execute("SELECT json_deserialize_sql(?::JSON)", [marked]).fetchall()
        before, after = (
            cursor.execute(f"DESCRIBE\n{sql}", values).fetchall() for sql in (query.sql, copy)
        )
    except duckdb.Error, RecursionError:  # an error of the query itself is reported when it runs
        return ()
    return {i for i, (old, new) in enumerate(zip(before, after, strict=False)) if old[1] != new[1]}
