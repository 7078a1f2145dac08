"""Pydantic base class and field types for user input, with Chronos-style error messages."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Iterable, Mapping
from enum import Enum, EnumType
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, NamedTuple, Union, get_args, get_origin

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, SecretStr, ValidationError
from pydantic.fields import FieldInfo

from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.field_docstrings import describe_fields
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import check
from engine.model.validation.hints import TEXT_MAX, one_of
from engine.timing.zones import find_zone

LINE_MAX: Final = 8_000
"""A text field with a higher length limit is multi-line: users paste it or give a file name."""
PROBLEMS_MAX: Final = 50
"""The most problems to report for one model, because finding a suggestion takes time."""
_NAME_MAX: Final = 128
_BOUNDS: Final = {"ge": "at least", "gt": "more than", "le": "at most", "lt": "less than"}


class Checked(BaseModel):
    """Base class for immutable documents that reject unknown fields.

    A docstring below a field becomes its description in schemas, forms and `--help`.
    """

    # A validator is built on first use, because a program uses few of these models.
    model_config = ConfigDict(
        frozen=True,
        extra="forbid",
        str_strip_whitespace=False,
        defer_build=True,
        json_schema_extra=describe_fields,
    )


def reference_schema(*kinds: str) -> dict[str, Any]:
    """Return `json_schema_extra` that marks a field as naming resources of these kinds.

    Use it as `Field(json_schema_extra=names("job"))`. `@rota` means an on-call schedule that is
    written as `@NAME`.
    """
    return {"x-names": list(kinds)}


Description = Annotated[str, Field(max_length=2_000, description="A free-text description.")]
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


def _is_duration(text: str) -> str:
    if text:
        try:
            parse_duration(text)
        except InvalidDocument as error:
            raise ValueError(error.problems[0].reason) from error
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
        raise ValueError(error.problems[0].reason) from error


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


def problems_of(
    error: ValidationError, model: type[BaseModel], path: str = "", also_known: Iterable[str] = ()
) -> list[Problem]:
    """Convert the first `PROBLEMS_MAX` pydantic validation errors to problems with hints."""
    details = error.errors(include_url=False)
    problems = [
        problem_of(detail, model, path, also_known)
        for detail in details[:PROBLEMS_MAX]
        if not _is_short_of_valid_items(detail)
    ]
    if len(details) > PROBLEMS_MAX:
        hint = f"only the first {PROBLEMS_MAX} are listed"
        problems.append(Problem(path, f"has {len(details)} problems", hint))
    return problems


def _is_short_of_valid_items(error: Any) -> bool:
    """Return whether a list is too short only because its items have errors of their own."""
    return (
        error["type"] == "too_short"
        and isinstance(error["input"], list | tuple)
        and len(error["input"]) >= error["ctx"]["min_length"]
    )


def problem_of(
    error: Any, model: type[BaseModel], path: str = "", also_known: Iterable[str] = ()
) -> Problem:
    """Convert a pydantic error to a `Problem` with a hint.

    The value is never quoted, because a secret may have been written in the wrong field. The
    messages of validators are passed on. One that raises its `ValueError` from an `InvalidDocument`
    also passes on that hint.

    Args:
        error: an item of `ValidationError.errors()`.
        model: the model that was validated.
        path: the location of the model in the document.
        also_known: top-level fields that the caller reads itself, to suggest for unknown ones.
    """
    location = error["loc"]
    if error["type"] != "extra_forbidden":
        names, expected = _locate(model, location)
        reason, hint = _explain(error, expected)
    else:
        names, parent = _locate(model, location[:-1])
        known = [*(() if names else also_known), *parent.fields]
        names.append(_shorten(str(location[-1]), _NAME_MAX))
        reason, hint = "is not a known field", one_of(names[-1], known) if known else "leave it out"
    return Problem(".".join([path, *names] if path else names), reason, hint)


class _FieldType(NamedTuple):
    """A field's type without `Annotated` and `| None`, and its constraints and validators."""

    base: Any
    metadata: tuple[Any, ...] = ()

    @classmethod
    def from_annotation(cls, annotation: Any, *metadata: Any) -> _FieldType:
        origin, arguments = get_origin(annotation), get_args(annotation)
        if origin is Annotated:
            for item in arguments[1:]:
                metadata += tuple(item.metadata) if isinstance(item, FieldInfo) else (item,)
            return cls.from_annotation(arguments[0], *metadata)
        if origin in (Union, UnionType) and len(arguments) == 2 and NoneType in arguments:
            return cls.from_annotation(arguments[arguments[0] is NoneType], *metadata)
        return cls(annotation, metadata)

    @property
    def fields(self) -> dict[str, FieldInfo]:
        """The fields of a pydantic model, by the names that users write."""
        fields: dict[str, FieldInfo] = getattr(self.base, "model_fields", {})
        return {field.alias or name: field for name, field in fields.items()}

    @property
    def choices(self) -> list[str]:
        """The allowed values of a `Literal` or an enum."""
        if isinstance(self.base, EnumType):
            members: Iterable[Enum] = self.base
            return [str(member.value) for member in members]
        values = get_args(self.base) if get_origin(self.base) is Literal else ()
        return [str(value) or '""' for value in values]


def _locate(model: type[BaseModel], location: Iterable[str | int]) -> tuple[list[str], _FieldType]:
    """Return the parts of an error's path as users know them, and the type that is expected."""
    names: list[str] = []
    expected = _FieldType(model)
    for part in location:
        origin, arguments = get_origin(expected.base), get_args(expected.base)
        if origin in (Union, UnionType):  # pydantic names the alternative that it tried
            named = (option for option in arguments if getattr(option, "__name__", "") == part)
            expected = _FieldType.from_annotation(next(named, Any))
            continue
        names.append(_shorten(str(part), _NAME_MAX))
        if field := expected.fields.get(str(part)):
            expected = _FieldType.from_annotation(field.annotation, *field.metadata)
        elif origin in (dict, Mapping):
            expected = _FieldType.from_annotation(arguments[1])
        elif isinstance(part, int) and (len(arguments) == 1 or ... in arguments):
            expected = _FieldType.from_annotation(arguments[0])
        else:
            expected = _FieldType(Any)
    return names, expected


def _explain(error: Any, expected: _FieldType) -> tuple[str, str]:
    """Return the reason and the hint for a pydantic error."""
    context, value = error.get("ctx", {}), error.get("input")
    is_text = isinstance(value, str | SecretStr)
    match error["type"]:
        case "missing":
            return "is missing", one_of("", expected.choices) if expected.choices else ""
        case "literal_error" | "enum":
            written = value[:_NAME_MAX] if isinstance(value, str) else ""
            choices = expected.choices
            hint = one_of(written, choices) if choices else f"use {context['expected']}"
            return "is not an allowed value", hint
        case "string_type" if AfterValidator(_is_duration) in expected.metadata:
            return "is not a duration", 'use text such as "30s" or "1h30m"'
        case "string_type":
            return "is not text", "put it in quotes"
        case "bool_type" | "bool_parsing":
            return "is not a boolean", "true or false"
        case "int_type" | "int_parsing" | "int_from_float":
            return "is not a whole number", _number_hint(value, expected, "3")
        case "float_type" | "float_parsing" | "finite_number":
            return "is not a number", _number_hint(value, expected, "1.5")
        case "greater_than" | "greater_than_equal" | "less_than" | "less_than_equal":
            return "is out of range", _range(expected, context)
        case "date_type" | "date_parsing" | "date_from_datetime_parsing":
            return "is not a date", "use text such as 2027-01-31"
        case "list_type" | "tuple_type" | "set_type" | "frozen_set_type":
            return "is not a list", "write [item, ...]"
        case "dict_type" | "model_type" | "model_attributes_type":
            return "is not an object", f'write {{"{next(iter(expected.fields), "key")}": ...}}'
        case "too_short" | "string_too_short":
            hint = f"use at least {_amount(context['min_length'], is_text)}"
            return "is too short" if value else "is empty", hint
        case "too_long" | "string_too_long":
            return "is too long", f"use at most {_amount(context['max_length'], is_text)}"
        case "string_pattern_mismatch":
            return "has the wrong format", f"it must match the pattern {context['pattern']}"
    reason = _shorten(str(error["msg"]).removeprefix("Value error, "), TEXT_MAX)
    cause = getattr(context.get("error"), "__cause__", None)
    if isinstance(cause, ValidationError):  # a validator reports the first of several errors
        return _explain(cause.errors()[0], expected)
    hint = cause.problems[0].hint if isinstance(cause, InvalidDocument) else ""
    return reason[:1].lower() + reason[1:], hint


def _number_hint(value: object, expected: _FieldType, example: str) -> str:
    if isinstance(value, str) and value.isdecimal():
        return "write it without quotes"
    return _range(expected, {}) or f"such as {example}"


def _range(expected: _FieldType, violated: Mapping[str, Any]) -> str:
    """Describe the limits of a number, such as "at least 1 and at most 10"."""
    declared = {
        bound: getattr(item, bound)
        for item in expected.metadata
        for bound in _BOUNDS
        if getattr(item, bound, None) is not None
    }
    limits = {**declared, **violated}
    return " and ".join(
        f"{words} {limits[bound]}".removesuffix(".0")
        for bound, words in _BOUNDS.items()
        if bound in limits
    )


def _amount(count: int, is_text: bool) -> str:
    return f"{count} {'character' if is_text else 'item'}{'' if count == 1 else 's'}"


def _shorten(text: str, most: int) -> str:
    """Cut the middle out of a text that is longer than `most` characters."""
    return text if len(text) <= most else f"{text[: most // 2]}...{text[-most // 2 :]}"
