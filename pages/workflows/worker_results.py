"""Tables of per-worker results for the workflow steps that set `every_worker`."""

from __future__ import annotations

from collections.abc import Mapping
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from app.console.session import Console
from app.console.table import (
    Column,
    Link,
    badge,
    table,
    text,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def worker_results(console: Console, run: types.WorkflowRun, step: str) -> None:
    """Show a table if a step ran on every worker. A row opens that worker's log."""
    columns: list[Column[Mapping[str, Any]]] = [
        Column(
            "Worker", lambda row: text(row["worker"], _run_link(row)), order=itemgetter("worker")
        ),
        Column("Status", lambda row: badge(row["status"]), order=itemgetter("status")),
        Column(
            "Result", lambda row: row.get("error") or str(row.get("output") or ""), style="prose"
        ),
    ]
    if results := run["node_states"][step].get("workers"):
        key, identify = f"workers_{run['id']}_{step}", itemgetter("worker", "worker")
        table(console, results, columns, key=key, noun="worker", identify=identify)


def _run_link(result: Mapping[str, Any]) -> Link | None:
    return Link("execution", {"id": result["execution_id"]}) if result["execution_id"] else None
