"""Prepares runs: completes each one's context, and evaluates its job's request from it.

The leader does this before a run's first attempt, and again after its job is edited. The state
machine cannot, because expressions can be slow and schedules depend on time zone data.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Any

from msgspec import json, structs

from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import InvalidDocument
from engine.core.ids import ExecutionId, Instant
from engine.core.memory_budget import BUDGET, LARGE_BYTES
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import Work, used_variables
from engine.model.jobs.job import Job
from engine.model.runs.change import job_with_change, opened_change
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Change, Execution, Part
from engine.model.runs.inputs import request_expressions
from engine.model.runs.reason import Reason
from engine.scheduler.run_values import (
    completed_context,
    entry_variables,
    previous_fire_time,
    variables_of,
    workflow_variables,
)
from engine.scheduler.turns import Turns
from engine.scheduler.variables import Variables
from engine.state.flow_progress import Progress
from engine.state.held_values import size_of
from engine.state.messages.executions import PreparedRun, PrepareRuns
from engine.state.view import View


def plan_preparations(
    view: View,
    identities: Iterable[ExecutionId],
    *,
    epoch: int,
    now: Instant,
    turns: Turns | None = None,
) -> PrepareRuns | None:
    """Prepare those runs that still wait for it; None if there are none."""
    runs = [
        run for run in map(view.execution, identities) if run and run.hold is Reason.PREPARATION
    ]
    waiting = ((job.namespace, run.id, (job, run)) for run in runs if (job := view.job_of(run)))
    prepared = tuple(_prepared(view, *pair, now) for pair in (turns or Turns()).serve(waiting))
    if not prepared:
        return None
    return PrepareRuns(epoch=epoch, runs=prepared, restrictions=view.restrictions(runs, now))


def _prepared(view: View, job: Job, run: Execution, now: Instant) -> PreparedRun:
    context, change, error = run.full_context, None, ""
    try:
        with Work(job.namespace):
            context = _with_sources(view, job, run)
            context = completed_context(view, job, run.id, context)
            change = request_of(view, job, run.id, context, run.overrides or None)
        check_change(view, job, change, now)
        # No request started a fire time's run, so the memory budget has not seen it yet.
        size = size_of(context, change) if run.trigger.has_fire_time and not run.prepared_for else 0
        if size > LARGE_BYTES and (error := BUDGET.refusal(job.namespace, size)):
            context, change = run.full_context, None
    except (ExpressionError, InvalidDocument) as cause:
        subject = "the event does not" if context.events else "the run's values do not"
        change, error = None, f"{subject} fit the job: {cause}"
    except Exception as cause:
        report_item_failure("run", run.id, cause)
        change, error = None, f"the run could not be started: {describe_error(cause)}"
    return PreparedRun(
        id=run.id,
        version=job.version,
        previous_us=context.previous_us,
        timezone=context.timezone or job.spec.timezone,
        inputs=_changed_inputs(run.full_context.inputs, context.inputs),
        scope=context.scope,
        sealed="" if run.full_context.sealed else context.sealed,
        change=change,
        error=error,
    )


def _changed_inputs(stored: dict[str, Any], inputs: dict[str, Any]) -> dict[str, Any]:
    """Return the inputs that a run lacks. A large one and its request might not fit in one entry.

    Values are compared as JSON, because equal ones such as 1 and 1.0 differ in a request.
    """
    return {
        name: value
        for name, value in inputs.items()
        if name not in stored or json.encode(value) != json.encode(stored[name])
    }


def _with_sources(view: View, job: Job, run: Execution) -> RunContext:
    """Return a run's context with its events, and what it takes from its workflow, encrypted."""
    context, scope = run.full_context, Variables({}, {})
    if run.prepared_for or context.sealed:
        return context
    if run.part and (progress := view.flow(run.part.run)):
        root, workflow = view.enclosing_runs(run)[0]
        previous_us = root.full_context.previous_us or previous_fire_time(
            view, workflow, context.fire_us
        )
        context = structs.replace(context, previous_us=previous_us)
        if context.inputs and not job.spec.is_workflow:
            scope = _scope(view, job, progress, run.part)
    if not (scope.values or context.events):
        return context
    if not (sealer := view.sealer(job.id)).is_enabled:
        return structs.replace(context, scope=scope.values)
    return structs.replace(context, sealed=sealer.encrypt((context.events, *scope)))


def _scope(view: View, job: Job, progress: Progress, part: Part) -> Variables:
    """Return the values of a workflow run to which the job of one of its steps refers."""
    variables = workflow_variables(view, progress)
    values, shown = entry_variables(view, progress, variables, part.node, part.item)
    used = partial(used_variables, request_expressions(job.spec))
    del values["inputs"]  # the job has its own
    shown.pop("inputs", None)
    redacted = used(values | shown) if shown else {}
    return Variables(used(values), {name: redacted[name] for name in shown if name in redacted})


def request_of(
    view: View, job: Job, run: ExecutionId, context: RunContext, overrides: Change | None = None
) -> Change | None:
    """Return how a run's request differs from its job's; None if it does not.

    Raises:
        ExpressionError: an expression cannot be evaluated, or its value is not valid in its field.
    """
    if job.spec.is_workflow or not (job.spec.has_expressions or context.inputs or context.events):
        return overrides
    spec = job_with_change(job, overrides).spec
    return variables_of(view, job, run, context).request(spec, view.sealer(job.id), overrides)


def allowed_change(view: View, job: Job, variables: Variables, now: Instant) -> Change | None:
    """Evaluate and check the request of a run that stores no context, such as an inline step."""
    change = variables.request(job.spec, view.sealer(job.id))
    check_change(view, job, change, now)
    return change


def check_change(view: View, job: Job, change: Change | None, now: Instant) -> None:
    """Check that a run may send a request whose expressions have been evaluated.

    Raises:
        ExpressionError: a policy forbids the request.
    """
    change, _ = opened_change(change, view.sealer(job.id))
    if change is None:
        return
    if reason := view.denial_of_change(job, job_with_change(job, change), now):
        raise ExpressionError(reason)
