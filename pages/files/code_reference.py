"""Short names for a job's code and its Git commit."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def code_label(digest: str) -> str:
    """Return the name of packed code in a chart or a line of text.

    >>> code_label("2c91" + "0" * 60)
    'code 2c91'
    """
    return f"code {digest[:4]}"


def commit_label(code: Mapping[str, Any]) -> str:
    """Return the commit at which code was first applied, or "" if it was not in Git.

    >>> commit_label({"commit": "a1b2c3d4" * 5, "dirty": True})
    'a1b2c3d4a1 with uncommitted changes'
    """
    commit: str = (code.get("commit") or "")[:10]
    return f"{commit} with uncommitted changes" if commit and code.get("dirty") else commit


def describe_code(code: Mapping[str, Any]) -> str:
    """Return a label with the code's name and its commit.

    >>> describe_code({"digest": "2c91" * 16, "commit": "a1b2c3d4" * 5})
    'Code 2c91, commit a1b2c3d4a1'
    """
    name, commit = code_label(code["digest"]).capitalize(), commit_label(code)
    return f"{name}, commit {commit}" if commit else name
