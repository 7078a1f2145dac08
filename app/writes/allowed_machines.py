"""Rejects commands on machines that their namespace does not allow, and warns about stored ones.

The node that starts a command, or hands it to a worker, checks again with the run's own values.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from app.writes.destinations import specs_with_new_destinations
from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core.errors import Problem
from engine.guard.caller import access_of
from engine.model.allowed_machines import (
    FIELD,
    AllowedMachines,
    allowed_machines_for,
    allowed_machines_in,
    uses_cluster_machine,
)
from engine.model.jobs.job import JobSpec
from engine.model.kinds import ValidatedResource
from engine.model.resource import NAMESPACE
from engine.state.allowed_workers import worker_refusal
from engine.state.messages import Command
from engine.state.view import View

_NAMES_SHOWN: Final = 10
_HINT: Final = f"change its labels, user or mode, or have an administrator edit {FIELD}"


def check_machines(view: View, command: Command) -> None:
    """Check that the jobs in a log command use only the machines of their namespaces.

    Raises:
        Refused: a namespace does not allow the machine, user or mode of a job or step.
    """
    for spec in specs_with_new_destinations(view, command):
        for step, part in (spec.steps or {"": spec}).items():
            machines = allowed_machines_for(part, view.resource)
            if machines and (reason := _refusal(view, machines, part)):
                field = f"nodes.{step}.config" if step else f"dispatch.{spec.protocol}"
                problem = Problem(field, reason, _HINT)
                raise Refused("CONFLICT", f"{part.name} cannot run: {reason}", (problem,))


def warn_about_excluded_jobs(
    view: View, documents: Iterable[ValidatedResource], actor: str
) -> None:
    """Warn about the stored jobs that the namespaces among these documents do not allow."""
    for document in documents:
        name = document.name
        machines = allowed_machines_in(name, document.body) if document.kind == NAMESPACE else None
        if machines and (jobs := _excluded_jobs(view, machines)):
            subject = "1 job" if len(jobs) == 1 else f"{len(jobs):,} jobs"
            shown = jobs[:_NAMES_SHOWN] + ["..."] * (len(jobs) > _NAMES_SHOWN)
            may_see = name in access_of(actor).namespaces_with("job:read")
            names = f" ({', '.join(shown)})" if may_see else ""
            message = (
                f"{name}: the runs of {subject} will fail{names}, because {FIELD} does not list "
                "their machine, user or mode; change the jobs, or add an entry"
            )
            add_warning(NAMESPACE, ("", name), FIELD, message)


def _excluded_jobs(view: View, machines: AllowedMachines) -> list[str]:
    return sorted(
        job.name
        for job in view.jobs()
        if job.namespace == machines.namespace
        and any(_refusal(view, machines, part) for part in job.spec.parts)
    )


def _refusal(view: View, machines: AllowedMachines, spec: JobSpec) -> str:
    """Return why a job or step could not run, judging by the workers that are registered now."""
    if not uses_cluster_machine(spec):
        return ""
    if not spec.labels:
        return machines.refusal_on_nodes(spec)
    workers = [worker for worker in view.workers() if worker.serves(spec)]
    if not workers:
        return machines.refusal_by_labels(spec)
    refusals = [worker_refusal(spec, worker, view.resource, machines) for worker in workers]
    return refusals[0] if all(refusals) else ""
