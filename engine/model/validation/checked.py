"""Pydantic base class and field types for user input, with Chronos-style error messages."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.model.expressions.expression import ExpressionError, check
from engine.timing.zones import find_zone

LINE_MAX: Final = 8_000
"""A text field with a higher length limit is multi-line: users paste it or give a file name."""


class Checked(BaseModel):
    """Base class for immutable documents that reject unknown fields."""

    model_config = ConfigDict(frozen=True, extra="forbid", str_strip_whitespace=False)


def reference_schema(*kinds: str) -> dict[str, Any]:
    """Return `json_schema_extra` that marks a field as naming resources of these kinds.

    Use it as `Field(json_schema_extra=names("job"))`. `@rota` means an on-call schedule that is
    written as `@NAME`.
    """
    return {"x-names": list(kinds)}


Names = Annotated[tuple[str, ...], Field(max_length=1_000)]
JobNames = Annotated[
    Names,
    Field(
        description=(
            "Job name patterns such as etl/*. A pattern without a / matches in any namespace."
        ),
        json_schema_extra=reference_schema("job"),
    ),
]
JobTags = Annotated[
    Names, Field(description="Selects jobs that have one of these tags, such as team:data.")
]
"""Field type for job tags. With `JobNames`, it selects a resource's jobs; see `selecting`."""


def is_multiline_field(field: Mapping[str, Any]) -> bool:
    """Return whether a field's schema describes a multi-line text."""
    return int(field.get("maxLength", 0)) > LINE_MAX


def problem_of(error: Any, model: type[BaseModel], path: str = "") -> Problem:
    """Convert a pydantic error to a `Problem`, without including any secret value."""
    field = ".".join(str(part) for part in (*filter(None, [path]), *error["loc"]))
    if error["type"] == "missing":
        return Problem(field, "is missing")
    if error["type"] == "extra_forbidden":
        return Problem(field, "is not a known field", "one of " + ", ".join(model.model_fields))
    reason = str(error["msg"]).removeprefix("Value error, ")
    return Problem(field, reason[0].lower() + reason[1:])


def _is_duration(text: str) -> str:
    if text:
        try:
            parse_duration(text)
        except InvalidDocument as error:
            raise ValueError(error.problems[0].reason) from None
    return text


Duration = Annotated[str, AfterValidator(_is_duration)]
"""Field type for a duration such as "5m", or "" for none."""


def _is_base64(text: str) -> str:
    packed = "".join(text.split())
    try:
        b64decode(packed, validate=True)
    except ValueError:
        raise ValueError("is not base64") from None
    return packed


Base64 = Annotated[
    str, AfterValidator(_is_base64), Field(json_schema_extra={"contentEncoding": "base64"})
]
"""Field type for base64-encoded bytes, which may be split over several lines."""


def _is_zone(text: str) -> str:
    try:
        return find_zone(text).name
    except InvalidDocument as error:
        raise ValueError(error.problems[0].reason) from None


TimeZone = Annotated[
    str, AfterValidator(_is_zone), Field(json_schema_extra=reference_schema("timezone"))
]
"""Field type for an IANA time zone name such as "Europe/Berlin"."""


def _is_expression(text: str) -> str:
    if text.strip():
        try:
            check(text)
        except ExpressionError as error:
            raise ValueError(str(error)) from None
    return text


Expression = Annotated[str, AfterValidator(_is_expression)]
"""Field type for a CEL expression, which may be empty."""
