"""Asks the history about the runs of some logs. These functions block."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from app.node.context import NodeContext
from engine.core.clock import DAY_US
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId
from engine.history.readable import fetch_all
from engine.history.retention.expiry import bind_condition, held_runs
from engine.logs.store import LogFile, LogId

HISTORY_WAIT_S: Final = 30.0
_IDS: Final = "SELECT unnest(string_split($ids, ','))"
_RECORDED: Final = f"""
SELECT id FROM executions WHERE id IN ({_IDS})
UNION SELECT execution_id FROM attempt_reports WHERE execution_id IN ({_IDS})
"""  # noqa: S608  # constants
"""A report stays on the nodes until retention removes its run, even from cold storage."""
_RECORDED_IN_PERIOD: Final = f"""
SELECT execution_id FROM attempt_reports
WHERE recorded_at BETWEEN make_timestamp($since) AND make_timestamp($until)
    AND execution_id IN ({_IDS})
"""  # noqa: S608  # constants


def known_runs(node: NodeContext, logs: Iterable[LogId]) -> set[ExecutionId]:
    """Return the runs of these logs that are open or in the history.

    Raises:
        NotReady: the history is behind, so it cannot tell.
    """
    runs = {log.execution_id for log in logs}
    open_runs = {run for run in runs if node.view.execution(run)}
    if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("the history has not caught up")
    rows = fetch_all(node.history, _RECORDED, {"ids": ",".join(runs)})
    return open_runs | {run for (run,) in rows}


def without_run(node: NodeContext, files: Sequence[LogFile]) -> list[LogFile]:
    """Return the logs whose runs are unknown. Most are ruled out by reading only their own days.

    Raises:
        NotReady: the history is behind.
    """
    if not files:
        return []
    times = [file.modified_us for file in files]
    period = {"since": max(0, min(times) - DAY_US), "until": max(times) + DAY_US}
    ids = ",".join(file.id.execution_id for file in files)
    known = {run for (run,) in fetch_all(node.history, _RECORDED_IN_PERIOD, period | {"ids": ids})}
    if doubtful := [file.id for file in files if file.id.execution_id not in known]:
        known |= known_runs(node, doubtful)
    return [file for file in files if file.id.execution_id not in known]


def held_runs_among(node: NodeContext, logs: Iterable[LogId]) -> set[ExecutionId]:
    """Return the runs of these logs that the legal holds known to this node protect.

    Raises:
        NotReady: the holds cannot be evaluated.
    """
    held = node.history.held_locally()
    query = f"SELECT id FROM ({held_runs(held.condition)}) WHERE id IN ({_IDS})"  # noqa: S608  # trusted SQL
    values = held.values | {"ids": ",".join(log.execution_id for log in logs)}
    return {run for (run,) in fetch_all(node.history, *bind_condition(query, values))}
