"""State machine rules for concurrency slots and per-minute run quotas."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import structs

from engine.core.clock import MINUTE_US
from engine.core.ids import JobId
from engine.model.jobs.job import JobSpec
from engine.model.kinds.namespace import JOBS, PER_MINUTE, RUNNING
from engine.model.resource import Resource
from engine.model.runs.execution import Execution
from engine.model.workflows.workflow import workflow_id
from engine.state.messages import Accepted, Rejected
from engine.state.messages.executions import (
    CountTestRequest,
    TestRequestCounted,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.slots import (
    earliest_quota_start,
    is_slot,
    queue_keys,
    takes_slot,
)
from engine.state.state import State

# ---- decisions -----------------------------------------------------------------------------------


def reject_over_job_quota(state: State, specs: Sequence[JobSpec]) -> Rejected | None:
    """Return a rejection if new jobs would exceed the job quota of their namespace."""
    if not state.shares.quotas:
        return None
    for namespace in dict.fromkeys(spec.namespace for spec in specs):
        most = state.shares.quotas.get(namespace, {}).get(JOBS)
        existing = len(state.by_name.get(namespace, ()))
        requested = sum(spec.namespace == namespace for spec in specs)
        if most is not None and existing + requested > most:
            remaining = max(0, most - existing)
            message = (
                f"namespace {namespace} may have {most:,} jobs and has {existing:,}: "
                f"{remaining:,} left"
            )
            hint = "delete some jobs, or ask for the namespace's max_jobs to be raised"
            return Rejected(code="QUOTA_EXCEEDED", message=message, field="namespace", hint=hint)
    return None


# ---- state updates -------------------------------------------------------------------------------


def update_slot_usage(state: State, before: Execution | None, after: Execution | None) -> None:
    """Update slot holders and queues when a run takes, waits for or releases its slots."""
    shares = state.shares
    if before is not None and before.permits:
        # The run first leaves the queues in which it waited, or gives up the slots that it held.
        was_waiting = before.is_waiting_for_permits
        having = shares.lines if was_waiting else shares.holders
        for key in queue_keys(before.permits) if was_waiting else before.permits:
            del having[key][before.id]
            if not having[key]:
                del having[key]
    if after is None or not after.permits:
        return
    if after.is_waiting_for_permits:
        # The log's index is the run's position in the queue, which is the same on every node.
        for key in queue_keys(after.permits):
            shares.lines.setdefault(key, {})[after.id] = state.applied_index
    else:
        for key in after.permits:
            shares.holders.setdefault(key, {})[after.id] = None


def count_run(state: State, job_id: JobId) -> None:
    """Count a job's run against the per-minute quota of its namespace."""
    count_start(state, state.jobs[workflow_id(job_id)].spec.namespace)


def count_start(state: State, namespace: str) -> None:
    """Count a run or a test request against the per-minute quota of a namespace."""
    if PER_MINUTE in state.shares.quotas.get(namespace, ()):
        at = earliest_quota_start(state, namespace, state.now)
        minute = at - at % MINUTE_US
        counted_minute, count = state.shares.minutes.get(namespace, (minute, 0))
        state.shares.minutes[namespace] = minute, count + 1 if counted_minute == minute else 1


def set_quotas(state: State, resource: Resource, *, gone: bool = False) -> None:
    """Store a namespace's changed quotas, and apply them to its open runs as well."""
    shares, name = state.shares, resource.name
    quotas = {} if gone else resource.body.get("quotas", {})
    if quotas:
        shares.quotas[name] = dict(quotas)
    else:
        shares.quotas.pop(name, None)
    # An open run of a job that was moved still counts for its old namespace.
    runs = [
        run
        for run in state.executions.values()
        if (state.version_before_move(run) or state.jobs[workflow_id(run.job_id)]).namespace == name
    ]
    if RUNNING in quotas:
        # Runs that started before there was a quota take slots too, or the quota could be exceeded.
        for run in runs:
            is_here = (
                run.is_admitted and not run.is_reported and takes_slot(state, state.job_of(run))
            )
            if is_here and resource.key not in run.permits:
                after = structs.replace(run, permits=(*run.permits, resource.key))
                update_slot_usage(state, run, after)
                state.executions[run.id] = after
    _reschedule_quota_waits(state, name, [run for run in runs if _waits_for_quota(run)])


def release_workflow_slots(state: State) -> None:
    """Release namespace slots that workflow runs took before log format level 4."""
    for run in state.flows:
        execution = state.executions[run]
        if execution.started_us and not takes_slot(state, state.job_of(execution)):
            permits = tuple(key for key in execution.permits if not is_slot(key))
            state.executions[run] = structs.replace(execution, permits=permits)
            update_slot_usage(state, execution, state.executions[run])


def _waits_for_quota(execution: Execution) -> bool:
    """Return whether a run is delayed by its namespace's per-minute quota."""
    return execution.starts_at_due_time and bool(execution.waits_for)


def _reschedule_quota_waits(state: State, namespace: str, waiting: Sequence[Execution]) -> None:
    """Assign new start minutes to runs delayed by the per-minute quota.

    The current minute is treated as full, because it may be.
    """
    shares = state.shares
    most = shares.quotas.get(namespace, {}).get(PER_MINUTE)
    if most is None:
        shares.minutes.pop(namespace, None)
    elif waiting:
        shares.minutes[namespace] = state.now - state.now % MINUTE_US, most
    for run in waiting:
        due_us = max(run.planned_us, earliest_quota_start(state, namespace, state.now))
        state.executions[run.id] = structs.replace(run, due_us=due_us)
        count_run(state, run.job_id)


# ---- test requests -------------------------------------------------------------------------------


@decides(CountTestRequest)
def count_test_request(state: State, command: CountTestRequest, context: Context) -> Decision:
    """Accept a job's test request if its namespace's per-minute quota allows it.

    Unlike a run, it does not wait.
    """
    namespace = command.namespace
    if earliest_quota_start(state, namespace, context.at) > context.at:
        limit = state.shares.quotas[namespace][PER_MINUTE]
        message = (
            f"the test was not sent, because the namespace {namespace} has used up its quota "
            f"{PER_MINUTE} of {limit:,}; try again later or raise the quota"
        )
        return Rejected(code="QUOTA_EXCEEDED", message=message)
    yield TestRequestCounted(namespace=namespace)
    return Accepted()


@evolves(TestRequestCounted)
def _counted(state: State, event: TestRequestCounted) -> None:
    count_start(state, event.namespace)
