"""A synthetic exported history that grows as a test adds runs to it."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from engine.core.ids import Instant, JobId
from engine.history.export.exporter import PROGRESS
from engine.history.export.segments import segment_path
from engine.model.finding import Finding

type Row = dict[str, Any]


def run_row(job: JobId, at_us: Instant, duration_ms: float = 10.0, **columns: object) -> Row:
    """Return a row of `executions`, by default for a successful scheduled run."""
    return {
        "id": f"exe_{job}_{at_us}",
        "job_id": job,
        "job_name": job,
        "namespace": "default",
        "job_version": 1,
        "status": "success",
        "trigger": "schedule",
        "scheduled_time": at_us,
        "started_at": at_us,
        "completed_at": at_us,
        "duration_ms": duration_ms,
        "lateness_ms": 1.0,
        "attempts": 1,
        "method": "GET",
        "status_code": 0,
        "error": "",
        "reason": "",
        "fires": 1,
        "node_id": "n1",
        "failure_cause": columns.get("error", ""),
        "cause_line": columns.get("error", ""),
        "run_outcome": None,
        "reason_code": None,
        "work_key": "",
        "cpu_ms": None,
        "peak_memory_bytes": None,
    } | columns


class ExportedHistory:
    """Writes each call's rows as the segment of one more log entry."""

    def __init__(self, folder: Path):
        self.folder = folder
        self.index = 0

    def export(self, table: str, rows: Iterable[Row]) -> None:
        self.index += 1
        numbered = [row | {"raft_index": self.index, "raft_pos": n} for n, row in enumerate(rows)]
        if numbered:
            data = pa.Table.from_pylist(numbered)
            times = {"scheduled_time", "started_at", "completed_at", "first_at", "last_at"}
            schema = pa.schema(
                field.with_type(pa.timestamp("us")) if field.name in times else field
                for field in data.schema
            )
            path = segment_path(self.folder, table, "2026-01-05", self.index, self.index)
            path.parent.mkdir(parents=True, exist_ok=True)
            pq.write_table(data.cast(schema), path)
        progress = json.dumps({"index": self.index, "as_of_us": 0})
        (self.folder / PROGRESS).write_text(progress, encoding="utf-8")

    def record(self, findings: Iterable[Finding]) -> None:
        rows = (
            asdict(finding)
            | {"first_at": finding.first_us, "last_at": finding.last_us}
            | {"state": finding.state.value, "changed_by": finding.by}
            for finding in findings
        )
        self.export("findings", rows)
