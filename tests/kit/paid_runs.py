"""An in-memory history with the real tables, filled only with what costs depend on."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from types import MappingProxyType
from typing import Any, NamedTuple

import duckdb
import orjson

from engine.core.ids import Instant
from engine.history.migrations.schema import migrations


class Run(NamedTuple):
    """A finished run. `tries` has each attempt's duration in ms, with `gap_ms` between."""

    job: str
    over_us: Instant
    tries: Sequence[float] = (1_000.0,)
    gap_ms: float = 0.0
    version: int = 1
    namespace: str = "default"
    tags: Mapping[str, str] = MappingProxyType({})
    status: str = "success"
    late_ms: float = 0.0
    method: str = "POST"

    @property
    def lasted_ms(self) -> float:
        return sum(self.tries) + self.gap_ms * (len(self.tries) - 1)


def run(**fields: Any) -> Run:
    """Build a run. Given the class itself, Hypothesis would generate all of its fields."""
    return Run(**fields)


class PaidRuns:
    """A stand-in for a history. `attempts_gone` omits attempts, as if in cold storage.

    All instances share one database, which holds only the runs of the latest instance.
    """

    _shared_db: duckdb.DuckDBPyConnection | None = None

    def __init__(self, runs: Sequence[Run], *, attempts_gone: bool = False):
        if PaidRuns._shared_db is None:
            PaidRuns._shared_db = duckdb.connect(config={"threads": 1})
            for _, text in migrations():
                PaidRuns._shared_db.execute(text)
        self.db = PaidRuns._shared_db
        self.db.execute("DELETE FROM executions; DELETE FROM attempts")
        self._add("executions", [self._execution(number, run) for number, run in enumerate(runs)])
        tries = [
            {
                "execution_id": f"ex_{number}",
                "job_id": f"job_{run.job}",
                "attempt": index + 1,
                "completed_at": run.over_us,
                "duration_ms": took,
            }
            for number, run in enumerate(runs)
            for index, took in enumerate(run.tries)
        ]
        if not attempts_gone:
            self._add("attempts", tries)

    @staticmethod
    def _execution(number: int, run: Run) -> dict[str, Any]:
        return {
            "id": f"ex_{number}",
            "job_id": f"job_{run.job}",
            "job_name": run.job,
            "job_version": run.version,
            "namespace": run.namespace,
            "status": run.status,
            "completed_at": run.over_us,
            "duration_ms": run.lasted_ms,
            "lateness_ms": run.late_ms,
            "attempts": len(run.tries),
            "url": f"https://{run.job}.example.com/run",
            "method": run.method,
            "tags": orjson.dumps(dict(run.tags)).decode(),
        }

    def _add(self, table: str, rows: list[dict[str, Any]]) -> None:
        if not rows:
            return
        names = [*rows[0]]
        values = ", ".join("make_timestamp(?)" if name == "completed_at" else "?" for name in names)
        self.db.execute(
            f"INSERT INTO {table} ({', '.join(names)}) VALUES "
            + ", ".join([f"({values})"] * len(rows)),
            [row[name] for row in rows for name in names],
        )

    @contextmanager
    def cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        yield self.db.cursor()
