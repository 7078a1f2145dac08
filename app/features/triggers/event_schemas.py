"""Validates events against the schemas that are defined for their types."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache, partial
from typing import Any, Final

from engine.guard.namespace_set import NamespaceSet, namespace_set_of
from engine.model.events.event import Event, matches_event_type
from engine.model.events.event_schema import schema_violation, validator_of
from engine.state.view import View

CACHED_TYPES_MAX: Final = 10_000


class Schemas:
    """Validates events against their schemas. Safe to use from any thread.

    Args:
        view: the state with the schemas.
    """

    def __init__(self, view: View):
        self._view = view
        self._cached_index = _SchemaIndex(view, view.resource_changes)

    def validation_error(self, event: Event, namespace: str = "") -> str:
        """Return why an event violates a schema of the cluster or of a namespace, or ""."""
        index = self._cached_index
        if (edition := self._view.resource_changes) != index.edition:
            index = self._cached_index = _SchemaIndex(self._view, edition)
        for name, validator in index.for_type(event["type"], namespace):
            if error := schema_violation(validator, event.get("data")):
                return f"{error} (schema {name})"
        return ""


class _SchemaIndex:
    """The event schemas at one revision of the resources."""

    def __init__(self, view: View, edition: int):
        self.edition = edition
        schemas = [
            (
                schema.name,
                tuple(schema.body["event_types"]),
                namespace_set_of(schema.body.get("namespaces", ())),
                validator_of(schema.body["definition"]),
            )
            for schema in view.resources("schema")
        ]
        self.for_type = lru_cache(CACHED_TYPES_MAX)(partial(_validators_for, schemas))


def _validators_for(
    schemas: Sequence[tuple[str, tuple[str, ...], NamespaceSet, Any]], type_: str, namespace: str
) -> list[tuple[str, Any]]:
    """Return (name, validator) for each schema that applies to an event type."""
    return [
        (name, validator)
        for name, types, namespaces, validator in schemas
        if namespace in namespaces and matches_event_type(type_, types)
    ]
