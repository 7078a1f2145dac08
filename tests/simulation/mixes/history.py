"""An in-memory stand-in for the DuckDB queries of the resume planner and the notifier.

The rows come from the real projection, and the real code reads them.
"""

from __future__ import annotations

from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

from engine.core.clock import rfc3339
from engine.history.queries.recent_failures import PastFailure
from engine.history.storage.rows import empty_rows, project
from engine.history.storage.schema import STORED
from engine.state.messages import Committed

_COLUMNS = {table.name: table.names for table in STORED}


class MemoryHistory:
    """Serves as both the `Readable` and the `Queries` of a `ResumePlanner`."""

    def __init__(self, log: list[Committed]):
        self._log = log
        self._projected = 0
        self._rows = empty_rows()

    def execution(self, execution_id: str) -> dict[str, Any] | None:
        for row in self._select("executions", "id", execution_id):
            return row | {"scheduled_time": rfc3339(row["scheduled_time"])}
        return None

    def replays_of(self, execution_id: str, most: int) -> list[dict[str, Any]]:
        return self._select("executions", "replay_of", execution_id)[:most]

    def recent_failures(self, since_us: int, through: int) -> list[PastFailure]:
        latest = {}
        for row in self._select("executions"):
            is_missed = row["status"] == "skipped" and row["reason"].startswith("missed")
            is_recent = row["recorded_at"] >= since_us and row["raft_index"] <= through
            if is_recent and (is_missed or row["status"] in ("failed", "unknown")):
                latest[row["job_id"], is_missed] = PastFailure(
                    *map(row.get, ("job_id", "id", "status", "trigger")),
                    row["scheduled_until"] or row["scheduled_time"],
                    *map(row.get, ("recorded_at", "reason", "error", "status_code")),
                )
        return list(latest.values())

    def cursor(self) -> nullcontext[MemoryHistory]:
        return nullcontext(self)

    def execute(self, query: str, parameters: dict[str, str]) -> SimpleNamespace:
        if "run_contexts" in query:
            runs = (self._select("executions", "id", run) for run in parameters["ids"])
            rows = [self._context(found[0]) for found in runs if found]
        elif "workflow_records" in query:
            records = self._select("workflow_records", "run_id", parameters["run"])
            rows = [(record["step"], record["data"]) for record in records]
        else:
            assert "FROM workflow_steps" in query, query
            rows = [*map(self._step, self._select("workflow_steps", "run_id", parameters["run"]))]
        return SimpleNamespace(fetchall=lambda: rows)

    def _context(self, run: dict[str, Any]) -> tuple[Any, ...]:
        (context,) = self._select("run_contexts", "execution_id", run["id"]) or [{}]
        names = ("id", "job_id", "trigger", "scheduled_time", "replay_of")
        return *map(run.get, names), context, context.get("data", "{}"), None, False

    def _step(self, step: dict[str, Any]) -> tuple[Any, ...]:
        run = self.execution(step["execution_id"]) or {"response": "", "attempts": 0}
        names = ("step", "item", "execution_id", "status", "started_at", "completed_at")
        output = step["output"] or run["response"]
        return *map(step.get, names), output, step["error"], step["changed_by"], run["attempts"]

    def _select(
        self, table: str, column: str = "id", value: str | None = None
    ) -> list[dict[str, Any]]:
        for committed in self._log[self._projected :]:
            project(committed, self._rows)
        self._projected = len(self._log)
        names = _COLUMNS[table]
        index = names.index(column)
        rows = (row for row in self._rows[table] if value in (None, row[index]))
        return [dict(zip(names, row, strict=True)) for row in rows]
