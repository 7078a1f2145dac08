"""The marker that distinguishes the demo's jobs and resources from those of users."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from engine.model.jobs.job import Job
    from engine.model.resource import Resource

MARKER: Final = "chronos-demo"
TAGS: Final = {MARKER: "true"}
"""The tags of a demo job, and the internal data of a demo resource, which edits do not change."""
COMPANY_NAMESPACES: Final = ("demo-shop", "demo-data", "demo-finance")


def is_demo_job(job: Job) -> bool:
    return job.spec.tags.get(MARKER) == TAGS[MARKER]


def is_demo_resource(resource: Resource) -> bool:
    return MARKER in resource.own
