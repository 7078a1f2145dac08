"""A table of resources with their states, in which the user chooses one row."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from operator import itemgetter
from typing import Any, TypeVar

from app.console.session import Console
from app.console.table import Column, Link, badge, chosen_id, table, text

S = TypeVar("S", bound=Mapping[str, Any])


def select_status(
    console: Console,
    kind: str,
    statuses: Sequence[S],
    columns: Sequence[Column[S]],
    colors: Mapping[str, str],
    *,
    labels: Mapping[str, str] | None = None,
    noun: str = "",
) -> S:
    """Show each resource's name, state, `columns` and error, and return the chosen resource.

    Args:
        console: the context of the current page run.
        kind: the URL parameter. It is also the field with the name, if there is such a field.
        statuses: the rows. There must be at least one.
        columns: the columns that follow the state.
        colors: the colour for each state.
        labels: the text to show for states whose names in the API are not self-explanatory.
        noun: what a row is, if that is not `kind`.
    """
    key, name = f"{kind}_table", itemgetter(kind if kind in statuses[0] else "name")
    chosen = chosen_id(key, kind, name(statuses[0]), console.namespace)
    status = next((row for row in statuses if name(row) == chosen), statuses[0])
    shown: list[Column[S]] = [
        Column("Name", lambda row: text(name(row), Link("", {kind: name(row)})), order=name),
        Column(
            "State",
            lambda row: badge(
                (labels or {}).get(row["state"], row["state"]), colors.get(row["state"], "gray")
            ),
            order=itemgetter("state"),
        ),
        *columns,
    ]
    if any(row.get("fault") for row in statuses):
        shown.append(Column("Error", itemgetter("fault"), style="prose", is_minor=True))
    table(
        console,
        statuses,
        shown,
        key=key,
        noun=noun or kind,
        identify=lambda row: (name(row), name(row)),
        current=name(status),
        page_size=20,
    )
    return status
