"""Compares the texts, lists and dicts that a pipeline's step has returned."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal
from app.features.changes.ranking import Change, Weight, words_of
from app.features.changes.records import StepRecord
from app.features.changes.usual import is_new_text, is_unusual, usual_range
from app.features.changes.wording import quoted
from app.features.files.tables import content_of
from app.features.files.transfers import fetch_content
from app.node.services import Services
from engine.core.errors import NotReady
from engine.history.queries.run_files import RunFile
from engine.model.credentials.literal_secrets import literal_secrets

VALUE_BYTES_MAX: Final = 200_000
EARLIER_VALUES_MAX: Final = 7
KEYS_MAX: Final = 50
DEPTH_MAX: Final = 2
_KINDS: Final = {str: "a text", bool: "a boolean", list: "a list", dict: "a dict"}
_KINDS_OF_ENTRY: Final = {"pandas": "a table", "path": "a file", "bytes": "bytes"}
_DAMAGED: Final = (ValueError, TypeError, KeyError, IndexError, RecursionError)
"""The job's own process has written a value's description, so it can have any content."""


class _Part(NamedTuple):
    """A value or a member of one. Numbers have no `text`, because they are compared as metrics."""

    kind: str
    text: str = ""
    length: int | None = None


class _Stored(NamedTuple):
    """A value in a file of its own, such as a table."""

    kind: str


Parts = dict[str, _Part]
"""The parts of a value by their paths, such as `.currency`. The whole value has an empty one."""


async def value_changes(
    services: Services, name: str, step: StepRecord, earlier: Sequence[StepRecord]
) -> list[Change] | None:
    """Return the changes of a step's value, or None if the value cannot be read."""
    stored = [each.value for each in earlier[:EARLIER_VALUES_MAX] if each.value]
    if not (step.value and stored) or step.value.file == stored[0].file:
        return []
    now, *usual = [await _read_parts(services, each) for each in (step.value, *stored)]
    if not (now and usual[0]):
        return None
    return [*_changes(name, now, [*filter(None, usual)])]


async def _read_parts(services: Services, found: RunFile) -> Parts:
    if not found.file.problem and found.file.size_bytes <= VALUE_BYTES_MAX:
        with suppress(Refusal, NotReady, OSError, *_DAMAGED):
            size = found.file.size_bytes
            path = await fetch_content(services.context, content_of(found), size, "the value")
            entry = json.loads(await run_in_threadpool(path.read_bytes))
            return dict(_parts(_plain(entry), "", DEPTH_MAX))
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


def _parts(value: Any, path: str, depth: int) -> Iterator[tuple[str, _Part]]:
    kind = _KINDS.get(type(value), "None" if value is None else "a number")
    if isinstance(value, _Stored):
        yield path, _Part(value.kind)
    elif isinstance(value, dict):
        yield path, _Part(kind, length=len(value))
        for key, item in islice(value.items(), KEYS_MAX if depth else 0):
            yield from _parts(item, f"{path}.{key}", depth - 1)
    elif isinstance(value, list):
        is_short = len(value) <= KEYS_MAX and all(type(item) is str for item in value)
        yield path, _Part(kind, _shown(path, sorted(value)) if is_short else "", len(value))
    else:
        yield path, _Part(kind, _shown(path, value) if isinstance(value, str | bool) else "")


def _shown(path: str, value: Any) -> str:
    if any(literal_secrets({path.rpartition(".")[2]: value})):
        return ""
    return ", ".join(value) if isinstance(value, list) else str(value)


def _changes(step_name: str, now: Parts, usual: Sequence[Parts]) -> Iterator[Change]:
    """Yield the parts that are missing or unusual. A text counts only if it used to be constant."""
    for path, last in usual[0].items():
        earlier = [each[path] for each in usual if path in each]
        subject, names = quoted(step_name + path), {path.rpartition(".")[2]}
        if (part := now.get(path)) is None:
            parent = now.get(path.rpartition(".")[0])
            was_always_there = len(earlier) == len(usual)
            if was_always_there and parent and parent.length and parent.length <= KEYS_MAX:
                yield Change("data", f"{subject} is missing.", Weight.DAMAGE, names)
            continue
        lengths = [each.length for each in earlier if each.length is not None]
        is_constant = not any(is_new_text(each.text, [last.text]) for each in earlier)
        if all(each.kind != part.kind for each in earlier):
            text = f"{subject} is {part.kind} instead of {last.kind}."
        elif part.length is not None and lengths and is_unusual(part.length, lengths):
            text = f"{subject} has the length {part.length:,} instead of {usual_range(lengths)}."
        elif is_constant and last.text and part.text and is_new_text(part.text, [last.text]):
            text = f"{subject} is {quoted(part.text)} instead of {quoted(last.text)}."
            names |= words_of(part.text) ^ words_of(last.text)
        else:
            continue
        yield Change("data", text, Weight.DAMAGE + 0.25, names)
