"""Chooses the shortest document of a job, for people to maintain."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from engine.model.jobs.job import TEMPLATE_TAG

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types


def template_of(client: ApiClient, job: Mapping[str, Any]) -> types.JobTemplate | None:
    """Return a job's template, or None if no document with a template can describe the job."""
    if TEMPLATE_TAG not in job["tags"]:
        return None
    template = client.jobs.read_template(job["id"])
    return template if template["document"] else None


def shortest_document(client: ApiClient, job: Mapping[str, Any]) -> dict[str, Any]:
    """Return a listed job as a reference to its template, or else its field `compact`."""
    template = template_of(client, job)
    return dict((template and template["document"]) or job["compact"])
