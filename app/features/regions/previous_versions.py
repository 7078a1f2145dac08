"""Reads earlier versions of documents from the history, to find what an edit changed."""

from __future__ import annotations

from typing import Final

from app.features.regions.sharing import REGION_LOCAL_FIELDS, with_written_fields
from engine.core.errors import NotReady
from engine.history.queries.history import Queries
from engine.history.queries.resource_versions import resource_history
from engine.history.readable import Readable
from engine.model.jobs.job import Document, Job
from engine.model.jobs.upgrade_fields import without_upgrade_values
from engine.model.resource import Resource
from engine.state.replicas import (
    UNREVIEWED_BIT,
    Replica,
    ReplicatedDocument,
    fingerprint_is_enabled,
    fingerprint_version,
)

HISTORY_WAIT_S: Final = 5.0


class PreviousVersionFinder:
    """Returns a resource's document as of its last replication record; see `Editions`."""

    def __init__(self, history: Readable, queries: Queries):
        self._history = history
        self._queries = queries

    def __call__(self, thing: ReplicatedDocument, replica: Replica) -> Document | None:
        """Return the recorded version of a job or resource, or None if the history lacks it.

        Raises:
            NotReady: the history is behind. Without it, an edit would seem to change all fields.
        """
        if not self._history.wait_for(replica.entry, HISTORY_WAIT_S):
            raise NotReady("this node's version history is still catching up; retry in a moment")
        version = fingerprint_version(replica.mark)
        if isinstance(thing, Resource):
            versions = resource_history(self._history, thing.key).versions
            return next((past["config"] for past in versions if past["version"] == version), None)
        if not isinstance(thing, Job):
            return None
        recorded = self._queries.version(thing.id, version)
        if recorded is None:
            return None
        body = {
            name: value
            for name, value in without_upgrade_values(recorded["config"], thing.spec).items()
            if name not in REGION_LOCAL_FIELDS
        }
        body["enabled"] = fingerprint_is_enabled(replica.mark)
        # Losing track of which fields a user set is not a lost edit.
        body = with_written_fields(body, thing.spec.written)
        if thing.ping_key:  # the history does not record it
            body["ping"] = thing.ping_key
        if replica.mark & UNREVIEWED_BIT:  # not recorded either, so it always counts as edited
            body["authored_by"] = []
        return body
