"""Three-way merge of a job's last import, current source and current definition.

Fields that only the source changed are updated, and fields that only users changed are kept. A
field that both changed is a conflict. This module does no I/O.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple, TypeAlias

from engine.model.job import Document
from engine.model.written import FIELDS

Path: TypeAlias = tuple[str, ...]

_TARGET: Final = "target"
"""Pseudo-field under which `webhook` and `dispatch` are compared, since a job has one."""
_TARGETS: Final = ("webhook", "dispatch")
_FIELDS: Final = frozenset(
    {"schedule", *(job_field.parts[0] for job_field in FIELDS)}.difference(_TARGETS)
)
_NOTHING: Final[Any] = None
"""Stands for both a missing field and a field that is set to null."""


class Change(NamedTuple):
    """A field that differs between two job documents, with its values `here` and `there`."""

    path: Path
    here: Any
    there: Any

    @property
    def field(self) -> str:
        """The dotted name of the changed field, as users write it.

        >>> Change(("target", "webhook", "url"), "a", "b").field
        'webhook.url'
        """
        return ".".join(self.path[1:] if self.path[0] == _TARGET else self.path) or _TARGET


class Merged(NamedTuple):
    """The changes made only in the source, and those that conflict with edits by users."""

    taken: tuple[Change, ...]
    conflicts: tuple[Change, ...]


def merged(base: Document | None, incoming: Document, local: Document) -> Merged:
    """Merge three job documents: the last import, the source and the current definition.

    If the last import (`base`) is unknown, every difference is a conflict.
    """
    if base is None:
        return Merged((), changes_of(local, incoming))
    incoming, local = _parts(incoming), _parts(local)
    base = {**incoming, **_parts(base)}  # documents from earlier releases lack some fields
    accepted, conflicts = [], []
    for change in _changes((), local, incoming):
        imported = _at(base, change.path)
        if imported == change.here:
            accepted.append(change)
        elif imported != change.there:
            conflicts.append(change)
    return Merged(tuple(accepted), tuple(conflicts))


def changes_of(before: Document, after: Document) -> tuple[Change, ...]:
    """Return the fields that differ between an earlier and a later job document."""
    return tuple(_changes((), _parts(before), _parts(after)))


def with_changes(document: Document, changes: tuple[Change, ...]) -> Document:
    """Return a job document with the source's value applied for each change."""
    parts = _parts(document)
    for change in changes:
        parts = _with(parts, change.path, change.there)
    untouched = {
        name: value for name, value in document.items() if name not in (*_FIELDS, *_TARGETS)
    }
    return {**untouched, **parts.pop(_TARGET), **parts}


def at(document: Document, path: Path) -> Any:
    """Return the value at a field path in a job document, or None if there is none."""
    return _at(_parts(document), path)


def _parts(document: Mapping[str, Any]) -> Document:
    """Return the job fields that an import controls, which exclude the name and `enabled`."""
    return {name: document[name] for name in document if name in _FIELDS} | {
        _TARGET: {name: document[name] for name in _TARGETS if document.get(name)}
    }


def _changes(path: Path, local: Document, incoming: Document) -> Iterator[Change]:
    for name in dict.fromkeys((*local, *incoming)):
        field_path, local_value, incoming_value = (*path, name), local.get(name), incoming.get(name)
        if local_value == incoming_value:
            continue
        if (
            isinstance(local_value, dict)
            and isinstance(incoming_value, dict)
            and _kind(local_value) == _kind(incoming_value)
        ):
            yield from _changes(field_path, local_value, incoming_value)
        else:
            yield Change(field_path, local_value, incoming_value)


def _kind(value: Document) -> Any:
    """Return a value's type. Values of different types are not merged field by field.

    An example is two workflow steps of different types.
    """
    return [name for name in _TARGETS if name in value] or value.get("type")


def with_target_of(document: Document, target_source: Document) -> Document:
    """Return a job document with its target replaced by the target of another document."""
    untouched = {name: value for name, value in document.items() if name not in _TARGETS}
    return {**untouched, **_parts(target_source)[_TARGET]}


def _at(document: Any, path: Path) -> Any:
    for name in path:
        if not isinstance(document, dict):
            return _NOTHING
        document = document.get(name)
    return document


def _with(document: Any, path: Path, value: Any) -> Any:
    if not path:
        return value
    first, *rest = path
    mapping = document if isinstance(document, dict) else {}
    inner = _with(mapping.get(first), tuple(rest), value)
    if inner is _NOTHING:
        return {name: item for name, item in mapping.items() if name != first}
    return {**mapping, first: inner}
