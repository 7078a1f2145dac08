"""Tables of the reference that are made from the code.

`python -m tests.kit.reference` writes them into their pages, between the comments that name them,
and the typed calls of the SDK.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Final

from app.features.mcp.server import TOOLS
from engine.state.messages import COMMANDS
from tests.kit import client_calls, placings

DOCS: Final = Path(__file__).parents[2] / "docs" / "reference"


def commands() -> str:
    """The commands of the log."""
    rows = (
        (
            f"`{name}`",
            "cluster" if kind.IS_AUTOMATIC else "people",
            _first(kind),
            str(kind.LEVEL or ""),
        )
        for name, kind in COMMANDS.items()
    )
    return _table(("command", "proposed by", "what it asks", "level"), rows)


def regions() -> str:
    """Where a job runs that regions share."""
    return _table(placings.HEAD, placings.rows())


def tools() -> str:
    """What assistants can call."""
    rows = (
        (f"`{name}`", one.words.split("\n\n")[0].replace("\n", " "), "yes" if one.is_change else "")
        for name, one in sorted(TOOLS.items(), key=lambda item: item[1].is_change)
    )
    return _table(("tool", "what it does", "asks first"), rows)


TABLES: Final[dict[str, tuple[str, Callable[[], str]]]] = {
    "commands": ("commands.md", commands),
    "tools": ("../how-to/use-from-assistants.md", tools),
    "placings": ("../how-to/run-in-several-regions.md", regions),
}
"""Each by its name: the page it stands in, and what makes it."""


def written(name: str) -> str:
    """A table as it stands in its page."""
    return _parts(name)[1]


def write(name: str) -> None:
    """Put a table into its page."""
    before, _, after = _parts(name)
    page, make = TABLES[name]
    (DOCS / page).write_text(before + make() + after, encoding="utf-8")


def _parts(name: str) -> tuple[str, str, str]:
    """What stands in its page before the table, the table, and what follows it."""
    text = (DOCS / TABLES[name][0]).read_text(encoding="utf-8")
    begin = f"<!-- table: {name} -->\n"
    start = text.index(begin) + len(begin)
    end = text.index("<!-- end -->", start)
    return text[:start], text[start:end], text[end:]


def _first(kind: type[Any]) -> str:
    """The first paragraph of what it says of itself, on one line."""
    return " ".join(inspect.cleandoc(kind.__doc__).split("\n\n")[0].split())


def _table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    lines = [head, ("---",) * len(head), *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


if __name__ == "__main__":
    for name in TABLES:
        write(name)
    client_calls.write()
