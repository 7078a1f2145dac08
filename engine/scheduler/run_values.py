"""The values that a run's expressions can use: `run`, `inputs`, `event` and `events`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import orjson
from msgspec import UNSET, structs

from engine.core.clock import SECOND_US, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId, Instant
from engine.model.expressions.expression import ExpressionError
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, Trigger
from engine.model.runs.inputs import resolve_expressions
from engine.model.workflows.workflow import graph_of
from engine.scheduler.step_values import StepValues
from engine.state.flow_progress import Progress
from engine.state.view import View
from engine.timing.parse import is_reboot
from engine.timing.zones import find_zone


def variables_of(
    job: Job, run: ExecutionId, context: RunContext, attempt: int = 1
) -> dict[str, Any]:
    """Return the variables of a run's expressions."""
    facts: dict[str, Any] = {
        "id": run,
        "job": job.name,
        "namespace": job.namespace,
        "scheduled_time": rfc3339(context.fire_us),
        "date": _local_date(job, context.fire_us),
    }
    if context.previous_us:
        facts["previous_time"] = rfc3339(context.previous_us)
        facts["previous_date"] = _local_date(job, context.previous_us)
    if job.spec.is_workflow:
        facts |= {"workflow": job.name, "attempt": attempt}
    variables = context.scope | {"inputs": context.inputs}
    variables["run"] = facts | context.scope.get("run", {})
    if context.events:
        events = [orjson.loads(text) for text in context.events]
        variables |= {"event": events[-1], "events": events}
    return variables


def workflow_variables(progress: Progress) -> dict[str, Any]:
    """Return the variables of the expressions in a workflow run's steps."""
    run, options = progress.run, graph_of(progress.workflow).workflow
    context = structs.replace(run.full_context, fire_us=progress.scheduled_us)
    variables = variables_of(progress.workflow, run.id, context, run.attempt)
    if not run.prepared_for:  # it started below level 5
        variables["inputs"] = resolve_expressions(options.inputs, variables) | progress.inputs
    variables["variables"] = resolve_expressions(options.variables, variables)
    variables["steps"] = StepValues(progress.steps, progress.items)
    return variables


def completed_context(view: View, job: Job, run: ExecutionId, context: RunContext) -> RunContext:
    """Return a context with the previous fire time and a checked value for each declared input.

    Raises:
        InvalidDocument: an input has no value, or one of the wrong type.
        ExpressionError: a default cannot be evaluated.
    """
    if not context.previous_us and context.cause is not Trigger.WORKFLOW:
        previous_us = previous_fire_time(view, job, context.fire_us)
        context = structs.replace(context, previous_us=previous_us)
    if not job.spec.declared_inputs:
        return context
    from engine.model.jobs.inputs_document import typed_value  # few jobs declare inputs

    variables, inputs = variables_of(job, run, context), {}
    given = {name: variables[name] for name in ("event", "events") if context.events}
    given |= context.inputs
    scheduled = _schedule_values(view, job, context)
    for declared in job.spec.declared_inputs:
        name, field = declared.name, f"inputs.{declared.name}"
        default = scheduled.get(name, declared.default)
        value = given[name] if name in given else resolve_expressions(default, variables)
        if value is UNSET:
            hint = f"give it a value of the type {declared.type}"
            raise InvalidDocument([Problem(field, "is required", hint)])
        inputs[name] = typed_value(declared, value, field)
    return context.with_inputs(inputs)


def previous_fire_time(view: View, job: Job, before_us: Instant) -> Instant:
    """Return the fire time before an instant, even one before `starts_at`; 0 if there is none."""
    unbounded = structs.replace(job.spec, starts_us=None)
    return view.fires_of(unbounded, job.id).last_before(before_us) or 0


def _schedule_values(view: View, job: Job, context: RunContext) -> Mapping[str, Any]:
    """Return the input values of the schedule to which a run's fire time belongs."""

    def fires(text: str) -> bool:
        schedule = view.fires_of(structs.replace(job.spec, schedule=text), job.id)
        return is_reboot(text) or schedule.next_after(context.fire_us - 1) == context.fire_us

    schedules = job.spec.schedule_inputs if context.cause.has_fire_time else {}
    matching = [values for text, values in schedules.items() if fires(text)]
    if any(values != matching[0] for values in matching):
        raise ExpressionError("schedules with different inputs have this fire time in common")
    return matching[0] if matching else {}


def _local_date(job: Job, instant: Instant) -> str:
    offset_us = find_zone(job.spec.timezone).offset_at(instant // SECOND_US) * SECOND_US
    return rfc3339(instant + offset_us).partition("T")[0]
