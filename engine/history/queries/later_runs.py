"""Finds what was done about a workflow run's work outside that run."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_steps import NOT_CAPTURED, PastStep
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.credentials.redaction import HIDDEN
from engine.model.runs.context import RunContext, enclosing_work


class LaterRun(NamedTuple):
    """A later run of a workflow's work, or a successful repeat of one of its `job` steps.

    `path` is empty for the workflow. Otherwise it has the step, followed for a fan-out by the
    entry's key and index. A run that succeeded without starting was marked as done.
    """

    id: ExecutionId
    path: list[str]
    status: str
    has_started: bool
    output: str


def later_runs(
    history: Readable, run: ExecutionId, context: RunContext, steps: list[PastStep]
) -> list[LaterRun]:
    """Return the runs that ended after a workflow run, or after its last run of the same step."""
    parameters = {"run": run, "work": context.work, "fire": context.fire_us}
    rows = fetch_all(history, sql("related_runs"), parameters)
    rebuilt = contexts_of(history, [identity for identity, work, *_ in rows if work is None])
    rows = [(identity, work or rebuilt[identity].work, *rest) for identity, work, *rest in rows]
    rows = [row for row in rows if context.work in enclosing_work(row[1])]
    own = {run, *(step.execution_id for step in steps)}
    ends = {work: index for index, (identity, work, *_) in enumerate(rows) if identity in own}
    later = []
    for index, (identity, work, trigger, status, has_started, output) in enumerate(rows):
        path = work.removeprefix(context.work).split("/")[1:]
        is_repair = trigger == "replay" and status == "success"
        is_later = index > ends.get(work, ends.get(context.work, -1))
        if is_later and (is_repair or (has_started and not path)):
            is_intact = output is not None and HIDDEN not in output
            reusable = output if is_intact else NOT_CAPTURED
            later.append(LaterRun(identity, path, status, has_started, reusable))
    return later


def superseded_work(history: Readable, since_us: Instant) -> dict[str, Instant]:
    """Return when workflows and steps were last marked or started again, by their work."""
    rows = fetch_all(history, sql("superseded_work"), {"since": since_us})
    contexts = contexts_of(history, {run for run, _, _ in rows})
    return {contexts[run].work + path: at for run, path, at in rows if run in contexts}
