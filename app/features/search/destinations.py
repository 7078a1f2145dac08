"""The console pages and actions that the command palette can open.

Page files are parsed, not imported, so a node can serve searches without the console. Any file
under `pages/` with a `PAGE` and a docstring is found automatically. `keywords=` adds search terms.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Final

from app.features.search.schemas import ResultKind
from app.features.templates.marketplace import BUILT_IN

PAGES: Final = Path(__file__).resolve().parents[3] / "pages"


@dataclass(frozen=True, slots=True)
class LibraryEntry:
    """A searchable page, action, template or manual section.

    Attributes:
        title: the displayed title, which ranks highest in searches.
        detail: a one-line description, which is also searched.
        page: the URL path in the console.
        params: the URL's query parameters.
        keywords: additional search terms.
        needs: the permission required to see anything on the page.
        namespace: the namespace to which the caller must have access.
    """

    kind: ResultKind
    title: str
    detail: str
    page: str
    params: dict[str, str] = field(default_factory=dict)
    keywords: str = ""
    needs: str = ""
    namespace: str = BUILT_IN


ACTIONS: Final = (
    LibraryEntry(
        "action", "New job", "Open the job editor", "editor", keywords="create add schedule"
    ),
    LibraryEntry(
        "action",
        "Open an exported replay",
        "Step through a replay file",
        "replay",
        keywords="session",
    ),
    LibraryEntry(
        "action",
        "New connection",
        "Store a server's address and credentials",
        "resources",
        {"new": "connection"},
        keywords="create add broker database",
        needs="connection:create",
    ),
)


@cache
def palette_destinations(folder: Path = PAGES) -> tuple[LibraryEntry, ...]:
    """Return the command palette's actions that need no job, and all pages in the menu."""
    return (*ACTIONS, *sorted(_pages(folder), key=lambda destination: destination.title))


def _pages(folder: Path) -> Iterator[LibraryEntry]:
    for file in folder.rglob("*.py"):
        module = ast.parse(file.read_text(encoding="utf-8"))
        for node in module.body:
            if (
                isinstance(node, ast.Assign)
                and isinstance(node.value, ast.Call)
                and any(isinstance(name, ast.Name) and name.id == "PAGE" for name in node.targets)
            ):
                destination = _page(file.stem, ast.get_docstring(module) or "", node.value)
                if destination is not None:
                    yield destination


def _page(path: str, docstring: str, call: ast.Call) -> LibraryEntry | None:
    named = {
        keyword.arg: keyword.value.value
        for keyword in call.keywords
        if keyword.arg and isinstance(keyword.value, ast.Constant)
    }
    first = call.args[0] if call.args else None
    if named.get("hidden") or not isinstance(first, ast.Constant):
        return None
    title = str(first.value)
    detail = docstring.partition("\n")[0].removeprefix(f"{title}: ")
    detail = detail[:1].upper() + detail[1:]
    keywords, needs = (str(named.get(name, "")) for name in ("keywords", "needs"))
    return LibraryEntry("page", title, detail, path, keywords=keywords, needs=needs)
