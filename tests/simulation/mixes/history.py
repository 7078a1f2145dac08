"""An in-memory history. The rows come from the real projection, and the real code reads them.

For speed, lookups by ID and queries about work are answered in Python. The others run in DuckDB.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

from engine.core.clock import rfc3339
from engine.history.queries.recent_failures import PastFailure
from engine.history.storage.rows import empty_rows, project
from engine.history.storage.schema import STORED
from engine.history.storage.sqlfiles import sql
from engine.state.messages import Committed
from tests.simulation.database import run_query
from tests.simulation.mixes import work_queries
from tests.simulation.referee import ensure

_COLUMNS = {table.name: table.names for table in STORED}
_WORK_QUERIES = {sql(answer.__name__): answer for answer in work_queries.QUERIES}


class MemoryHistory:
    """Serves as both the `Readable` and the `Queries` of the planners of resumes and repairs.

    `upto` returns the last log entry that it has. With `is_all_sql`, lookups use DuckDB too, and
    the answers about work are compared with those of DuckDB.
    """

    def __init__(
        self,
        log: list[Committed],
        upto: Callable[[], int] | None = None,
        *,
        is_all_sql: bool = False,
    ):
        self._log, self._upto, self._is_all_sql = log, upto or log.__len__, is_all_sql
        self._projected = 0
        self._rows = empty_rows()

    def execution(self, execution_id: str) -> dict[str, Any] | None:
        for row in self._select("executions", "id", execution_id):
            return row | {name: rfc3339(row[name]) for name in ("scheduled_time", "completed_at")}
        return None

    def replays_of(self, execution_id: str, most: int) -> list[dict[str, Any]]:
        return self._select("executions", "replay_of", execution_id)[:most]

    def version(self, job_id: str, number: int) -> dict[str, Any] | None:
        rows = self._select("job_versions", "job_id", job_id)
        configs = (json.loads(row["config"]) for row in rows if row["version"] == number)
        return next(({"config": config} for config in configs), None)

    def recent_failures(self, since_us: int, through: int, after: int) -> list[PastFailure]:
        latest = {}
        for row in self._select("executions"):
            is_recent = row["recorded_at"] >= since_us and after < row["raft_index"] <= through
            if is_recent and row["run_outcome"] in ("failed", "missed"):
                key = row["job_id"], row["run_outcome"], row["trigger"]
                latest.pop(key, None)
                latest[key] = PastFailure(
                    *map(row.get, ("job_id", "id", "status", "trigger")),
                    row["scheduled_until"] or row["scheduled_time"],
                    *map(row.get, ("recorded_at", "reason", "error", "status_code")),
                    reason_code=row["reason_code"],
                    name=f"{row['namespace']}/{row['job_name']}",
                )
        return list(latest.values())

    def wait_for(self, index: int, _timeout_s: float) -> bool:
        return self._upto() >= index

    def cursor(self) -> nullcontext[MemoryHistory]:
        return nullcontext(self)

    def execute(self, query: str, parameters: dict[str, str]) -> Any:
        rows = None if self._is_all_sql else self._look_up(query, parameters)
        if query in _WORK_QUERIES:
            rows = self._answer_about_work(query, parameters)
        elif rows is None:
            rows = run_query(self._current_rows(), query, parameters)
        return SimpleNamespace(fetchall=lambda: rows, fetchone=lambda: next(iter(rows), None))

    def _answer_about_work(self, query: str, parameters: dict[str, Any]) -> list[Any]:
        manual = self._select("run_contexts", "cause", "manual")
        contexts = {row["execution_id"]: json.loads(row["data"]) for row in manual}
        runs = [
            run | {"deviates": "deviation" in context, "leaves_losses": "leaves_losses" in context}
            for run in self._select("executions")
            for context in [contexts.get(run["id"], {})]
        ]
        rows = _WORK_QUERIES[query](runs, **parameters)
        if self._is_all_sql:
            real = run_query(self._current_rows(), query, parameters)
            ensure(
                sorted(rows) == sorted(real),
                f"sql: Python and DuckDB differ in {set(rows) ^ set(real)}",
            )
        return rows

    def _look_up(self, query: str, parameters: dict[str, str]) -> list[Any] | None:
        rows = None
        if query == sql("run_contexts"):
            runs = (self._select("run_contexts", "execution_id", run) for run in parameters["ids"])
            rows = [self._context(*found) for found in runs if found]
        elif query == sql("run_origins"):
            runs = (self._select("executions", "id", run) for run in parameters["ids"])
            rows = [self._origin(*found) for found in runs if found]
        elif "FROM workflow_records WHERE run_id" in query:
            records = self._select("workflow_records", "run_id", parameters["run"])
            rows = [(record["step"], record["data"]) for record in records]
        elif query == sql("job_timings"):
            rows = [
                (job, row["recorded_at"], json.loads(row["config"])["enabled"], row["config"])
                for job in parameters["jobs"]
                for row in self._select("job_versions", "job_id", job)
            ]
        elif query == sql("usual_duration"):  # only previews show it
            rows = [(None,)]
        elif query == sql("workflow_steps"):
            rows = [*map(self._step, self._select("workflow_steps", "run_id", parameters["run"]))]
        return rows

    def _context(self, row: dict[str, Any]) -> tuple[Any, ...]:
        (run,) = self._select("executions", "id", row["execution_id"])
        return run["id"], row | {"fire_us": run["scheduled_time"]}, row["data"]

    def _origin(self, run: dict[str, Any]) -> tuple[Any, ...]:
        """Describe a run without a context, which at the current level has no values."""
        names = ("id", "job_id", "trigger", "scheduled_time", "replay_of")
        original_us = json.loads(run["fire_times"])[0][1] if run["fire_times"] else 0
        original_us = 0 if original_us == run["scheduled_time"] else original_us
        return *map(run.get, names), "{}", "{}", [], False, False, "", original_us, ""

    def _step(self, step: dict[str, Any]) -> tuple[Any, ...]:
        run = self.execution(step["execution_id"]) or {"response": "", "attempts": 0}
        names = ("step", "item", "execution_id", "status", "started_at", "completed_at")
        output = step["output"] or run["response"]
        return *map(step.get, names), output, step["error"], step["changed_by"], run["attempts"]

    def _current_rows(self) -> dict[str, list[Any]]:
        for committed in self._log[self._projected : self._upto()]:
            project(committed, self._rows)
            self._projected = committed.index
        return self._rows

    def _select(
        self, table: str, column: str = "id", value: str | None = None
    ) -> list[dict[str, Any]]:
        names = _COLUMNS[table]
        index = names.index(column)
        rows = (row for row in self._current_rows()[table] if value in (None, row[index]))
        return [dict(zip(names, row, strict=True)) for row in rows]
