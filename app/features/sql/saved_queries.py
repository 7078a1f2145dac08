"""Lookup of saved SQL queries, both built in and stored in the cluster."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from typing import Final

from app.formats.definitions import read_yaml
from engine.model.query_document import parse_query
from engine.model.saved_query import SavedQuery
from engine.state.view import View

FOLDER: Final = Path(__file__).parents[3] / "data" / "queries"


@lru_cache(maxsize=1)
def built_in_queries() -> dict[str, SavedQuery]:
    """Return the queries that ship with Chronos, by name, which is also the file name."""
    queries = {}
    for path in sorted(FOLDER.glob("*.yaml")):
        (document,) = read_yaml(path.read_text(encoding="utf-8"), path.name)
        queries[path.stem] = parse_query(document | {"name": path.stem})
    return queries


def all_queries(view: View) -> list[SavedQuery]:
    """Return the cluster's saved queries and then the built-in ones, each sorted by name."""
    return [*view.saved_queries(), *built_in_queries().values()]


def find_query(view: View, name: str) -> SavedQuery | None:
    """Look up a saved query by name, preferring the cluster's own to a built-in one."""
    return view.saved_query(name) or built_in_queries().get(name)
