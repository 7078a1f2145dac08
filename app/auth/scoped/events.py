"""Filters events by what a caller is permitted to read."""

from __future__ import annotations

from typing import Final

from engine.guard.visibility import Visibility
from engine.model.jobs.job import Document

CLUSTER_EVENT_KINDS: Final = frozenset({"leader", "node", "time", "calendar", "worker"})
"""Event kinds that concern the cluster as a whole and are visible to every caller."""


def is_visible(event: Document, visibility: Visibility) -> bool:
    """Return whether a caller's read permissions allow them to see an event."""
    namespace = event["namespace"]
    if not namespace:
        is_global_resource = (
            event["kind"] == "resource"
        )  # users, teams, roles and keys have no namespace
        return event["kind"] in CLUSTER_EVENT_KINDS or (
            visibility.audit.is_everywhere if is_global_resource else visibility.jobs.is_everywhere
        )
    if event["kind"] == "resource":
        namespaces_by_kind = dict(visibility.resources)
        kind = event["text"].partition(" ")[0]  # the event's text starts with the resource kind
        return namespace in namespaces_by_kind.get(kind, namespaces_by_kind[""])
    return namespace in (visibility.runs if event["execution_id"] else visibility.jobs)
