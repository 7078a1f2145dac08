"""Identifies the demo's calendars, queries and templates, and looks up its jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from app.api.problems import Refusal

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.calendar import Calendar
    from engine.model.jobs.job import Job
    from engine.model.saved_query import SavedQuery
    from engine.model.templates.template import PublishedTemplate

NOTE: Final = "Part of the synthetic demo company."
"""The end of the description of a demo calendar, query or template, which have no internal data."""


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
