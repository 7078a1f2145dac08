"""Refuses the changes after which every region would run its own copy of a shared job."""

from __future__ import annotations

from typing import Final

from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import Problem
from engine.federation.region_choice import Placements
from engine.model.jobs.job import Job
from engine.model.resource import PLACEMENT
from engine.state.messages import Command
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.origin import Region
from engine.state.view import View

_NAMES_MAX: Final = 3


def check_placements(view: View, command: Command, actor: str) -> None:
    """Check that a placement still selects each enabled job that other regions have a copy of.

    An edit from another region is accepted, because it has already been made there.

    Raises:
        Refused: the command edits such a job or a placement so that none does.
    """
    if isinstance(actor, Region) or not (jobs := _jobs_left_unplaced(view, command)):
        return
    names = sorted(f"{job.namespace}/{job.name}" for job in jobs)
    listed = ", ".join(names[:_NAMES_MAX]) + (", ..." if len(names) > _NAMES_MAX else "")
    reason = (
        f"no placement would select {counted(len(names), 'shared job')} ({listed}), so every "
        "region would run its own copy"
    )
    hint = (
        "add a placement that selects the job, or disable it in all regions, repeat this change, "
        "and enable it in one"
    )
    raise Refused("CONFLICT", reason, (Problem("placement", reason, hint),))


def _jobs_left_unplaced(view: View, command: Command) -> list[Job]:
    if isinstance(command, UpdateJob):
        job = view.job(command.id)
        if job and _is_shared(view, job) and view.locator.placement(command.spec) is None:
            return [job]
    elif isinstance(command, ApplyResources):
        placements = _placements_after(view, command)
        if placements is not None:
            shared = (job for job in view.jobs() if _is_shared(view, job))
            return [job for job in shared if placements.placing_of(job.spec) is None]
    return []


def _is_shared(view: View, job: Job) -> bool:
    is_placed = job.enabled and view.locator.placement(job.spec) is not None
    return is_placed and view.replicated.is_copied(job)


def _placements_after(view: View, command: ApplyResources) -> Placements | None:
    """Return the placements that a command leaves, or None if it changes none."""
    saved = {draft.key: draft.as_resource() for draft in command.save if draft.kind == PLACEMENT}
    deleted = {key for key in command.delete if key.startswith(f"{PLACEMENT}/")}
    if not (saved or deleted):
        return None
    stored = {placement.key: placement for placement in view.resources(PLACEMENT)}
    return Placements(each for key, each in (stored | saved).items() if key not in deleted)
