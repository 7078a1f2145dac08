"""Index from a run's id to the log position of its row, to avoid scanning years of ids."""

from __future__ import annotations

from typing import Final

import duckdb

from engine.core.ids import ExecutionId
from engine.history.storage.derived import DerivedTable, derived_progress

RUN_POSITIONS: Final = DerivedTable(table="places", build=f"duckdb {duckdb.__version__}")
"""Derived table that maps run id hashes to log positions.

It is rebuilt after a DuckDB upgrade, which may change the hash function.
"""

_FIND: Final = """
SELECT raft_index, raft_pos FROM places WHERE id_hash = hash($id::VARCHAR)
UNION ALL
SELECT raft_index, raft_pos FROM executions WHERE raft_index > $after AND id = $id
"""


def run_positions(
    db: duckdb.DuckDBPyConnection, execution_id: ExecutionId
) -> list[tuple[int, int]]:
    """Return the log positions of rows that may belong to a run. Callers must check the id."""
    values = {"id": execution_id, "after": derived_progress(db, RUN_POSITIONS)}
    return db.execute(_FIND, values).fetchall()
