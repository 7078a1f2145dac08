"""Reads and operates the console's tables in page tests, as the browser's component does."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any

from streamlit.testing.v1 import AppTest


def _parts(cell: Any) -> list[dict[str, Any]]:
    if isinstance(cell, list):
        return [part for inner in cell for part in _parts(inner)]
    if not isinstance(cell, dict):
        return [] if cell in (None, "") else [{"text": str(cell)}]
    return _parts([cell["first"], cell["second"]]) if cell["type"] == "lines" else [cell]


@dataclass
class Table:
    """A table as it was drawn. Its actions use these rows, whatever has changed since."""

    app: AppTest
    key: str
    data: dict[str, Any]

    @property
    def ids(self) -> list[str]:
        return [row["id"] for row in self.data["rows"]]

    def parts(self, title: str) -> list[list[dict[str, Any]]]:
        index = [column["title"] for column in self.data["columns"]].index(title)
        return [_parts(row["cells"][index]) for row in self.data["rows"]]

    def __getitem__(self, title: str) -> list[str]:
        """Return the main text of each cell in a column."""
        return [parts[0]["text"] if parts else "" for parts in self.parts(title)]

    def texts(self, title: str) -> list[list[str]]:
        """Return all texts of each cell in a column."""
        return [[part["text"] for part in parts] for parts in self.parts(title)]

    def links(self, title: str) -> list[tuple[str, dict[str, str]]]:
        """Return the page and parameters of each link in a column."""
        links = (part.get("link") for parts in self.parts(title) for part in parts)
        return [(link["page"], link["params"]) for link in links if link]

    def send(self, **event: Any) -> Table:
        self.app.session_state[f"_{self.key}_event"] = event
        return table_of(self.app.run(timeout=90), self.key)

    def act(self, action: str, *ids: str) -> AppTest:
        """Select rows, by default all, and press a button of the toolbar."""
        rows = [row for row in self.data["rows"] if row["id"] in (ids or self.ids)]
        items = [row["item"] for row in rows if action in row["can"]]
        assert items, f"{action} applies to none of the selected rows"
        self.app.session_state[f"_{self.key}_event"] = {"action": action, "items": items}
        return self.app.run(timeout=90)


def tables_of(app: AppTest) -> dict[str, Table]:
    """Return a page's tables by their keys."""
    drawn = (element.proto for element in app.get("bidi_component"))
    return {
        (key := proto.id.split("-", 2)[2]): Table(app, key, json.loads(proto.json))
        for proto in drawn
        if proto.component_name == "chronos_table"
    }


def table_of(app: AppTest, key: str) -> Table:
    assert not app.exception
    return tables_of(app)[key]
