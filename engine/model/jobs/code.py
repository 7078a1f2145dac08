"""The code that a job brings. Its document has only the hash of the packed folder."""

from __future__ import annotations

import re
from typing import Any, Final

from engine.core.value import Value

DIGEST: Final = re.compile(r"[0-9a-f]{64}")
"""Matches the SHA-256 hash by which code and files are stored."""
_NOTEBOOK: Final = re.compile(r"""(["']?)([^\n"']+\.ipynb)\1""")
PACK_HINT: Final = "send the document with chronosctl apply, which alone can pack a folder"


class Code(Value, frozen=True, kw_only=True):
    """A packed folder, and the Git commit at which it was first applied.

    Attributes:
        is_dirty: whether the folder had changes that were not in that commit.
    """

    digest: str
    commit: str = ""
    is_dirty: bool = False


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
