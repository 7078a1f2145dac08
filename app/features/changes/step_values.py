"""Compares the texts, lists and dicts that a pipeline's step has returned."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from analytics.models.change import is_unusual
from app.api.problems import Refusal
from app.features.changes.ranking import Change, Weight, words_of
from app.features.changes.records import StepRecord
from app.features.changes.usual import is_new_text, usual_range
from app.features.changes.wording import quoted
from app.features.files.transfers import fetch_content
from app.node.run_content import content_of
from app.node.services import Services
from engine.core.errors import NotReady
from engine.history.queries.run_files import RunFile
from engine.model.credentials.recognition import looks_generated
from engine.model.runs.masking import is_credential_name, redacted_text

VALUE_BYTES_MAX: Final = 2_000_000
ENTRIES_MAX: Final = 100
EARLIER_VALUES_MAX: Final = 7
KEYS_MAX: Final = 50
DEPTH_MAX: Final = 4
ITEMS: Final = "[]"
"""Stands for all items of a list in a path."""
_KINDS: Final = {
    str: "a text",
    bool: "a boolean",
    int: "a number",
    float: "a number",
    list: "a list",
    dict: "a dict",
    type(None): "None",
}
_KINDS_OF_ENTRY: Final = {"path": "a file", "bytes": "bytes", "numpy.ndarray": "an array"}
_DAMAGED: Final = (ValueError, TypeError, KeyError, IndexError, RecursionError)
"""The job's own process has written a value's description, so it can have any content."""


class Part(NamedTuple):
    """What the values at one path have in common.

    Attributes:
        text: a single value's text, unless it may be a secret. Numbers are compared as metrics.
        length: that of the shortest list or dict.
    """

    kinds: frozenset[str]
    text: str
    length: int | None


class _Stored(NamedTuple):
    """A value in a file of its own, such as a table."""

    kind: str


ValuePath = tuple[str, ...]
"""A step's name, followed by keys and `ITEMS`."""
Parts = dict[ValuePath, Part]


async def value_changes(
    services: Services, name: str, step: StepRecord, earlier: Sequence[StepRecord]
) -> list[Change] | None:
    """Return the changes of a step's value, or None if the value cannot be read."""
    stored = [each.values for each in earlier[:EARLIER_VALUES_MAX] if each.values]
    if not (step.values and stored) or _digests(step.values) == _digests(stored[0]):
        return []
    now, *usual = [await _read_parts(services, name, each) for each in (step.values, *stored)]
    if not (now and usual[0]):
        return None
    return [*changed_parts(now, [*filter(None, usual)])]


def _digests(files: Sequence[RunFile]) -> set[str]:
    return {found.file.digest for found in files}


async def _read_parts(services: Services, name: str, files: Sequence[RunFile]) -> Parts:
    """Describe the value of a step, or those of a fan-out's entries. It is empty on failure."""
    size = sum(found.file.size_bytes for found in files)
    if size > VALUE_BYTES_MAX or len(files) > ENTRIES_MAX or "" in _digests(files):
        return {}

    def describe(paths: list[Path]) -> Parts:
        return parts_of([_plain(json.loads(path.read_bytes())) for path in paths], (name,))

    try:
        paths = [
            await fetch_content(services.context, content_of(each), each.file.size_bytes, "a value")
            for each in files
        ]
        return await run_in_threadpool(describe, paths)
    except (Refusal, NotReady, OSError, *_DAMAGED):
        return {}


def _plain(entry: dict[str, Any]) -> Any:
    """Return the value that an entry of the SDK's manifest describes."""
    match entry["type"]:
        case "json":
            return entry["value"]
        case "scalar":
            return str(entry["value"][1])
        case "list" | "tuple" | "set":
            return [*map(_plain, entry["items"])]
        case "dict" | "Counter":
            return {str(_plain(key)): _plain(item) for key, item in entry["items"]}
    return _Stored(_KINDS_OF_ENTRY.get(entry["type"], "a table"))


def parts_of(values: Sequence[Any], path: ValuePath) -> Parts:
    """Describe the values at a path, the items of their lists, and the keys that all dicts have."""
    lists = [value for value in values if isinstance(value, list)]
    dicts = [value for value in values if isinstance(value, dict)]
    kinds = frozenset(_KINDS.get(type(value)) or value.kind for value in values)
    # Only a single value has a text to compare. The items of a list are described together.
    text = _text(values[0], path) if len(values) == 1 and ITEMS not in path else ""
    parts = {path: Part(kinds, text, min(map(len, [*lists, *dicts]), default=None))}
    if len(path) > DEPTH_MAX:
        return parts
    if items := [item for each in lists for item in each]:
        parts |= parts_of(items, (*path, ITEMS))
    for key in islice(dicts[0] if dicts else (), KEYS_MAX):
        if all(key in each for each in dicts):
            parts |= parts_of([each[key] for each in dicts], (*path, key))
    return parts


def _text(value: Any, path: ValuePath) -> str:
    """Return a text, a boolean or a short list of texts, unless an alert must not quote it."""
    texts = value if isinstance(value, list) else [str(value) if type(value) is bool else value]
    if len(texts) > KEYS_MAX or not all(isinstance(text, str) for text in texts):
        return ""
    has_secret = any(looks_generated(text) or redacted_text(text) != text for text in texts)
    return "" if has_secret or any(map(is_credential_name, path)) else ", ".join(sorted(texts))


def changed_parts(now: Parts, usual: Sequence[Parts]) -> Iterator[Change]:
    """Yield the parts that are missing or unusual. The first of `usual` is the main one."""
    for path in usual[0]:
        earlier = [each[path] for each in usual if path in each]
        names = {path[-1]}
        if part := now.get(path):
            predicate = _difference(part, earlier)
            names |= words_of(part.text) ^ words_of(earlier[0].text)
        else:
            parent = now.get(path[:-1])
            has_keys = parent and "a dict" in parent.kinds and (parent.length or 0) <= KEYS_MAX
            predicate = "is missing" if has_keys and len(earlier) == len(usual) else ""
        if predicate:
            subject = quoted(".".join(path).replace(f".{ITEMS}", ITEMS))
            yield Change("data", f"{subject} {predicate}.", Weight.DAMAGE + 0.25, names)


def _difference(part: Part, earlier: Sequence[Part]) -> str:
    """Say how a part is unusual, if it is. A text counts only if it used to be constant."""
    last = earlier[0]
    new_kinds = part.kinds.difference(*(each.kinds for each in earlier))
    # Values that are all None are unusual, even if some were None before.
    if part.kinds == {"None"} and all(each.kinds != part.kinds for each in earlier):
        new_kinds = part.kinds
    if new_kinds:
        return f"is {min(new_kinds)} instead of {min(last.kinds - new_kinds or last.kinds)}"
    lengths = [each.length for each in earlier if each.length is not None]
    if part.length is not None and lengths and is_unusual(part.length, lengths):
        return f"has the length {part.length:,} instead of {usual_range(lengths)}"
    is_constant = not any(is_new_text(each.text, [last.text]) for each in earlier)
    if is_constant and last.text and part.text and is_new_text(part.text, [last.text]):
        return f"is {quoted(part.text)} instead of {quoted(last.text)}"
    return ""
