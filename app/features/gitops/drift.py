"""Reports drift: which fields of synced resources were changed in the cluster, and by whom."""

from __future__ import annotations

from itertools import pairwise
from typing import Any, Final, NamedTuple

from app.api.merge import differing_fields
from app.features.gitops.plan import is_switched, live_resource
from engine.history.queries.history import Queries
from engine.history.queries.resource_versions import resource_history
from engine.history.readable import Readable, fetch_one
from engine.history.storage.sqlfiles import sql
from engine.model.document_keys import JOB
from engine.model.jobs.job import Document
from engine.model.repository_sync import SyncedResource
from engine.model.validation.texts import value_at_path
from engine.state.view import View

HISTORY_WAIT_S: Final = 5.0


class DriftedField(NamedTuple):
    """A field whose value in the cluster differs from Git, and the user who changed it."""

    field: str
    git: Any
    here: Any
    by: str


class Drift:
    """Finds the fields in which synced resources differ from Git, and who changed them.

    Args:
        view: the current state.
        history: the record of earlier versions.
    """

    def __init__(self, view: View, history: Readable):
        self._view = view
        self._history = history

    def edits(self, key: str, record: SyncedResource) -> list[DriftedField]:
        """Return a resource's drifted fields; none if it was deleted or has no history here."""
        edits = self._versioned_edits(key, record)
        if is_switched(self._view, key, record) and all(edit.field != "enabled" for edit in edits):
            in_git = record.enabled
            edits.append(DriftedField("enabled", in_git, not in_git, self._switched_by(key)))
        return edits

    def changed_by(self, key: str, record: SyncedResource) -> str:
        """Return the user who last changed a drifted resource, or "" if it was deleted."""
        live = live_resource(self._view, key)
        if live is None:
            return ""
        return self._switched_by(key) if live.version == record.version else live.updated_by

    def _switched_by(self, key: str) -> str:
        job = self._view.job(key.partition("/")[2])
        self._history.wait_for(self._view.applied_index, HISTORY_WAIT_S)
        row = fetch_one(self._history, sql("job_switched_by"), {"job_id": job.id if job else ""})
        return str(row[0]) if row else "unknown"

    def _versioned_edits(self, key: str, record: SyncedResource) -> list[DriftedField]:
        self._history.wait_for(self._view.applied_index, HISTORY_WAIT_S)
        versions = self._versions(key)
        past = [version for version in versions if version["version"] >= record.version]
        if not past or past[-1]["version"] != record.version:
            return []
        now, then = past[0]["config"], past[-1]["config"]
        return [
            DriftedField(
                name, value_at_path(then, name), value_at_path(now, name), _set_by(past, name)
            )
            for name in differing_fields(then, now)
        ]

    def _versions(self, key: str) -> list[Document]:
        """Return the recorded versions of a job or resource, newest first."""
        kind, _, name = key.partition("/")
        if kind != JOB:
            return resource_history(self._history, key).versions if self._view.resource(key) else []
        job = self._view.job(name)
        return Queries(self._history).versions(job.id) if job else []


def _set_by(past: list[Document], name: str) -> str:
    """Return the user who gave a field its current value."""
    for after, before in pairwise(past):
        if value_at_path(after["config"], name) != value_at_path(before["config"], name):
            return str(after["created_by"])
    return ""
