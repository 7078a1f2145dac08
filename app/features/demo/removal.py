"""Removes the demo's jobs, runs and resources, and nothing else."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterator
from functools import partial
from typing import Final, NamedTuple

from app.features.calendars.writes import CalendarWrites
from app.features.demo.history import import_label
from app.features.demo.ownership import is_demo_calendar, is_demo_template
from app.features.demo.schemas import DemoCleared
from app.features.history.writes import carry_out
from app.features.notifications.writes import IncidentWrites
from app.features.templates.writes import TemplateWrites
from app.node.services import Services
from app.writes.refused import Refused
from engine.core.ids import JobId, sub_request_id
from engine.guard.need import Need
from engine.model.demo import is_demo_job, is_demo_resource
from engine.model.jobs.job import Job
from engine.model.jobs.job_references import deletion_order
from engine.model.templates.template import template_id
from engine.model.workflows.workflow import workflow_id
from engine.state.messages import Command
from engine.state.messages.calendars import DeleteCalendar
from engine.state.messages.imports import DeleteHistory
from engine.state.messages.incidents import AnswerIncident
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.resources import ApplyResources
from engine.state.messages.templates import WithdrawTemplate

INCIDENT_NOTE: Final = "The demo was removed."


class Deletion(NamedTuple):
    """The deletion of one resource. `command` is for checking permissions in advance."""

    name: str
    command: Command
    delete: Callable[..., Awaitable[object]]
    precedes_jobs: bool = False


async def remove_demo(services: Services, actor: str, key: str) -> DemoCleared:
    """Delete the demo's jobs and resources. A job's pauses and anomalies are deleted with it.

    Raises:
        Refused: the caller lacks a permission, in which case nothing has been deleted, or a job of
            a user depends on a demo job.
    """
    gate = services.gate
    await gate.proposer.barrier()  # the demo may have been loaded through another node
    jobs = [job for job in services.view.jobs() if is_demo_job(job)]
    job_ids = {job.id for job in jobs}
    deletions = list(_deletions(services))
    commands: list[Command] = [DeleteJob(id=job.id, superseded=None) for job in jobs]
    if deletions:
        commands += [deletion.command for deletion in deletions]
        commands += [
            AnswerIncident(id=identity, is_over=True)
            for identity in _open_incidents(services, job_ids)
        ]
    for command in commands:
        gate.proposer.check(command, actor)

    in_use = await _delete([item for item in deletions if item.precedes_jobs], actor, key)
    for job in deletion_order(jobs):
        await gate.jobs.delete(job.id, actor=actor, request_id=sub_request_id(key, job.id))
    cleared: DemoCleared = {"deleted": len(jobs), "history": "stays"}
    if jobs and await _delete_runs(services, jobs, actor, key):
        cleared["history"] = "deleted"
    if not deletions:
        return cleared
    in_use += await _delete([item for item in deletions if not item.precedes_jobs], actor, key)
    # The notifier would resolve them, but it stops when the last channel is deleted.
    for identity in _open_incidents(services, job_ids):
        await gate.writer(IncidentWrites).acknowledge_or_resolve(
            identity,
            INCIDENT_NOTE,
            is_over=True,
            actor=actor,
            request_id=sub_request_id(key, identity),
        )
    cleared["resources"], cleared["in_use"] = len(deletions) - len(in_use), in_use
    return cleared


async def _delete_runs(services: Services, jobs: list[Job], actor: str, key: str) -> bool:
    """Delete the runs of the demo's deleted jobs, and return False if that is not possible."""
    view = services.gate.view
    labels = tuple(label for label in map(import_label, jobs) if view.last_import(label))
    command = DeleteHistory(labels=labels, jobs=tuple(job.id for job in jobs))
    if not services.access.permits(Need(command.NEEDS)):
        return False
    await carry_out(services, command, actor, sub_request_id(key, "history"))
    return True


async def _delete(deletions: list[Deletion], actor: str, key: str) -> list[str]:
    """Carry out deletions, and return the names of the resources that are still in use."""
    in_use = []
    for deletion in deletions:
        try:
            await deletion.delete(actor=actor, request_id=sub_request_id(key, deletion.name))
        except Refused as refusal:
            if refusal.code != "CONFLICT":
                raise
            in_use.append(deletion.name)
    return in_use


def _deletions(services: Services) -> Iterator[Deletion]:
    """Yield a deletion for each demo resource, each before the resources that it refers to."""
    gate, view = services.gate, services.view
    resources = filter(is_demo_resource, view.resources())
    # Namespaces go last, so that an interrupted removal can be followed by another load.
    for resource in sorted(resources, key=lambda item: (not item.refs, item.kind == "namespace")):
        yield Deletion(
            f"{resource.kind} {'/'.join(filter(None, (resource.namespace, resource.name)))}",
            ApplyResources(delete=(resource.key,)),
            partial(gate.resources.delete, resource),
            precedes_jobs=resource.kind == "trigger",
        )
    for calendar in filter(is_demo_calendar, view.calendars()):
        yield Deletion(
            f"calendar {calendar.name}",
            DeleteCalendar(name=calendar.name),
            partial(gate.writer(CalendarWrites).delete, calendar.name),
        )
    for versions in view.templates():
        for template in filter(is_demo_template, versions):
            identity = template_id(template.namespace, template.category, template.name)
            yield Deletion(
                f"template {identity} {template.version}",
                WithdrawTemplate(id=identity, version=template.version),
                partial(
                    gate.writer(TemplateWrites).withdraw,
                    f"{template.category}/{template.name}",
                    namespace=template.namespace,
                    version=template.version,
                ),
            )


def _open_incidents(services: Services, job_ids: Collection[JobId]) -> list[str]:
    """Return the IDs of the open incidents that concern only these jobs and their steps."""
    return [
        incident.id
        for incident in services.gate.view.incidents()
        if incident.is_open
        and incident.jobs
        and all(job in job_ids or workflow_id(job) in job_ids for job in incident.jobs)
    ]
