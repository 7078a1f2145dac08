"""Evaluates the values that a run would get, for previews and to compare runs. This blocks."""

from __future__ import annotations

from typing import Any

from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import Work
from engine.model.jobs.job import Job
from engine.model.runs.context import Deviation, RunContext, Trigger, first_context
from engine.model.runs.inputs import run_values_read
from engine.model.runs.sealed import shown_value
from engine.scheduler.run_values import completed_context, variables_of
from engine.state.view import View


def fire_time_context(view: View, job: Job, fire_us: Instant) -> RunContext:
    """Return the context of a new run for one of a job's fire times."""
    original_us = view.original_time(job, fire_us)
    return first_context(
        Trigger.BACKFILL,
        job.id,
        "",
        fire_us,
        original_us=0 if original_us == fire_us else original_us,
    )


def previewed_inputs(view: View, job: Job, context: RunContext) -> dict[str, Any]:
    """Return the inputs that a run would get, as far as they are known. They are redacted."""
    inputs = _completed(view, job, context).inputs
    return {name: shown_value(value) for name, value in inputs.items()}


def deviation_of(view: View, job: Job, manual: RunContext, fire_us: Instant) -> Deviation | None:
    """Return how a manual run's values differ from those of one of its job's fire times."""
    has_values = manual.inputs or job.spec.has_expressions or job.spec.is_workflow
    if not has_values:
        return None
    contexts = manual, fire_time_context(view, job, fire_us), structs.replace(manual, inputs={})
    given, scheduled, default = (
        values_read(view, job, structs.replace(context, upstream=manual.upstream))
        for context in contexts
    )
    for name in manual.inputs:
        usual = scheduled["inputs"].get(name), default["inputs"].get(name)
        if given["inputs"][name] not in usual:
            return Deviation.INPUTS
    return None if given == scheduled else Deviation.DATE


def values_read(view: View, job: Job, context: RunContext) -> dict[str, dict[str, Any]]:
    """Return a run's decrypted `inputs`, and the values of `run` that its job reads, but no IDs."""
    values = variables_of(view, job, "", _completed(view, job, context)).values
    names = {path[0] for path in run_values_read(job.spec, in_defaults=False)} - {"work_id"}
    return {"inputs": values["inputs"], "run": {name: values["run"].get(name) for name in names}}


def _completed(view: View, job: Job, context: RunContext) -> RunContext:
    """Return a context with its defaults, unless one fails, which the run itself will report."""
    try:
        with Work(job.namespace):
            return completed_context(view, job, "", context)
    except ExpressionError, InvalidDocument:
        return context
