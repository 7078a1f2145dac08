"""Reads typed fields from a document, collecting each problem with its path, reason and hint."""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import datetime
from enum import StrEnum
from types import MappingProxyType
from typing import Any, Final
from unicodedata import normalize

from engine.core import limits
from engine.core.clock import from_datetime
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant

TEXT_MAX: Final = 2000
UNKNOWN_FIELDS_REPORTED_MAX: Final = 20
"""The most unknown fields to report, each with the closest known field as a suggestion."""

MOMENT_FIRST: Final = 0
MOMENT_END: Final = 32_503_680_000_000_000
"""Valid times range from 1970 to just before the year 3000, in microseconds UTC."""

NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}\Z")
"""The pattern for the names of jobs and namespaces."""
_BOOLEAN_WORDS: Final = {
    "true": True,
    "yes": True,
    "on": True,
    "false": False,
    "no": False,
    "off": False,
}
_NUMBER: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?")
_BETWEEN_WORDS: Final = re.compile(r"[\s_-]+")


class Reader:
    """Reads the fields of one object in a document and collects problems under its path."""

    def __init__(self, document: object, path: str, problems: list[Problem]):
        self.path = path
        self.problems = problems
        self.seen: set[str] = set()
        if isinstance(document, Mapping):
            self.document: Mapping[str, Any] = document
        else:
            self.document = {}
            self.add_problem("", f"{shown(document)} is not an object", 'write {"key": value, ...}')

    def path_of(self, key: str) -> str:
        """Return the path of a key from the document's root."""
        return f"{self.path}.{key}" if self.path and key else self.path or key

    def add_problem(self, key: str, reason: str, hint: str = "") -> None:
        """Record a validation problem with a key."""
        self.problems.append(Problem(self.path_of(key), reason, hint))

    def take(self, key: str) -> Any:
        """Return a key's raw value, or None if it is absent, and mark the key as known."""
        self.seen.add(key)
        return self.document.get(key)

    def text(self, key: str, default: str = "", *, most: int = TEXT_MAX) -> str:
        """Read a string field of at most `most` bytes in UTF-8."""
        value = self.take(key)
        if value is None:
            return default
        if not isinstance(value, str):
            self.add_problem(key, f"{shown(value)} is not text", "put it in quotes")
            return default
        if len(value.encode("utf-8", "replace")) > most:
            self.add_problem(key, f"is longer than {most} bytes", "shorten it")
            return default
        if "\x00" in value or not _encodable(value):
            self.add_problem(
                key, "contains a character that is not text", "remove control characters"
            )
            return default
        return value

    def flag(self, key: str, default: bool) -> bool:
        """Read a boolean field."""
        value = self.take(key)
        if value is None:
            return default
        if isinstance(value, str):
            value = _BOOLEAN_WORDS.get(value.strip().lower(), value)
        if not isinstance(value, bool):
            self.add_problem(key, f"{shown(value)} is not a boolean", "true or false")
            return default
        return value

    def number[T](self, key: str, default: T, low: float, high: float, kind: type[T]) -> T:
        """Read a numeric field of type `kind`, between `low` and `high` inclusive."""
        value = self.take(key)
        if value is None:
            return default
        if isinstance(value, float) and value.is_integer():
            value = int(value)  # some programs write every number as a float
        accepted = (int, float) if kind is float else (int,)
        if isinstance(value, bool) or not isinstance(value, accepted) or not low <= value <= high:
            noun = "a number" if kind is float else "a whole number"
            bounds = f"{noun} from {low:g} to {high:g}"
            is_quoted = isinstance(value, str) and _NUMBER.fullmatch(value.strip())
            hint = "write it without quotes" if is_quoted else bounds
            self.add_problem(key, f"{shown(value)} is not {bounds}", hint)
            return default
        return kind(value)  # type: ignore[call-arg]  # kind is int or float

    def duration(self, key: str, default: int, *, low: int, high: int) -> int:
        """Read a duration field such as "30s", and return it in microseconds."""
        value = self.take(key)
        if value is None:
            return default
        if not isinstance(value, str):
            self.add_problem(
                key, f"{shown(value)} is not a duration", 'use text such as "30s" or "1h30m"'
            )
            return default
        try:
            duration = parse_duration(value, self.path_of(key))
        except InvalidDocument as error:
            self.problems.extend(error.problems)
            return default
        if not low <= duration <= high:
            hint = f"from {format_duration(low)} to {format_duration(high)}"
            self.add_problem(key, f"{value} is out of range", hint)
            return default
        return duration

    def moment(self, key: str) -> Instant | None:
        """Read a time field with a UTC offset as microseconds UTC; None if it is absent."""
        value = self.take(key)
        if value is None or value == "":
            return None
        hint = "use text such as 2027-01-01T09:00:00Z"
        try:
            moment = datetime.fromisoformat(value)
        except TypeError, ValueError:
            self.add_problem(key, f"{shown(value)} is not a date and time", hint)
            return None
        if moment.utcoffset() is None:
            self.add_problem(key, f"{shown(value)} has no offset from UTC", hint)
            return None
        instant = from_datetime(moment)
        if not MOMENT_FIRST <= instant < MOMENT_END:
            self.add_problem(key, f"{shown(value)} is out of range", "use a year from 1970 to 2999")
            return None
        return instant

    def choice[E: StrEnum](self, key: str, kind: type[E], default: E) -> E:
        """Read a field whose value names a member of the enum `kind`."""
        value = self.take(key)
        if value is None:
            return default
        names = [member.value for member in kind]
        try:
            return kind(match_spelling(value, names) if isinstance(value, str) else value)
        except ValueError:
            self.add_problem(key, f"{shown(value)} is unknown", one_of(value, names))
            return default

    def strings(
        self,
        key: str,
        check: Callable[[str, str], None] = lambda _name, _text: None,
        *,
        stored: Mapping[str, str] = MappingProxyType({}),
    ) -> dict[str, str]:
        """Read a field that maps strings to strings, enforcing size limits.

        Args:
            key: the field's name.
            check: called with each name and value.
            stored: the mapping being replaced. One that was stored before the limits existed may
                keep its size.
        """
        value = self.take(key)
        if value is None:
            return {}
        if not isinstance(value, Mapping):
            self.add_problem(key, f"{shown(value)} is not an object", 'write {"key": "text", ...}')
            return {}
        count_max = max(limits.PAIRS.maximum, len(stored))
        if len(value) > count_max:
            self.add_problem(key, f"has {len(value)} entries", f"at most {count_max}")
            return {}
        bytes_max = max(limits.PAIRS_SIZE.maximum, _size(stored))
        if _size(value) > bytes_max:
            self.add_problem(key, f"is longer than {bytes_max} bytes", "shorten it")
            return {}
        result = {}
        for name, text in value.items():
            if not isinstance(name, str) or not isinstance(text, str):
                self.add_problem(f"{key}.{name}", f"{shown(text)} is not text", "put it in quotes")
                continue
            check(name, text)
            result[name] = text
        return result

    def names(self, key: str, namespace: str, *, most: int, hint: str) -> tuple[str, ...]:
        """Read a list or comma-separated string of names as distinct `namespace/name` values.

        Args:
            key: the field's name.
            namespace: the namespace for names that have none.
            most: the maximum number of names.
            hint: the hint to attach to any problem.
        """
        entries = self.take(key)
        if entries is None:
            return ()
        if isinstance(entries, str):
            entries = [name.strip() for name in entries.split(",") if name.strip()]
        if not isinstance(entries, list) or len(entries) > most:
            self.add_problem(key, f"{shown(entries)} is not a list of at most {most} items", hint)
            return ()
        full_names = []
        for index, written in enumerate(entries):
            parts = written.split("/") if isinstance(written, str) else []
            if len(parts) in (1, 2) and all(map(NAME.match, parts)):
                full_names.append(written if len(parts) == 2 else f"{namespace}/{written}")
            else:
                self.add_problem(f"{key}[{index}]", f"{shown(written)} is not a name", hint)
        return tuple(dict.fromkeys(full_names))

    def close(self, ignored: Iterable[str] = ()) -> None:
        """Report every field that was not read, so that a typo is not silently ignored."""
        if self.seen.issuperset(self.document):
            return
        known_keys = self.seen | set(ignored)
        unknown = [str(key) for key in self.document if key not in known_keys]
        for key in unknown[:UNKNOWN_FIELDS_REPORTED_MAX]:
            self.add_problem(key, "is not a known field", one_of(key, sorted(self.seen)))
        if len(unknown) > UNKNOWN_FIELDS_REPORTED_MAX:
            self.add_problem(
                "", f"has {len(unknown)} unknown fields", "only the first few are listed"
            )


def _size(pairs: Mapping[Any, Any]) -> int:
    """Return the total size of a mapping's string keys and values, in bytes."""
    texts = [text for pair in pairs.items() for text in pair if isinstance(text, str)]
    return sum(len(text.encode("utf-8", "replace")) for text in texts)


def _encodable(text: str) -> bool:
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return True


def shown(value: object) -> str:
    """Quote a value for an error message, truncated to 60 characters."""
    text = repr(value[:1_000] if isinstance(value, str) else value)
    return text if len(text) <= 60 else text[:57] + "..."


def match_spelling(text: str, names: Collection[str]) -> str:
    """Return the name that a text matches, ignoring case and separators; else the text.

    >>> match_spelling(" Execute-All", ["ignore", "execute_all"])
    'execute_all'
    >>> match_spelling("all", ["ignore", "execute_all"])
    'all'
    """
    if text in names:
        return text
    return {_normalize_spelling(name): name for name in names}.get(_normalize_spelling(text), text)


def _normalize_spelling(text: str) -> str:
    # NFKC also folds the full-width letters that Japanese keyboards produce.
    return _BETWEEN_WORDS.sub("_", normalize("NFKC", text).strip()).casefold()


def one_of(value: object, names: Iterable[str]) -> str:
    """Return a hint that suggests the closest valid name, or else lists all of them."""
    by_spelling = {_normalize_spelling(name): name for name in names}
    close = difflib.get_close_matches(_normalize_spelling(str(value)), by_spelling, n=1)
    return (
        f"did you mean {by_spelling[close[0]]}?"
        if close
        else "one of " + ", ".join(by_spelling.values())
    )
