"""Reads the bundled manual and splits its pages into searchable sections."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

FOLDER: Final = Path(__file__).resolve().parents[3] / "docs"
MANUAL_FOLDERS: Final = ("tutorial", "how-to", "explanation", "reference")
_HEADING: Final = re.compile(r"^#{1,3} (.+)$", re.MULTILINE)
_CODE_BLOCK: Final = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)
"""Matches fenced code blocks, whose `#` comments must not be read as headings."""
_MARKUP: Final = re.compile(r"!\[[^\]]*\]\([^)]*\)|\]\([^)]*\)|[`*|\[\]#]|-{3,}")


class Section(NamedTuple):
    """A heading of the manual and its text. `name` is the page's, such as how-to/install."""

    name: str
    page: str
    title: str
    text: str


@cache
def pages(folder: Path = FOLDER) -> dict[str, Path]:
    """Return the manual's Markdown files by page name."""
    return {
        f"{chapter}/{file.stem}": file
        for chapter in MANUAL_FOLDERS
        for file in sorted((folder / chapter).glob("*.md"))
    }


@cache
def sections(folder: Path = FOLDER) -> tuple[Section, ...]:
    """Return all sections of all pages of the manual."""
    return tuple(
        section
        for name, file in pages(folder).items()
        for section in _split_sections(name, file.read_text(encoding="utf-8"))
    )


def _split_sections(name: str, text: str) -> Iterator[Section]:
    text = _CODE_BLOCK.sub(lambda example: example[0].replace("\n#", "\n #"), text)
    _, page, *parts = _HEADING.split(text)
    for title, under in zip((page, *parts[1::2]), parts[::2], strict=True):
        yield Section(name, page, title, " ".join(_MARKUP.sub(" ", under).split()))
