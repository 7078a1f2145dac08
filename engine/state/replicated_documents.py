"""Finds a job, calendar or resource by the key under which regions share it."""

from __future__ import annotations

from engine.state.replicas import CALENDAR, JOB, ReplicatedDocument
from engine.state.state import State


def document_by_key(state: State, key: str) -> ReplicatedDocument | None:
    """Return the job, calendar or resource with a key such as `job/default/backup`."""
    kind, namespace, name = key.split("/", 2)
    if kind == JOB:
        return state.jobs.get(state.by_name.get(namespace, {}).get(name, ""))
    if kind == CALENDAR:
        return state.calendars.get(name)
    return state.resources.get(key)
