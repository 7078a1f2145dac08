"""The code that a job brings. Its document has only the hash of the packed folder."""

from __future__ import annotations

import re
from typing import Any, Final

from engine.core.value import Value
from engine.model.validation.reader import Reader, shown

DIGEST: Final = re.compile(r"[0-9a-f]{64}")
"""Matches the SHA-256 hash by which code and files are stored."""
_COMMIT: Final = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")
_NOTEBOOK: Final = re.compile(r"""(["']?)([^\n"']+\.ipynb)\1""")
_PACK_HINT: Final = "send the document with chronosctl apply, which alone can pack a folder"


class Code(Value, frozen=True, kw_only=True):
    """A packed folder, and the Git commit at which it was first applied.

    Attributes:
        is_dirty: whether the folder had changes that were not in that commit.
    """

    digest: str
    commit: str = ""
    is_dirty: bool = False


def read_code(parent: Reader, stored: Code | None) -> Code | None:
    """Read a job's `code`. A new commit with the same files is no change."""
    value = parent.take("code")
    if value is None:
        return None
    if not isinstance(value, dict):
        parent.add_problem("code", f"{shown(value)} has not been packed", _PACK_HINT)
        return None
    reader = Reader(value, "code", parent.problems)
    code = Code(
        digest=reader.text("digest"),
        commit=reader.text("commit"),
        is_dirty=reader.flag("dirty", False),
    )
    if not DIGEST.fullmatch(code.digest):
        reader.add_problem("digest", f"{shown(code.digest)} is not a SHA-256 hash", _PACK_HINT)
    if code.commit and not _COMMIT.fullmatch(code.commit):
        reader.add_problem("commit", f"{shown(code.commit)} is not a commit", "write its full ID")
    reader.close()
    return stored if stored and stored.digest == code.digest else code


def code_document(code: Code) -> dict[str, Any]:
    """Return a job's code as it is written in the job's document."""
    origin = {"commit": code.commit, "dirty": code.is_dirty}
    return {"digest": code.digest} | {name: value for name, value in origin.items() if value}


def notebook_of(command: str) -> str:
    """Return the notebook's path if a command consists of nothing else, and otherwise "".

    >>> notebook_of("'reports/daily sales.ipynb'"), notebook_of("jupyter execute a.ipynb")
    ('reports/daily sales.ipynb', '')
    """
    match = _NOTEBOOK.fullmatch(command.strip())
    return match[2] if match and (match[1] or " " not in match[2]) else ""
