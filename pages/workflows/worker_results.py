"""Tables of per-worker results for the workflow steps that set `every_worker`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pandas as pd

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from app.console.widgets.rows import linked_table
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def worker_results(console: Console, run: types.WorkflowRun) -> None:
    """Show a table for each step that ran on every worker. A row opens that worker's run."""
    for name, state in run["node_states"].items():
        results = state.get("workers")
        if not results:
            continue
        workers, key = counted(len(results), "worker"), f"workers_{run['id']}_{name}"
        with card(plain(name), workers, key=key):
            linked_table(
                console,
                pd.DataFrame(results, columns=["worker", "status", "error", "output"]),
                "execution",
                [result["execution_id"] for result in results],
                key=f"{key}_table",
                alt=f"Results of the step {name} on {workers}",
            )
