"""Reads the contexts of finished runs, so that a repeat can copy them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final, NamedTuple

import msgspec

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.run_index import run_positions
from engine.history.storage.sqlfiles import sql
from engine.model.credentials.redaction import HIDDEN
from engine.model.runs.context import RunContext, Trigger, first_context
from engine.model.runs.inputs import MARK

INDEXED_RUNS_MAX: Final = 12
"""For more runs, one scan is quicker than looking each one up."""
_INDEX_MAX: Final = 2**63 - 1


class _Origin(NamedTuple):
    """The recorded facts about a run that has no context. `start` and `defaults` are JSON."""

    id: ExecutionId
    job_id: JobId
    trigger: str
    scheduled_us: Instant
    replay_of: ExecutionId
    start: str
    defaults: str
    events: list[str]
    has_change: bool
    is_workflow: bool
    parent: ExecutionId
    original_us: Instant
    step: str


def contexts_of(history: Readable, runs: Collection[ExecutionId]) -> dict[ExecutionId, RunContext]:
    """Return the contexts of those runs that are in the history.

    For a run from before log format level 5, it is rebuilt from what was recorded.
    """
    indexes = _index_range(history, runs)
    stored = {
        run: msgspec.json.decode(data) | columns
        for run, columns, data in _rows(history, "run_contexts", runs, **indexes)
    }
    split = [run for run, fields in stored.items() if "has_parts" in fields]
    for run, text in _rows(history, "run_context_parts", split):
        stored[run]["sealed"] += text
    contexts = {run: msgspec.convert(fields, RunContext) for run, fields in stored.items()}
    others = {*runs} - contexts.keys()
    origins = [_Origin(*row) for row in _rows(history, "run_origins", others, **indexes)]
    sources = {origin.replay_of or origin.parent for origin in origins} - {""}
    earlier = contexts_of(history, sources) if sources else {}
    return contexts | {origin.id: _rebuilt(origin, earlier) for origin in origins}


def _index_range(history: Readable, runs: Collection[ExecutionId]) -> dict[str, int]:
    """Return the range of log indexes that has the runs' rows, so that not all IDs are scanned."""
    if not 0 < len(runs) <= INDEXED_RUNS_MAX:
        return {"first": 0, "last": _INDEX_MAX}
    with history.cursor() as db:
        indexes = [index for run in runs for index, _ in run_positions(db, run)]
    return {"first": min(indexes, default=1), "last": max(indexes, default=0)}


def _rows(history: Readable, query: str, runs: Collection[ExecutionId], **others: int) -> list[Any]:
    if not runs:
        return []
    return fetch_all(history, sql(query), {"ids": [*runs], **others})


def _rebuilt(origin: _Origin, earlier: Mapping[ExecutionId, RunContext]) -> RunContext:
    """Rebuild a context, given that of the run's workflow or of the run that it repeats."""
    start, cause = msgspec.json.decode(origin.start), Trigger(origin.trigger)
    # A rerun of a workflow had its own time and the default inputs, so it was other work.
    is_same_work = "scheduled_us" in start or not origin.is_workflow
    if is_same_work and (original := earlier.get(origin.replay_of)):
        return original.for_repeat(origin.replay_of, "").with_inputs(start.get("inputs", {}))
    literal_defaults = {
        name: value
        for name, value in msgspec.json.decode(origin.defaults).items()
        if MARK not in str(value) and HIDDEN not in str(value)
    }
    # The history omits the data of a large event.
    has_events = origin.events and all(
        "data" in msgspec.json.decode(text) for text in origin.events
    )
    context = first_context(
        cause,
        origin.job_id,
        origin.id,
        start.get("scheduled_us", origin.scheduled_us),
        original_us=origin.original_us,
        inputs=literal_defaults | start.get("inputs", {}),
        events=tuple(origin.events),
        is_partial=(origin.has_change and not has_events)
        or cause in (Trigger.WORKFLOW, Trigger.REPLAY),
    )
    if parent := earlier.get(origin.parent):
        return msgspec.structs.replace(context, work=f"{parent.work}/{origin.step}")
    return context


def inputs_of(history: Readable, run: ExecutionId) -> dict[str, Any]:
    """Return the input values of a finished run."""
    return contexts_of(history, [run]).get(run, RunContext()).inputs
