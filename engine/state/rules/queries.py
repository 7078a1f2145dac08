"""State machine rules for the saved queries in old logs. New ones are resources."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from engine.state.messages import Accepted, Rejected
from engine.state.messages.queries import DeleteQuery, QueryDeleted, QuerySaved, SaveQuery
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,79}")
QUERIES_MAX: Final = 500


@decides(SaveQuery)
def save(state: State, command: SaveQuery, context: Context) -> Decision:
    """Create a saved query or a new version of one. Its creator remains the owner."""
    query = command.query
    stored = state.queries.get(query.name)
    if not NAME.fullmatch(query.name):
        message = f"{query.name[:80]!r} is not a name of a query"
        hint = "use lower-case letters, digits, _ and -"
        return Rejected(code="VALIDATION_ERROR", message=message, field="name", hint=hint)
    if stored is None and len(state.queries) >= QUERIES_MAX:
        message = f"there are {QUERIES_MAX} saved queries, which is the most"
        return Rejected(code="CONFLICT", message=message, field="name", hint="delete one")
    stale = _reject_stale_version(query.name, stored.version if stored else 0, command.if_version)
    if stale:
        return stale
    if stored and context.rules.ignores_unchanged_saves:
        # Saving the same query again, as a repeated `apply` does, creates no version.
        metadata_fields = ("owner", "version", "updated_at", "updated_by")
        if replace(query, **{name: getattr(stored, name) for name in metadata_fields}) == stored:
            return Accepted(value=stored.version)
    saved = replace(
        query,
        owner=stored.owner if stored else context.actor,
        version=stored.version + 1 if stored else 1,
        updated_at=context.at,
        updated_by=context.actor,
    )
    yield QuerySaved(query=saved)
    return Accepted(value=saved.version)


@evolves(QuerySaved)
def saved(state: State, event: QuerySaved) -> None:
    """Store a new or updated saved query."""
    state.queries[event.query.name] = event.query


@decides(DeleteQuery)
def delete(state: State, command: DeleteQuery, context: Context) -> Decision:
    """Delete a saved query."""
    stored = state.queries.get(command.name)
    if stored is None:
        message = f"there is no saved query {command.name[:80]!r}"
        return Rejected(code="NOT_FOUND", message=message, field="query")
    stale = _reject_stale_version(command.name, stored.version, command.if_version)
    if stale:
        return stale
    yield QueryDeleted(name=command.name)
    return Accepted(value=command.name)


@evolves(QueryDeleted)
def deleted(state: State, event: QueryDeleted) -> None:
    """Remove a saved query from the state."""
    del state.queries[event.name]


def _reject_stale_version(name: str, version: int, expected: int | None) -> Rejected | None:
    """Return a rejection if an edit expects a different version. Version 0 means absent."""
    if expected is None or expected == version:
        return None
    message = f"query {name} is at version {version}, not {expected}"
    if expected == 0:
        message = f"there is a saved query {name} already"
    elif version == 0:
        message = f"there is no saved query {name} any more"
    hint = "reload the query and repeat the edit"
    return Rejected(code="CONFLICT", message=message, field="version", hint=hint)
