"""Redacts parts of JSON values, and finds the texts that a redacted copy conceals."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Any, TypeAlias

from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_body, redacted_url

Path: TypeAlias = tuple[str | int | None, ...]
"""The keys that lead to a part of a value. None stands for every key."""


def is_credential_name(name: str) -> bool:
    """Return whether a value is named like a credential. A plain `key` usually names a record."""
    return name.lower() != "key" and is_sensitive(name)


def paths_below(paths: Collection[Path], *keys: str | int) -> set[Path]:
    """Return paths relative to a part of their value. The empty path covers all of that part."""
    for key in keys:
        paths = [path[1:] for path in paths if not path or path[0] in (key, None)]
    return {*paths}


def redacted_value(value: Any, paths: Collection[Path] = ()) -> Any:
    """Redact the parts of a value that are at some paths or have the name of a credential.

    >>> redacted_value({"id": 7, "db": {"password": "p", "host": "h"}}, [("id",)])
    {'id': '***', 'db': {'password': '***', 'host': 'h'}}
    """
    if value is None or isinstance(value, bool) or value in ("", [], {}):
        return value
    if () in paths:
        return HIDDEN
    if isinstance(value, dict):
        return {
            key: redacted_value(part, [()] if is_credential_name(key) else paths_below(paths, key))
            for key, part in value.items()
        }
    if isinstance(value, list):
        return [redacted_value(part, paths_below(paths, index)) for index, part in enumerate(value)]
    if paths:  # such as the text of an object, which is parsed later
        return HIDDEN
    if isinstance(value, str):
        is_url = value.partition("://")[0].replace("+", "").isalnum()
        return redacted_url(value) if is_url else redacted_body(value)
    return value


def aligned(value: Any, shown: Any) -> Any:
    """Correct a result that was computed from redacted values: what differs becomes `***`.

    >>> aligned({"size": 8, "auth": "Bearer t", "n": 1}, {"size": 3, "auth": "Bearer ***", "n": 1})
    {'size': '***', 'auth': 'Bearer ***', 'n': 1}
    """
    if value == shown or (isinstance(shown, str) and HIDDEN in shown):
        return shown
    if isinstance(value, dict) and isinstance(shown, dict) and value.keys() == shown.keys():
        return {key: aligned(part, shown[key]) for key, part in value.items()}
    if isinstance(value, list) and isinstance(shown, list) and len(value) == len(shown):
        return [*map(aligned, value, shown)]
    return HIDDEN


def concealed_texts(value: Any, shown: Any) -> Iterator[str]:
    """Yield the texts of a value that its redacted copy conceals.

    >>> list(concealed_texts({"a": "u=1&pw=two&pin=3", "b": [45]}, {"a": "u=1&pw=***&pin=***"}))
    ['two', '3', '45']
    """
    if value == shown or value is None or isinstance(value, bool):
        return
    if isinstance(value, dict):
        for key, part in value.items():
            yield from concealed_texts(part, shown.get(key) if isinstance(shown, dict) else None)
    elif isinstance(value, list):
        is_aligned = isinstance(shown, list) and len(shown) == len(value)
        for index, part in enumerate(value):
            yield from concealed_texts(part, shown[index] if is_aligned else None)
    elif isinstance(shown, str) and HIDDEN in shown:
        first, *separators, last = shown.split(HIDDEN)
        rest = str(value).removeprefix(first).removesuffix(last)
        for separator in filter(None, separators):
            text, _, rest = rest.partition(separator)
            yield text
        yield rest
    else:
        yield str(value)
