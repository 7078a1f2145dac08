"""The error raised when the cluster rejects a request, and functions that build it."""

from __future__ import annotations

from app.writes.job_refs import lookup_job
from engine.core.errors import ChronosError, Problem
from engine.guard.caller import Caller, access_of
from engine.guard.need import Need
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import is_step
from engine.state.messages import Rejected
from engine.state.view import View


class Refused(ChronosError):
    """Raised when the cluster rejects a request for a reason that the caller can act on.

    Attributes:
        code: an error code of the public API.
        problems: the invalid fields, if there are any.
        need: the missing permission, if that is the reason.
    """

    need: Need | None = None

    def __init__(self, code: str, message: str, problems: tuple[Problem, ...] = ()):
        self.code = code
        self.message = message
        self.problems = problems
        super().__init__(message)


def refused(result: Rejected) -> Refused:
    """Convert the state machine's rejection of a command to a `Refused` error."""
    problems = (Problem(result.field, result.message, result.hint),) if result.field else ()
    return Refused(result.code, result.message, problems)


def forbidden(
    caller: str, need: Need, action: str = "do this", *, anywhere: bool = False
) -> Refused:
    """Build the error for a missing permission, naming who can grant it.

    A resource that the caller may not see is reported as not found. With `anywhere`, the permission
    would suffice in any namespace, so none is named.
    """
    if need.found and need.namespace not in access_of(caller).namespaces_with("job:read"):
        return _with_missing_permission(need, Refused("NOT_FOUND", f"there is no {need.found}"))
    scope = " in any namespace" if anywhere else " in the whole cluster"
    scope = f" in the namespace {need.namespace}" if need.namespace else scope
    granters = ", ".join(caller.granters()) if isinstance(caller, Caller) else ""
    reason = f"{caller} has no role that grants {need.permission}{scope}"
    hint = f"{granters} can grant it" if granters else "anyone with admin:users can grant it"
    if need.delegated_to in access_of(caller).namespaces_with("job:read").names:
        hint += f", or the role namespace:admin in {need.delegated_to}"
    message = f"{caller} may not {action}: it needs {need.permission}"
    if need.namespace or not anywhere:  # "needs ... in any namespace" would read as "in all"
        message += scope
    problem = Problem("permission", reason, hint)
    return _with_missing_permission(need, Refused("FORBIDDEN", message, (problem,)))


def own_change(caller: str, need: Need) -> Refused:
    """Build the error for a permission that the caller has only for other users' changes."""
    reason = f"{caller} may not use {need.permission} on their own changes"
    problem = Problem("permission", reason, "ask a user who made none of the changes")
    return _with_missing_permission(need, Refused("FORBIDDEN", reason, (problem,)))


def suspended(name: str, reason: str) -> Refused:
    """Build the error for using a job or resource that is suspended for `reason`."""
    hint = "restore the permission, or have an administrator run chronosctl access owner transfer"
    return Refused("CONFLICT", f"{name} is {reason}", (Problem("owner", reason, hint),))


def values_not_stored(job: Job) -> Refused:
    """Build the error for replaying a run whose request used inputs or event data."""
    reason = f"{job.name} takes values from inputs or events, which were not recorded for this run"
    hint = "trigger it with inputs, send the event with a new id, or replay it with a change"
    return Refused("CONFLICT", reason, (Problem("change", reason, hint),))


def _with_missing_permission(need: Need, refusal: Refused) -> Refused:
    refusal.need = need
    return refusal


def known_job(view: View, ref: str, actor: str = "") -> Job:
    """Return the job that a reference names, if the caller may see it.

    Raises:
        Refused: the job does not exist, is not visible to the caller, or is a workflow step.
    """
    job = lookup_job(view, ref)
    if job is None or job.namespace not in access_of(actor).namespaces_with("job:read"):
        raise Refused("NOT_FOUND", f"there is no job {ref}")
    if is_step(job.id):
        reason = f"{job.name} is a step of a workflow"
        hint = "edit the workflow, or resume its run with chronosctl workflow resume"
        raise Refused("CONFLICT", reason, (Problem("id", reason, hint),))
    return job


def needs_upstream_outputs(job: Job) -> Refused:
    """Return the refusal to run a past fire time without the outputs that its job reads."""
    reason = f"{job.name} reads the outputs of its dependencies, which only a repair looks up"
    hint = f"use chronosctl job run {job.namespace}/{job.name} --date DAY, or chronosctl repair"
    return Refused("CONFLICT", reason, (Problem("dependencies", reason, hint),))
