"""Three-way merge of a job's last import, current source and current definition.

Fields that only the source changed are updated, and fields that only users changed are kept. A
field that both changed is a conflict. This module does no I/O.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from engine.model.jobs.job import Document
from engine.model.jobs.written_fields import OPTIONAL_FIELDS

type Path = tuple[str, ...]

_TARGET: Final = "target"
"""Pseudo-field under which `webhook` and `dispatch` are compared, since a job has one."""
_TARGETS: Final = ("webhook", "dispatch")
_FIELDS: Final = (OPTIONAL_FIELDS | {"schedule"}).difference(_TARGETS)
_OMITTED_IF_UNSET: Final = ("as_cron", "mail_output")
_ABSENT: Final[Any] = None
"""Stands for both a missing field and a field that is set to null."""


class FieldChange(NamedTuple):
    """A field that differs between two job documents, with its values `current` and `incoming`."""

    path: Path
    current: Any
    incoming: Any

    @property
    def field(self) -> str:
        """The dotted name of the changed field, as users write it.

        >>> FieldChange(("target", "webhook", "url"), "a", "b").field
        'webhook.url'
        """
        return ".".join(self.path[1:] if self.path[0] == _TARGET else self.path) or _TARGET


class MergeResult(NamedTuple):
    """A re-imported job's changes in its source system, split by conflict with user edits."""

    applied: tuple[FieldChange, ...]
    conflicts: tuple[FieldChange, ...]


def three_way_merge(base: Document | None, incoming: Document, local: Document) -> MergeResult:
    """Merge three job documents: the last import, the source and the current definition.

    If the last import (`base`) is unknown, every difference is a conflict.
    """
    if base is None:
        return MergeResult((), changes_of(local, incoming))
    incoming, local = _importable_fields(incoming), _importable_fields(local)
    base = {
        **{name: incoming[name] for name in incoming if name not in _OMITTED_IF_UNSET},
        **_importable_fields(base),
    }  # documents from earlier releases lack some fields
    accepted, conflicts = [], []
    for change in _changes((), local, incoming):
        imported = _get_path(base, change.path)
        if imported == change.current:
            accepted.append(change)
        elif imported != change.incoming:
            conflicts.append(change)
    return MergeResult(tuple(accepted), tuple(conflicts))


def changes_of(before: Document, after: Document) -> tuple[FieldChange, ...]:
    """Return the fields that differ between an earlier and a later job document."""
    return tuple(_changes((), _importable_fields(before), _importable_fields(after)))


def with_changes(document: Document, changes: tuple[FieldChange, ...]) -> Document:
    """Return a job document with each change from the imported source system applied."""
    parts = _importable_fields(document)
    for change in changes:
        parts = _set_path(parts, change.path, change.incoming)
    untouched = {
        name: value for name, value in document.items() if name not in (*_FIELDS, *_TARGETS)
    }
    return {**untouched, **parts.pop(_TARGET), **parts}


def field_value(document: Document, path: Path) -> Any:
    """Return the value at a field path in a job document, or None if there is none."""
    return _get_path(_importable_fields(document), path)


def _importable_fields(document: Mapping[str, Any]) -> Document:
    """Return the job fields that an import controls, which exclude the name and `enabled`."""
    return {name: document[name] for name in document if name in _FIELDS} | {
        _TARGET: {name: document[name] for name in _TARGETS if document.get(name)}
    }


def _changes(path: Path, local: Document, incoming: Document) -> Iterator[FieldChange]:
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
            yield FieldChange(field_path, local_value, incoming_value)


def _kind(value: Document) -> Any:
    """Return a value's type. Values of different types are not merged field by field.

    An example is two workflow steps of different types.
    """
    return [name for name in _TARGETS if name in value] or value.get("type")


def with_target_of(document: Document, target_source: Document) -> Document:
    """Return a job document with its target replaced by the target of another document."""
    untouched = {name: value for name, value in document.items() if name not in _TARGETS}
    return {**untouched, **_importable_fields(target_source)[_TARGET]}


def _get_path(document: Any, path: Path) -> Any:
    for name in path:
        if not isinstance(document, dict):
            return _ABSENT
        document = document.get(name)
    return document


def _set_path(document: Any, path: Path, value: Any) -> Any:
    if not path:
        return value
    first, *rest = path
    mapping = document if isinstance(document, dict) else {}
    inner = _set_path(mapping.get(first), tuple(rest), value)
    if inner is _ABSENT:
        return {name: item for name, item in mapping.items() if name != first}
    return {**mapping, first: inner}
