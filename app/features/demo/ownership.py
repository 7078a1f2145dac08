"""Identifies the demo's calendars, queries and templates, and looks up its jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from app.api.problems import Refusal

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.calendar import Calendar
    from engine.model.jobs.job import Job
    from engine.model.templates.template import PublishedTemplate

NOTE: Final = "Part of the synthetic demo company."
"""The end of the demo's descriptions."""
_FORMER_MARK: Final = "Part of the synthetic demo company."
"""The only mark of what the demo has created below log level 7."""


def is_demo_calendar(calendar: Calendar) -> bool:
    return bool(calendar.is_demo) or calendar.description.endswith(_FORMER_MARK)


def is_demo_template(template: PublishedTemplate) -> bool:
    return bool(template.is_demo) or _FORMER_MARK in template.text


def demo_job(services: Services, name: str) -> Job:
    """Return a job that the current request has created or found.

    Raises:
        Refusal: CONFLICT, if it has been deleted since.
    """
    job = services.view.job(name)
    if job is None:
        raise Refusal("CONFLICT", "the demo was cleared while it was loading; load it again")
    return job
