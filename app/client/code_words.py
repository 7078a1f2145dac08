"""Describes a job's code, and the changes between two versions of it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any


def code_words(code: Mapping[str, Any]) -> str:
    """Return how code is named, with its origin.

    >>> code_words({"digest": "2c91" * 16, "commit": "ab12" * 10, "dirty": True})
    'code 2c912c912c91, from commit ab12ab12 with uncommitted changes'
    """
    origin = f", from commit {code['commit'][:8]}" if code.get("commit") else ""
    changes = " with uncommitted changes" if code.get("dirty") else ""
    return f"code {code['digest'][:12]}{origin}{changes}"


def code_change_lines(changes: Mapping[str, Any]) -> Iterator[str]:
    """Yield the changed packages, and then a unified diff of the files."""
    for package in changes["packages"]:
        before, after = package["before"] or "none", package["after"] or "none"
        yield f"package {package['name']}: {before} -> {after}"
    for file in changes["files"]:
        if file["diff"].startswith("--- "):
            yield from file["diff"].splitlines()
        else:
            yield f"{file['name']} was {file['change']}; {file['diff']}"
