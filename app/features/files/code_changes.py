"""Compares the files and the packages of two archives of code."""

from __future__ import annotations

import difflib
import json
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from app.features.files.schemas import FileChange, PackageChange
from engine.files.code_archive import LOCK, CodeArchive

COMPARED_BYTES_MAX: Final = 4 << 20
COMPARED_LINES_MAX: Final = 5_000
"""The time for a diff can grow with the square of this."""
DIFF_CHARS_MAX: Final = 2 << 20


def packages_of(archive: CodeArchive | None) -> dict[str, str]:
    """Return the locked version of each package. A lock that a user wrote may be unreadable."""
    versions = defaultdict[str, list[str]](list)
    if archive and LOCK in archive.members:
        with suppress(ValueError, TypeError, KeyError, AttributeError):
            for package in tomllib.loads(archive.read(LOCK).decode()).get("packages", ()):
                commit = package.get("vcs", {}).get("commit-id", "")[:12]
                versions[str(package["name"])].append(str(commit or package.get("version", "")))
    return {name: ", ".join(found) for name, found in versions.items()}


def package_changes(before: CodeArchive | None, after: CodeArchive | None) -> list[PackageChange]:
    old, new = packages_of(before), packages_of(after)
    return [
        {"name": name, "before": old.get(name), "after": new.get(name)}
        for name in sorted({*old, *new})
        if old.get(name) != new.get(name)
    ]


def file_changes(before: CodeArchive | None, after: CodeArchive | None) -> Iterator[FileChange]:
    """Yield the files that differ. An archive is None for a version without code."""
    names = {name for archive in (before, after) if archive for name in archive.members} - {LOCK}
    chars_left = DIFF_CHARS_MAX
    for name in sorted(names):
        old, new = _content(before, name), _content(after, name)
        if old == new:
            # The content is equal, so only the permission to execute it can differ.
            if before and after and before.members[name][:3] != after.members[name][:3]:
                yield {"name": name, "change": "changed", "diff": "only its mode has changed"}
            continue
        diff = _diff(name, old or b"", new or b"") if chars_left > 0 else "too many files differ"
        chars_left -= len(diff)
        if old is None or new is None:
            yield {"name": name, "change": "added" if old is None else "removed", "diff": diff}
        else:
            yield {"name": name, "change": "changed", "diff": diff}


def _content(archive: CodeArchive | None, name: str) -> bytes | None:
    return archive.read(name) if archive and name in archive.members else None


def _diff(name: str, old: bytes, new: bytes) -> str:
    if b"\0" in old or b"\0" in new:
        return "it is a binary file"
    if max(len(old), len(new)) > COMPARED_BYTES_MAX:
        return "it is too large to compare"
    before, after = _lines(name, old), _lines(name, new)
    if max(len(before), len(after)) > COMPARED_LINES_MAX:
        return "it is too long to compare"
    lines = difflib.unified_diff(before, after, f"a/{name}", f"b/{name}", lineterm="")
    return "\n".join(lines) or "its lines are the same"


def _lines(name: str, content: bytes) -> list[str]:
    """Return the lines of a file. Of a notebook, only the source of its cells counts."""
    text = content.decode(errors="replace")
    if name.endswith(".ipynb"):
        with suppress(ValueError, TypeError, KeyError, RecursionError):
            text = "\n".join(
                f"# %%\n{''.join(cell['source'])}" for cell in json.loads(text)["cells"]
            )
    return text.splitlines()
