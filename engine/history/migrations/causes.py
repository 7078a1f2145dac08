"""Finds the causes of the failures that an earlier release stored."""

from __future__ import annotations

from typing import Final

import duckdb

from engine.history.storage.columns import arrow_table
from engine.history.storage.schema import Column, Table
from engine.model.runs.text_causes import cause_in_response

FAILURES_MAX: Final = 50_000
"""The most distinct failures to examine, newest first. The cause of older ones is their error."""
_TEXTS: Final = "coalesce(nullif(error, ''), reason), response, method"
_KEY: Final = f"hash({_TEXTS})::VARCHAR"
_HAS_CAUSE: Final = "status IN ('failed', 'unknown')"
_FAILURES: Final = f"""
SELECT {_KEY}, {_TEXTS} FROM executions WHERE rowid IN (
    SELECT max(rowid) AS latest FROM executions WHERE {_HAS_CAUSE}
    GROUP BY {_KEY} ORDER BY latest DESC LIMIT {FAILURES_MAX}
)
"""  # noqa: S608  # constants
_CAUSES: Final = Table(
    "found", "", tuple(Column(name, "VARCHAR", "") for name in ("key", "masked", "line"))
)


def add_causes(db: duckdb.DuckDBPyConnection) -> None:
    """Fill in `failure_cause` and `cause_line` from each failed run's error and response."""
    db.execute(_FAILURES)
    causes = [
        (key, *cause_in_response(*(text or "" for text in texts))[:2])
        for key, *texts in iter(db.fetchone, None)
    ]
    if causes:
        db.register(_CAUSES.name, arrow_table(_CAUSES, causes))
        db.execute(
            "UPDATE executions SET failure_cause = masked, cause_line = line FROM found "  # noqa: S608  # constants
            f"WHERE {_HAS_CAUSE} AND key = {_KEY}"
        )
        db.unregister(_CAUSES.name)
