"""Packs the input of `chronosctl import`, and formats the result for each imported item."""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from textwrap import shorten
from typing import TYPE_CHECKING, Any, Final

from app.formats.text import read_bytes
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


VALUE_MAX: Final = 200
_TIMES_SHOWN: Final = 3
_INDENT: Final = " " * 9


def pack_import_input(path: Path) -> bytes:
    """Return the content of a file, or of a directory as a tar archive.

    Raises:
        InvalidDocument: the input cannot be read, or exceeds the size limit.
    """
    if not path.is_dir():
        return read_bytes(path, limits.IMPORT_SIZE.maximum)
    files = [file for file in sorted(path.rglob("*")) if file.is_file()]
    total = sum(file.stat().st_size for file in files)
    if len(files) > limits.IMPORT_FILES.maximum or total > limits.IMPORT_SIZE.maximum:
        reason = f"has {len(files)} files with {total >> 10} kB"
        hint = (
            f"the limit is {limits.IMPORT_FILES.amount} with {limits.IMPORT_SIZE.amount}: "
            "pass only the files that define jobs"
        )
        raise InvalidDocument([Problem(str(path), reason, hint)])
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for file in files:
            archive.add(file.resolve(), file.relative_to(path))
    return buffer.getvalue()


def item_lines(items: Iterable[types.ImportedItem], *, with_times: bool = False) -> Iterator[str]:
    """Yield the outcome of each imported item, with its reasons, changes and conflicts.

    Fire times are shown if they differ from the source's, or if `with_times` is set.
    """
    for item in items:
        schedule = f"  {item['schedule']}" if item["schedule"] else ""
        job = f"  -> {item['job']}" if item["job"] else ""
        yield f"{item['outcome']:<8} {item['name']}{schedule}{job}"
        if item.get("location"):
            yield f"{_INDENT}runs as {item['runs_as']} on {item['location']}"
        if item["reason"]:
            hint = f" ({item['hint']})" if item["hint"] else ""
            yield f"{_INDENT}{item['reason']}{hint}"
        yield from (f"{_INDENT}{note}" for note in (*item["differs"], *item["notes"]))
        yield from (f"{_INDENT}{line}" for line in change_lines(item))
        if item["next_there"] and item["next"] != item["next_there"]:
            yield f"{_INDENT}next in Chronos:    {'  '.join(item['next']) or 'not computed'}"
            yield f"{_INDENT}next in the source: {'  '.join(item['next_there'])}"
        elif with_times and item["next"]:
            yield f"{_INDENT}next: {'  '.join(item['next'][:_TIMES_SHOWN])}"


def change_lines(item: Mapping[str, Any]) -> Iterator[str]:
    """Yield the changes that an import makes to an existing job, and its conflicts."""
    for diff in item["changes"]:
        yield f"{diff['field']}: {_value(diff['here'])} -> {_value(diff['there'])}"
    for diff in item["conflicts"]:
        both = f"stays {_value(diff['here'])}, but the source has {_value(diff['there'])}"
        yield f"{diff['field']}: {both} (--overwrite)"


def _value(value: Any) -> str:
    """Format a field value to fit on one terminal line."""
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return shorten(text, VALUE_MAX, placeholder="...") or "nothing"
