"""The cluster's no, as the error that a door tells."""

from __future__ import annotations

from engine.core.errors import ChronosError, Problem
from engine.guard.caller import Caller, access_of
from engine.guard.need import Need
from engine.model.job import Job
from engine.model.workflow import is_step
from engine.state.messages import Rejected
from engine.state.view import View


class Refused(ChronosError):
    """The cluster said no, for a reason that the caller can act on.

    Attributes:
        code: an error code of the public contract.
        problems: the fields at fault, where there are any.
        need: the permission that was missing, if that is the reason.
    """

    need: Need | None = None

    def __init__(self, code: str, message: str, problems: tuple[Problem, ...] = ()):
        self.code = code
        self.message = message
        self.problems = problems
        super().__init__(message)


def refused(result: Rejected) -> Refused:
    """What the machine refused, as an error."""
    problems = (Problem(result.field, result.message, result.hint),) if result.field else ()
    return Refused(result.code, result.message, problems)


def forbidden(caller: str, need: Need, what: str = "do this", *, anywhere: bool = False) -> Refused:
    """Why somebody may not do something, and whom to ask; what they may not see is not there.

    Where the permission would do `anywhere`, no place is named.
    """
    if need.found and need.namespace not in access_of(caller).where("job:read"):
        return _for_want_of(need, Refused("NOT_FOUND", f"there is no {need.found}"))
    where = " in any namespace" if anywhere else " in the whole cluster"
    where = f" in the namespace {need.namespace}" if need.namespace else where
    who = ", ".join(caller.granters()) if isinstance(caller, Caller) else ""
    reason = f"{need.permission}{where} is in no role of {caller}"
    hint = f"{who} can grant it" if who else "whoever has admin:users can grant it"
    message = f"{caller} may not {what}: it needs {need.permission}{where}"
    problem = Problem("permission", reason, hint)
    return _for_want_of(need, Refused("FORBIDDEN", message, (problem,)))


def suspended(name: str, reason: str) -> Refused:
    """The refusal to use a job or resource that is suspended for `reason`."""
    hint = "restore the permission, or have an administrator run chronosctl owner transfer"
    return Refused("CONFLICT", f"{name} is {reason}", (Problem("owner", reason, hint),))


def values_not_stored(job: Job) -> Refused:
    """The refusal to repeat a run whose request was filled in with inputs or an event."""
    reason = f"{job.name} takes values from inputs or events, and a replay does not have them"
    hint = "trigger it with inputs, send the event with a new id, or replay it with a change"
    return Refused("CONFLICT", reason, (Problem("change", reason, hint),))


def _for_want_of(need: Need, refusal: Refused) -> Refused:
    refusal.need = need
    return refusal


def known_job(view: View, ref: str, actor: str = "") -> Job:
    """The job of an id or of `namespace/name`, if whoever acts may see it.

    Raises:
        Refused: there is no such job.
    """
    job = view.job(ref)
    if job is None or job.namespace not in access_of(actor).where("job:read"):
        raise Refused("NOT_FOUND", f"there is no job {ref}")
    if is_step(job.id):
        reason = f"{job.name} is a step of a workflow"
        hint = "edit the workflow, or go on from there: chronosctl workflow restart"
        raise Refused("CONFLICT", reason, (Problem("id", reason, hint),))
    return job
