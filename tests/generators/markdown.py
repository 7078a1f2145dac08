"""Formats text from the code as Markdown for the generated reference."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

_CODE_OR_MARKUP: Final = re.compile(r"`[^`]*`|\$\{[^}]*\}+|[*|<\[]")


def table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    lines = [head, ("---",) * len(head), *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def code_list(values: Iterable[object]) -> str:
    """Return values as code spans, separated by commas."""
    return ", ".join(f"`{value}`" if value != "" else '`""`' for value in values)


def prose(text: str) -> str:
    """Return plain text on one line, escaped so that only its code spans count as markup."""
    return _CODE_OR_MARKUP.sub(_escape, " ".join(text.split()))


def _escape(match: re.Match[str]) -> str:
    text = match[0]
    if text.startswith("`"):
        return text.replace("|", r"\|")
    if text.startswith("$"):  # text between two dollar signs would be rendered as a formula
        return f"`{text}`"
    return "&lt;" if text == "<" else f"\\{text}"
