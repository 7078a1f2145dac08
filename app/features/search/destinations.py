"""The console pages and actions that the command palette can open.

Page files are parsed, not imported, so a node can serve searches without the console. Any file
under `pages/` with a `PAGE` and a docstring is found automatically, and so are the page's tabs.
`keywords=` adds search terms.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any, Final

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

VIEWS: Final = (
    LibraryEntry(
        "page",
        "Import",
        "Import jobs or run history from another scheduler",
        "import_wizard",
        keywords="crontab cron kubernetes cronjob systemd timer airflow dag eventbridge dkron "
        "rundeck cronicle github actions cloud scheduler csv parquet migrate export",
        needs="job:create",
    ),
    LibraryEntry(
        "page",
        "Workflows",
        "The jobs that have several steps",
        "jobs",
        {"jobs_type": "workflows"},
        keywords="graph dag steps canvas builder yaml critical path approval",
    ),
    LibraryEntry(
        "page",
        "Pauses",
        "View, add and end pauses of jobs",
        "jobs",
        {"jobs_state": "paused"},
        keywords="freeze blackout maintenance hold",
    ),
    LibraryEntry(
        "page",
        "Event log",
        "The latest events of all triggers, and what each of them started",
        "triggers",
        {"view": "event_log"},
        keywords="events received ignored history webhook deliveries",
        needs="trigger:read",
    ),
    LibraryEntry(
        "page", "Live", "Cluster events as they happen", "executions", {"executions_live": "true"}
    ),
)
"""The filters of pages, and the pages outside the menu, that users look for by name."""


@cache
def palette_destinations(folder: Path = PAGES) -> tuple[LibraryEntry, ...]:
    """Return the command palette's actions that need no job, and all pages in the menu."""
    return (*ACTIONS, *VIEWS, *sorted(_pages(folder), key=lambda destination: destination.title))


def _pages(folder: Path) -> Iterator[LibraryEntry]:
    for file in folder.rglob("*.py"):
        page = _read_declaration(file, "PAGE")
        if not page or page.get("hidden"):
            continue
        if not page.get("tabs"):
            yield _entry(file.stem, page)
        for name in page.get("tabs", ()):
            tab_file = folder / f"{name.replace('.', '/')}.py"
            tab = _entry(file.stem, _read_declaration(tab_file, "TAB"))
            keywords = f"{page['title']} {tab.keywords}"
            yield replace(tab, params={"tab": tab_file.stem}, keywords=keywords)


def _read_declaration(file: Path, name: str) -> dict[str, Any]:
    """Return the literal arguments of a module's `PAGE` or `TAB`, and its docstring, if any."""
    source = file.read_text(encoding="utf-8")
    if f"{name} = " not in source:
        return {}
    module = ast.parse(source)
    for node in module.body:
        match node:
            case ast.Assign([ast.Name(target)], ast.Call(_, [ast.Constant(title), *_], keywords)):
                if target == name:
                    named = {str(keyword.arg): _literal(keyword.value) for keyword in keywords}
                    return named | {"title": title, "docstring": ast.get_docstring(module) or ""}
    return {}


def _literal(node: ast.expr) -> Any:
    try:
        return ast.literal_eval(node)
    except ValueError:  # it refers to a constant
        return ""


def _entry(path: str, declared: dict[str, Any]) -> LibraryEntry:
    title = declared["title"]
    detail = declared["docstring"].partition("\n")[0].removeprefix(f"{title}: ")
    detail = detail[:1].upper() + detail[1:]
    keywords, needs = (declared.get(name, "") for name in ("keywords", "needs"))
    return LibraryEntry("page", title, detail, path, keywords=keywords, needs=needs)
