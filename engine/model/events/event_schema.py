"""Validation of event data against JSON Schemas."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from jsonschema_rs import Validator


def validator_of(definition: Mapping[str, Any]) -> Validator:
    """Build a validator for a JSON Schema.

    The validator never fetches remote schemas, and matches patterns in linear time.

    Raises:
        ValueError: the definition is not a valid JSON Schema.
    """
    # Imported here because clients lack this library; they only read what a node has validated.
    from jsonschema_rs import RegexOptions, ValidationError, validator_for

    try:
        return validator_for(
            dict(definition), offline=True, pattern_options=RegexOptions(), validate_formats=True
        )
    except ValidationError as error:
        raise ValueError(f"is not a valid JSON Schema: {error.message[:200]}") from None


def schema_violation(validator: Validator, data: Any) -> str:
    """Describe where and how a value violates a schema; return "" if it is valid.

    >>> schema_violation(validator_of({"required": ["total"]}), {})
    'data is invalid: "total" is a required property'
    """
    if validator.is_valid(data):
        return ""
    error = next(iter(validator.iter_errors(data)))
    path = ".".join(["data", *map(str, error.instance_path)])
    return f"{path} is invalid: {error.message[:300]}"
