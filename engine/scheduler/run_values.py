"""The values that a run's expressions can use: `run`, `inputs`, `event` and `events`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any

import msgspec
from msgspec import UNSET, structs

from engine.core.clock import SECOND_US, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId, Instant, work_id
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError
from engine.model.jobs.coverage import dates_of_run
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, Trigger
from engine.model.runs.masking import paths_below, redacted_value
from engine.model.runs.redaction_marks import as_redacted
from engine.model.runs.sealed import SEALED, Masked, shown_value
from engine.model.workflows.workflow import graph_of
from engine.scheduler.step_values import StepValues
from engine.scheduler.variables import Variables, combined
from engine.state.flow_progress import Progress
from engine.state.view import View
from engine.timing.parse import fixed_start_interval, is_reboot
from engine.timing.union import expressions_of
from engine.timing.zones import Zone, find_zone


def variables_of(
    view: View, job: Job, run: ExecutionId, context: RunContext, attempt: int = 1
) -> Variables:
    """Return the variables of a run's expressions."""
    zone = find_zone(context.timezone or job.spec.timezone)
    facts: dict[str, Any] = {
        "id": run,
        "work_id": work_id(context.work),
        "scheduled_time": rfc3339(context.fire_us),
        "date": local_date(zone, context.fire_us),
    }
    original_us = context.original_us or context.fire_us
    facts |= {"original_time": rfc3339(original_us), "original_date": local_date(zone, original_us)}
    if period := dates_of_run(job, context).period_of(context.fire_us, context.original_us):
        start, end = rfc3339(period.start_us), rfc3339(period.end_us)
        facts["period"] = {"date": str(period.date), "start": start, "end": end}
    if context.upstream:
        facts["upstream"] = _upstream_values(job, context)
    if context.previous_us:
        facts["previous_time"] = rfc3339(context.previous_us)
        facts["previous_date"] = local_date(zone, context.previous_us)
    if job.spec.is_workflow:
        facts |= {"workflow": job.name, "attempt": attempt}
    sealer = view.sealer(job.id)
    texts, scope, shown = context.events, context.scope, dict[str, Any]()
    if context.sealed:
        texts, scope, shown = sealer.decrypt(context.sealed)
    values = scope | {
        "run": facts | scope.get("run", {}) | {"job": job.name, "namespace": job.namespace}
    }
    if texts:
        events = [msgspec.json.decode(text) for text in texts]
        values |= {"event": events[-1], "events": events}
    inputs = {name: sealer.open(stored) for name, stored in context.inputs.items()}
    return Variables(values, shown).with_value("inputs", combined(inputs))


def _upstream_values(job: Job, context: RunContext) -> dict[str, Any]:
    """Return the value of `run.upstream`. A redacted output is marked, so reading it fails.

    The stored work of earlier releases shows a redaction only by its asterisks.
    """
    return {
        name.removeprefix(f"{job.namespace}/"): {
            "outputs": {
                key: as_redacted(text) if HIDDEN in text else text for key, text in outputs.items()
            }
        }
        for name, outputs in context.upstream.items()
    }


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
    steps = partial(StepValues, graph_of(workflow), progress.steps, lists)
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
    _check_not_renamed(job, context)
    known = {name: sealer.open(stored) for name, stored in context.inputs.items()}
    scheduled = _schedule_values(view, job, context)
    for declared in job.spec.declared_inputs:
        name, field = declared.name, f"inputs.{declared.name}"
        default = scheduled.get(name, declared.default)
        if name in context.inputs:
            given = known[name]
        elif name in ("event", "events") and context.events:
            given = variables.evaluate(name)
        else:
            given = variables.with_value("inputs", combined(known)).resolve(default)
        if given.value is UNSET:
            hint = f"give it a value of the type {declared.type}"
            raise InvalidDocument([Problem(field, "is required", hint)])
        given = masked_input(view, job, name, given)
        value = typed_value(declared, given.value, field, is_sensitive=given.is_sensitive)
        if value != given.value:  # it was parsed from text
            given = Masked(value, HIDDEN if given.is_sensitive else value)
        known[name] = Masked(value, given.shown)
        inputs[name] = sealer.seal(known[name])
    return context.with_inputs(inputs)


def _check_not_renamed(job: Job, context: RunContext) -> None:
    """Refuse to drop one of a run's inputs while another one gets its default."""
    if context.cause is Trigger.WORKFLOW and not context.first_run:
        return  # a step may pass more inputs than its sub-workflow lists
    names = {declared.name for declared in job.spec.declared_inputs}
    dropped, added = context.inputs.keys() - names, names - context.inputs.keys()
    if dropped and added:
        reason = f"is no longer an input, and {min(added)} would get its default instead"
        hint = "declare the former input again, or start a new run"
        raise InvalidDocument([Problem(f"inputs.{min(dropped)}", reason, hint)])


def previous_fire_time(view: View, job: Job, before_us: Instant) -> Instant:
    """Return the fire time before an instant, even before the job's start; 0 if there is none."""
    unbounded = structs.replace(job.spec, starts_us=None)
    previous_us = view.fires_of(unbounded, job.id).last_before(before_us)
    interval = fixed_start_interval(expressions_of(job.spec.schedule)[0])
    if previous_us is None and interval:
        endless = interval.schedule(find_zone(job.spec.timezone), job.spec.dst).schedule
        previous_us = endless.last_before(before_us)
    return previous_us or 0


def _schedule_values(view: View, job: Job, context: RunContext) -> Mapping[str, Any]:
    """Return the input values of the schedule to which a run's fire time belongs."""

    def fires(text: str) -> bool:
        schedule = view.fires_of(structs.replace(job.spec, schedule=text), job.id)
        return is_reboot(text) or schedule.next_after(context.fire_us - 1) == context.fire_us

    schedules = job.spec.schedule_inputs if context.cause.has_fire_time else {}
    if all(values.keys() <= context.inputs.keys() for values in schedules.values()):
        return {}
    texts = [*filter(fires, expressions_of(job.spec.schedule))]
    if not texts:
        raise ExpressionError(
            "none of the job's schedules has this fire time any more, so its inputs are unknown; "
            "start a new run with them"
        )
    matching = [schedules[text] for text in texts if text in schedules]
    if any(values != matching[0] for values in matching):
        raise ExpressionError("schedules with different inputs have this fire time in common")
    return matching[0] if matching else {}


def local_date(zone: Zone, instant: Instant) -> str:
    """Return the date of an instant in a time zone, such as 2027-01-31."""
    offset_us = zone.offset_at(instant // SECOND_US) * SECOND_US
    return rfc3339(instant + offset_us).partition("T")[0]
