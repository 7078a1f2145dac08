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
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def worker_results(console: Console, run: types.WorkflowRun) -> None:
    """Show a table for each step that ran on every worker. A row opens that worker's run."""
    columns: list[Column[Mapping[str, Any]]] = [
        Column(
            "Worker", lambda row: text(row["worker"], _run_link(row)), order=itemgetter("worker")
        ),
        Column("Status", lambda row: badge(row["status"]), order=itemgetter("status")),
        Column(
            "Result", lambda row: row.get("error") or str(row.get("output") or ""), style="prose"
        ),
    ]
    for name, state in run["node_states"].items():
        results = state.get("workers")
        if not results:
            continue
        workers, key = counted(len(results), "worker"), f"workers_{run['id']}_{name}"
        with card(plain(name), workers, key=key):
            identify = itemgetter("worker", "worker")
            table(console, results, columns, key=f"{key}_table", noun="worker", identify=identify)


def _run_link(result: Mapping[str, Any]) -> Link | None:
    return Link("execution", {"id": result["execution_id"]}) if result["execution_id"] else None
