"""Traversal of the strings in a job's request, each with its dotted field path."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from msgspec import structs

from engine.model.jobs.job import JobSpec, Webhook


def texts_in(value: Any, field: str = "") -> Iterator[tuple[str, str]]:
    """Yield the field path and content of every string in a JSON value.

    >>> list(texts_in({"env": {"A": "b"}, "args": ["c", 1]}))
    [('env.A', 'b'), ('args.0', 'c')]
    """
    if isinstance(value, str):
        yield field, value
    elif isinstance(value, Mapping | list | tuple):
        for key, child in value.items() if isinstance(value, Mapping) else enumerate(value):
            yield from texts_in(child, f"{field}.{key}" if field else str(key))


def map_texts(value: Any, change: Callable[[str, str], Any], field: str) -> Any:
    """Copy the JSON value at `field`, replacing each string with `change(field, text)`."""
    if isinstance(value, str):
        return change(field, value)
    if isinstance(value, Mapping):
        return {key: map_texts(child, change, f"{field}.{key}") for key, child in value.items()}
    if isinstance(value, list | tuple):
        children = enumerate(value)
        return type(value)(map_texts(child, change, f"{field}.{key}") for key, child in children)
    return value


def webhook_texts(webhook: Webhook) -> Iterator[tuple[str, str]]:
    """Yield the path and text of each webhook string that can refer to secrets."""
    yield from (("url", webhook.url), ("body", webhook.body))
    if webhook.headers:
        yield from texts_in(webhook.headers, "headers")
    if webhook.signing_keys:
        yield from texts_in(webhook.signing_keys, "signing_keys")
    if webhook.auth:
        yield from texts_in(structs.asdict(webhook.auth), "auth")


def request_texts(spec: JobSpec) -> Iterator[tuple[str, str]]:
    """Yield the path and text of each string in a job's request that can refer to secrets."""
    return webhook_texts(spec.webhook) if spec.target is None else texts_in(spec.target.options)


def convert_texts(value: Any, convert: Callable[[str], Any]) -> Any:
    """Copy a JSON value, applying `convert` to each string except the keys."""
    if isinstance(value, Mapping):
        return {key: convert_texts(child, convert) for key, child in value.items()}
    if isinstance(value, list):
        return [convert_texts(child, convert) for child in value]
    return convert(value) if isinstance(value, str) else value


def value_at_path(value: Any, path: str) -> Any:
    """Return the part of a JSON value at a dotted path, or None if there is none."""
    for name in path.split("."):
        value = value.get(name) if isinstance(value, Mapping) else None
    return value
