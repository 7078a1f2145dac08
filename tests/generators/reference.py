"""Generates reference tables from the code.

`make generate` writes each table into its page, between the comments that name it.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from app.features.mcp.server import TOOLS
from app.node.metrics import GAUGES
from engine.core import limits
from engine.core.limits.limit import Limit, Scope
from engine.state.messages import COMMANDS
from tests.generators import command_tables, field_tables, placement_table
from tests.generators.markdown import table

DOCS: Final = Path(__file__).parents[2] / "docs" / "reference"


def commands() -> str:
    """Return the table of log commands."""
    rows = (
        (
            f"`{name}`",
            "cluster" if kind.IS_AUTOMATIC else "user",
            _first(kind),
            str(kind.LEVEL or ""),
        )
        for name, kind in COMMANDS.items()
    )
    return table(("Command", "Proposed by", "Description", "Level"), rows)


def gauges() -> str:
    """Return the table of the metrics that describe the cluster and a node."""
    rows = ((f"`{name}`", text) for name, text in sorted(GAUGES.items()))
    return table(("Metric", "Description"), rows)


def limits_of(scope: Scope) -> str:
    """Return the table of the limits of one scope."""
    rows = (
        (
            limit.subject[0].upper() + limit.subject[1:],
            limit.amount,
            f"`{limit.code}`" if limit.code else "",
        )
        for limit in vars(limits).values()
        if isinstance(limit, Limit) and limit.scope is scope
    )
    return table(("Applies to", "Limit", "Error code"), rows)


def regions() -> str:
    """Return the table of where a job that is shared between regions runs."""
    return table(placement_table.HEAD, placement_table.rows())


def tools() -> str:
    """Return the table of tools that assistants can call."""
    rows = (
        (
            f"`{name}`",
            tool.description.split("\n\n")[0].replace("\n", " "),
            "yes" if tool.is_change else "",
        )
        for name, tool in sorted(TOOLS.items(), key=lambda item: item[1].is_change)
    )
    return table(("tool", "what it does", "asks first"), rows)


TABLES: Final[dict[str, tuple[str, Callable[[], str]]]] = {
    "commands": ("log-commands.md", commands),
    "job-fields": ("job-fields.md", field_tables.job_fields),
    "resource-kinds": ("resource-kinds.md", field_tables.resource_kinds),
    "chronos": ("cli.md", command_tables.node_commands),
    "chronosctl": ("cli.md", command_tables.client_commands),
    "gauges": ("metrics.md", gauges),
    **{f"{scope}-limits": ("limits.md", partial(limits_of, scope)) for scope in Scope},
    "tools": ("../integrations/mcp.md", tools),
    "placings": ("../operations/region-placement.md", regions),
}
"""The page and generator of each table, by table name."""


def written(name: str) -> str:
    """Return a table as it currently appears in its page."""
    return _parts(name)[1]


def write(name: str) -> None:
    """Write a table into its page."""
    before, _, after = _parts(name)
    page, make = TABLES[name]
    (DOCS / page).write_text(before + make() + after, encoding="utf-8")


def _parts(name: str) -> tuple[str, str, str]:
    """Split a page into the text before a table, the table, and the text after it."""
    text = (DOCS / TABLES[name][0]).read_text(encoding="utf-8")
    begin = f"<!-- table: {name} -->\n"
    start = text.index(begin) + len(begin)
    end = text.index("<!-- end -->", start)
    return text[:start], text[start:end], text[end:]


def _first(kind: type[Any]) -> str:
    """Return the first paragraph of a class's docstring, on one line."""
    return " ".join(inspect.cleandoc(kind.__doc__).split("\n\n")[0].split())
