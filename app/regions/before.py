"""Documents as they were, from this node's history: what an edit changed is what differs."""

from __future__ import annotations

from typing import Final

from app.regions.sharing import HERE
from engine.core.errors import NotReady
from engine.history.queries import Queries
from engine.history.readable import Readable
from engine.history.resource_versions import past_of
from engine.model.job import Document, Job
from engine.model.resource import Resource
from engine.state.replicas import Replica, Thing, is_enabled_in, version_in

PATIENCE_S: Final = 5.0


class Before:
    """Gives the document of a thing as it was when it was noted; see `Editions`."""

    def __init__(self, history: Readable, queries: Queries):
        self._history = history
        self._queries = queries

    def __call__(self, thing: Thing, replica: Replica) -> Document | None:
        """None where nobody knows it any more.

        Raises:
            NotReady: the history is behind; an edit must not be taken for one of all fields.
        """
        if not self._history.wait_for(replica.entry, PATIENCE_S):
            raise NotReady("the history of this node is behind; retry after a moment")
        version = version_in(replica.mark)
        if isinstance(thing, Resource):
            found = past_of(self._history, thing.key).versions
            return next((one["config"] for one in found if one["version"] == version), None)
        if not isinstance(thing, Job):
            return None
        known = self._queries.version(thing.id, version)
        if known is None:
            return None
        body = {name: value for name, value in known["config"].items() if name not in HERE}
        body["enabled"] = is_enabled_in(replica.mark)
        if thing.spec.written:  # which fields somebody wrote is nothing that one would lose
            body["written"] = list(thing.spec.written)
        if thing.ping_key:  # the history does not record it
            body["ping"] = thing.ping_key
        return body
