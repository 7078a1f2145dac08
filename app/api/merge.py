"""Compares stored documents, and updates them with JSON merge patches (RFC 7396)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from app.writes.refused import Refused
from engine.model.validation.texts import value_at_path

MAX_EDIT_ATTEMPTS: Final = 5
_SERVER_SET_FIELDS: Final = frozenset({"id", "version", "created_at", "updated_at", "updated_by"})


def merged(target: Any, patch: Any) -> Any:
    """Return a copy of a document with a merge patch applied. The inputs are not modified.

    >>> merged({"a": 1, "b": {"c": 2, "d": 3}}, {"a": None, "b": {"c": 4}})
    {'b': {'c': 4, 'd': 3}}
    """
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value)
    return result


def merge_patch(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Return the merge patch that turns one document into another.

    >>> merge_patch({"a": 1, "b": {"c": 2, "d": 3}}, {"b": {"c": 4, "d": 3}})
    {'b': {'c': 4}, 'a': None}
    """
    patch = {}
    for name in dict.fromkeys((*after, *before)):
        old, new = before.get(name), after.get(name)
        if old != new:
            are_objects = isinstance(old, Mapping) and isinstance(new, Mapping)
            patch[name] = merge_patch(before[name], after[name]) if are_objects else new
    return patch


def differing_fields(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    """Yield the dotted names of the fields in which two documents differ.

    >>> before = {"a": 1, "b": {"c": 2, "d": 3}}
    >>> list(differing_fields(before, {"a": 1, "b": {"c": 4, "d": 3}, "e": 5}))
    ['b.c', 'e']
    """
    names: Iterable[str] = dict.fromkeys((*before, *after))
    for name in names:
        old, new = before.get(name), after.get(name)
        if old == new or name in _SERVER_SET_FIELDS:
            continue
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            yield from (f"{name}.{nested}" for nested in differing_fields(old, new))
        else:
            yield name


def changed_values(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[dict[str, Any]]:
    """List the fields that differ between two documents, with their old and new values."""
    return [
        {"field": name, "before": value_at_path(before, name), "after": value_at_path(after, name)}
        for name in differing_fields(before, after)
    ]


async def retry_on_version_conflict[T](
    edit: Callable[[str], Awaitable[T]], key: str, if_version: int | None
) -> T:
    """Run a read-modify-write edit, retrying if another edit happened in between.

    Args:
        edit: reads, merges and writes with the given request key, conditional on the version that
            it read.
        key: the request's key. Each retry gets its own, because results are cached by key.
        if_version: the version that the caller requires. If it is set, a conflict is not retried.
    """
    for number in range(1, MAX_EDIT_ATTEMPTS):
        try:
            return await edit(key if number == 1 else f"{key}:v{number}")
        except Refused as error:
            if if_version is not None or not _is_stale(error):
                raise
    return await edit(f"{key}:v{MAX_EDIT_ATTEMPTS}")


def _is_stale(error: Refused) -> bool:
    return error.code == "CONFLICT" and any(
        problem.field == "version" for problem in error.problems
    )
