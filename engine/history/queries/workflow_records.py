"""Records of a workflow run: its inputs, the work that it reused, and its fan-out lists."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, NamedTuple

import msgspec
from msgspec import field

from engine.core.ids import ExecutionId, Instant
from engine.core.value import Value
from engine.history.readable import Readable, fetch_all
from engine.model.workflows.checkpoint import StepMark, entry_keys
from engine.state.messages.workflows import FlowPrepared, StepSpread


class RunStart(Value, frozen=True, kw_only=True):
    """The inputs and the reused earlier results with which a workflow run started.

    `sub_runs` has only ids, because a sub-workflow may belong to another namespace.
    """

    inputs: dict[str, Any] = field(default_factory=dict)
    scheduled_us: Instant = 0
    steps: dict[str, str] = field(default_factory=dict)
    entries: dict[str, dict[str, str]] = field(default_factory=dict)
    sub_runs: dict[str, dict[str, ExecutionId]] = field(default_factory=dict)
    marks: dict[str, StepMark] = field(default_factory=dict)
    recovered: tuple[str, ...] = ()


class RunRecords(NamedTuple):
    """The recorded details of a workflow run.

    They are how it started, the keys of its fan-out items, and the workers of the steps that run on
    every worker.
    """

    start: RunStart
    lists: dict[str, list[str]]
    workers: dict[str, list[str]]


def record_row(event: FlowPrepared | StepSpread) -> tuple[str, str, str, str]:
    """Return the values of the `workflow_records` row for an event."""
    if isinstance(event, StepSpread):
        run, node, values = event.spread
        data = {"workers": values} if event.is_broadcast else entry_keys(values)
        return run, event.namespace, node, msgspec.json.encode(data).decode()
    start = RunStart(inputs=event.inputs, steps=event.kept)
    if checkpoint := event.checkpoint:
        start = RunStart(
            inputs=event.inputs,
            scheduled_us=checkpoint.scheduled_us,
            steps=checkpoint.steps,
            entries=checkpoint.entries,
            marks=checkpoint.marks,
            recovered=checkpoint.recovered,
            sub_runs={
                node: {key: inner.run for key, inner in runs.items()}
                for node, runs in checkpoint.sub_runs.items()
            },
        )
    return event.run, event.namespace, "", msgspec.json.encode(start).decode()


def records_of(history: Readable, run: ExecutionId) -> RunRecords:
    """Return a workflow run's recorded inputs, reused results and fan-out lists.

    They are empty before version 4 of the Raft log format.
    """
    query = "SELECT step, data FROM workflow_records WHERE run_id = $run ORDER BY raft_index"
    rows = dict(fetch_all(history, query, {"run": run}))
    start = msgspec.json.decode(rows.pop("", "{}"), type=RunStart)
    lists = {node: msgspec.json.decode(data) for node, data in rows.items()}
    workers = {node: data["workers"] for node, data in lists.items() if isinstance(data, dict)}
    lists |= {node: entry_keys(names) for node, names in workers.items()}
    return RunRecords(start, lists, workers)


def resumed_among(history: Readable, runs: Collection[ExecutionId]) -> set[ExecutionId]:
    """Return those workflow runs that took over results from an earlier run."""
    query = (
        "SELECT run_id, data FROM workflow_records "
        "WHERE step = '' AND run_id IN (SELECT unnest($runs::VARCHAR[]))"
    )
    starts = (
        (run, msgspec.json.decode(data, type=RunStart))
        for run, data in fetch_all(history, query, {"runs": [*runs]})
    )
    return {run for run, start in starts if start.steps or start.entries or start.sub_runs}
