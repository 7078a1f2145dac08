"""Finds and redacts credentials in JSON values, and finds what a redacted copy conceals."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_body, redacted_url
from engine.model.validation.texts import convert_texts

Path = tuple[str | int | None, ...]
"""The keys that lead to a part of a value. None stands for every key."""
SEARCHED_MAX: Final = 200
"""The most sensitive texts that a response is searched for, which bounds the time for that."""
_REPEATED_MIN: Final = 4


def is_credential_name(name: str) -> bool:
    """Return whether a value is named like a credential. A plain `key` usually names a record."""
    return name.lower() != "key" and is_sensitive(name)


def paths_below(paths: Collection[Path], *keys: str | int) -> set[Path]:
    """Return paths relative to a part of their value. The empty path covers all of that part."""
    for key in keys:
        paths = [path[1:] for path in paths if not path or path[0] in (key, None)]
    return {*paths}


def map_credentials(
    value: Any,
    change: Callable[[Path, Any, bool], Any],
    paths: Collection[Path] = (),
    *,
    covers_objects: bool = True,
) -> Any:
    """Copy a value, replacing each part that is or may contain a credential, at any depth.

    Args:
        value: any JSON value.
        change: returns the replacement for a part, given its path, its value, and whether all of it
            is a credential. Otherwise the part is a text, which may still contain one.
        paths: the parts that are credentials whatever their names are.
        covers_objects: whether an object is a credential if it has the name of one. That suits a
            user's data, but not settings such as `imagePullSecrets: [{name: registry}]`.
    """

    def visit(part: Any, path: Path, below: Collection[Path]) -> Any:
        if part is None or isinstance(part, bool) or part in ("", [], {}):
            return part
        if () in below and covers_objects:
            return change(path, part, True)
        if isinstance(part, Mapping):
            below = [rest for rest in below if rest]
            return {
                key: visit(
                    item, (*path, key), [()] if is_credential_name(key) else paths_below(below, key)
                )
                for key, item in part.items()
            }
        if isinstance(part, list | tuple):
            return type(part)(
                visit(item, (*path, index), paths_below(below, index))
                for index, item in enumerate(part)
            )
        # A path that leads into a text covers all of it, because the text is parsed later.
        return change(path, part, bool(below)) if below or isinstance(part, str) else part

    return visit(value, (), paths)


def redacted_text(text: str) -> str:
    """Redact the credentials in a text that is a URL, JSON or a form."""
    is_url = text.partition("://")[0].replace("+", "").isalnum()
    return redacted_url(text) if is_url else redacted_body(text)


def redacted_value(value: Any, paths: Collection[Path] = ()) -> Any:
    """Redact the parts of a value that are at some paths or have the name of a credential.

    >>> redacted_value({"id": 7, "db": {"password": "p", "host": "h"}}, [("id",)])
    {'id': '***', 'db': {'password': '***', 'host': 'h'}}
    """
    return map_credentials(
        value, lambda _, part, is_whole: HIDDEN if is_whole else redacted_text(part), paths
    )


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
        return [*map(aligned, value, shown, strict=False)]
    return HIDDEN


def without_repeats(shown: Any, sensitive: Sequence[str]) -> Any:
    """Hide some sensitive texts in the parts of a value that are still shown.

    >>> without_repeats({"token": "***", "link": "/files/a%2Bb1"}, ["a+b1"])
    {'token': '***', 'link': '/files/***'}
    """
    texts = [text for text in sensitive[:SEARCHED_MAX] if len(text) >= _REPEATED_MIN]
    forms = sorted({*texts, *(quote(text, safe="") for text in texts)}, key=len, reverse=True)
    if not forms:
        return shown
    pattern = re.compile("|".join(map(re.escape, forms)))
    return convert_texts(shown, lambda text: pattern.sub(HIDDEN, text))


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
