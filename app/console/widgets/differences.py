"""Shows the differences between two requests, field by field."""

from __future__ import annotations

import difflib
import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

import streamlit as st

LINES_AROUND: Final = 2
TITLES: Final = {
    "url": "URL",
    "method": "Method",
    "headers": "Headers",
    "body": "Body",
    "timeout": "Timeout",
}


def differences_table(differences: Sequence[Mapping[str, Any]]) -> None:
    """Show each changed field as a diff of removed and added lines."""
    for difference in differences:
        st.markdown(f"**{TITLES.get(difference['field'], difference['field'])}**")
        st.code(
            changed_lines(difference["before"], difference["after"]),
            language="diff",
            wrap_lines=True,
        )


def changed_lines(before: Any, after: Any) -> str:
    """Return a line diff of two values, with a few lines of context.

    >>> print(changed_lines("GET", "POST"))
    - GET
    + POST
    """
    old, new = _lines(before), _lines(after)
    diff = list(difflib.unified_diff(old, new, n=LINES_AROUND, lineterm=""))[2:]
    return "\n".join(
        f"{line[0]} {line[1:]}" if not line.startswith("@@") else "…"
        for index, line in enumerate(diff)
        if index or not line.startswith("@@")
    )


def _lines(value: Any) -> list[str]:
    if value is None or value == "":
        return []
    if isinstance(value, Mapping):
        return [f"{name}: {item}" for name, item in value.items()]
    try:
        read = json.loads(str(value))
    except ValueError, RecursionError:
        return str(value).splitlines()
    # Indent JSON, so that the diff shows the changed members and not one long line.
    return (
        json.dumps(read, indent=2, ensure_ascii=False).splitlines()
        if isinstance(read, dict | list)
        else str(value).splitlines()
    )
