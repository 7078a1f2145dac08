"""Event schemas: the required structure of events of given types."""

from __future__ import annotations

from typing import Annotated, Any

from pydantic import Field, field_validator

from engine.core import limits
from engine.model.events.event_schema import validator_of
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description, Names


@kind("schema", plural="schemas", is_global=True)
class SchemaSpec(Spec):
    """A JSON Schema for the data of some event types. Events that do not match are rejected."""

    event_types: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(min_length=1, max_length=limits.LIST_ITEMS.maximum),
    ]
    """The event types to which the schema applies, such as com.example.order.*."""
    definition: dict[str, Any]
    """The JSON Schema for each event's `data`, such as {type: object, required: [total]}."""
    description: Description = ""
    namespaces: Names = ()
    """Only the triggers of these namespaces reject events. If empty, all do."""

    @field_validator("definition")
    @classmethod
    def _is_a_schema(cls, definition: dict[str, Any]) -> dict[str, Any]:
        validator_of(definition)
        return definition
