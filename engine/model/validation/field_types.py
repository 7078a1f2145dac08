"""The types of the fields of a `DocumentModel`.

Unlike those of pydantic, they accept the spellings that people use, and quote a wrong value.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from types import NoneType
from typing import Annotated, Any, Final, TypeVar, get_args

from pydantic import BeforeValidator, TypeAdapter
from pydantic_core import CoreSchema, PydanticUseDefault, core_schema

from engine.core import limits
from engine.core.clock import from_datetime, rfc3339
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.validation.hints import TEXT_MAX, match_spelling, one_of, shown
from engine.model.validation.names import NAME

MOMENT_END: Final = 32_503_680_000_000_000
"""Valid times range from 1970 to just before the year 3000, in microseconds UTC."""
BOOLEAN_WORDS: Final = {
    **dict.fromkeys(("true", "yes", "on"), True),
    **dict.fromkeys(("false", "no", "off"), False),
}
_NUMBER: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?")
_NOT_TEXT: Final = re.compile("[\x00\ud800-\udfff]")


class InvalidValue(InvalidDocument, ValueError):  # as its base
    """A validator's error. Each problem's field is a part of the value: "", ".key" or "[2]"."""


def invalid_value(reason: str, hint: str = "") -> InvalidValue:
    return InvalidValue([Problem("", reason, hint)])


def _default_if(*empty: Any) -> BeforeValidator:
    def read(value: Any) -> Any:
        if value in empty:
            raise PydanticUseDefault
        return value

    return BeforeValidator(read)


BLANK_IS_DEFAULT: Final = _default_if("")
EMPTY_IS_DEFAULT: Final = _default_if("", [], {})
"""These treat an empty text or collection, as forms send it, as omitted. Annotate them last."""


class _NotNull:
    def __get_pydantic_core_schema__(self, source: Any, handler: Any) -> Any:
        return handler.generate_schema(get_args(source)[0])


_T = TypeVar("_T")
IfGiven = Annotated[_T | None, _NotNull()]
"""A value that is None if it is omitted, and that responses omit instead of having null."""


@dataclass(frozen=True)
class WrittenLike:
    """Annotates a value that users can write in more forms than its type has."""

    forms: Any

    def __get_pydantic_json_schema__(self, _schema: CoreSchema, handler: Any) -> Any:
        return handler(TypeAdapter(self.forms).core_schema)


# ---- texts, flags and numbers --------------------------------------------------------------------


def read_text(value: Any, most: int = TEXT_MAX) -> str:
    if not isinstance(value, str):
        raise invalid_value(f"{shown(value)} is not text", "put it in quotes")
    if len(value.encode("utf-8", "replace")) > most:
        raise invalid_value(f"is longer than {most} bytes", "shorten it")
    if _NOT_TEXT.search(value):
        raise invalid_value("contains a character that is not text", "remove control characters")
    return value


def text_limit(most: int) -> BeforeValidator:
    """Return the annotation for a text of at most so many bytes in UTF-8."""
    return BeforeValidator(lambda value: read_text(value, most))


Text = Annotated[str, text_limit(TEXT_MAX)]
Note = Annotated[str, text_limit(limits.NOTE.maximum)]


def read_flag(value: Any) -> bool:
    flag = BOOLEAN_WORDS.get(value.strip().lower()) if isinstance(value, str) else value
    if not isinstance(flag, bool):
        raise invalid_value(f"{shown(value)} is not a boolean", "true or false")
    return flag


Flag = Annotated[bool, BeforeValidator(read_flag)]


def whole_number(low: int, high: int) -> BeforeValidator:
    """Return the annotation for an integer between two bounds, which are included."""
    return BeforeValidator(lambda value: _read_number(value, int, "a whole number", low, high))


def number(low: float, high: float) -> BeforeValidator:
    """Return the annotation for a number between two bounds, which are included."""
    return BeforeValidator(lambda value: _read_number(value, int | float, "a number", low, high))


def _read_number(value: Any, kind: Any, noun: str, low: float, high: float) -> Any:
    if isinstance(value, float) and value.is_integer():
        value = int(value)  # some programs write every number as a float
    if isinstance(value, bool) or not isinstance(value, kind) or not low <= value <= high:
        expected = f"{noun} from {low:g} to {high:g}"
        is_quoted = isinstance(value, str) and _NUMBER.fullmatch(value.strip())
        hint = "write it without quotes" if is_quoted else expected
        raise invalid_value(f"{shown(value)} is not {expected}", hint)
    return value


# ---- values that are written as text -------------------------------------------------------------


@dataclass(frozen=True)
class AsText:
    """Annotates a value that a document has as text. If it can be None, "" means that."""

    read: Callable[[Any], Any]
    write: Callable[[Any], Any]

    def __get_pydantic_core_schema__(self, source: Any, _handler: Any) -> CoreSchema:
        return _converted(source, self.read, core_schema.str_schema())


def _converted(source: Any, read: Callable[[Any], Any], written: CoreSchema) -> CoreSchema:
    """Return a validator that only calls `read`. `written` describes its input in JSON Schemas."""
    if NoneType in get_args(source):
        return core_schema.no_info_wrap_validator_function(
            lambda value, _: None if value in ("", None) else read(value),
            core_schema.nullable_schema(written),
        )
    return core_schema.no_info_wrap_validator_function(lambda value, _: read(value), written)


def read_duration(value: Any, low_us: int = 0, high_us: int | None = None) -> int:
    if not isinstance(value, str):
        hint = 'use text such as "30s" or "1h30m"'
        raise invalid_value(f"{shown(value)} is not a duration", hint)
    try:
        duration_us = parse_duration(value, "")
    except InvalidDocument as error:
        raise InvalidValue(error.problems) from None
    if high_us is not None and not low_us <= duration_us <= high_us:
        hint = f"from {format_duration(low_us)} to {format_duration(high_us)}"
        raise invalid_value(f"{value} is out of range", hint)
    return duration_us


def duration(low_us: int = 0, high_us: int | None = None) -> AsText:
    """Return the annotation for microseconds that are written like "30s"."""
    return AsText(partial(read_duration, low_us=low_us, high_us=high_us), format_duration)


def _read_moment(value: Any) -> Instant:
    hint = "use text such as 2027-01-01T09:00:00Z"
    try:
        moment = datetime.fromisoformat(value)
    except TypeError, ValueError:
        raise invalid_value(f"{shown(value)} is not a date and time", hint) from None
    if moment.utcoffset() is None:
        raise invalid_value(f"{shown(value)} has no offset from UTC", hint)
    instant = from_datetime(moment)
    if not 0 <= instant < MOMENT_END:
        raise invalid_value(f"{shown(value)} is out of range", "use a year from 1970 to 2999")
    return instant


MOMENT: Final = AsText(_read_moment, rfc3339)
Moment = Annotated[Instant | None, MOMENT]


class _Spelled(AsText):
    """Annotates an enum or a `Literal`, whose names may have any letter case and separator."""

    def __get_pydantic_core_schema__(self, source: Any, _handler: Any) -> CoreSchema:
        kind = get_args(source)[0] if NoneType in get_args(source) else source
        members = {str(member): member for member in get_args(kind) or kind}
        read = partial(self.read, members)
        return _converted(source, read, core_schema.literal_schema([*members]))


def _read_choice(members: Mapping[str, Any], value: Any) -> Any:
    name = match_spelling(value, members) if isinstance(value, str) else ""
    if name not in members:
        raise invalid_value(f"{shown(value)} is unknown", one_of(value, members))
    return members[name]


Choice = Annotated[_T, _Spelled(_read_choice, str)]


# ---- collections ---------------------------------------------------------------------------------


def _read_pairs(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise invalid_value(f"{shown(value)} is not an object", 'write {"key": "text", ...}')
    InvalidValue.raise_if_any(
        [
            Problem(f".{name}", f"{shown(text)} is not text", "put it in quotes")
            for name, text in value.items()
            if not (isinstance(name, str) and isinstance(text, str))
        ]
    )
    return value


Pairs = Annotated[dict[str, str], BeforeValidator(_read_pairs)]
"""Texts by name. The limits depend on what is stored, so call `check_pairs_size` too."""


def check_pairs_size(pairs: Mapping[str, str], stored: Mapping[str, str] | None = None) -> None:
    """Refuse too many or too long pairs. Those stored before the limits may keep their size."""
    count_max = max(limits.PAIRS.maximum, len(stored or ()))
    if len(pairs) > count_max:
        raise invalid_value(f"has {len(pairs)} entries", f"at most {count_max}")
    bytes_max = max(limits.PAIRS_SIZE.maximum, size_of_pairs(stored or {}))
    if size_of_pairs(pairs) > bytes_max:
        raise invalid_value(f"is longer than {bytes_max} bytes", "shorten it")


def size_of_pairs(pairs: Mapping[str, str]) -> int:
    """Return the bytes of all names and texts."""
    return sum(len(f"{name}{text}".encode("utf-8", "replace")) for name, text in pairs.items())


def read_items[T](entries: list[Any], read: Callable[[Any], T]) -> list[T]:
    """Read each entry of a list, and report the problems of all of them."""
    items, problems = list[T](), list[Problem]()
    for index, entry in enumerate(entries):
        try:
            items.append(read(entry))
        except InvalidValue as error:
            problems += [Problem(f"[{index}]", each.reason, each.hint) for each in error.problems]
    InvalidValue.raise_if_any(problems)
    return items


def read_list(value: Any, read: Callable[[Any], str], most: int, hint: str) -> tuple[str, ...]:
    """Read the distinct entries of a list, or of a text that separates them with commas."""
    if isinstance(value, str):
        value = [entry.strip() for entry in value.split(",") if entry.strip()]
    if not isinstance(value, list) or len(value) > most:
        raise invalid_value(f"{shown(value)} is not a list of at most {most} items", hint)
    return tuple(dict.fromkeys(read_items(value, read)))


def read_names(value: Any, most: int, hint: str) -> tuple[str, ...]:
    """Read a list of names, each of which may begin with `namespace/`."""

    def read_name(name: Any) -> str:
        parts = name.split("/") if isinstance(name, str) else []
        if len(parts) not in (1, 2) or not all(map(NAME.match, parts)):
            raise invalid_value(f"{shown(name)} is not a name", hint)
        return str(name)

    return read_list(value, read_name, most, hint)


def matching(pattern: re.Pattern[str], noun: str, hint: str, most: int = TEXT_MAX) -> Any:
    """Return the annotation for a text that is empty or matches a pattern."""

    def read(value: Any) -> str:
        text = read_text(value, most)
        if text and not pattern.fullmatch(text):
            raise invalid_value(f"{shown(text)} is not {noun}", hint)
        return text

    return BeforeValidator(read)
