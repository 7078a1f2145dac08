"""Adds the status of each step to a list of workflow runs, with a fixed number of queries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from itertools import accumulate
from typing import Any, Final

import msgspec

from app.features.workflows.runs import finished_step_states, open_step_states
from app.features.workflows.schemas import NodeState, WorkflowRun
from engine.history.queries.workflow_records import RunRecords, RunStart
from engine.history.queries.workflow_steps import PastStep
from engine.history.readable import Readable
from engine.model.jobs.job import Job
from engine.model.workflows.checkpoint import entry_keys
from engine.model.workflows.workflow import graph_of
from engine.state.view import View

RESULTS_MAX: Final = 50_000
"""The number of steps and fan-out entries after which no further run gets its steps."""
_OF_RUNS: Final = "recorded_at >= $since AND run_id IN (SELECT unnest($runs))"
"""The time lets DuckDB skip the older parts of a table."""
_COUNTS: Final = f"SELECT run_id, count(*) FROM workflow_steps WHERE {_OF_RUNS} GROUP BY run_id"  # noqa: S608
# Of the outputs, only a condition's `true` or `false` affects the status of other steps.
_STEPS: Final = f"""
    SELECT run_id, step, item, execution_id, status, epoch_us(started_at), epoch_us(completed_at),
        if(output IN ('true', 'false'), output, ''), error, changed_by
    FROM workflow_steps WHERE {_OF_RUNS} ORDER BY raft_index, raft_pos
"""  # noqa: S608
_RECORDS: Final = f"""
    SELECT run_id, step, data FROM workflow_records WHERE {_OF_RUNS} ORDER BY raft_index
"""  # noqa: S608


def add_step_states(
    view: View, history: Readable, workflow: Job, runs: Sequence[WorkflowRun]
) -> None:
    """Set `node_states`, without outputs, on the runs that started. Call it in a thread."""
    finished = [run for run in runs if run["started_at"] and run["ended_at"]]
    states = _finished_states(history, workflow, finished) if finished else {}
    for run in runs:
        if progress := view.flow(run["id"]):
            states[run["id"]] = open_step_states(progress)
        if run["id"] in states:
            run["node_states"] = states[run["id"]]
            for state in run["node_states"].values():
                state.pop("output", None)
                state.pop("attempts", None)


def _finished_states(
    history: Readable, workflow: Job, runs: Sequence[WorkflowRun]
) -> dict[str, dict[str, NodeState]]:
    """Return the states of the steps of finished runs by run ID, up to `RESULTS_MAX`."""
    graph, ids = graph_of(workflow), [run["id"] for run in runs]
    earliest = min(datetime.fromisoformat(run["scheduled_time"]) for run in runs)
    since = earliest.replace(tzinfo=None) - timedelta(days=1)  # a margin for clock changes
    with history.cursor() as db:
        counts = dict(db.execute(_COUNTS, {"since": since, "runs": ids}).fetchall())
        before = accumulate((max(counts.get(run, 0), len(graph.nodes)) for run in ids), initial=0)
        ids = [run for run, total in zip(ids, before, strict=False) if total < RESULTS_MAX]
        step_rows = db.execute(_STEPS, {"since": since, "runs": ids}).fetchall()
        record_rows = db.execute(_RECORDS, {"since": since, "runs": ids}).fetchall()
    steps, records = defaultdict[str, list[PastStep]](list), defaultdict[str, dict[str, str]](dict)
    for run, *values in step_rows:
        steps[run].append(PastStep._make([*values, 0, False]))
    for run, step, data in record_rows:
        records[run][step] = data
    return {run: finished_step_states(graph, steps[run], _decode(records[run])) for run in ids}


def _decode(rows: Mapping[str, str]) -> RunRecords:
    """Decode a run's records by step, as `records_of` does, but without the workers."""
    lists: dict[str, Any] = {node: msgspec.json.decode(data) for node, data in rows.items() if node}
    keys = {
        node: entry_keys(data["workers"]) if isinstance(data, dict) else data
        for node, data in lists.items()
    }
    return RunRecords(msgspec.json.decode(rows.get("", "{}"), type=RunStart), keys, {})
