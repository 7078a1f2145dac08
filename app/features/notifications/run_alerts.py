"""Builds the alerts for runs and fire times that have ended."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from typing import Final

from app.features.notifications.alerts import (
    Alert,
    AlertGroup,
    digest,
    job_alert,
    name_of,
)
from engine.core.failure_text import with_cause
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_server_name, uses_shared_server
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Job
from engine.model.jobs.selectors import governing_workflows
from engine.model.runs.cause import Cause
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.targets import is_login
from engine.model.workflows.workflow import is_step
from engine.state.event_documents import approximate_duration
from engine.state.messages.adoptions import EarlyExitNoted
from engine.state.messages.canaries import CanaryEnded
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.view import View

_SERVER: Final = re.compile(r"(?:://(?:[^\s/@]*@)?|\bconnect to )([\w.-]+)")
"""Matches a server's name in a line of a log, which masking may remove."""
_TARGET_DOWN_CODES: Final = frozenset({0, 502, 503, 504})
"""Status codes that suggest that the target is down; 0 stands for no response."""
_NOT_EXECUTABLE: Final = 126
"""From this exit status on, the shell reports a missing program or a signal."""


def loss_alert(view: View, event: ExecutionEnded | FiresSkipped, seen_us: Instant) -> Alert:
    """Build the alert for a loss. It reads the state, so call it when the event is applied."""
    job, loss = event.job, view.loss(event.job.id)
    if isinstance(event, FiresSkipped):
        work = fire_time_key(job.id, event.last_us)
        alert = _skip_alert(view, event, seen_us)._replace(work=work, work_us=event.first_us)
    else:
        run = event.execution
        parent = view.execution(run.part.run) if run.part and is_step(job.id) else None
        alert = _ending_alert(view, event, seen_us)._replace(
            # Successes from before a repeat do not make up for its failure.
            at=(run.started_us or seen_us) if run.is_repeat and not run.part else run.scheduled_us,
            execution_id=run.id,
            workflows=workflows_of(view, job, run),
            work=(parent or run).full_context.work,
            work_us=run.full_context.fire_us,
        )
    if loss and alert.kind is not AlertKind.EXPERIMENT:
        return alert._replace(losses=loss.count)
    return alert


def _skip_alert(view: View, event: FiresSkipped, seen_us: Instant) -> Alert:
    job, fire_us, cause = event.job, event.last_us, f"skipped: {event.reason}"
    if event.experiment:
        alert = experiment_alert(event.experiment, job, fire_us, seen_us, cause)
    elif event.reason_code is Reason.TOO_LATE:
        alert = _late_alert(event, seen_us)
    else:
        alert = _missed_run_alert(view, event, fire_us, seen_us, cause)
    return alert._replace(execution_id="" if job.spec.runs_elsewhere else event.id)


def _ending_alert(view: View, event: ExecutionEnded, seen_us: Instant) -> Alert:
    job, run, result = event.job, event.execution, event.result
    error, found = (result.error if result else "") or event.reason, event.cause
    cause = with_cause(error, found.line)
    if run.failed_by:
        return experiment_alert(run.failed_by, job, run.scheduled_us, seen_us, cause)
    is_missed = event.outcome is Outcome.MISSED
    # The job already belongs to the incident of an open circuit.
    if is_missed and not is_behind_open_circuit(view, run):
        return _missed_run_alert(
            view, event, run.scheduled_us, seen_us, f"{event.status}: {event.reason}"
        )
    if result is not None and result.injected and result.is_injected_failure:
        name = result.injected.experiment
        cause = f"an earlier attempt failed, and the experiment {name} failed the last one"
    if result is not None and _is_silent_exit(job, result) and view.adoption_of(job):
        setting = f"dispatch.command.success_codes=[0,{result.status_code}]"
        cause += f" without output; if that is intended, run {_set_command(job, setting)}"
    if step := _calling_step(view, job, run):
        cause = f"{step}: {cause}"
    return run_alert(job, run, cause, seen_us, _failure_group(event))


def _is_silent_exit(job: Job, result: AttemptResult) -> bool:
    """Return whether a command failed with a status that scripts often choose on purpose."""
    return 0 < result.status_code < _NOT_EXECUTABLE and job.spec.as_cron and not result.response


def _set_command(job: Job, setting: str) -> str:
    return f"chronosctl job set {name_of(job)} {shlex.quote(setting)}"


def _failure_group(event: ExecutionEnded) -> AlertGroup:
    """Return the cause of a failed run. The errors of different servers are different causes."""
    job, run, result, cause = event.job, event.execution, event.result, event.cause
    # A run that failed before its first attempt, as in a deadlock, says nothing about its target.
    target = job_server_name(job.spec) if run.attempt_started_us or run.awaits else ""
    if target and run.awaits:
        return outage_group(target)
    if target and uses_shared_server(job.spec.protocol) and not cause.is_false_condition:
        title, outage = f"{{jobs}} failed at {target}", outage_group(target).problem
        if result and result.status_code in _TARGET_DOWN_CODES and not result.is_injected_failure:
            return AlertGroup(outage.replace(fingerprint=digest(cause.masked)), title, outage)
        return AlertGroup(_failure(target, cause.masked), title)
    has_timed_out = result is not None and result.outcome is AttemptOutcome.TIMEOUT
    is_symptom = has_timed_out or cause.is_false_condition or not cause.is_explained
    if not is_symptom:
        sources = filter(None, (*_SERVER.findall(cause.line), cause.location))
        problem = _failure(cause.masked, *sources)
        return AlertGroup(problem, "{jobs} failed with the same cause")
    # A symptom suggests a common cause only if many jobs of one host have it.
    problem = _failure(target or job.id, cause.masked)
    return AlertGroup(problem, "{jobs} failed", is_presumed=True)


def _failure(*cause: str) -> IncidentIdentity:
    return IncidentIdentity(topic=Topic.FAILED, fingerprint=digest(*cause))


def outage_group(target: str) -> AlertGroup:
    """Return the cause of the runs that wait for a target's circuit breaker."""
    outage = IncidentIdentity(topic=Topic.FAILED, subject=target)
    return AlertGroup(outage, f"{target} is not responding", outage=outage, is_general=True)


def is_behind_open_circuit(view: View, run: Execution) -> bool:
    """Return whether a run waits for a target whose circuit breaker is open."""
    circuits = view.circuits() if run.awaits else ()
    return any(circuit.is_open and circuit.target == run.awaits for circuit in circuits)


def workflows_of(view: View, job: Job, run: Execution) -> tuple[JobId, ...]:
    """Return the workflows around a run whose alert rules also apply to it."""
    return tuple(workflow.id for workflow in governing_workflows(job, view.enclosing_runs(run)))


def _calling_step(view: View, job: Job, run: Execution) -> str:
    """Describe the workflow step that started a run, or "" if its namespace has none."""
    if run.part is None or is_step(job.id) or (parent := view.execution(run.part.run)) is None:
        return ""
    workflow = view.job(parent.job_id)
    if workflow is None or workflow.namespace != job.namespace:
        return ""
    return f"step {run.part.node} of {name_of(workflow)}"


def run_alert(job: Job, run: Execution, cause: str, seen_us: Instant, group: AlertGroup) -> Alert:
    """Build the alert for a run that failed, or that is waiting for its target."""
    return job_alert(
        AlertKind.FAILED,
        Topic.FAILED,
        job,
        "failed",
        at=run.scheduled_us,
        observed_at=seen_us,
        cause=cause,
        execution_id=run.id,
        group=group,
        runs_disabled=not job.enabled and run.trigger is not Trigger.SCHEDULE,
    )


def experiment_alert(
    experiment: str, job: Job, fire_us: Instant, seen_us: Instant, cause: str
) -> Alert:
    """Build the alert for a run that a chaos experiment failed.

    All of the experiment's jobs in one namespace share an incident.
    """
    title = f"Experiment {experiment}: injected failures"
    problem = IncidentIdentity(topic=Topic.EXPERIMENT, subject=experiment)
    return job_alert(
        AlertKind.EXPERIMENT,
        Topic.EXPERIMENT,
        job,
        "failed in an experiment",
        at=fire_us,
        observed_at=seen_us,
        cause=cause,
        group=AlertGroup(problem, title, is_general=True),
        runs_disabled=not job.enabled,
    )


def _late_alert(event: FiresSkipped, seen_us: Instant) -> Alert:
    group = AlertGroup(
        IncidentIdentity(topic=Topic.MISSED), "Fire times were missed", is_general=True
    )
    if event.job.spec.runs_elsewhere:
        group = AlertGroup(
            IncidentIdentity(topic=Topic.HEARTBEATS),
            "Several heartbeats missed their pings",
            is_presumed=True,
        )
    return job_alert(
        AlertKind.MISSED,
        Topic.MISSED,
        event.job,
        "missed its ping" if event.job.spec.runs_elsewhere else "missed a run",
        at=event.last_us,
        observed_at=seen_us,
        cause=event.reason,
        group=group,
    )


def _missed_run_alert(
    view: View, event: ExecutionEnded | FiresSkipped, fire_us: Instant, seen_us: Instant, cause: str
) -> Alert:
    job, reason = event.job, event.reason_code
    names = job.spec.depends_on if reason is Reason.DEPENDENCY else ()
    works = (view.dependency_outcome(other.id, fire_us) for other in map(view.job, names) if other)
    unmet = [work for work in works if work and work.status is not Status.SUCCESS]
    upstream = digest(*sorted(work.job_id for work in unmet))
    problem = IncidentIdentity(topic=Topic.LOST, subject=str(reason), fingerprint=upstream)
    return job_alert(
        AlertKind.MISSED,
        Topic.LOST,
        job,
        "missed a run",
        at=fire_us,
        observed_at=seen_us,
        cause=f"the latest run was {cause}",
        group=AlertGroup(problem, "{jobs} missed a run", is_presumed=not unmet),
        blocked_by=tuple(work.job_id for work in unmet if work.outcome.is_loss),
        runs_disabled=not job.enabled,
    )


def overlap_alert(skip: FiresSkipped, seen_us: Instant) -> Alert:
    """Build the alert for a job whose runs are so long that its fire times keep being skipped."""
    problem = IncidentIdentity(topic=Topic.LOST, subject=str(Reason.OVERLAP))
    return job_alert(
        AlertKind.MISSED,
        Topic.LOST,
        skip.job,
        "keeps skipping its fire times",
        at=skip.last_us,
        observed_at=seen_us,
        cause=f"the latest run was skipped: {skip.reason}",
        execution_id=skip.id,
        group=AlertGroup(problem, "{jobs} keep skipping their fire times", is_presumed=True),
    )


def success_alert(event: ExecutionEnded, seen_us: Instant) -> Alert:
    """Build the alert for a successful run. Each run has its own identity."""
    run = event.execution
    took = approximate_duration(event.completed_us - (run.started_us or event.completed_us))
    return job_alert(
        AlertKind.SUCCEEDED,
        IncidentIdentity(topic=Topic.SUCCEEDED, subject=run.id),
        event.job,
        "succeeded",
        at=run.scheduled_us,
        observed_at=seen_us,
        cause=f"the run took {took}",
        execution_id=run.id,
    )


def output_alert(event: ExecutionEnded, seen_us: Instant) -> Alert:
    """Build the notice with what a run printed. Only commands may choose their own recipients."""
    job, error = event.job, event.result.error if event.result else ""
    notice = success_alert(event, seen_us)
    host = f" on {event.execution.node}" if job.spec.labels else ""
    return notice._replace(
        identity=IncidentIdentity(topic=Topic.OUTPUT, subject=event.execution.id),
        title=f"Output of {name_of(job)}{host}",
        cause=f"the run failed: {error}" if error else notice.cause,
        mail_output=job.spec.mail_output if is_login(job.spec.target) else True,
    )


def early_exit_alert(event: EarlyExitNoted, seen_us: Instant) -> Alert:
    """Build the one notice about a line that ends at a condition. It goes where failures do."""
    command = _set_command(event.job, "dispatch.command.conditional=false")
    return job_alert(
        AlertKind.SUCCEEDED,
        IncidentIdentity(topic=Topic.OUTPUT, subject=event.execution_id),
        event.job,
        f"ended early on {event.host}",
        at=seen_us,
        observed_at=seen_us,
        cause=(
            "its lock was taken, or its check was not met. Such runs succeed, and are not reported "
            f"again. To make them fail, run {command}"
        ),
        execution_id=event.execution_id,
        mail_output=True,
    )


def warning_alert(event: ExecutionEnded, warnings: Sequence[str], seen_us: Instant) -> Alert:
    """Build the alert for a successful run's warnings. Without any, it ends the earlier alert."""
    more = f" (and {len(warnings) - 1} more)" if len(warnings) > 1 else ""
    shared = Cause.of_line(warnings[0]).masked if warnings else ""
    problem = IncidentIdentity(topic=Topic.WARNING, fingerprint=digest(shared))
    return job_alert(
        AlertKind.WARNING,
        Topic.WARNING if warnings else Topic.NO_WARNING,
        event.job,
        "succeeded with warnings",
        at=event.execution.scheduled_us,
        observed_at=seen_us,
        cause=f"{warnings[0]}{more}" if warnings else "",
        execution_id=event.execution.id,
        group=AlertGroup(problem, "{jobs} succeeded with the same warning"),
        runs_disabled=not event.job.enabled,
        is_over=not warnings,
    )


def rollback_alert(event: CanaryEnded, seen_us: Instant) -> Alert:
    """Build the alert for the automatic rollback of a canary."""
    canary = event.canary
    predicate = f"is back on version {canary.base}"
    cause = f"version {canary.version} was rolled back: {event.reason}"
    return job_alert(
        AlertKind.FAILED,
        Topic.CANARY,
        event.job,
        predicate,
        at=seen_us,
        observed_at=seen_us,
        cause=cause,
    )
