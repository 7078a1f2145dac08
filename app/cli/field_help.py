"""Describes the fields of a document, looked up by their path in its JSON Schema."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from app.cli.output import columns_of
from engine.model.validation.hints import one_of

Schema = Mapping[str, Any]


class UnknownKindOrField(ValueError):
    """Raised for an unknown kind or field name. The message lists the valid names."""


def describe_field_path(schema: Schema, name: str, path: Sequence[str]) -> list[str]:
    """Return lines that describe the field at a path, and the fields nested in it.

    Args:
        schema: the JSON Schema of a whole document, with its definitions.
        name: the name of the document, used in error messages.
        path: nested field names, or empty for the whole document.

    Raises:
        UnknownKindOrField: there is no such field.
    """
    inner, row = schema, [name]
    field: Schema = {}
    for step in path:
        properties = inner.get("properties", {})
        if step not in properties:
            hint = f": {one_of(step, properties)}" if properties else ""
            raise UnknownKindOrField(f"{name} has no field {step}{hint}")
        row, field = _row(step, properties[step], inner, schema), properties[step]
        inner, name = _resolve_schema(field, schema), f"{name}.{step}"
    fields = inner.get("properties", {})
    if not fields:
        return columns_of([row])
    about = _sentence(field.get("description") or inner.get("description", "")).partition("\n")[0]
    return [
        about,
        *columns_of([_row(child, part, inner, schema) for child, part in fields.items()]),
    ]


def _resolve_schema(part: Schema, root: Schema) -> Schema:
    """Resolve a schema through references, nullable unions and collection item types."""
    if "$ref" in part:
        definition: Schema = root["$defs"][part["$ref"].rpartition("/")[2]]
        return definition
    if "anyOf" in part:
        return _resolve_schema(part["anyOf"][0], root)
    if isinstance(many := part.get("items", part.get("additionalProperties")), dict):
        return _resolve_schema(many, root)
    return part


def _row(name: str, field: Schema, around: Schema, root: Schema) -> list[str]:
    """Return a table row with a field's name, default value, description and choices."""
    default = "needed" if name in around.get("required", ()) else field.get("default")
    default_text = "" if default is None else str(default).partition("\n")[0]
    meaning = _sentence(field.get("description", ""))
    if choices := _resolve_schema(field, root).get("enum"):
        meaning = f"{meaning} One of {', '.join(map(str, choices))}.".strip()
    return [name, default_text or "-", meaning]


def _sentence(text: str) -> str:
    return text[:1].upper() + text[1:]
