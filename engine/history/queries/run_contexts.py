"""Reads the contexts of finished runs, so that a repeat can copy them."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

import msgspec

from engine.core.ids import ExecutionId
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.runs.context import RunContext, Trigger, first_context


def contexts_of(history: Readable, runs: Collection[ExecutionId]) -> dict[ExecutionId, RunContext]:
    """Return the contexts of those runs that are in the history.

    For a run from before log format level 5, it is rebuilt from what was recorded.
    """
    with history.cursor() as db:
        rows = db.execute(sql("run_contexts"), {"ids": [*runs]}).fetchall()
    contexts, replays = {}, {}
    for run, job_id, trigger, fire_us, replay_of, columns, data, texts, is_changed in rows:
        values = msgspec.json.decode(data)
        if columns:
            contexts[run] = msgspec.convert(values | columns | {"fire_us": fire_us}, RunContext)
            continue
        cause, events = Trigger(trigger), tuple(texts or ())
        # The history omits the data of a large event.
        has_events = bool(events) and all("data" in msgspec.json.decode(text) for text in events)
        contexts[run] = first_context(
            cause,
            job_id,
            run,
            values.get("scheduled_us", fire_us),
            inputs=values.get("inputs", {}),
            events=events,
            is_partial=(is_changed and not has_events)
            or cause in (Trigger.WORKFLOW, Trigger.REPLAY),
        )
        if cause is Trigger.REPLAY and replay_of:
            replays[run] = replay_of
    originals = contexts_of(history, {*replays.values()}) if replays else {}
    for run, original in replays.items():
        if original in originals:
            repeat = originals[original].for_repeat(original, "")
            contexts[run] = repeat.with_inputs(contexts[run].inputs)
    return contexts


def inputs_of(history: Readable, run: ExecutionId) -> dict[str, Any]:
    """Return the input values of a finished run."""
    return contexts_of(history, [run]).get(run, RunContext()).inputs
