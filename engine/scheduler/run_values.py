"""The values that a run's expressions can use: `run`, `inputs`, `event` and `events`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any

import orjson
from msgspec import UNSET, structs

from engine.core.clock import SECOND_US, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId, Instant
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.expression import ExpressionError
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, Trigger
from engine.model.runs.masking import paths_below, redacted_value
from engine.model.runs.sealed import SEALED, Masked, shown_value
from engine.model.workflows.workflow import graph_of
from engine.scheduler.step_values import StepValues
from engine.scheduler.variables import Variables, combined
from engine.state.flow_progress import Progress
from engine.state.view import View
from engine.timing.parse import is_reboot
from engine.timing.zones import find_zone


def variables_of(
    view: View, job: Job, run: ExecutionId, context: RunContext, attempt: int = 1
) -> Variables:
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
    sealer = view.sealer(job.id)
    texts, scope, shown = context.events, context.scope, dict[str, Any]()
    if context.sealed:
        texts, scope, shown = sealer.decrypt(context.sealed)
    values = scope | {"run": facts | scope.get("run", {})}
    if texts:
        events = [orjson.loads(text) for text in texts]
        values |= {"event": events[-1], "events": events}
    inputs = {name: sealer.open(stored) for name, stored in context.inputs.items()}
    return Variables(values, shown).with_value("inputs", combined(inputs))


def workflow_variables(view: View, progress: Progress) -> Variables:
    """Return the variables of the expressions in a workflow run's steps."""
    run, workflow = progress.run, progress.workflow
    options, sealer = graph_of(workflow).workflow, view.sealer(workflow.id)
    context = structs.replace(run.full_context, fire_us=progress.scheduled_us)
    variables = variables_of(view, workflow, run.id, context, run.attempt)
    if not run.prepared_for:  # it started below level 5
        variables.values["inputs"] = variables.resolve(options.inputs).value | progress.inputs
    variables = variables.with_value("variables", variables.resolve(options.variables))
    # The state machine keeps adding to the outputs of a fan-out that is running.
    lists = {
        name: replace(items, outputs=items.outputs.copy()) for name, items in progress.items.items()
    }
    steps = partial(StepValues, progress.steps, lists)
    variables.values["steps"] = steps(lambda stored: sealer.open(stored).value)
    outputs = chain(
        (step.output for step in progress.steps.values()),
        *(items.outputs.values() for items in lists.values()),
    )
    if any(SEALED in output for output in outputs):
        variables.shown["steps"] = steps(shown_value)
    return variables


def entry_variables(
    view: View, progress: Progress, variables: Variables, step: str, index: int
) -> Variables:
    """Add `item` and `index` for an entry of a fan-out step. A negative index means no entry."""
    if index < 0:
        return variables
    item = view.sealer(progress.workflow.id).open(progress.items[step].values[index])
    return variables.with_value("item", item).with_value("index", Masked(index, index))


def masked_input(view: View, job: Job, name: str, given: Masked) -> Masked:
    """Redact the parts of an input's value that are sensitive in a job."""
    declared = next((known for known in job.spec.declared_inputs if known.name == name), None)
    if declared and (declared.sensitive is False or declared.default == given.value):
        return given
    if declared and declared.sensitive:
        return Masked(given.value, HIDDEN)
    paths = paths_below(view.sensitive_paths(job), "inputs")
    return Masked(given.value, redacted_value({name: given.shown}, paths)[name])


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

    variables, sealer, inputs = variables_of(view, job, run, context), view.sealer(job.id), {}
    scheduled = _schedule_values(view, job, context)
    for declared in job.spec.declared_inputs:
        name, field = declared.name, f"inputs.{declared.name}"
        default = scheduled.get(name, declared.default)
        if name in context.inputs:
            given = sealer.open(context.inputs[name])
        elif name in ("event", "events") and context.events:
            given = variables.evaluate(name)
        else:
            given = variables.resolve(default)
        if given.value is UNSET:
            hint = f"give it a value of the type {declared.type}"
            raise InvalidDocument([Problem(field, "is required", hint)])
        given = masked_input(view, job, name, given)
        value = typed_value(declared, given.value, field, is_sensitive=given.is_sensitive)
        if value != given.value:  # it was parsed from text
            given = Masked(value, HIDDEN if given.is_sensitive else value)
        inputs[name] = sealer.seal(Masked(value, given.shown))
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
