"""Sets, adds and removes values anywhere in a YAML text, preserving everything else.

A path leads to a value through keys of objects and indexes of lists. Only the characters of that
value change. The result is parsed again and compared, so a text is either edited correctly or not
at all.
"""

from __future__ import annotations

import copy
import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final

import yaml

from app.formats.document import write_yaml
from app.formats.yaml_fields import read_object
from engine.core.errors import InvalidDocument, Problem

YamlPath = tuple[str | int, ...]
_LOADER: Final[Any] = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_MISSING: Final = object()
_CANNOT_EDIT: Final = Problem(
    "text",
    "cannot be edited at this path, which does not exist or is behind an alias",
    "edit the YAML text directly",
)


@lru_cache(maxsize=8)
def read_object_cached(text: str) -> Mapping[str, Any]:
    """Parse a YAML object like `read_object`, with caching. Do not modify the result.

    Editing parses the same text many times.
    """
    return read_object(text)


def with_values(text: str, values: Mapping[YamlPath, Any]) -> str:
    r"""Return a YAML text with the given values set or added at their paths.

    An index just past the end of a list appends to it. Missing parents are created.

    >>> with_values("a: {x: 1} # mine\nb:\n  - 1\n", {("a", "y"): 2, ("b", 1): 3})
    'a: {x: 1, y: 2} # mine\nb:\n  - 1\n  - 3\n'

    Raises:
        InvalidDocument: the text cannot be parsed, or cannot be edited at a path.
    """
    expected = copy.deepcopy(read_object_cached(text))  # aliased values stay shared in the copy
    with _as_edit_error():
        draft = _PendingEdits(text)
        for path, value in values.items():
            _put(expected, path, value)
            draft.put(path, value)
        return _checked(draft.apply(), expected)


def without_values(text: str, paths: Iterable[YamlPath]) -> str:
    r"""Return a YAML text with the values at the given paths removed.

    A comment above a removed value is kept. A comment on the same line is removed.

    >>> without_values("a: 1\n# why\nb: 2 # two\nc: [1, 2, 3]\n", [("b",), ("c", 1)])
    'a: 1\n# why\nc: [1, 3]\n'

    Raises:
        InvalidDocument: the text cannot be parsed, or cannot be edited at a path.
    """
    expected = copy.deepcopy(read_object_cached(text))
    keys_by_parent: dict[YamlPath, set[str | int]] = defaultdict(set)
    for path in paths:
        keys_by_parent[path[:-1]].add(path[-1])
    with _as_edit_error():
        draft = _PendingEdits(text)
        for parent, keys in keys_by_parent.items():
            inner = _at(expected, parent)
            for key in sorted(keys, reverse=True) if isinstance(inner, list) else keys:
                del inner[key]
            draft.remove_keys(parent, keys)
        return _checked(draft.apply(), expected)


def with_changes(text: str, parsed: Mapping[str, Any], now: Mapping[str, Any]) -> str:
    r"""Update a YAML text with every difference between its parsed content and `now`.

    >>> with_changes("a: 1 # why\nb: {c: 2}\n", {"a": 1, "b": {"c": 2}}, {"a": 3, "b": {}})
    'a: 3 # why\nb: {}\n'

    Raises:
        InvalidDocument: the text cannot be parsed, or cannot be edited at a path.
    """
    changed = dict(_differences(parsed, now))
    removed = [path for path, value in changed.items() if value is _MISSING]
    values = {path: value for path, value in changed.items() if value is not _MISSING}
    text = without_values(text, removed) if removed else text
    return with_values(text, values) if values else text


def _differences(
    parsed: Mapping[str, Any], now: Mapping[str, Any], prefix: YamlPath = ()
) -> Iterator[tuple[YamlPath, Any]]:
    """Yield the path and new value of each difference, recursing into nested objects."""
    for name in dict.fromkeys([*parsed, *now]):
        before, after = parsed.get(name, _MISSING), now.get(name, _MISSING)
        if isinstance(before, dict) and isinstance(after, dict):
            yield from _differences(before, after, (*prefix, name))
        elif before != after:
            yield (*prefix, name), after


@contextmanager
def _as_edit_error() -> Iterator[None]:
    """Report a missing path or a broken reference in the YAML text as `InvalidDocument`."""
    try:
        yield
    except LookupError, TypeError, ValueError, InvalidDocument, yaml.YAMLError:
        raise InvalidDocument([_CANNOT_EDIT]) from None


def _checked(text: str, expected: Any) -> str:
    if read_object_cached(text) != expected:
        raise InvalidDocument([_CANNOT_EDIT])
    return text


def _at(value: Any, path: YamlPath) -> Any:
    for key in path:
        value = value[key]
    return value


def _put(value: Any, path: YamlPath, new: Any) -> None:
    for key, after in pairwise(path):
        if isinstance(value, dict) and value.get(key) is None:
            value[key] = [] if isinstance(after, int) else {}
        value = value[key]
    if isinstance(value, list) and path[-1] == len(value):
        value.append(new)
    else:
        value[path[-1]] = new


# ---- the text and its parts ---------------------------------------------------------------------


@dataclass(slots=True)
class _Part:
    """The start and end offsets of a value in the YAML text, and its children by key."""

    start: int
    end: int
    is_flow: bool = True
    inner: dict[str | int, _Entry] | None = None


@dataclass(slots=True)
class _Entry:
    """A mapping or list entry: its start offset, the offset after its key, and its value."""

    start: int
    after: int
    part: _Part


def _parts(text: str) -> _Part:
    events = iter(yaml.parse(text, Loader=_LOADER))
    for event in events:
        if isinstance(event, yaml.events.NodeEvent):
            return _part(event, events)
    return _Part(len(text), len(text))


def _part(event: Any, events: Iterator[Any]) -> _Part:
    part = _Part(event.start_mark.index, event.end_mark.index)
    if not isinstance(event, yaml.events.CollectionStartEvent):
        return part
    part.is_flow, part.inner = bool(event.flow_style), {}
    is_list = isinstance(event, yaml.events.SequenceStartEvent)
    for child_event in events:
        if isinstance(child_event, yaml.events.CollectionEndEvent):
            if part.is_flow:
                end: Any = child_event.end_mark
                part.end = end.index
            break
        if is_list:
            value = _part(child_event, events)
            part.inner[len(part.inner)] = _Entry(value.start, value.start, value)
        else:
            key = _part(child_event, events)
            # a key that is not a scalar cannot be addressed by a path
            name = getattr(child_event, "value", f"\0{key.start}")
            part.inner[name] = _Entry(key.start, key.end, _part(next(events), events))
        part.end = value.end if is_list else part.inner[name].part.end
    return part


@dataclass(slots=True)
class _PendingEdits:
    """A YAML text with pending changes, each as (start, end, replacement)."""

    text: str
    changes: list[tuple[int, int, str]] = field(default_factory=list)
    root: _Part = field(init=False)
    is_stale: bool = False

    def __post_init__(self) -> None:
        self.root = _parts(self.text)

    def apply(self) -> str:
        """Return the text with all changes applied. Changes at one offset keep their order."""
        parts, offset = [], 0
        for start, end, new in sorted(self.changes, key=lambda change: change[0]):
            parts += [self.text[offset:start], new]
            offset = max(offset, end)
        return "".join([*parts, self.text[offset:]])

    def put(self, place: YamlPath, value: Any) -> None:
        """Set the value at a path in the YAML text."""
        if self.is_stale:  # the path may lead into a value that the previous change added
            self.text, self.changes = self.apply(), []
            self.root = _parts(self.text)
        holder, entry, part = None, None, self.root
        missing: YamlPath = ()
        for depth, key in enumerate(place):
            if not part.inner or key not in part.inner:
                missing = place[depth:]
                break
            holder, entry = part, part.inner[key]
            part = entry.part
        for key in reversed(missing[1:] if part.inner else missing):
            value = [value] if isinstance(key, int) else {key: value}
        if missing and part.inner:
            self._add(part, missing[0], value)
        elif entry is None:  # the text is empty
            self._change(len(self.text), len(self.text), "\n".join([*_lines(value), ""]))
        else:
            is_flow = holder is not None and (holder.is_flow or 0 in (holder.inner or ()))
            self._replace(entry, value, is_flow=is_flow)
        self.is_stale = bool(missing)

    def _add(self, holder: _Part, key: str | int, value: Any) -> None:
        entries = list((holder.inner or {}).values())
        first, last = entries[0], entries[-1].part
        addition = [value] if isinstance(key, int) else {key: value}
        if holder.is_flow:
            self._change(last.end, last.end, f", {_flow_text(addition)[1:-1]}")
            return
        begin = self.text.rindex("-", 0, first.start) if isinstance(key, int) else first.start
        indent = " " * (begin - self._line_start(begin))
        new = "\n".join(indent + line for line in _lines(addition))
        end = self._line_end(self._value_end(last))
        self._change(end, end, f"\n{new}")

    def _replace(self, entry: _Entry, value: Any, *, is_flow: bool) -> None:
        part = entry.part
        first, *rest = [_flow_text(value)] if is_flow else _lines({"k": value})
        first = first if is_flow else first[2:].strip()
        end = self._value_end(part)
        if first:
            self._change(part.start, end, first if part.start < end else f" {first}")
        else:
            self._change(self.text.index(":", entry.after) + 1, end, "")
        if rest:
            indent = " " * (entry.start - self._line_start(entry.start))
            end = self._line_end(end)
            self._change(end, end, "".join(f"\n{indent}{line}" for line in rest))

    def remove_keys(self, path: YamlPath, keys: set[str | int]) -> None:
        """Remove the given keys or indexes from the object or list at a path."""
        holder, entry = self.root, None
        for key in path:
            entry = (holder.inner or {})[key]
            holder = entry.part
        inner = holder.inner or {}
        entries = list(inner.values())
        removed = [index for index, key in enumerate(inner) if key in keys]
        if len(removed) != len(keys):
            raise KeyError(keys)
        if len(removed) == len(entries):
            empty = "[]" if 0 in inner else "{}"
            if holder.is_flow or (path and isinstance(path[-1], int)):
                self._change(holder.start, self._value_end(holder), empty)
                return
            if entry:
                colon = self.text.index(":", entry.after) + 1
                self._change(colon, colon, f" {empty}")
        if holder.is_flow:
            self._remove_flow_entries(entries, removed)
        else:
            self._remove_block_entries(entries, removed)

    def _remove_block_entries(self, entries: Sequence[_Entry], removed: Sequence[int]) -> None:
        remaining = [index for index in range(len(entries)) if index not in set(removed)]
        for index in removed:
            entry = entries[index]
            is_item = entry.start == entry.after
            begin = self.text.rindex("-", 0, entry.start) if is_item else entry.start
            line = self._line_start(begin)
            if not self.text[line:begin].strip():
                self._change(line, self._line_end(self._value_end(entry.part)) + 1, "")
            elif (
                remaining
            ):  # it shares a line with its parent's dash, which the next entry takes over
                self._change(entry.start, entries[remaining[0]].start, "")

    def _remove_flow_entries(self, entries: Sequence[_Entry], removed: Sequence[int]) -> None:
        """Remove entries from a flow-style list or object, each with one comma."""
        last = max(set(range(len(entries))) - set(removed))
        for index in removed:
            if index < last:
                self._change(entries[index].start, entries[index + 1].start, "")
        if last + 1 < len(entries):
            start, after = entries[last].part.end, entries[last + 1].start
            is_same_line = "\n" not in self.text[start:after]
            self._change(start if is_same_line else after, entries[-1].part.end, "")

    def _change(self, start: int, end: int, new: str) -> None:
        self.changes.append((start, end, new))

    def _line_start(self, offset: int) -> int:
        """Return the offset at which the line containing an offset starts."""
        return self.text.rfind("\n", 0, offset) + 1

    def _line_end(self, offset: int) -> int:
        """Return the offset of the end of the line containing an offset, before the newline."""
        newline = self.text.find("\n", offset)
        return len(self.text) if newline < 0 else newline

    def _value_end(self, part: _Part) -> int:
        """Return the offset at which a value ends, excluding a block's trailing newline."""
        is_after = part.end > part.start and self.text[part.end - 1] == "\n"
        return part.end - is_after


def _flow_text(value: Any) -> str:
    """Format a value as flow-style YAML, for use inside a line."""
    return write_yaml([value], flow=True, width=math.inf)[1:-2]


def _lines(value: Any) -> list[str]:
    """Format an object or list as YAML lines, with nested flat collections on one line each."""
    inner = value.values() if isinstance(value, dict) else value
    is_deep = any(isinstance(child, dict | list) and child for child in inner)
    lines = write_yaml(value, flow=None if is_deep else False, width=math.inf).splitlines()
    return lines[:-1] if lines[-1] == "..." else lines  # follows text that ends in newlines
