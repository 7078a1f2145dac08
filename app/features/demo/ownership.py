"""Tells the demo's jobs and resources apart from those of users, whatever their names."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from app.api.problems import Refusal

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.calendar import Calendar
    from engine.model.jobs.job import Job
    from engine.model.resource import Resource
    from engine.model.saved_query import SavedQuery
    from engine.model.templates.template import PublishedTemplate

MARKER: Final = "chronos-demo"
TAGS: Final = {MARKER: "true"}
"""The tags of a demo job, and the internal data of a demo resource, which edits do not change."""
NOTE: Final = "Part of the synthetic demo company."
"""The end of the description of a demo calendar, query or template, which have no internal data."""


def is_demo_job(job: Job) -> bool:
    return job.spec.tags.get(MARKER) == TAGS[MARKER]


def is_demo_resource(resource: Resource) -> bool:
    return MARKER in resource.own


def has_demo_note(described: Calendar | SavedQuery) -> bool:
    return described.description.endswith(NOTE)


def is_demo_template(template: PublishedTemplate) -> bool:
    return NOTE in template.text


def demo_job(services: Services, name: str) -> Job:
    """Return a job that the current request has created or found.

    Raises:
        Refusal: CONFLICT, if it has been deleted since.
    """
    job = services.view.job(name)
    if job is None:
        raise Refusal("CONFLICT", "the demo was cleared while it was loading; load it again")
    return job
