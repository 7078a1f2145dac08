"""Reads the bundled manual and splits its pages into searchable sections."""

from __future__ import annotations

import gzip
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

FOLDER: Final = Path(__file__).resolve().parents[3] / "docs"
CHAPTERS: Final = (
    "getting-started",
    "explanation",
    "scheduling",
    "targets",
    "monitoring",
    "insights",
    "integrations",
    "security",
    "operations",
    "reference",
)
"""The folders of the manual, in reading order."""
_HEADING: Final = re.compile(r"^#{1,3} (.+)$", re.MULTILINE)
_CODE_BLOCK: Final = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)
"""Matches fenced code blocks, whose `#` comments must not be read as headings."""
_MARKUP: Final = re.compile(r"!\[[^\]]*\]\([^)]*\)|\]\([^)]*\)|[`*|\[\]#]|-{3,}")


class Section(NamedTuple):
    """A heading of the manual and its text. `name` is the page's, such as targets/http.

    The first paragraph of a page is a section of its own, which has `is_summary` set.
    """

    name: str
    page: str
    title: str
    text: str
    is_summary: bool = False


@cache
def pages(folder: Path = FOLDER) -> dict[str, Path]:
    """Return the manual's Markdown files by page name. A wheel has them compressed."""
    return {
        f"{chapter}/{file.name.partition('.')[0]}": file
        for chapter in CHAPTERS
        for pattern in ("*.md", "*.md.gz")
        for file in sorted((folder / chapter).glob(pattern))
    }


def read_page(name: str) -> tuple[str, str] | None:
    """Return a page's full name and its text. `name` may lack a chapter if it is unambiguous."""
    namesakes = [page for page in pages() if page.rpartition("/")[2] == name]
    if name not in pages() and len(namesakes) == 1:
        name = namesakes[0]
    return (name, _read(pages()[name])) if name in pages() else None


def _read(file: Path) -> str:
    data = file.read_bytes()
    return (gzip.decompress(data) if file.suffix == ".gz" else data).decode()


def section_text(text: str, anchor: str) -> str:
    r"""Return the section of a page that has an anchor, with its subsections, or "" if none has.

    >>> section_text("# Page\n## A, b\none\n### C\ntwo\n## D\nthree", "a-b")
    '## A, b\none\n### C\ntwo'
    """
    prose = _CODE_BLOCK.sub(lambda example: " " * len(example[0]), text)
    for heading in _HEADING.finditer(prose):
        if re.sub(r"[^\w -]", "", heading[1]).lower().replace(" ", "-") == anchor:
            level = heading[0].index(" ")
            following = re.compile(rf"\n#{{1,{level}}} |\Z").search(prose, heading.end())
            assert following is not None
            return text[heading.start() : following.start()].rstrip()
    return ""


@cache
def sections(folder: Path = FOLDER) -> tuple[Section, ...]:
    """Return all sections of all pages of the manual."""
    return tuple(
        section
        for name, file in pages(folder).items()
        for section in _split_sections(name, _read(file))
    )


def _split_sections(name: str, text: str) -> Iterator[Section]:
    text = _CODE_BLOCK.sub(lambda example: example[0].replace("\n#", "\n #"), text)
    _, page, *parts = _HEADING.split(text)
    summary, _, parts[0] = parts[0].strip().partition("\n\n")
    yield Section(name, page, page, _strip_markup(summary), is_summary=True)
    for title, under in zip((page, *parts[1::2]), parts[::2], strict=True):
        yield Section(name, page, title, _strip_markup(under))


def _strip_markup(text: str) -> str:
    return " ".join(_MARKUP.sub(" ", text).split())
