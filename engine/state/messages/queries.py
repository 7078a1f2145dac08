"""Commands and events of the saved queries in old logs. Today's are resources."""

from __future__ import annotations

from engine.model.jobs.job import Document
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event
from engine.state.migrations.saved_queries import SavedQuery


class SaveQuery(Command, frozen=True, kw_only=True):
    """Create or update a saved query.

    `if_version` is the version that was edited, 0 for a new query, or None for any version.
    """

    ABOUT = "query.name"

    query: SavedQuery
    if_version: int | None = None


class DeleteQuery(Command, frozen=True, kw_only=True):
    """Delete a saved query."""

    ABOUT = "name"

    name: str
    if_version: int | None = None


class QuerySaved(Event, frozen=True, kw_only=True):
    """A saved query was created or updated."""

    KINDS = ("query",)

    query: SavedQuery

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.query.name} saved, version {self.query.version}"
        return reading.with_actor("query", description) | {"namespace": self.query.namespace}


class QueryDeleted(Event, frozen=True, kw_only=True):
    """A saved query was deleted."""

    KINDS = ("query",)

    name: str

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("query", f"{self.name} deleted")
